import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connectEtcd } from '@etcd-kloset/etcd';
import {
  clusterByName,
  encodeWriteTimes,
  decryptMasterKeysAsOwner,
  openStore,
  createOwnerRing,
  putSegment,
  readOwnerSecrets,
} from '@etcd-kloset/kloset';
import { openStorage } from '@etcd-kloset/storage';
import { describeWith, EtcdCluster, requireEtcd } from '@etcd-kloset/testing';
import { type SnapshotDocument } from './output/snapshot-json.ts';
import { buildProgram, type Program } from './testing/program.ts';

const KEY = '/app/web';
/** A key that is created and deleted between two backups. */
const GONE = '/app/gone';

await describeWith(requireEtcd(), 'changes in the change log after the last snapshot', (tools) => {
  let program: Program;
  let folder: string;
  let cluster: EtcdCluster;
  let first: SnapshotDocument;
  /** When each value was written, and its revision. */
  const written: { readonly revision: number; readonly at: Date }[] = [];
  const owner = (): string[] => [
    ...['--store', path.join(folder, 'store'), '--key-file', path.join(folder, 'me.key')],
  ];
  const backup = (): Promise<SnapshotDocument> =>
    program.runAndParseJson<SnapshotDocument>([
      ...['backup', ...owner(), '--cluster', 'prod', '--endpoints', cluster.endpoints.join(',')],
    ]);
  const valueAt = async (...pointArguments: readonly string[]): Promise<string> => {
    const { stdout, stderr, code } = await program.run(['get', 'latest', KEY, ...owner(), ...pointArguments]);
    return code === 0 ? stdout : stderr;
  };
  /** Runs a suggested restore command with another output file. */
  const restoreBy = async (command: string, output: string): Promise<unknown> => {
    const [, ...words] = command.split(' ');
    return program.runAndParseJson(
      words.map((word) => (word === 'snapshot.db' ? path.join(folder, output) : word)),
    );
  };

  /** Writes a change-log segment as the follower does. */
  async function follow(): Promise<void> {
    const storage = await openStorage(path.join(folder, 'store'));
    const client = await connectEtcd({ endpoints: cluster.endpoints });
    try {
      const store = await openStore(storage);
      const files = { identityFiles: [path.join(folder, 'me.key')], passphraseFiles: [] };
      const ring = createOwnerRing(
        await decryptMasterKeysAsOwner(store, await readOwnerSecrets(files, () => undefined)),
      );
      const rows: Buffer[] = [];
      const to = written.at(-1)!.revision;
      for await (const { revision, rows: watchedRows } of client.watch({
        from: BigInt(first.revision + 1),
      })) {
        for (const { key, value } of watchedRows) rows.push(Buffer.concat([key, value]));
        if (Number(revision) >= to) break;
      }
      await putSegment(
        clusterByName(store, ring, 'prod'),
        {
          etcdCluster: client.clusterId,
          timeline: 1,
          after: first.revision,
          to,
          times: written.map(({ revision, at }) => [revision, Math.floor(at.getTime() / 1000)]),
          writeTimes: encodeWriteTimes(written.map(({ revision, at }) => [revision, at.getTime()])),
        },
        {
          bytes: Buffer.concat(rows),
          lengths: Uint32Array.from(rows, ({ length }) => length),
          tombstones: Uint8Array.from(rows, (row) => Number(row[17] === 't'.charCodeAt(0))),
        },
        written.at(-1)!.at,
      );
    } finally {
      client.close();
      await storage.close();
    }
  }

  beforeAll(async () => {
    folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-followed-'));
    program = await buildProgram();
    cluster = await EtcdCluster.start();
    await program.runAndParseJson([
      ...['init', path.join(folder, 'store'), '--generate-identity', path.join(folder, 'me.key')],
    ]);
    await cluster.etcdctl(['put', KEY, 'backed up']);
    first = await backup();
    const values = ['one', 'two', 'three'].map((value) => ['put', KEY, value]);
    for (const words of [...values, ['put', GONE, 'here'], ['del', GONE]]) {
      await sleep(1100);
      await cluster.etcdctl(words);
      written.push({ revision: first.revision + written.length + 1, at: new Date() });
    }
    await follow();
  });
  afterAll(async () => {
    await cluster.stop();
    program.removeTemporaryBuild();
    rmSync(folder, { recursive: true, force: true });
  });

  it('can be read by revision and by time, without Kubernetes', async () => {
    const two = written[1]!;
    expect(await valueAt()).toBe('three');
    expect(await valueAt('--revision', `${two.revision}`)).toBe('two');
    expect(await valueAt('--time', two.at.toISOString())).toBe('two');
    expect(await valueAt('--revision', '100')).toMatch(/revisions \d+ to 100 are missing/);
  });

  it('are restored as `latest`', async () => {
    const { revision } = written.at(-1)!;
    expect(
      await program.run(['restore', 'latest', ...owner(), '--output', path.join(folder, 'latest.db')]),
    ).toMatchObject({
      code: 0,
      stderr: expect.stringContaining(`keys are restored as they were at revision ${revision}`) as string,
    });
  });

  it('are part of `latest` for every command that reads, and not of a named snapshot', async () => {
    const { revision } = written.at(-1)!;
    const read = (...words: string[]) => program.runAndParseJson([...words, ...owner()]);
    expect(await read('ls', 'latest', '-R')).toMatchObject([{ key: KEY, revision: written[2]!.revision }]);
    expect(await read('find', 'latest', 'three', '--values')).toMatchObject([{ key: KEY }]);
    expect(await read('export', 'latest', '-o', path.join(folder, 'export'))).toMatchObject({ revision });
    const endpoints = ['--endpoints', cluster.endpoints.join(',')];
    expect(await read('diff', 'latest', 'live', ...endpoints)).toMatchObject({
      before: { revision },
      differ: 0,
    });
    expect(await read('write-back', 'latest', KEY, '--overwrite', '--yes', ...endpoints)).toMatchObject({
      revision,
      writes: [],
    });
    expect(
      await read('drill', '--no-record', '--etcd', tools.etcd, '--etcdutl', tools.etcdutl!),
    ).toMatchObject({
      drills: [{ passed: true, revision, verifiedUpTo: first.revision, warnings: [] }],
    });
    expect(await program.run(['get', first.snapshot, KEY, ...owner()])).toMatchObject({
      code: 0,
      stdout: 'backed up',
      stderr: '',
    });
  });

  it('include a deletion, so `write-back` prints the command for the revision before it', async () => {
    const options = [...owner(), '--endpoints', cluster.endpoints.join(','), '--dry-run'];
    const { code, stderr } = await program.run(['write-back', 'latest', GONE, ...options]);
    expect(code).toBe(1);
    const [, offered] = /^ {2}etcd-kloset (.*)/m.exec(stderr)!;
    expect(await program.runAndParseJson(offered!.split(' '))).toMatchObject({
      writes: [{ key: GONE, change: 'make' }],
    });
  });

  it('are listed as restore points, with working commands', async () => {
    const { revision, at } = written[1]!;
    const listRestorePoints = (...more: readonly string[]) =>
      program.runAndParseJson<readonly Record<string, unknown>[]>(['restore-points', ...owner(), ...more]);
    expect(await listRestorePoints()).toMatchObject([{ from: 1, to: written.at(-1)!.revision }]);
    const [byRevision] = await listRestorePoints('--revision', `${revision}`);
    expect(await restoreBy(String(byRevision!['command']), 'by-revision.db')).toMatchObject({ revision });
    const [byTime] = await listRestorePoints('--at', at.toISOString());
    const { command } = byTime!['followed'] as { readonly command: string };
    expect(await restoreBy(command, 'by-time.db')).toMatchObject({ revision });
  });

  it('are shown by `status`, which fails if they are too old', async () => {
    const status = (maxBehind: string) => program.run(['status', ...owner(), '--max-lag', maxBehind]);
    expect(await status('1h')).toMatchObject({ code: 0, stderr: '' });
    expect(await status('0s')).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/prod: Continuous backup is .* behind, and at most 0/) as string,
    });
  });

  it('can be drilled, and compared with the live cluster', async () => {
    const { revision, at } = written[1]!;
    const time = ['--time', at.toISOString()];
    const programs = ['--etcd', tools.etcd, '--etcdutl', tools.etcdutl!];
    const { drills } = await program.runAndParseJson<{ drills: object[] }>([
      'drill',
      ...owner(),
      ...time,
      ...programs,
    ]);
    expect(drills).toMatchObject([{ passed: true, revision, keys: 1, confirmedBy: 'rows' }]);
    const live = ['live', ...owner(), '--endpoints', cluster.endpoints.join(',')];
    for (const words of [
      ['latest', ...live, ...time],
      [`latest@${revision}`, ...live],
    ]) {
      const { code, stdout } = await program.run(['diff', ...words, '--json']);
      expect([code, JSON.parse(stdout)]).toMatchObject([1, { before: { revision }, differ: 1 }]);
    }
    expect(await program.run(['diff', 'live', ...live, ...time])).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('--time needs a snapshot in a store, but live is not one') as string,
    });
  });

  it('remain readable after a later snapshot has compacted them', async () => {
    await cluster.etcdctl(['put', KEY, 'four']);
    await cluster.etcdctl(['compact', String(written.at(-1)!.revision + 1)]);
    const second = await backup();
    expect(await valueAt()).toBe('four');
    for (const { revision, at } of written.slice(0, 2)) {
      expect(await valueAt('--revision', `${revision}`)).toBe(await valueAt('--time', at.toISOString()));
    }
    expect(await valueAt('--revision', `${written[0]!.revision}`)).toBe('one');
    expect(await valueAt('--revision', `${second.revision}`)).toBe('four');
    const { stdout } = await program.run([
      ...['diff', `latest@${written[0]!.revision}`, 'latest', ...owner(), '--json'],
    ]);
    expect(JSON.parse(stdout)).toMatchObject({ before: { revision: written[0]!.revision }, differ: 1 });
  });

  it('are counted by `restore-points` under a prefix, including short-lived keys', async () => {
    const [, changeLogRange, ...others] = await program.runAndParseJson<readonly object[]>([
      'restore-points',
      '/app/',
      ...owner(),
    ]);
    const last = written.at(-1)!;
    const time = last.at.toISOString();
    const revisions = { from: written[0]!.revision, to: last.revision };
    expect(changeLogRange).toMatchObject({
      snapshot: first.snapshot,
      after: first.time,
      time,
      ...revisions,
      written: 4,
      deleted: 1,
    });
    expect(others).toMatchObject([{ after: time, from: last.revision + 1, written: 1, deleted: 0 }]);
  });

  it('are listed by `log` with their times, and with a command to restore a deleted key', async () => {
    const log = (key: string) =>
      program.runAndParseJson<readonly Record<string, unknown>[]>([
        'log',
        key,
        ...owner(),
        '--cluster',
        'prod',
      ]);
    const changeLogPoints = written.map(({ revision, at }) => ({
      revision,
      snapshot: first.snapshot,
      written: at.toISOString(),
    }));
    const four = { revision: written.at(-1)!.revision + 1, written: null };
    const backedUp = { revision: first.revision, written: null, snapshot: first.snapshot };
    expect(await log(KEY)).toMatchObject([backedUp, ...changeLogPoints.slice(0, 3), four]);
    const [came, went] = await log(GONE);
    expect([came, went]).toMatchObject([changeLogPoints[3]!, { ...changeLogPoints[4]!, deleted: true }]);
    const [, ...words] = String(went!['command']).split(' ');
    expect((await program.run([...words, ...owner()])).stdout).toBe('here');
    const { stdout } = await program.run(['log', GONE, ...owner()]);
    expect(stdout).toMatch(/^revision \d+, at .*Z, in the change log after snapshot .*\n/);
    expect(stdout).toMatch(
      /\ndeleted at revision \d+, at .*Z, last in snapshot .*, at revision \d+\nto restore it: /,
    );
  });

  it('make `log` and `restore-points` exit with 5 if their segment is corrupt', async () => {
    const store = path.join(folder, 'store');
    const files = readdirSync(store, { recursive: true, withFileTypes: true }).filter((each) =>
      each.isFile(),
    );
    for (const { parentPath, name } of files.filter((each) => each.parentPath.includes('/followed/'))) {
      const file = path.join(parentPath, name);
      const bytes = readFileSync(file);
      bytes[bytes.length - 40]! ^= 1;
      rmSync(file);
      writeFileSync(file, bytes);
    }
    for (const command of ['log', 'restore-points'])
      expect(await program.run([command, KEY, ...owner()])).toMatchObject({
        code: 5,
        stderr: expect.stringMatching(
          /may be missing, because change-log segment \S+ cannot be read/,
        ) as string,
      });
  });
});
