import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { getToolCacheFolder, describeWith, needs, requireEtcd, run } from '@etcd-kloset/testing';
import { runProcess } from './testing/program.ts';
import { copySnapshotFixtures } from './testing/snapshot-files.ts';
import { version } from './version.ts';

const root = path.resolve(import.meta.dirname, '../../..');

/**
 * Creates a folder for PATH with a gzip that does not compress, because compressing Node twice takes longer
 * than all these tests.
 */
function looseGzip(folder: string): string {
  const programs = path.join(folder, 'programs');
  mkdirSync(programs);
  const pack = "process.stdin.pipe(require('node:zlib').createGzip({ level: 0 })).pipe(process.stdout)";
  writeFileSync(
    path.join(programs, 'gzip'),
    `#!/bin/sh\ntest $# = 0 || exec /bin/gzip "$@"\nexec '${process.execPath}' -e "${pack}"\n`,
    { mode: 0o755 },
  );
  return programs;
}

await describeWith(requireEtcd(), 'the release archive and the Debian package', (tools) => {
  let folder: string;
  let archives: string;
  let launcher: string;
  let original: string;

  beforeAll(async () => {
    folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-archive-'));
    archives = path.join(folder, 'archives');
    const built = process.env['ETCD_KLOSET_PROGRAM_UNDER_TEST'];
    const words = ['--output', archives, '--cache', path.join(getToolCacheFolder(), 'bundle')];
    if (built !== undefined) words.push('--program', built);
    await run(process.execPath, [path.join(root, 'apps/cli/bundle.ts'), ...words, process.arch], {
      env: { ...process.env, PATH: `${looseGzip(folder)}:${process.env['PATH']}` },
    });
    // The path contains a space, and the launcher is called through a symlink.
    const place = path.join(folder, 'a place');
    mkdirSync(place);
    const name = `etcd-kloset-${version}-linux-${process.arch}`;
    await run('tar', ['-C', place, '-xzf', path.join(archives, `${name}.tar.gz`)]);
    launcher = path.join(folder, 'kloset');
    symlinkSync(path.join(place, name, 'etcd-kloset'), launcher);
    original = (await copySnapshotFixtures(folder)).tiny;
  }, 600_000);

  afterAll(() => {
    rmSync(folder, { recursive: true, force: true });
  });

  /** Runs the launcher with an empty PATH, and with NODE_OPTIONS meant for another Node. */
  const kloset = (...words: string[]) =>
    runProcess(launcher, words, { cwd: folder, env: { PATH: '', NODE_OPTIONS: '--frobnicate' } });

  it('runs from any folder, through a link, with nothing on PATH', async () => {
    expect(await kloset('--version')).toEqual({ code: 0, stdout: `etcd-kloset ${version}\n`, stderr: '' });
  });

  it('runs the tested version of Node with its own libatomic, which needs no newer glibc than Node', async () => {
    const lib = path.join(path.dirname(realpathSync(launcher)), 'lib');
    expect((await run(path.join(lib, 'node'), ['--version'])).stdout).toBe(`${process.version}\n`);
    // With this variable, the dynamic loader reports the libraries that it has loaded.
    const { stderr } = await runProcess(launcher, ['--version'], { env: { LD_DEBUG: 'libs' } });
    expect(stderr.match(/(?<=calling init: ).*libatomic.*/g)).toEqual([path.join(lib, 'libatomic.so.1')]);
    const glibcVersions = readFileSync(path.join(lib, 'libatomic.so.1'), 'latin1').match(
      /(?<=GLIBC_2\.)\d+/g,
    )!;
    expect(Math.max(...glibcVersions.map(Number))).toBeLessThanOrEqual(28);
  });

  it('includes the Node, native code and worker threads that a backup and a restore need', async () => {
    expect(await kloset('init', 's', '--generate-identity', 'me.key')).toMatchObject({ code: 0 });
    const owner = ['--store', 's', '--key-file', 'me.key'];
    expect(await kloset('import', original, ...owner, '--cluster', 'c')).toMatchObject({ code: 0 });
    expect(await kloset('restore', 'latest', ...owner, '--output', 'restored.db')).toMatchObject({ code: 0 });
    expect(statSync(path.join(folder, 'restored.db')).size % 512).toBe(32);
    expect(await kloset('check', ...owner, '--read-data')).toMatchObject({ code: 0 });
  });

  it('has the files that etcd3 and ssh2-sftp-client read when they are loaded', async () => {
    const owner = ['--store', 'drilled', '--key-file', 'drilled.key'];
    await kloset('init', 'drilled', '--generate-identity', 'drilled.key');
    await kloset('import', original, ...owner, '--cluster', 'c');
    const programs = ['--etcd', tools.etcd, '--etcdutl', tools.etcdutl!];
    const { code, stderr } = await kloset('drill', 'latest', ...owner, ...programs);
    expect({ code, stderr }).toMatchObject({ code: 0 });
    // The SFTP backend is loaded before it can refuse this address.
    expect((await kloset('check', '--store', 'sftp://localhost')).stderr).toContain('it names no folder');
  });

  it('includes the licences of its dependencies', () => {
    const unpacked = path.join(folder, 'a place', `etcd-kloset-${version}-linux-${process.arch}`);
    for (const file of ['LICENSE', 'THIRD-PARTY-LICENSES.txt', 'README.md', 'systemd/etcd-backup.service']) {
      expect(existsSync(path.join(unpacked, file))).toBe(true);
    }
  });

  needs({ program: 'systemd-analyze' }).it(
    'includes valid systemd templates for several clusters',
    async () => {
      const units = path.join(folder, 'a place', `etcd-kloset-${version}-linux-${process.arch}`, 'systemd');
      for (const [name, words] of [
        ['etcd-backup', 'backup'],
        ['etcd-follow', 'follow'],
      ]) {
        const service = readFileSync(path.join(units, `${name}@.service`), 'utf8');
        expect(service).toContain('\nEnvironmentFile=/etc/etcd-kloset/%i/backup.env\n');
        expect(service).toContain(`\nExecStart=/opt/etcd-kloset/etcd-kloset ${words}\n`);
        expect(service.includes('\nType=oneshot\n')).toBe(name === 'etcd-backup');
        expect(service.replaceAll('/etc/etcd-kloset/%i/', '')).not.toContain('/etc/etcd-kloset/');
        const checked = path.join(folder, `${name}@prod.service`);
        writeFileSync(checked, service.replace(/^ExecStart=\S+/m, 'ExecStart=/bin/true'));
        expect(await run('systemd-analyze', ['verify', checked])).toEqual({ stdout: '', stderr: '' });
      }
    },
  );

  needs({ program: 'dpkg' }).it(
    'installs as a Debian package, and purging leaves only the files of the administrator',
    async () => {
      const system = path.join(folder, 'system');
      const state = path.join(system, 'var/lib/dpkg');
      for (const each of ['info', 'updates']) mkdirSync(path.join(state, each), { recursive: true });
      writeFileSync(path.join(state, 'status'), '');
      const force = ['not-root', 'depends', 'script-chrootless'].map((each) => `--force-${each}`);
      const call = (...words: string[]) =>
        run('dpkg', [`--root=${system}`, '--log=/dev/null', ...force, ...words]);

      const [debian] = globSync('*.deb', { cwd: archives });
      expect(debian).toBe(`etcd-kloset_${version}_${process.arch === 'x64' ? 'amd64' : 'arm64'}.deb`);
      await call('--install', path.join(archives, debian!));
      launcher = path.join(system, 'usr/bin/etcd-kloset');
      expect(await kloset('--version')).toMatchObject({ code: 0, stdout: `etcd-kloset ${version}\n` });
      const unit = readFileSync(path.join(system, 'usr/lib/systemd/system/etcd-backup.service'), 'utf8');
      expect(unit).toContain('\nExecStart=/usr/bin/etcd-kloset backup\n');
      const licences = readFileSync(
        path.join(system, 'usr/lib/etcd-kloset/THIRD-PARTY-LICENSES.txt'),
        'utf8',
      );
      for (const name of ['Node.js', 'libatomic1', '@node-rs/crc32', 'commander'])
        expect(licences).toMatch(new RegExp(`^${name} \\d`, 'm'));
      const completion = path.join(system, 'usr/share/bash-completion/completions/etcd-kloset');
      const asked = 'COMP_WORDS=(etcd-kloset keys wr) COMP_CWORD=2; _etcd_kloset; echo "${COMPREPLY[@]}"';
      const { stdout } = await run('bash', ['-c', `source "$0"; ${asked}`, completion]);
      expect(stdout).toBe('writer\n');

      // Create the links and caches that an enabled timer and a backup leave behind.
      for (const [target, unit] of [
        ['timers', 'etcd-backup@prod.timer'],
        ['multi-user', 'etcd-follow.service'],
      ] as const) {
        const [name] = unit.split(/\.(?=\w+$)/);
        const [wants, cache] = [`etc/systemd/system/${target}.target.wants`, `var/cache/private/${name}`];
        for (const each of [wants, cache]) mkdirSync(path.join(system, each), { recursive: true });
        symlinkSync('/nowhere', path.join(system, wants, unit));
        symlinkSync(`private/${name}`, path.join(system, `var/cache/${name}`));
      }
      writeFileSync(path.join(system, 'etc/writer.key'), 'of the administrator');
      await call('--purge', 'etcd-kloset');
      const left = globSync('**', { cwd: system, withFileTypes: true })
        .filter((entry) => !entry.isDirectory() && !entry.parentPath.startsWith(state))
        .map(({ name }) => name);
      expect(left).toEqual(['writer.key']);
    },
  );
});
