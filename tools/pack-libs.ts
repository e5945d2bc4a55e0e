/**
 * Packs the public libraries as `dist/etcd-kloset-jobs-<version>.tgz` and
 * `dist/etcd-kloset-client-<version>.tgz`.
 *
 *   npx node tools/pack-libs.ts [FOLDER]
 *
 * A tarball contains JavaScript, type declarations and the workspace libraries that it imports. npm packages
 * remain ordinary dependencies.
 */
import { cpSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { execFileSync } from 'node:child_process';
import { tmpdir } from 'node:os';
import path from 'node:path';
import ts from 'typescript';

const root = path.resolve(import.meta.dirname, '..');
const PACKED = ['jobs', 'client'];
const WORKSPACE_SCOPE = '@etcd-kloset/';

interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly description: string;
  readonly license: string;
  readonly dependencies?: Readonly<Record<string, string>>;
}

/** Returns a library's folder below `libs`. */
function findFolder(lib: string): string {
  return globSync(`*/${lib}`, { cwd: path.join(root, 'libs') })[0]!;
}

function readManifest(lib: string): Manifest {
  return JSON.parse(
    readFileSync(path.join(root, 'libs', findFolder(lib), 'package.json'), 'utf8'),
  ) as Manifest;
}

/** Lists the workspace libraries that a library depends on. */
function listWorkspaceDependencies(lib: string): string[] {
  const { dependencies = {} } = readManifest(lib);
  return Object.keys(dependencies)
    .filter((name) => name.startsWith(WORKSPACE_SCOPE))
    .map((name) => name.slice(WORKSPACE_SCOPE.length));
}

/** Compiles the libraries and their workspace imports to `folder/<group>/<lib>/src`. */
function compile(libs: readonly string[], folder: string): void {
  const { config } = ts.readConfigFile(path.join(root, 'tsconfig.base.json'), (file) =>
    ts.sys.readFile(file),
  ) as {
    config: object;
  };
  const { options } = ts.parseJsonConfigFileContent(config, ts.sys, root, {
    noEmit: false,
    declaration: true,
    rewriteRelativeImportExtensions: true,
    rootDir: path.join(root, 'libs'),
    outDir: folder,
  });
  const program = ts.createProgram(
    libs.map((lib) => path.join(root, 'libs', findFolder(lib), 'src/index.ts')),
    options,
  );
  const { diagnostics } = program.emit();
  const problems = [...ts.getPreEmitDiagnostics(program), ...diagnostics];
  if (problems.length > 0) throw new Error(ts.formatDiagnostics(problems, host));
  // TypeScript leaves `.ts` extensions in the imports of declaration files.
  for (const file of globSync('**/*.d.ts', { cwd: folder })) {
    const text = readFileSync(path.join(folder, file), 'utf8');
    writeFileSync(path.join(folder, file), text.replaceAll(/(['"])(\.{1,2}\/[^'"]+)\.ts\1/g, '$1$2.js$1'));
  }
}

const host: ts.FormatDiagnosticsHost = {
  getCurrentDirectory: () => root,
  getCanonicalFileName: (name) => name,
  getNewLine: () => '\n',
};

/** Creates the package folder, with its workspace dependencies in `node_modules`. */
function assemblePackage(lib: string, compiled: string, folder: string): void {
  const { name, version, description, license, dependencies = {} } = readManifest(lib);
  cpSync(path.join(compiled, findFolder(lib), 'src'), path.join(folder, 'dist'), { recursive: true });
  cpSync(path.join(root, 'LICENSE'), path.join(folder, 'LICENSE'));
  const bundled = listWorkspaceDependencies(lib);
  for (const each of bundled)
    assemblePackage(each, compiled, path.join(folder, 'node_modules', WORKSPACE_SCOPE + each));
  // npm installs no dependencies for a bundled library, so the package declares those of `errors`, which every import loads.
  const inherited = bundled.includes('errors') ? readManifest('errors').dependencies : {};
  const versions = Object.entries({ ...inherited, ...dependencies }).map(([dependency, range]) => [
    dependency,
    dependency.startsWith(WORKSPACE_SCOPE)
      ? readManifest(dependency.slice(WORKSPACE_SCOPE.length)).version
      : // The services pin BullMQ, but a team's program may use a newer release.
        range.replace(/^(?=\d)/, '^'),
  ]);
  const manifest = {
    name,
    version,
    description,
    license,
    type: 'module',
    engines: { node: '>=26' },
    exports: { types: './dist/index.d.ts', default: './dist/index.js' },
    files: ['dist'],
    dependencies: Object.fromEntries(versions) as Record<string, string>,
    bundleDependencies: bundled.map((each) => WORKSPACE_SCOPE + each),
  };
  writeFileSync(path.join(folder, 'package.json'), `${JSON.stringify(manifest, undefined, 2)}\n`);
}

const into = path.resolve(process.argv[2] ?? path.join(root, 'dist'));
const work = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-pack-'));
try {
  const compiled = path.join(work, 'compiled');
  compile([...PACKED, ...PACKED.flatMap(listWorkspaceDependencies)], compiled);
  mkdirSync(into, { recursive: true });
  for (const lib of PACKED) {
    const folder = path.join(work, lib);
    assemblePackage(lib, compiled, folder);
    const readme = path.join(root, 'libs', findFolder(lib), 'README.md');
    cpSync(readme, path.join(folder, 'README.md'));
    const args = ['pack', '--ignore-scripts', '--silent', '--pack-destination', into];
    const tarball = execFileSync('npm', args, { cwd: folder, encoding: 'utf8' }).trim();
    process.stdout.write(`packed ${path.join(into, tarball)}\n`);
  }
} finally {
  rmSync(work, { recursive: true, force: true });
}
