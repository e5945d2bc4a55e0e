/**
 * Bundles the console into `index.html` and the files that it loads. The API serves them.
 *
 *   npx node apps/console/build.ts [output folder]
 */
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { build, type Metafile } from 'esbuild';

const root = path.resolve(import.meta.dirname, '../..');

/**
 * Every file name except `index.html` contains a content hash, so browsers can cache the files indefinitely.
 */
export async function buildConsole(folder: string): Promise<Metafile> {
  const { metafile, outputFiles } = await build({
    absWorkingDir: root,
    entryPoints: { console: 'apps/console/src/main.tsx', icon: 'apps/console/icon.svg' },
    outdir: folder,
    write: false,
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'browser',
    target: ['chrome120', 'firefox121', 'safari17'],
    jsx: 'automatic',
    define: { 'process.env.NODE_ENV': '"production"' },
    // Browsers have the decoders that the other entry point contains.
    alias: { '@exodus/bytes/encoding-lite.js': '@exodus/bytes/encoding-browser.js' },
    loader: { '.svg': 'copy' },
    entryNames: '[name]-[hash]',
    chunkNames: '[name]-[hash]',
    minify: true,
    legalComments: 'none',
    metafile: true,
    logLevel: 'warning',
  });
  const contentsByFileName = new Map(outputFiles.map((file) => [path.basename(file.path), file.contents]));
  // Compress at build time, so that the API does not compress the files for each request.
  for (const [name, contents] of [...contentsByFileName])
    contentsByFileName.set(`${name}.gz`, gzipSync(contents, { level: 9 }));
  /** The URL is relative, so that the console works behind a proxy below any path. */
  const findUrl = (pattern: RegExp): string =>
    `console/${[...contentsByFileName.keys()].find((name) => pattern.test(name))!}`;
  const indexHtml = (await readFile(path.join(import.meta.dirname, 'index.html'), 'utf8'))
    .replace('{{icon}}', findUrl(/^icon-.*\.svg$/))
    .replace('{{styles}}', findUrl(/^console-.*\.css$/))
    .replace('{{script}}', findUrl(/^console-.*\.js$/))
    .replace(
      '{{preloads}}',
      listStaticImports(metafile)
        .map((name) => `<link rel="modulepreload" href="console/${name}" />`)
        .join(''),
    );
  contentsByFileName.set('index.html', Buffer.from(indexHtml));
  await mkdir(folder, { recursive: true });
  for (const [name, contents] of contentsByFileName) await writeFile(path.join(folder, name), contents);
  for (const name of await readdir(folder))
    if (!contentsByFileName.has(name)) await rm(path.join(folder, name));
  return metafile;
}

/**
 * Lists the static imports of the entry script. Preloading them saves the browser one round trip per import
 * level.
 */
function listStaticImports({ outputs }: Metafile): string[] {
  const [entryScript] = Object.keys(outputs).filter((name) => /(^|\/)console-[^/]*\.js$/.test(name));
  const reachableFiles = new Set([entryScript!]);
  for (const name of reachableFiles)
    for (const { path: importedFile, kind } of outputs[name]!.imports)
      if (kind === 'import-statement') reachableFiles.add(importedFile);
  return [...reachableFiles].slice(1).map((name) => path.basename(name));
}

if (import.meta.main) {
  const folder = path.resolve(process.argv[2] ?? path.join(import.meta.dirname, 'dist'));
  await buildConsole(folder);
  process.stdout.write(`built ${path.relative(process.cwd(), folder)}\n`);
}
