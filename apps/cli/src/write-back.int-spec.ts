import { type ChildProcess } from 'node:child_process';
import { chmodSync, cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  describeWith,
  type EtcdClient,
  EtcdCluster,
  fillEtcdWithKubeObjects,
  requireEtcd,
  TcpProxy,
} from '@etcd-kloset/testing';
import { runCommandLine } from './run.ts';
import { buildProgram, type Program } from './testing/program.ts';

interface Written {
  readonly writes: readonly {
    readonly key: string;
    readonly change: string;
    readonly outcome: string | null;
  }[];
  readonly left: readonly { readonly key: string; readonly wasThere: boolean }[];
  readonly same: number;
  readonly backup: string | null;
  readonly undo: string | null;
}

await describeWith(requireEtcd(), 'write-back', () => {
  let program: Program;
  let folder: string;
  let cluster: EtcdCluster;
  let etcd: EtcdClient;
  let store: string[];
  let to: string[];
  let before: string;
  let many: string;
  let mixedLease: bigint;

  beforeAll(async () => {
    folder = mkdtempSync(path.join(tmpdir(), 'cli-write-back-'));
    [program, cluster] = await Promise.all([buildProgram(), EtcdCluster.start()]);
    etcd = await cluster.createClient();
    const identity = path.join(folder, 'me.key');
    await program.runAndParseJson(['init', path.join(folder, 'store'), '--generate-identity', identity]);
    store = ['--store', path.join(folder, 'store'), '--key-file', identity, '--cluster', 'prod'];
    to = [...store, '--endpoints', cluster.endpoints.join(',')];
    for (const key of ['app/gone', 'app/other', 'app/same', 'apple']) await etcd.put(key, 'then');
    await etcd.put('-dash', 'then');
    await etcd.put('lock/me', 'then', await etcd.grantLease(4321));
    await etcd.put('mixed/config', 'then');
    mixedLease = await etcd.grantLease(3600);
    await etcd.put('mixed/lock', 'then', mixedLease);
    await fillEtcdWithKubeObjects(etcd, { scale: 0.001 });
    before = (await program.runAndParseJson<{ snapshot: string }>(['backup', ...to])).snapshot;
    await etcd.put('app/other', 'now');
    await etcd.put('app/new\n\u001b[31m', 'now');
    await etcd.delete('app/gone');
    await etcd.delete('apple');
    await etcd.delete('lock/me');
    await etcd.delete('mixed/lock');
    await etcd.delete('-dash');
  });
  afterAll(async () => {
    program.removeTemporaryBuild();
    await cluster.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  async function values(): Promise<Record<string, string>> {
    const { kvs } = await etcd.range('a', { rangeEnd: 'b' });
    return Object.fromEntries(kvs.map(({ key, value }) => [key.toString(), value.toString()]));
  }
  const NOW = { 'app/new\n\u001b[31m': 'now', 'app/other': 'now', 'app/same': 'then' };
  const snapshotsNow = async (): Promise<unknown[]> => program.runAndParseJson(['snapshots', ...store]);

  it('shows its plan, and writes nothing without confirmation', async () => {
    const asked = await program.run(['write-back', before, 'app', ...to]);
    expect(asked).toMatchObject({
      code: 1,
      stdout: '',
      stderr: expect.stringMatching(/create +app\/gone[\s\S]*--yes/) as string,
    });
    expect(asked.stderr).toContain('app/new\\x0a\\x1b[31m');
    expect(asked.stderr).toContain(
      '1 key with a different value or lease than in the snapshot: --overwrite writes them',
    );
    const shown = await program.run(['write-back', before, 'app', '--dry-run', ...to]);
    expect(shown).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('1 to create, 0 to overwrite, 0 to delete; 1 key unchanged') as string,
    });
    expect(await values()).toEqual(NOW);
    expect(await snapshotsNow()).toHaveLength(1);
  });

  it('takes a backup before writing, and its undo command restores the previous state', async () => {
    const careful = await program.runAndParseJson<Written>(['write-back', before, 'app', '--yes', ...to]);
    expect(careful).toMatchObject({
      writes: [{ key: 'app/gone', change: 'make', outcome: 'written' }],
      left: [{ wasThere: false }, { key: 'app/other', wasThere: true }],
      same: 1,
      backup: expect.any(String) as string,
    });
    expect(await values()).toEqual({ ...NOW, 'app/gone': 'then' });

    const all = ['--overwrite', '--delete-extra', '--yes'];
    const whole = await program.runAndParseJson<Written>([
      'write-back',
      before,
      '--prefix',
      'ap',
      ...all,
      ...to,
    ]);
    expect(whole.writes.map(({ change }) => change).sort()).toEqual(['delete', 'make', 'overwrite']);
    expect(await values()).toEqual({
      'app/gone': 'then',
      'app/other': 'then',
      'app/same': 'then',
      apple: 'then',
    });

    for (const { undo } of [whole, careful]) {
      // Split the command as a shell would.
      const words = [...undo!.matchAll(/'([^']*)'|(\S+)/g)].map(([, quoted, plain]) => quoted ?? plain!);
      await program.runAndParseJson([...words.slice(1), '--yes']);
    }
    expect(await values()).toEqual(NOW);
  });

  it('takes latest as the newest write after a write-back, and offers its source for the same keys', async () => {
    const writeBack = (key: string) =>
      program.run(['write-back', 'latest', key, '--overwrite', '--yes', ...to]);
    for (const key of ['twice/a', 'twice/b']) await etcd.put(key, 'then');
    await program.runAndParseJson(['backup', ...to]);
    await etcd.put('twice/a', 'mistake');
    expect(await writeBack('twice/a')).toMatchObject({ code: 0 });
    for (let round = 0; round < 2; round++) {
      const { code, stderr } = await writeBack('twice/a');
      expect([code, stderr]).toEqual([1, expect.stringContaining('could undo that write-back')]);
      const offeredWords = /^ +etcd-kloset (write-back .*)$/m.exec(stderr)![1]!.split(' ');
      expect(await program.run(offeredWords)).toMatchObject({ code: 0 });
    }
    await etcd.delete('twice/b');
    expect(await writeBack('twice/b')).toMatchObject({ code: 0 });
    const { kvs } = await etcd.range('twice/', { rangeEnd: 'twice0' });
    expect(kvs.map(({ value }) => String(value))).toEqual(['then', 'then']);
  });

  it('leaves --target-cluster out of the undo command, and keeps the other options', async () => {
    const options = ['--delete-extra', '--target-cluster', 'prod', '--retry-timeout', '9s'];
    const { undo } = await program.runAndParseJson<Written>([
      'write-back',
      before,
      'apple',
      '--yes',
      ...options,
      ...to,
    ]);
    expect(undo).toContain(' --retry-timeout 9s ');
    expect(undo).not.toContain('--target-cluster');
    await program.runAndParseJson([...undo!.split(' ').slice(1), '--yes']);
    expect(await values()).toEqual(NOW);
  });

  it('can undo a key that looks like an option', async () => {
    const isThere = async (): Promise<boolean> => (await etcd.range('-dash')).kvs.length > 0;
    const { stdout } = await program.run(['write-back', before, '--yes', '--json', ...to, '--', '-dash']);
    expect(await isThere()).toBe(true);
    const [, ...words] = (JSON.parse(stdout) as Written).undo!.split(' ');
    expect(await program.run(words.toSpliced(1, 0, '--yes'))).toMatchObject({ code: 0 });
    expect(await isThere()).toBe(false);
  });

  it('skips and reports a key that another client writes during the prompt', async () => {
    const terminal = () => Object.assign(new PassThrough(), { isTTY: true });
    const [stdin, stdout, stderr] = [terminal(), new PassThrough(), terminal()];
    let shown = '';
    stderr.setEncoding('utf8').on('data', (more: string) => {
      shown += more;
      if (!shown.endsWith('Type yes: ')) return;
      void etcd.put('app/gone', 'theirs').then(() => stdin.write('yes\n'));
    });
    const words = ['write-back', before, 'app', 'apple', '--quiet', ...to];
    const environment = { XDG_STATE_HOME: process.env['XDG_STATE_HOME'] };
    const { signal } = new AbortController();
    expect(await runCommandLine(words, { stdin, stdout, stderr, environment, signal })).toBe(5);
    expect(await text(stdout.end())).toMatch(
      /^1 key written into .*\n1 key skipped, changed by another client in the meantime:\n {2}app\/gone\n/,
    );
    expect(await values()).toEqual({ ...NOW, 'app/gone': 'theirs', apple: 'then' });
  });

  it('skips a lock by default, and restores it with or without its lease on request', async () => {
    const words = ['write-back', before, 'lock/me', ...to];
    const skipped = await program.run([...words, '--yes']);
    expect(skipped.code).toBe(5);
    expect(skipped.stdout).toMatch(/^skip +lock\/me [^]*^1 key with a lease skipped/m);
    expect(await program.runAndParseJson([...words, '--dry-run'])).toMatchObject({
      writes: [],
      skippedLeased: [{ key: 'lock/me' }],
    });
    expect((await program.run([...words.with(2, 'mixed/'), '--yes'])).code).toBe(5);
    await cluster.etcdctl(['lease', 'revoke', mixedLease.toString(16)]);
    expect((await program.run([...words.with(2, 'mixed/'), '--yes'])).code).toBe(0);
    expect((await program.run([...words, '--with-leases', '--make-permanent', '--yes'])).code).toBe(2);
    expect((await etcd.range('lock/me')).kvs).toEqual([]);

    const permanent = await program.run([...words, '--make-permanent', '--yes']);
    expect(permanent.stderr).toContain('1 key had a lease and will be written without one');
    expect((await etcd.range('lock/me')).kvs).toMatchObject([{ lease: 0n }]);
    await etcd.delete('lock/me');
    const leased = await program.run([...words, '--with-leases', '--yes']);
    expect(leased).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('it is recreated for 4321 s') as string,
    });
    const { kvs } = await etcd.range('lock/me');
    expect(kvs[0]!.lease).not.toBe(0n);
  });

  it('gives overwritten keys their backed-up leases, so that they outlive the lease of a mistake', async () => {
    const [original] = (await etcd.range('lock/me')).kvs;
    const lease = await etcd.grantLease(3600);
    for (const key of ['app/same', 'lock/me']) await etcd.put(key, 'mistake', lease);
    await program.runAndParseJson([
      'write-back',
      before,
      'app/same',
      'lock/me',
      ...to,
      '--overwrite',
      '--yes',
    ]);
    await etcd.revokeLease(lease);
    expect((await etcd.range('app/same')).kvs).toMatchObject([{ value: Buffer.from('then'), lease: 0n }]);
    expect((await etcd.range('lock/me')).kvs).toMatchObject([{ lease: original!.lease }]);
  });

  it('refuses Kubernetes objects without --bypass-api-server', async () => {
    const { kvs } = await etcd.range('/registry/configmaps/', {
      rangeEnd: '/registry/configmaps0',
      limit: 1,
    });
    const key = kvs[0]!.key.toString();
    await etcd.delete(key);
    const refused = await program.run(['write-back', before, key, '--yes', ...to]);
    expect(refused.code).toBe(1);
    expect(refused.stderr).toMatch(new RegExp(`get ${before} ${key} --manifest .*\\| kubectl create -f -`));
    expect((await etcd.range(key)).kvs).toEqual([]);
    await program.runAndParseJson(['write-back', before, key, '--yes', '--bypass-api-server', ...to]);
    expect((await etcd.range(key)).kvs[0]!.value).toEqual(kvs[0]!.value);
  });

  it('refuses a Secret whose encryption key the API server may no longer have', async () => {
    const key = '/registry/secrets/shop/rotated';
    await etcd.put(key, 'k8s:enc:kms:v2:retired:data');
    const { snapshot } = await program.runAndParseJson<{ snapshot: string }>(['backup', ...to]);
    await etcd.delete(key);
    const words = ['write-back', snapshot, key, '--yes', '--bypass-api-server', ...to];
    const runWithPlugin = (name: string) => {
      const file = path.join(folder, 'encryption.json');
      const resources = [{ resources: ['secrets'], providers: [{ kms: { name } }] }];
      writeFileSync(file, JSON.stringify({ kind: 'EncryptionConfiguration', resources }));
      return program.run([...words, '--encryption-config', file]);
    };
    for (const { code, stderr } of [await program.run(words), await runWithPlugin('current')])
      expect([code, stderr]).toEqual([1, expect.stringMatching(/unable to read 1 Secret: .*"retired"/)]);
    expect((await etcd.range(key)).kvs).toEqual([]);
    expect(await runWithPlugin('retired')).toMatchObject({ code: 0 });
    expect((await etcd.range(key)).kvs).toHaveLength(1);
  });

  it('reports its progress when interrupted, and completes when run again', async () => {
    const keys = Array.from({ length: 640 }, (_, at) => `many/${at}`);
    for (let at = 0; at < keys.length; at += 128)
      await etcd.txn(keys.slice(at, at + 128).map((key) => ({ key, value: 'then' })));
    many = (await program.runAndParseJson<{ snapshot: string }>(['backup', ...to])).snapshot;
    await etcd.delete('many/', 'many0');
    const count = async (): Promise<number> =>
      (await etcd.range('many/', { rangeEnd: 'many0', countOnly: true })).count;

    // The proxy delays each transaction, so that the test sees the first one before the last is sent.
    const proxy = await TcpProxy.start(Number(new URL(cluster.endpoints[0]!).port));
    const words = ['write-back', many, 'many', '--yes', ...store];
    let child: ChildProcess | undefined;
    const ended = program.run([...words, '--endpoints', `127.0.0.1:${proxy.port}`], {
      onStart: (started) => (child = started),
      onStderr: (text) => {
        if (text.includes('backing the cluster up')) proxy.setLinkSpeed({ delayMs: 10 });
      },
    });
    while ((await count()) === 0) await sleep(5);
    child!.kill('SIGINT');
    const { code, stderr } = await ended;
    await proxy.close();
    const written = await count();
    expect(written).toBeLessThan(keys.length);
    expect([code, stderr]).toEqual([
      130,
      expect.stringContaining(
        `${written} of 640 keys were written. To resume:\n  etcd-kloset write-back ${many} `,
      ),
    ]);
    const other = await program.run(['write-back', many, 'many', '--yes', '--resume', many, ...to]);
    expect(other).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(`${many} is not the verified backup of a write-back`) as string,
    });
    await program.runAndParseJson(['write-back', many, 'many', '--yes', ...to]);
    expect(await count()).toBe(keys.length);
  });

  it('lists destructive changes first', async () => {
    await etcd.put('many/600', 'now');
    await etcd.put('many/new', 'now');
    await etcd.delete('many/1', 'many/2');
    await etcd.put('many', 'now');
    const changes = ['--overwrite', '--delete-extra', '--dry-run', ...to];
    const { stdout } = await program.run(['write-back', many, 'many/', ...changes]);
    expect(stdout).toMatch(
      /\ndelete +many\/new .*\noverwrite +many\/600 .*\n(create +many\/.*\n){10}create +… and 101 more keys *\n--dry-run --json lists all/,
    );
    const alone = await program.run(['write-back', many, 'many', ...changes]);
    expect(alone.stderr).toContain('use many/ for the keys under it');
    // The same revision, selected through a later snapshot.
    const all = await program.runAndParseJson<{ snapshot: string; revision: number }[]>([
      'snapshots',
      ...store,
    ]);
    const { revision } = all.find(({ snapshot }) => snapshot === many)!;
    const later = await program.runAndParseJson<{ snapshot: string }>(['backup', ...to]);
    const pointArguments = [later.snapshot, 'many/', '--revision', String(revision)];
    const begun = await program.run(['write-back', ...pointArguments, ...changes]);
    expect(begun.stderr).toContain('If that was interrupted, add --resume');
  });

  it('refuses a different cluster unless --target-cluster names it', async () => {
    const other = path.join(folder, 'other');
    cpSync(path.resolve(import.meta.dirname, '../../../test/released/format-1'), other, { recursive: true });
    const identity = path.join(other, 'identity.txt');
    chmodSync(identity, 0o600);
    const words = ['--store', path.join(other, 'store'), '--key-file', identity, '--cluster', 'prod'];
    const [, ...endpoints] = to.slice(to.indexOf('--endpoints') - 1);
    const listed = await program.run(['ls', 'latest', ...words]);
    expect(listed).toMatchObject({ code: 0 });
    const ended = await program.run([
      'write-back',
      'latest',
      '--prefix',
      '',
      '--dry-run',
      ...words,
      ...endpoints,
    ]);
    expect(ended).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(
        /does not appear to be the source of snapshot .*\n.*--target-cluster NAME/,
      ) as string,
    });
    const meant = [...words, ...endpoints, '--target-cluster', 'staging'];
    expect(await program.run(['write-back', 'latest', '--prefix', '', '--dry-run', ...meant])).toMatchObject({
      code: 0,
    });
  });

  it('fails for a key or folder that does not exist', async () => {
    const ended = await program.run(['write-back', before, 'deployment/web', ...to]);
    expect(ended).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/a key "deployment\/web", [^]*`etcd-kloset revert`/) as string,
    });
  });
});
