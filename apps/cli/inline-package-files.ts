import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import path from 'node:path';
import { type OnLoadResult, type Plugin } from 'esbuild';
import * as archiveFiles from './src/setup/archive-files.ts';

/** The part of protobufjs that turns `.proto` files into JSON. */
interface Protobuf {
  readonly Root: new () => { loadSync(file: string, options: { keepCase: boolean }): object };
}

/**
 * Two packages and `archive-files.ts` read files beside their source when they are loaded. A bundle has no such files, so this plugin puts their
 * content into the code. The build fails if a new version of a package reads them differently.
 */
export const inlinePackageFiles: Plugin = {
  name: 'inline-package-files',
  setup(bundle) {
    bundle.onLoad({ filter: /cli[\\/]src[\\/]setup[\\/]archive-files\.ts$/ }, () => ({
      contents: Object.entries(archiveFiles)
        .map(([name, text]) => `export const ${name} = ${JSON.stringify(text)};`)
        .join('\n'),
    }));
    bundle.onLoad({ filter: /ssh2-sftp-client[\\/]src[\\/]index\.js$/ }, async ({ path: file }) => {
      const packageJsonText = await readFile(path.join(file, '../../package.json'), 'utf8');
      const { version } = JSON.parse(packageJsonText) as { version: string };
      return replaceInSource(
        file,
        "fs.readFileSync(fileURLToPath(new URL('../package.json', import.meta.url)), 'utf8')",
        JSON.stringify(JSON.stringify({ version })),
      );
    });
    bundle.onLoad({ filter: /etcd3[\\/]lib[\\/]connection-pool\.js$/ }, ({ path: file }) => {
      const protoLoaderPath = createRequire(file).resolve('@grpc/proto-loader');
      const { Root } = createRequire(protoLoaderPath)('protobufjs') as Protobuf;
      const etcdProtoDefinition = new Root().loadSync(path.join(file, '../../proto/rpc.proto'), {
        keepCase: true,
      });
      return replaceInSource(
        file,
        'proto_loader_1.loadSync)(`${__dirname}/../proto/rpc.proto`',
        `proto_loader_1.fromJSON)(${JSON.stringify(etcdProtoDefinition)}`,
      );
    });
    // This package's own `require` would load a second copy of gRPC, whose classes the bundled one rejects. Its `import()`
    // would get only a default export from the bundled one.
    bundle.onLoad(
      { filter: /otlp-grpc-exporter-base[\\/]dist[\\/][^\\/]+\.mjs$/ },
      async ({ path: file }) => ({
        contents: (await readFile(file, 'utf8')).replaceAll(
          /(\(\/\* @__PURE__ \*\/ __require\(\)\)|await import)\("@grpc\/grpc-js"\)/g,
          'require("@grpc/grpc-js")',
        ),
      }),
    );
  },
};

async function replaceInSource(file: string, search: string, replacement: string): Promise<OnLoadResult> {
  const source = await readFile(file, 'utf8');
  if (!source.includes(search)) throw new Error(`${file} does not contain the expected code: ${search}`);
  return { contents: source.replace(search, () => replacement) };
}
