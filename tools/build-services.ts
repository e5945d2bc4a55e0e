/**
 * Bundles each service into `apps/<service>/dist`: `main.js`, its chunks and the worker thread script.
 *
 *   npx node tools/build-services.ts [services]
 *
 * The bundle contains the workspace code and the large packages that load at startup. Other packages stay
 * external.
 */
import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { build, type Metafile, type Plugin } from 'esbuild';
import { httpWithoutFetch, LICENCES, WITH_COMMONJS } from '../apps/cli/build.ts';
import { formatLicences, findBundledPackages } from '../apps/cli/licences.ts';
import { buildConsole } from '../apps/console/build.ts';

const root = path.resolve(import.meta.dirname, '..');
/** A service that contains this module starts worker threads, and so needs the thread script. */
const THREAD_LAUNCHER = 'libs/engine/snapshot-io/src/worker-url.ts';
const WORKER_THREAD = 'libs/engine/snapshot-io/src/worker-thread.ts';
/** The template for `main.js`. */
const ENTRY_TEMPLATE = path.join(import.meta.dirname, 'service-entry.mjs');

/**
 * These packages have thousands of small files that load at every startup, and bundling halves that time.
 * Packages that share classes with them must be bundled too.
 */
const STARTUP_PACKAGES =
  /^(@nestjs|@opentelemetry|@noble|@kubernetes|rxjs|iterare|reflect-metadata|zod|zod-openapi|yaml|bullmq|bullmq-otel|ioredis|semver|cron-parser|luxon|age-encryption|rate-limiter-flexible|@bull-board\/(api|express))(\/|$)/;

export const SERVICES = [
  'api',
  'snapshot-worker',
  'chunk-worker',
  'storage-writer',
  'store-keeper',
  'drill-worker',
  'follower',
  'controller',
  'embedded',
  'installer',
] as const;

/** These services contain the API, which serves the console from `dist/console`. */
const WITH_CONSOLE = ['api', 'embedded'];

export interface Bundle {
  readonly name: string;
  /** The TypeScript entry point. */
  readonly main: string;
  /** The output folder. Node resolves external packages from here. */
  readonly folder: string;
}

/** The metadata of esbuild's output files, by file name. */
type Outputs = Metafile['outputs'];

/**
 * Bundles several services in one pass, because they share most of their code. Each folder receives only the
 * files that its service loads. All folders must have the same depth in the repository, because source maps
 * use relative paths.
 *
 * @returns the output metadata of each service
 */
export async function bundleServices(bundles: readonly Bundle[]): Promise<Outputs[]> {
  const mains = Object.fromEntries(bundles.map(({ name, main }) => [name, main]));
  const folders = bundles.map(({ folder }) => folder);
  const services = await bundle({ 'reflect-metadata': 'reflect-metadata', ...mains }, folders);
  const written = await Promise.all(
    bundles.map(({ name, folder }) => services.write(folder, ['reflect-metadata.js', `${name}.js`])),
  );
  const startsThreads = written.map((outputs) =>
    Object.values(outputs).some(({ inputs }) => THREAD_LAUNCHER in inputs),
  );
  const threadOutputs = await bundleThreads(...folders.filter((_, index) => startsThreads[index]));
  const template = await readFile(ENTRY_TEMPLATE, 'utf8');
  return Promise.all(
    bundles.map(async ({ name, folder }, index) => {
      await writeFile(path.join(folder, 'main.js'), template.replace('./the-service.js', `./${name}.js`));
      const outputs = { ...written[index]!, ...(startsThreads[index] && threadOutputs) };
      await removeStaleFiles(folder, ['main.js', ...Object.keys(outputs)]);
      return outputs;
    }),
  );
}

/**
 * Writes `worker-thread.js`, the worker thread script, to each folder. It is a separate bundle with only
 * the code that a thread needs, so it starts three times faster.
 */
export async function bundleThreads(...folders: readonly string[]): Promise<Outputs> {
  if (folders.length === 0) return {};
  const threads = await bundle({ 'worker-thread': path.join(root, WORKER_THREAD) }, folders);
  const written = await Promise.all(folders.map((folder) => threads.write(folder, ['worker-thread.js'])));
  return written[0]!;
}

/** The in-memory result of a build, which can be written to several folders. */
class BuildResult {
  readonly #outputs: Outputs;
  readonly #files: ReadonlyMap<string, Uint8Array>;

  constructor(outputs: Outputs, files: ReadonlyMap<string, Uint8Array>) {
    this.#outputs = outputs;
    this.#files = files;
  }

  /** Writes the named files and everything that they import, statically or dynamically. */
  async write(folder: string, names: readonly string[]): Promise<Outputs> {
    await mkdir(folder, { recursive: true });
    const loaded = new Set(names);
    for (const name of loaded) {
      for (const { path: file, external } of this.#outputs[name]!.imports)
        if (external !== true) loaded.add(path.basename(file));
      for (const file of [`${name}.map`, name])
        await writeFile(path.join(folder, file), this.#files.get(file)!);
    }
    return Object.fromEntries([...loaded].map((name) => [name, this.#outputs[name]!]));
  }
}

/** esbuild keeps the comments of class members, which are 9 MB in the generated part of the Kubernetes client. */
const withoutKubernetesApiDocs: Plugin = {
  name: 'without-kubernetes-api-docs',
  setup(builder) {
    builder.onLoad({ filter: /@kubernetes\/client-node\/dist\/gen\/.*\.js$/ }, async ({ path: file }) => ({
      // The line breaks stay, so that the source map is still correct.
      contents: (await readFile(file, 'utf8')).replace(/^ *\/\*\*[^]*?\*\//gm, (comment) =>
        comment.replace(/[^\n]+/g, ''),
      ),
    }));
  },
};

async function bundle(entryPoints: Record<string, string>, folders: readonly string[]): Promise<BuildResult> {
  const { metafile, outputFiles } = await build({
    absWorkingDir: root,
    entryPoints,
    outdir: folders[0]!,
    write: false,
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'node',
    target: 'node26',
    plugins: [httpWithoutFetch, withoutKubernetesApiDocs, keepPackagesExternal(folders)],
    ...WITH_COMMONJS,
    // Errors and Nest providers are identified by their class names.
    keepNames: true,
    sourcemap: 'linked',
    sourcesContent: false,
    metafile: true,
    logLevel: 'warning',
  });
  return new BuildResult(
    Object.fromEntries(
      Object.entries(metafile.outputs).map(([file, output]) => [path.basename(file), output]),
    ),
    new Map(outputFiles.map((file) => [path.basename(file.path), file.contents])),
  );
}

/**
 * Keeps npm packages external. A package is still bundled if Node would resolve another copy from the output
 * folder, which happens when npm installs a second version inside a workspace.
 */
function keepPackagesExternal(folders: readonly string[]): Plugin {
  return {
    name: 'packages-stay',
    setup(bundle) {
      bundle.onResolve({ filter: /^[^./#]/ }, ({ path: name, resolveDir, kind }) => {
        if (kind === 'entry-point' || name.startsWith('@etcd-kloset/')) return undefined;
        const found = findPackageFolder(name, resolveDir);
        const isStartupPackage = found !== undefined && STARTUP_PACKAGES.test(name);
        return !isStartupPackage && folders.every((folder) => found === findPackageFolder(name, folder))
          ? { path: name, external: true }
          : undefined;
      });
    },
  };
}

/** Returns the folder in which Node finds a module's package, or undefined for a built-in module. */
function findPackageFolder(module: string, from: string): string | undefined {
  const name = module
    .split('/')
    .slice(0, module.startsWith('@') ? 2 : 1)
    .join('/');
  for (let folder = from; ; folder = path.dirname(folder)) {
    const candidate = path.join(folder, 'node_modules', name);
    if (existsSync(candidate)) return candidate;
    if (folder === path.dirname(folder)) return undefined;
  }
}

/**
 * Deletes the chunks of earlier builds. This runs after the new files are written, so the program is never
 * missing.
 */
async function removeStaleFiles(folder: string, built: readonly string[]): Promise<void> {
  for (const name of await readdir(folder))
    if (/\.js(\.map)?$/.test(name) && !built.includes(name.replace(/\.map$/, '')))
      await rm(path.join(folder, name), { force: true });
}

async function buildServices(names: readonly string[]): Promise<void> {
  for (const name of names) {
    if (!(SERVICES as readonly string[]).includes(name)) {
      throw new Error(`unknown service "${name}": choose from ${SERVICES.join(', ')}`);
    }
  }
  const apps = names.map((name) => path.join(root, 'apps', name));
  const built = await bundleServices(
    apps.map((app) => ({
      name: path.basename(app),
      main: path.join(app, 'src/main.ts'),
      folder: path.join(app, 'dist'),
    })),
  );
  for (const app of apps) {
    if (!WITH_CONSOLE.includes(path.basename(app))) continue;
    const folder = path.join(app, 'dist/console');
    const packages = findBundledPackages([await buildConsole(folder)], root);
    await writeFile(path.join(folder, LICENCES), formatLicences(packages));
  }
  for (const [index, outputs] of built.entries()) {
    const bytes = Object.values(outputs).reduce((sum, output) => sum + output.bytes, 0);
    process.stdout.write(`built apps/${names[index]!}/dist (${(bytes / 1e3).toFixed(0)} kB)\n`);
  }
}

if (import.meta.main) {
  const requestedServices = process.argv.slice(2);
  await buildServices(requestedServices.length > 0 ? requestedServices : SERVICES);
}
