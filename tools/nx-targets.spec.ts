import { execFileSync } from 'node:child_process';
import { globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';

const ROOT = path.resolve(import.meta.dirname, '..');

interface Target {
  readonly inputs?: readonly unknown[];
  readonly options: { readonly command?: string };
}

interface Project {
  readonly name: string;
  readonly data: {
    readonly root: string;
    readonly targets: Readonly<Record<string, Target | undefined>>;
  };
}

interface ProjectGraph {
  readonly nodes: Readonly<Record<string, Project>>;
  readonly dependencies: Readonly<Record<string, readonly { readonly target: string }[]>>;
}

/** A missing dependency or input would let Nx report a cached success for code that has changed. */
describe('the Nx project graph', () => {
  let graph: ProjectGraph;
  let projects: { readonly project: Project; readonly source: string }[];

  beforeAll(() => {
    const folder = mkdtempSync(path.join(tmpdir(), 'nx-graph-'));
    const file = path.join(folder, 'graph.json');
    try {
      execFileSync(path.join(ROOT, 'node_modules/.bin/nx'), ['graph', `--file=${file}`], {
        cwd: ROOT,
        env: { ...process.env, NX_DAEMON: 'false', NX_ISOLATE_PLUGINS: 'false' },
      });
      ({ graph } = JSON.parse(readFileSync(file, 'utf8')) as { graph: ProjectGraph });
    } finally {
      rmSync(folder, { recursive: true });
    }
    projects = Object.values(graph.nodes)
      .filter(({ data }) => !data.root.startsWith('test/suites/'))
      .map((project) => ({
        project,
        source: globSync(`${project.data.root}/**/*.{ts,tsx}`, {
          cwd: ROOT,
          exclude: ['**/node_modules', '**/dist'],
        })
          .map((name) => readFileSync(path.join(ROOT, name), 'utf8'))
          .join('\n'),
      }));
  });

  it('gives every workspace package the four targets', () => {
    const roots = globSync('{apps/*,libs/*/*,test}/package.json', { cwd: ROOT }).map((file) =>
      path.dirname(file),
    );
    expect(projects.map(({ project }) => project.data.root).sort()).toEqual(roots.sort());
    for (const { project } of projects)
      for (const target of ['build', 'lint', 'test', 'typecheck'])
        expect(project.data.targets).toHaveProperty(target);
  });

  it('runs every end-to-end file in exactly one project', () => {
    const files = Object.values(graph.nodes).flatMap(
      ({ data }) => data.targets['test']?.options.command?.match(/\S+\.e2e-spec\.ts/g) ?? [],
    );
    expect(files.sort()).toEqual(globSync('test/**/*.e2e-spec.ts', { cwd: ROOT }).sort());
  });

  it.each([
    ['cli', ['e2e-cli', 'e2e-recovery', 'e2e-services', 'e2e-shipping', 'e2e-storage']],
    ['follower', ['e2e-services', 'e2e-shipping']],
  ])('makes only the end-to-end suites that run the app %s depend on it', (app, suites) => {
    const dependents = Object.keys(graph.nodes).filter(
      (name) =>
        name.startsWith('e2e-') &&
        graph.dependencies[name]!.some(({ target }) => target === `@etcd-kloset/${app}`),
    );
    expect(dependents.sort()).toEqual(suites);
  });

  it('has a dependency for every import of another workspace package', () => {
    const missing = projects.flatMap(({ project: { name }, source }) => {
      const known = [name, ...graph.dependencies[name]!.map(({ target }) => target)];
      const imported = new Set(source.match(/(?<=from ')@etcd-kloset\/[a-z-]+/g));
      return [...imported].filter((each) => !known.includes(each)).map((each) => `${name} imports ${each}`);
    });
    expect(missing).toEqual([]);
  });

  it('repeats a test of every app and library that reads the manual or the chart when those change', () => {
    const { inputs, options } = graph.nodes['documents']!.data.targets['test']!;
    const readers = projects
      .filter(({ source }) => /['`](\.\.\/)+(docs|charts)[/']/.test(source))
      .map(({ project }) => project.data.root)
      // The testing library names the chart's folder for other projects, and its own tests do not read it.
      .filter((root) => !['test', 'libs/base/testing'].includes(root));
    expect(inputs).toContain('documents');
    expect(readers).toContain('apps/cli');
    expect(readers.filter((root) => !options.command!.includes(` ${root}/`))).toEqual([]);
  });
});
