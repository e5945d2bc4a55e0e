/**
 * Bundles the command line into `dist/`: `etcd-kloset.js`, the script of its worker threads, and the chunks that
 * both load on demand.
 *
 *   npx node apps/cli/build.ts [OUTPUT_FOLDER_IN_THE_REPOSITORY [NAME=FILE of an extra test program]…]
 */
import { existsSync } from 'node:fs';
import { cp, readdir, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { build, type Metafile, type Plugin } from 'esbuild';
import { importByFile } from './bypass-library-indexes.ts';
import { inlinePackageFiles } from './inline-package-files.ts';
import { formatLicences, findBundledPackages } from './licences.ts';

const root = path.resolve(import.meta.dirname, '../..');

/** This file ships with the program, because the bundle contains third-party code. */
export const LICENCES = 'THIRD-PARTY-LICENSES.txt';

/** Native code cannot be bundled, so this stays an external package. */
export const NATIVE_PACKAGE = '@node-rs/crc32';

/** Optional native modules of ssh2. Node's own ciphers are just as fast. */
const OPTIONAL_NATIVE = ['cpu-features', '*/sshcrypto.node'];

/** Optional dependencies of NestJS. Only the extra test programs refer to them. */
const NEST_OPTIONAL = ['@nestjs/microservices', '@nestjs/websockets', 'class-*'];

/**
 * Provides `require`, `__filename` and `__dirname` to bundled CommonJS packages. The last two get other
 * names, because ES modules in the bundle may declare them too.
 */
export const WITH_COMMONJS = {
  banner: {
    js: [
      "import { createRequire as __ownCreateRequire } from 'node:module';",
      'const require = __ownCreateRequire(import.meta.url), __ownFile = import.meta.filename, __ownFolder = import.meta.dirname;',
    ].join('\n'),
  },
  define: { __filename: '__ownFile', __dirname: '__ownFolder' },
};

/**
 * Loads Node's HTTP modules with `require`. An `import` would also load Node's `fetch` implementation, which
 * costs a tenth of a service's startup time.
 */
export const httpWithoutFetch: Plugin = {
  name: 'http-without-fetch',
  setup(bundle) {
    const namespace = 'required';
    bundle.onResolve({ filter: /^(node:)?https?$/ }, ({ path: name, kind }) =>
      kind === 'import-statement' ? { path: name.replace(/^(node:)?/, 'node:'), namespace } : undefined,
    );
    bundle.onLoad({ filter: /.*/, namespace }, ({ path: name }) => ({
      contents: `module.exports = require(${JSON.stringify(name)});`,
    }));
  },
};

/** @param extraEntryPoints extra entry points by name, which share chunks with the program */
export async function bundleProgram(
  folder: string,
  extraEntryPoints: Record<string, string> = {},
): Promise<void> {
  await removePreviousBuild(folder);
  const programMetafile = await runEsbuild(
    { 'etcd-kloset': 'apps/cli/src/main.ts', ...extraEntryPoints },
    folder,
  );
  // `worker-url.ts` in libs/engine/snapshot-io finds the thread script by this name. As a separate bundle, it starts
  // three times faster.
  const workerMetafile = await runEsbuild(
    { 'worker-thread': 'libs/engine/snapshot-io/src/worker-thread.ts' },
    folder,
  );
  const packageFolders = findBundledPackages([programMetafile, workerMetafile], root);
  await writeFile(path.join(folder, LICENCES), formatLicences(packageFolders));
  // The npm package is the same for all platforms, so the program gets the library for each. See libatomic/README.md.
  await cp(path.join(import.meta.dirname, 'libatomic'), path.join(folder, 'libatomic'), {
    recursive: true,
    filter: (file) => !file.endsWith('.md'),
  });
}

async function runEsbuild(entryPoints: Record<string, string>, folder: string): Promise<Metafile> {
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints,
    outdir: folder,
    bundle: true,
    // Each command's code is loaded only when it runs.
    splitting: true,
    format: 'esm',
    platform: 'node',
    target: 'node26',
    external: [NATIVE_PACKAGE, ...OPTIONAL_NATIVE, ...NEST_OPTIONAL],
    plugins: [httpWithoutFetch, inlinePackageFiles, importByFile],
    // Drop imports that contain only types.
    tsconfigRaw: { compilerOptions: { verbatimModuleSyntax: false } },
    ...WITH_COMMONJS,
    minifySyntax: true,
    minifyWhitespace: true,
    legalComments: 'none',
    sourcemap: 'linked',
    sourcesContent: false,
    metafile: true,
    logLevel: 'warning',
  });
  return metafile;
}

/**
 * Deletes the previous build, whose chunks have other names. The archives of `npm run bundle` in the same
 * folder are kept.
 */
export async function removePreviousBuild(folder: string): Promise<void> {
  for (const name of existsSync(folder) ? await readdir(folder) : []) {
    if (/\.js(\.map)?$/.test(name)) await rm(path.join(folder, name));
  }
}

if (import.meta.main) {
  const [outputArgument = path.join(root, 'apps/cli/dist'), ...extraArguments] = process.argv.slice(2);
  const folder = path.resolve(outputArgument);
  await bundleProgram(
    folder,
    Object.fromEntries(extraArguments.map((each) => each.split('='))) as Record<string, string>,
  );
  process.stdout.write(`built ${path.relative(process.cwd(), folder)}\n`);
}
