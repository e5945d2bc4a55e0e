import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { CommandFailedError, needs, run } from '@etcd-kloset/testing';
import { transform } from 'esbuild';
import { inRepository, text } from './support/repository.ts';

interface Manifest {
  readonly bin: Readonly<Record<string, string>>;
  readonly dependencies: Readonly<Record<string, string>>;
  readonly version: string;
}
const manifest = JSON.parse(text('package.json')) as Manifest;
const entry = manifest.bin['etcd-kloset']!;

/** The first Node on PATH that is too old for the program, which is usually the system's. */
const older = (process.env['PATH'] ?? '')
  .split(path.delimiter)
  .map((folder) => path.join(folder, 'node'))
  .filter((node) => existsSync(node))
  .find((node) => /^v(1[89]|2[0-3])\./.test(spawnSync(node, ['--version'], { encoding: 'utf8' }).stdout));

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
    const along = path.join(folder, 'node_modules', `node-${process.platform}-${process.arch}`, 'bin');
    mkdirSync(along, { recursive: true });
    symlinkSync(process.execPath, path.join(along, 'node'));
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  needs({ description: 'Node 18 to 23 on PATH', isMet: older !== undefined }).it(
    'uses the Node that npm installed with it when PATH has an older one',
    async () => {
      mkdirSync(path.join(folder, 'bin'));
      // npm creates the same link.
      symlinkSync(path.join(installed, entry), path.join(folder, 'bin/etcd-kloset'));
      const env = {
        PATH: [path.dirname(older!), process.env['PATH']].join(path.delimiter),
        XDG_STATE_HOME: folder,
      };
      const call = (line: string) => run('bash', ['-c', `bin/etcd-kloset ${line}`], { cwd: folder, env });
      await call('init old --generate-identity old.key');
      const { stdout } = await call('check --store old --key-file <(cat old.key) --json');
      expect(JSON.parse(stdout)).toMatchObject({ sound: true });
      await expect(call('check --store old --nonsense')).rejects.toMatchObject({ exitCode: 2 });
      // A signal to the launcher must also stop the program that it started.
      const silent = createServer().listen(0, '127.0.0.1');
      await once(silent, 'listening');
      const endpoint = `127.0.0.1:${(silent.address() as AddressInfo).port}`;
      const words = `backup --store old --key-file old.key --cluster c --endpoints ${endpoint}`.split(' ');
      const child = spawn('bin/etcd-kloset', words, { cwd: folder, env, stdio: 'ignore' });
      const ended = once(child, 'exit');
      await once(silent, 'connection');
      child.kill('SIGTERM');
      expect(await ended).toEqual([143, null]);
      silent.close();
    },
  );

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
    const others = files.filter((file) => !/^package\/apps\/cli\/dist\/[\w-]+\.js$/.test(file));
    expect(others.sort()).toEqual([
      'package/LICENSE',
      'package/README.md',
      'package/apps/cli/bin/etcd-kloset.js',
      'package/apps/cli/dist/THIRD-PARTY-LICENSES.txt',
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

  it.each(['10.24.1', '18.20.8', '24.7.0'])(
    'names the required Node version when it runs on Node %s',
    async (version) => {
      const pretence = `Object.defineProperty(process, 'versions', { value: { node: '${version}' } });`;
      writeFileSync(path.join(folder, 'older.cjs'), pretence);
      expect(await failure('--require', './older.cjs')).toContain(
        `etcd-kloset needs Node 24.8 or later, and this is Node ${version}.`,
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
