/**
 * An Nx plugin that gives every workspace package the targets `build`, `lint`, `test` and `typecheck`.
 * It also defines one project for each suite of end-to-end tests. The named inputs are defined in nx.json.
 */
import { existsSync, globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { listE2eSuites } from './e2e-suites.mjs';

export const name = 'etcd-kloset-targets';

export const createNodes = [
  '{apps/*,libs/*/*,test}/package.json',
  (manifests, _options, { workspaceRoot }) =>
    manifests.map((manifest) => {
      const root = path.posix.dirname(manifest);
      const suites =
        root === 'test'
          ? { ...defineE2eProjects(workspaceRoot), ...defineDocumentsProject(workspaceRoot) }
          : {};
      return [manifest, { projects: { [root]: { targets: defineTargets(root, workspaceRoot) }, ...suites } }];
    }),
];

/** What the tests of a project read outside its dependencies. For the manual and the chart, see `defineDocumentsProject`. */
const EXTRA_TEST_INPUTS = {
  'apps/api': ['{workspaceRoot}/libs/services/client/src/api-types.ts'],
  'apps/controller': ['{workspaceRoot}/charts/etcd-kloset/files/*'],
};

function defineTargets(root, workspaceRoot) {
  if (root === 'test') return defineWorkspaceTargets();
  return {
    build: defineBuild(root, workspaceRoot),
    lint: cachedTarget(`oxlint ${root} && eslint --max-warnings 0 ${root}`, ['lintSetup']),
    test: cachedTarget(`node tools/jest.ts ${root}/ --selectProjects unit int --passWithNoTests`, [
      'testSetup',
      ...(EXTRA_TEST_INPUTS[root] ?? []),
    ]),
    typecheck: cachedTarget(`node tools/typecheck-project.ts ${root}`, [
      '{workspaceRoot}/tools/typecheck-project.ts',
    ]),
  };
}

/**
 * The project `test` also checks `tools`, which is not a package. Both folders import files of other projects by path,
 * so every file is an input. Its target `test` runs only the short tests of `tools`.
 */
function defineWorkspaceTargets() {
  const everything = ['{workspaceRoot}/**/*'];
  return {
    build: { executor: 'nx:noop' },
    lint: cachedTarget('oxlint test tools && eslint --max-warnings 0 test tools', everything),
    test: cachedTarget('node tools/jest.ts tools/ --selectProjects unit', [...everything, 'testSetup']),
    typecheck: cachedTarget('node tools/typecheck-project.ts test tools', everything),
  };
}

/**
 * `nx affected` selects whole projects, so each suite is one. The suites share their support code, so their files stay
 * in the project `test`, and their roots are only names.
 */
function defineE2eProjects(workspaceRoot) {
  const projects = listE2eSuites(workspaceRoot).map(({ name, files, packages, inputs }) => {
    const test = {
      ...cachedTarget(`node tools/test.ts --e2e --all --runTestsByPath ${files.join(' ')}`, [
        'testSetup',
        ...inputs.map((pattern) => `{workspaceRoot}/${pattern}`),
      ]),
      // Each suite rebuilds the programs in apps/*/dist.
      parallelism: false,
    };
    return [
      `test/suites/${name}`,
      { name: `e2e-${name}`, implicitDependencies: packages, targets: { test } },
    ];
  });
  return Object.fromEntries(projects);
}

/**
 * Repeats those tests of the apps and libraries that mention the manual or the chart. If a library had the manual as an
 * input itself, a changed page would affect every project that depends on that library.
 */
function defineDocumentsProject(workspaceRoot) {
  const files = globSync('{apps,libs/*}/*/src/**/*.{spec,int-spec}.ts', { cwd: workspaceRoot })
    .filter((file) =>
      /\b(docs|charts)[/']|helmTemplate/.test(readFileSync(path.join(workspaceRoot, file), 'utf8')),
    )
    .sort();
  const command = `node tools/jest.ts --selectProjects unit int --runTestsByPath ${files.join(' ')}`;
  // The result also depends on the code, so it is not cached.
  return {
    'test/suites/documents': { name: 'documents', targets: { test: { command, inputs: ['documents'] } } },
  };
}

function defineBuild(root, workspaceRoot) {
  const app = path.posix.basename(root);
  if (root === 'apps/cli')
    return cachedTarget('node apps/cli/build.ts', [], ['{projectRoot}/dist/*.{js,map,txt}']);
  if (root.startsWith('apps/') && existsSync(path.join(workspaceRoot, root, 'src/main.ts'))) {
    const inputs = ['api', 'embedded'].includes(app) ? ['serviceBundler', 'console'] : ['serviceBundler'];
    return cachedTarget(`node tools/build-services.ts ${app}`, inputs, ['{projectRoot}/dist']);
  }
  // The other projects have no output of their own. The apps bundle them from source.
  return { executor: 'nx:noop' };
}

/** Every target depends on the files of its project, on the sources of the project's dependencies, and on `inputs`. */
function cachedTarget(command, inputs, outputs = []) {
  return { command, cache: true, inputs: ['default', '^production', ...inputs], outputs };
}
