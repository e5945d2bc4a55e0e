import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout } from 'node:timers/promises';
import {
  clusterByName,
  newTimestampedId,
  decryptMasterKeysAsOwner,
  openStore,
  createOwnerRing,
  putObject,
  readOwnerSecrets,
  readSnapshot,
  encryptRecord,
  snapshotRecordName,
} from '@etcd-kloset/kloset';
import { openStorage } from '@etcd-kloset/storage';
import {
  describeWith,
  type CommandResult,
  EtcdCluster,
  MinioServer,
  MotoServer,
  requireEtcd,
  requireMinio,
  requireMoto,
} from '@etcd-kloset/testing';
import { type SnapshotDocument } from './output/snapshot-json.ts';
import { startCountingProxy } from './testing/counting-proxy.ts';
import { buildProgram, type Program } from './testing/program.ts';

const tools = Promise.all([requireEtcd(), requireMinio(), requireMoto()]);
const ARCHIVED = { 'x-amz-storage-class': 'GLACIER' };

await describeWith(tools, 'a store on S3', ([, minioProgram, motoProgram]) => {
  let program: Program;
  let folder: string;
  let server: MinioServer;
  /** For objects that are made unreadable with a cold storage class, which MinIO does not have. */
  let moto: MotoServer;
  let cluster: EtcdCluster;
  let identity: string;
  let env: Record<string, string>;
  const before = { ...process.env };

  beforeAll(async () => {
    folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-remote-'));
    [program, server, moto, cluster] = await Promise.all([
      buildProgram(),
      MinioServer.start(minioProgram),
      MotoServer.start(motoProgram),
      EtcdCluster.start(),
    ]);
    identity = path.join(folder, 'me.key');
    env = { ...server.credentials, XDG_CACHE_HOME: path.join(folder, 'cache'), HOME: folder };
    Object.assign(process.env, server.credentials);
    await server.makeBucket('plain');
    await server.makeBucket('locked', { objectLock: true });
    await moto.makeBucket('plain');
    await moto.makeBucket('locked', { objectLock: true });
    const client = await cluster.createClient();
    for (let i = 0; i < 3; i++)
      await client.txn(
        Array.from({ length: 100 }, (_, k) => ({ key: `app/${100 * i + k}`, value: 'x'.repeat(100) })),
      );
  });

  afterAll(async () => {
    program.removeTemporaryBuild();
    await Promise.all([server.stop(), moto.stop(), cluster.stop()]);
    for (const name of Object.keys(server.credentials)) {
      if (before[name] === undefined) Reflect.deleteProperty(process.env, name);
    }
    rmSync(folder, { recursive: true, force: true });
  });

  const run = (words: readonly string[]): Promise<CommandResult> => program.run(words, { env });
  const json = <T>(words: readonly string[]): Promise<T> => program.runAndParseJson<T>(words, { env });
  const ownKey = (): string[] => ['--key-file', identity];
  const backup = (url: string, key: string[]): Promise<SnapshotDocument> =>
    json(['backup', '--store', url, ...key, '--cluster', 'prod', '--endpoints', cluster.endpoints[0]!]);

  it('takes 12 requests for the backup of a quiet cluster, with dozens of snapshots in it', async () => {
    const url = server.url('plain', 'quiet');
    const writer = path.join(folder, 'writer.key');
    await json(['init', url, '--generate-identity', identity]);
    await json(['keys', 'writer', '--store', url, ...ownKey(), '--output', writer]);
    const first = await backup(url, ['--key-file', writer]);
    await pretendSnapshots(url, first.snapshot, 28);
    const client = await cluster.createClient();
    await client.put('app/1', 'y');
    await backup(url, ['--key-file', writer]);

    await client.put('app/1', 'z');
    const proxy = await startCountingProxy(server.endpoint, 'plain/quiet/');
    try {
      const behind = url.replace(encodeURIComponent(server.endpoint), encodeURIComponent(proxy.endpoint));
      const last = await backup(behind, ['--key-file', writer]);
      expect(last.proof).toBe('proven');
      // These are the requests listed in docs/stores/requests.md.
      expect([...proxy.requests].sort()).toEqual(QUIET_BACKUP);

      // With a warm cache, listing snapshots reads none of their records.
      proxy.requests.length = 0;
      const all = await json<unknown[]>(['snapshots', '--store', behind, '--key-file', writer]);
      expect(all).toHaveLength(31);
      const cold = proxy.requests.length;
      proxy.requests.length = 0;
      await json(['snapshots', '--store', behind, '--key-file', writer]);
      expect(cold).toBeGreaterThan(25);
      expect(proxy.requests.length).toBeLessThan(6);
      proxy.requests.length = 0;
      await json(['snapshots', '--store', behind, '--key-file', writer, '--no-cache']);
      expect(proxy.requests.length).toBeGreaterThan(30);
    } finally {
      await proxy.close();
    }
    const kept = path.join(folder, 'cache/etcd-kloset');
    expect(statSync(kept).mode & 0o777).toBe(0o700);
    expect(readdirSync(kept)).toHaveLength(1);
  });

  it('reports the server that the environment selects, and its capabilities', async () => {
    const there = { env: { ...env, AWS_ENDPOINT_URL: server.endpoint } };
    const url = 's3://plain/elsewhere';
    const made = await program.run(['init', url, '--generate-identity', path.join(folder, 'new.key')], there);
    expect(made.stdout).toMatch(/^ *server +http.*verifies uploads with SHA-256$/m);
    expect(made.stderr).toContain(
      `${url} uses the server ${server.endpoint}, which comes from AWS_ENDPOINT_URL`,
    );
    const { server: reported } = await program.runAndParseJson<{ server: object }>(
      ['check', '--store', url],
      there,
    );
    expect(reported).toEqual({ endpoint: server.endpoint, comparesBy: 'sha-256' });
  });

  it('works without an unusable cache folder, and warns once', async () => {
    const url = server.url('plain', 'quiet');
    const { code, stderr } = await run([
      'snapshots',
      '--store',
      url,
      ...ownKey(),
      '--cache-dir',
      path.join(identity, 'below-a-file'),
    ]);
    expect(code).toBe(0);
    expect(stderr.match(/warning: The cache folder/g)).toHaveLength(1);
  });

  it('is checked using the backup copy of an unreadable kloset.json', async () => {
    const url = moto.url('plain', 'quiet');
    await json(['init', url, '--copy-keys-from', server.url('plain', 'quiet')]);
    await backup(url, ownKey());
    await moto.request('PUT', '/plain/quiet/kloset.json', 'not a store', ARCHIVED);
    const { code, stdout, stderr } = await run(['check', '--store', url, ...ownKey(), '--json']);
    expect(code).toBe(1);
    expect(stderr).toMatch(/kloset\.json.* cold storage class .* Its copy in clusters\/.* is used/);
    expect((JSON.parse(stdout) as CheckDocument).problems).toMatchObject([
      { problem: 'copied', object: 'kloset.json' },
    ]);
  });

  it('restores overwritten and deleted objects from older versions, and check reports them', async () => {
    const url = moto.url('locked', 'tampered');
    const me = path.join(folder, 'other.key');
    await json(['init', url, '--generate-identity', me]);
    const key = ['--key-file', me];
    const { snapshot: id } = await backup(url, key);
    const names = await namesIn(url);
    const [chunk, table, record] = ['chunks', 'tables', 'snapshots'].map((kind) =>
      names.find((name) => name.includes(`/${kind}/`))!,
    ) as [string, string, string];
    await moto.request('PUT', `/locked/tampered/${chunk}`, 'not a chunk');
    await moto.request('DELETE', `/locked/tampered/${table}`);
    await moto.request('PUT', `/locked/tampered/${record}`, 'not a record', ARCHIVED);
    await moto.request('PUT', '/locked/tampered/kloset.json', 'not a store', ARCHIVED);

    const target = path.join(folder, 'restored.db');
    const restored = await run(['restore', id, '--store', url, ...key, '--output', target, '--no-cache']);
    expect(restored.stderr).toMatch(/overwritten, so its intact version/);
    expect(restored.code).toBe(0);
    expect(restored.stderr.match(/warning: clusters/g)).toHaveLength(3);

    const checked = await run(['check', '--store', url, ...key, '--read-data', '--json']);
    expect(checked.code).toBe(1);
    const found = JSON.parse(checked.stdout) as CheckDocument;
    expect(found.problems.map(({ problem, object }) => `${problem} ${object}`).sort()).toEqual(
      [`deleted ${table}`, `overwritten ${chunk}`, `overwritten ${record}`, 'overwritten kloset.json'].sort(),
    );
    expect(found.locks).toMatchObject({ asked: null, enabled: true, versioned: true, enforced: true });

    // A deleted record is not listed, but its full id still finds it.
    await moto.request('DELETE', `/locked/tampered/${record}`);
    const again = await run(['restore', id, '--store', url, ...key, '--output', `${target}.2`, '--no-cache']);
    expect(again.code).toBe(0);
    const put = await run(['check', '--store', url, '--undelete', '--json']);
    expect((JSON.parse(put.stdout) as CheckDocument).putBack.sort()).toEqual(
      [chunk, record, table, 'kloset.json'].sort(),
    );
    expect(await namesIn(url)).toEqual(expect.arrayContaining([record, table]));
  });

  it('is recognised as the same store under a URL with other parameters', async () => {
    const url = server.url('plain', 'twice');
    await json(['init', url, '--generate-identity', path.join(folder, 'twice.key')]);
    const ended = await run(['copy', '--from', url, '--to', `${url}&chunk-class=GLACIER`]);
    expect(ended).toMatchObject({ code: 2, stderr: expect.stringContaining('are the same store') as string });
  });

  it('is refused if the URL requests locks and the bucket has none', async () => {
    const url = `${server.url('plain', 'unlocked')}&lock=compliance:30d`;
    const ended = await run(['init', url, '--generate-identity', path.join(folder, 'none.key'), '--json']);
    expect(ended.code).toBe(1);
    expect(ended.stderr).toMatch(/store\.not-locked/);
    expect(readdirSync(folder)).not.toContain('none.key');
    expect(await namesIn(server.url('plain', 'unlocked'))).toEqual([]);
  });

  it('tests, lists and extends the locks of all objects that snapshots need', async () => {
    const url = `${server.url('locked', 'keeper')}&lock=governance:2d`;
    const me = path.join(folder, 'keeper.key');
    const made = await json<{ locks: unknown }>(['init', url, '--generate-identity', me]);
    expect(made.locks).toMatchObject({ asked: { mode: 'governance', days: 2 }, enforced: true });
    await backup(url, ['--key-file', me]);
    // No snapshot needs the idle flags, and prune must be able to delete them.
    const names = (await namesIn(url)).filter((name) => !name.includes('/doomed/'));

    const extend = (days: number) =>
      json<{ extended: number; enough: number; failed: { count: number } }>([
        'locks',
        'extend',
        '--store',
        url,
        '--days',
        String(days),
      ]);
    expect(await extend(2)).toMatchObject({ extended: 0, enough: names.length, failed: { count: 0 } });
    expect(await extend(10)).toMatchObject({ extended: names.length, enough: 0 });
    expect(await extend(10)).toMatchObject({ extended: 0, enough: names.length });

    const listed = await json<{ objects: number; locked: number; soonest: string }>([
      'locks',
      'list',
      '--store',
      url,
    ]);
    expect(listed).toMatchObject({ objects: names.length, locked: names.length, governance: names.length });
    expect(Date.parse(listed.soonest)).toBeGreaterThan(Date.now() + 9 * 86_400_000);

    // An attacker may overwrite an object with a locked version. The original version must still get its lock
    // extended.
    const chunk = names.find((name) => name.includes('/chunks/'))!;
    // S3 times have one-second resolution, so the two versions must be a second apart.
    await setTimeout(1000);
    await server.request('PUT', `/locked/keeper/${chunk}`, 'not a chunk');
    const ended = await run(['locks', 'list', '--store', url]);
    expect(ended.code).toBe(1);
    expect(ended.stdout).toContain('locked in governance mode');
    expect(ended.stdout).toMatch(/suspicious: deleted or overwritten/);
    expect(await extend(10)).toMatchObject({ extended: 1 });
  });

  describe('with compliance locks, and an address without lock=', () => {
    let url: string;
    let options: string[];
    let snapshot: string;

    beforeAll(async () => {
      url = server.url('locked', 'short-address');
      const lockedUrl = `${url}&lock=compliance:30d`;
      const keyFile = path.join(folder, 'short-address.key');
      options = ['--store', url, '--key-file', keyFile];
      await json(['init', lockedUrl, '--generate-identity', keyFile]);
      ({ snapshot } = await backup(lockedUrl, ['--key-file', keyFile]));
      await json(['policy', 'set', '--keep-last', '5', '--yes', '--store', lockedUrl, '--key-file', keyFile]);
    });

    /** Credentials that may not read locks cannot tell that the cluster is locked, so they store an unlocked snapshot. */
    async function backUpUnlocked(): Promise<void> {
      const Action = ['s3:ListBucket*', 's3:GetObject', 's3:PutObject'];
      const credentials = await server.addUser('no-locks', {
        Version: '2012-10-17',
        Statement: [{ Effect: 'Allow', Action, Resource: 'arn:aws:s3:::locked*' }],
      });
      const words = ['backup', ...options, '--cluster', 'prod', '--endpoints', cluster.endpoints[0]!];
      await program.runAndParseJson(words, { env: { ...env, ...credentials } });
    }

    /** Returns the lock mode of each object that `work` adds, if its lock lasts for the policy's period. */
    async function readModesOfNewObjects(work: () => Promise<unknown>): Promise<[string, string][]> {
      const oldNames = await namesIn(url);
      await work();
      const storage = await openStorage(url);
      const modes: [string, string][] = [];
      for (const name of (await namesIn(url)).filter((each) => !oldNames.includes(each))) {
        const lock = await storage.lock!.getLock(name);
        modes.push([name, +(lock?.until ?? 0) > Date.now() + 30 * 86_400_000 ? lock!.mode : 'unlocked']);
      }
      await storage.close();
      return modes;
    }

    it.each([
      ['policy', () => ['policy', 'set', '--keep-last', '9', '--yes']],
      ['pin', () => ['pin', snapshot]],
      ['access', () => ['restore', 'latest', '--output', path.join(folder, 'short-address.db')]],
    ])('locks a new %s entry at once', async (type, getWords) => {
      expect(await readModesOfNewObjects(() => json([...getWords(), ...options]))).toContainEqual([
        expect.stringMatching(`^journal/.*-${type}-`),
        'compliance',
      ]);
    });

    it('records an access with a warning if the credentials cannot lock it', async () => {
      const Action = ['s3:ListBucket*', 's3:GetObject*', 's3:PutObject'];
      const credentials = await server.addUser('no-retention', {
        Version: '2012-10-17',
        Statement: [{ Effect: 'Allow', Action, Resource: 'arn:aws:s3:::locked*' }],
      });
      const modes = await readModesOfNewObjects(async () => {
        const words = ['restore', 'latest', '--output', path.join(folder, 'no-retention.db'), ...options];
        const { code, stderr } = await program.run(words, { env: { ...env, ...credentials } });
        expect(code).toBe(0);
        expect(stderr).toContain('a new journal entry is stored, but may be unlocked');
      });
      expect(modes).toEqual([[expect.stringMatching(/^journal\/.*-access-/), 'unlocked']]);
    });

    it.each([
      ['with a key', () => options],
      ['without a key', () => ['--store', url, '--days', '30']],
    ])('locks a new snapshot in compliance mode with the next extension %s', async (_, getOptions) => {
      const modes = await readModesOfNewObjects(async () => {
        await backUpUnlocked();
        await json(['locks', 'extend', ...getOptions()]);
      });
      expect(modes).toContainEqual([expect.stringContaining('/snapshots/'), 'compliance']);
      expect(await json(['locks', 'list', ...options])).toMatchObject({ governance: 0 });
    });

    it('does not call the cluster protected while its newest snapshot is unlocked', async () => {
      const readStatus = async (): Promise<string> => (await run(['status', '--json', ...options])).stdout;
      await backUpUnlocked();
      expect(await readStatus()).toMatch(/"protectedUntil": ?null/);
      await json(['locks', 'extend', ...options]);
      expect(await readStatus()).toMatch(/"protectedUntil": ?"2/);
    });

    it('extends the locks of one cluster although others have no lock period, and fails', async () => {
      for (const name of ['a', 'b'])
        await json(['backup', ...options, '--cluster', name, '--endpoints', cluster.endpoints[0]!]);
      const modes = await readModesOfNewObjects(async () => {
        await backup(url, options.slice(2));
        const { code, stdout } = await run(['locks', 'extend', ...options]);
        expect([code, stdout]).toEqual([
          1,
          expect.stringContaining('2 could not be locked (The lock period is missing'),
        ]);
        expect(stdout).not.toContain('every restore point is protected');
      });
      expect(modes).toContainEqual([expect.stringContaining('/snapshots/'), 'compliance']);
      const alone = await run(['locks', 'extend', ...options, '--cluster', 'a']);
      expect([alone.code, alone.stderr]).toEqual([2, expect.stringContaining('The lock period is missing')]);
    });
  });

  async function namesIn(url: string): Promise<string[]> {
    const storage = await openStorage(url);
    const names: string[] = [];
    for await (const { name } of storage.list('')) names.push(name);
    await storage.close();
    return names;
  }

  /** Adds realistic snapshot records that all refer to the chunks of the first snapshot. */
  async function pretendSnapshots(url: string, first: string, count: number): Promise<void> {
    const storage = await openStorage(url);
    const store = await openStore(storage);
    const secrets = await readOwnerSecrets(
      { identityFiles: [identity], passphraseFiles: [] },
      () => undefined,
    );
    const ring = createOwnerRing(await decryptMasterKeysAsOwner(store, secrets));
    const own = clusterByName(store, ring, 'prod');
    const { summary, snapshotMap, record } = await readSnapshot(own, first);
    for (let i = count; i > 0; i--) {
      const time = new Date(Date.parse(summary.time) - i * 3_600_000);
      const older = { ...summary, id: newTimestampedId(time), time: time.toISOString() };
      await putObject(
        store,
        snapshotRecordName(own.id, older.id),
        encryptRecord(ring, own.id, older, snapshotMap, record.neededObjects),
      );
    }
    await storage.close();
  }
});

/** All requests of a backup of an idle cluster, sorted. */
const QUIET_BACKUP = [
  'GET clusters/…/config/00000001',
  'GET kloset.json',
  'LIST clusters/…/',
  'LIST clusters/…/',
  'LIST clusters/…/policies/',
  'LIST followed/…/',
  'LIST followed/…/0-recent/',
  'PUT clusters/…/chunks/…',
  'PUT clusters/…/chunks/…',
  'PUT clusters/…/chunks/…',
  'PUT clusters/…/snapshots/…',
  'PUT clusters/…/tables/…',
];

interface CheckDocument {
  readonly problems: { readonly problem: string; readonly object: string }[];
  readonly locks: unknown;
  readonly putBack: string[];
}
