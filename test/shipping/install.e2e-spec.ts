import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { CommandFailedError, run } from '@etcd-kloset/testing';
import { transform } from 'esbuild';
import { inRepository, text } from './support/repository.ts';

interface Manifest {
  readonly bin: Readonly<Record<string, string>>;
  readonly dependencies: Readonly<Record<string, string>>;
  readonly version: string;
}
const manifest = JSON.parse(text('package.json')) as Manifest;
const entry = manifest.bin['etcd-kloset']!;

describe('the npm package of the CLI', () => {
  let folder: string;
  let installed: string;
  let files: string[];

  /** Installs the package as npm would, but links the dependencies from the repository. */
  beforeAll(async () => {
    folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-install-'));
    installed = path.join(folder, 'node_modules/etcd-kloset');
    mkdirSync(installed, { recursive: true });
    // `npm test` has already built the files to pack.
    const pack = ['pack', '--ignore-scripts', '--silent', '--pack-destination', folder];
    const { stdout: name } = await run('npm', pack, { cwd: inRepository() });
    const tarball = path.join(folder, name.trim());
    const { stdout: names } = await run('tar', ['-tzf', tarball]);
    files = names.trim().split('\n');
    await run('tar', ['-xzf', tarball, '-C', installed, '--strip-components=1']);
    for (const dependency of Object.keys(manifest.dependencies)) {
      mkdirSync(path.dirname(path.join(folder, 'node_modules', dependency)), { recursive: true });
      symlinkSync(inRepository('node_modules', dependency), path.join(folder, 'node_modules', dependency));
    }
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  it('runs outside of the repository', async () => {
    const program = path.join(installed, entry);
    const call = (...words: string[]) =>
      run(process.execPath, [program, ...words], { cwd: folder, env: { PATH: '', XDG_STATE_HOME: folder } });
    expect(await call('--version')).toMatchObject({ stdout: `etcd-kloset ${manifest.version}\n` });
    await call('init', 'store', '--generate-identity', 'me.key');
    const { stdout } = await call('check', '--store', 'store', '--json');
    expect(JSON.parse(stdout)).toMatchObject({ sound: true });
  });

  it('contains the program and its licences, and no sources', () => {
    const licences = readFileSync(path.join(installed, 'apps/cli/dist/THIRD-PARTY-LICENSES.txt'), 'utf8');
    for (const name of ['commander', 'yaml', '@aws-sdk/client-s3', 'ssh2'])
      expect(licences).toMatch(new RegExp(`^${name} \\d`, 'm'));
    const others = files.filter((file) => !/^package\/apps\/cli\/dist\/[\w.-]+\.js$/.test(file));
    expect(others.sort()).toEqual([
      'package/LICENSE',
      'package/README.md',
      'package/apps/cli/bin/etcd-kloset.js',
      'package/apps/cli/dist/THIRD-PARTY-LICENSES.txt',
      'package/apps/cli/dist/libatomic/LICENSE.txt',
      'package/apps/cli/dist/libatomic/arm64/libatomic.so.1',
      'package/apps/cli/dist/libatomic/x64/libatomic.so.1',
      'package/package.json',
    ]);
  });
});

describe('the CLI launcher', () => {
  let folder: string;
  beforeAll(() => {
    folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-old-'));
    mkdirSync(path.join(folder, 'bin'));
    cpSync(inRepository(entry), path.join(folder, 'bin/etcd-kloset.js'));
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  const failure = async (...words: string[]): Promise<string> => {
    const failed: unknown = await run(process.execPath, [...words, 'bin/etcd-kloset.js'], {
      cwd: folder,
    }).catch((error: unknown) => error);
    expect(failed).toBeInstanceOf(CommandFailedError);
    return String(failed);
  };

  it.each(['10.24.1', '18.20.8', '24.21.0'])(
    'names the required Node version when it runs on Node %s',
    async (version) => {
      const pretence = `Object.defineProperty(process, 'versions', { value: { node: '${version}' } });`;
      writeFileSync(path.join(folder, 'older.cjs'), pretence);
      expect(await failure('--require', './older.cjs')).toContain(
        `etcd-kloset needs Node 26 or later, and this is Node ${version}.`,
      );
    },
  );

  it('uses only syntax that an old Node can parse', async () => {
    const code = async (target: string): Promise<string> =>
      (await transform(text(entry), { target, loader: 'js' })).code;
    expect(await code('es2017')).toBe(await code('esnext'));
    expect(text(entry)).not.toMatch(/^(import|export) |^ *await /m);
  });

  it('reports that the program was not built', async () => {
    expect(await failure()).toContain('etcd-kloset is not built.');
  });
});
