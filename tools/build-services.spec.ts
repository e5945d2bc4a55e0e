import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { builtinModules } from 'node:module';
import path from 'node:path';
import { promisify } from 'node:util';
import { type Metafile } from 'esbuild';
import { bundleServices } from './build-services.ts';

const root = path.resolve(import.meta.dirname, '..');
const MIB = 1024 * 1024;

describe('the bundle of a service', () => {
  // The folder is inside the repository, so that Node can resolve packages from it.
  let folder: string;
  beforeAll(async () => {
    await mkdir(path.join(root, '.cache'), { recursive: true });
    folder = await mkdtemp(path.join(root, '.cache/build-services-'));
  });
  afterAll(() => rm(folder, { recursive: true }));

  async function bundle(name: string, main: string) {
    const dist = path.join(folder, name, 'dist');
    const [outputs] = await bundleServices([{ name, main, folder: dist }]);
    return { dist, outputs: outputs!, packages: listExternalPackages(Object.values(outputs!)) };
  }

  it('supports decorators, keeps class names and contains the startup packages', async () => {
    const { dist, packages } = await bundle(
      'decorated',
      path.join(root, 'tools/spec-support/decorated-service.ts'),
    );
    const { stderr } = await promisify(execFile)(process.execPath, [path.join(dist, 'main.js')]);
    expect(stderr).toBe('said by OddError');
    // Nest and its large dependencies are bundled. Small packages stay external.
    const bundled = ['@nestjs/common', '@nestjs/core', 'rxjs', 'reflect-metadata'];
    expect([...packages].filter((name) => bundled.some((each) => `${name}/`.startsWith(`${each}/`)))).toEqual(
      [],
    );
    expect(packages).toContain('fast-safe-stringify');
    expect(existsSync(path.join(dist, 'worker-thread.js'))).toBe(false);
  });

  it('rejects an old Node version before it imports any other code', async () => {
    const { dist } = await bundle('old-node', path.join(root, 'tools/spec-support/decorated-service.ts'));
    expect(await readFile(path.join(dist, 'main.js'), 'utf8')).not.toMatch(/^import\b/m);
    const older = `Object.defineProperty(process, 'versions', { value: { node: '24.21.0' } })`;
    const started = promisify(execFile)(process.execPath, [
      `--import=data:text/javascript,${encodeURIComponent(older)}`,
      path.join(dist, 'main.js'),
    ]);
    await expect(started).rejects.toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/^etcd-kloset needs Node 26 .* this is Node 24\.21\.0\./) as unknown,
    });
  });

  it('includes a thread script with minimal dependencies and bounded memory', async () => {
    const { dist, outputs } = await bundle(
      'threads',
      path.join(root, 'libs/engine/backup/src/spec-support/make-many-chunks.ts'),
    );
    expect(listExternalPackages([outputs['worker-thread.js']!])).toEqual(new Set(['@node-rs/crc32']));
    // The thread's heap limit forces garbage collection between chunks. Without the limit, memory grows to 1
    // GiB.
    const { stdout } = await promisify(execFile)(process.execPath, [path.join(dist, 'main.js'), '60']);
    expect(Number(stdout)).toBeGreaterThan(50 * MIB);
    expect(Number(stdout)).toBeLessThan(500 * MIB);
  });

  it('contains a package if Node would resolve another version from the output folder', async () => {
    const app = path.join(folder, 'twice');
    const nested = path.join(app, 'lib/node_modules/pino');
    await mkdir(nested, { recursive: true });
    await writeFile(
      path.join(nested, 'package.json'),
      '{"name":"pino","type":"module","exports":"./index.js"}',
    );
    await writeFile(path.join(nested, 'index.js'), 'export default "another pino";\n');
    await writeFile(
      path.join(app, 'lib/lib.ts'),
      `import pino from 'pino';\nprocess.stdout.write(String(pino));\n`,
    );
    await writeFile(path.join(app, 'main.ts'), `import './lib/lib.ts';\n`);
    const { dist, packages } = await bundle('twice', path.join(app, 'main.ts'));
    expect(packages).toEqual(new Set());
    const { stdout } = await promisify(execFile)(process.execPath, [path.join(dist, 'main.js')]);
    expect(stdout).toBe('another pino');
  });

  it('imports node:http without loading the fetch implementation', async () => {
    const app = path.join(folder, 'http');
    await mkdir(app);
    const isLoaded = `process.moduleLoadList.some((name) => name.includes('undici'))`;
    await writeFile(
      path.join(app, 'main.ts'),
      [
        `import { STATUS_CODES } from 'node:http';`,
        `import https from 'https';`,
        `const loaded = ${isLoaded};`,
        `process.stdout.write([STATUS_CODES[404], typeof https.request, loaded, typeof fetch('data:,'), ${isLoaded}].join());`,
      ].join('\n'),
    );
    const { dist } = await bundle('http', path.join(app, 'main.ts'));
    const { stdout } = await promisify(execFile)(process.execPath, [path.join(dist, 'main.js')]);
    expect(stdout).toBe('Not Found,function,false,object,true');
  });

  it('replaces the files of the previous build', async () => {
    const dist = path.join(folder, 'again/dist');
    await mkdir(dist, { recursive: true });
    await writeFile(path.join(dist, 'chunk-OLD.js'), '');
    await bundle('again', path.join(root, 'tools/spec-support/decorated-service.ts'));
    expect(await readdir(dist)).not.toContain('chunk-OLD.js');
    expect(await readFile(path.join(dist, 'again.js'), 'utf8')).toContain('sourceMappingURL=again.js.map');
  });

  it('contains no code of the other services that are built with it', async () => {
    const sources = path.join(folder, 'together');
    await mkdir(sources);
    await writeFile(
      path.join(sources, 'shared.ts'),
      `export const say = (word: string) => process.stdout.write(word);\n`,
    );
    const bundles = [];
    for (const name of ['first', 'second']) {
      const main = path.join(sources, `${name}.ts`);
      await writeFile(path.join(sources, `only-${name}.ts`), `export default 'the ${name}';\n`);
      await writeFile(
        main,
        `import { say } from './shared.ts';\nsay((await import('./only-${name}.ts')).default);\n`,
      );
      bundles.push({ name, main, folder: path.join(sources, name) });
    }
    await bundleServices(bundles);
    for (const { name, folder: dist } of bundles) {
      const { stdout } = await promisify(execFile)(process.execPath, [path.join(dist, 'main.js')]);
      expect(stdout).toBe(`the ${name}`);
      const built = await Promise.all(
        (await readdir(dist)).map((file) => readFile(path.join(dist, file), 'utf8')),
      );
      expect(new Set(built.join('').match(/only-\w+/g))).toEqual(new Set([`only-${name}`]));
    }
  });
});

/** Lists the npm packages that the bundle loads at run time. */
function listExternalPackages(outputs: readonly Metafile['outputs'][string][]): Set<string> {
  const imports = outputs.flatMap((output) => output.imports.filter(({ external }) => external));
  return new Set(imports.map((each) => each.path).filter((each) => !isBuiltinModule(each)));
}

function isBuiltinModule(name: string): boolean {
  return name.startsWith('node:') || builtinModules.includes(name);
}
