import { randomBytes } from 'node:crypto';
import path from 'node:path';
import { createCredentialRing, openStore, readCredentialFile } from '@etcd-kloset/kloset';
import { openStorage, type Storage } from '@etcd-kloset/storage';
import { EtcdCluster, RestoredEtcd, type S3Server, temporaryFolder } from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { prune } from '@etcd-kloset/retention';
import { runCommand, runJson, startCommand } from './command.ts';

interface Snapshot {
  readonly snapshot: string;
  readonly revision: number;
  readonly proof: string;
}

/**
 * Declares the life of a store on an S3 server: backup, continuous backup, locks, retention, repair and restore. Each
 * test builds on the previous ones.
 */
export function defineStoreLifeCycle(getServer: () => S3Server): void {
  const folder = temporaryFolder();
  const file = (name: string): string => path.join(folder, name);
  const url = (bucket: string): string => getServer().url(bucket, 'etcd');
  const environment = (): NodeJS.ProcessEnv => ({
    ...getServer().credentials,
    XDG_CACHE_HOME: file(`cache-${randomBytes(4).toString('hex')}`),
    ETCD_KLOSET_STORE: url('main'),
    ETCD_KLOSET_CLUSTER: 'prod',
    ETCD_KLOSET_KEY_FILE: file('owner.key'),
    ETCDCTL_ENDPOINTS: etcd.endpoints.join(),
  });
  const json = <T>(...words: string[]): Promise<T> => runJson<T>(words, environment());
  const snapshots: Snapshot[] = [];
  let etcd: EtcdCluster;
  let storage: Storage;

  beforeAll(async () => {
    etcd = await EtcdCluster.start();
    await getServer().makeBucket('main');
    await getServer().makeBucket('offsite', { objectLock: true });
    const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } =
      getServer().credentials;
    storage = await openStorage(url('main'), {
      s3Credentials: () => Promise.resolve({ accessKeyId, secretAccessKey }),
    });
  });
  afterAll(() => Promise.all([etcd.stop(), storage.close()]));

  async function listNames(pattern: RegExp): Promise<string[]> {
    const names: string[] = [];
    for await (const { name } of storage.list('')) if (pattern.test(name)) names.push(name);
    return names;
  }

  /** Replaces all keys by 3 MB that do not compress, so that the upload expects 100 Continue. */
  async function changeAndBackUp(): Promise<void> {
    const client = await etcd.createClient();
    let revision = 0n;
    for (const key of ['a', 'b', 'c']) revision = await client.put(key, randomBytes(1_000_000));
    await client.compact(revision, true);
    await client.put('d', 'after the compaction');
    snapshots.push(await json<Snapshot>('backup'));
    expect(snapshots.at(-1)!.proof).toBe('proven');
  }

  async function expectRestoredAt(revision: number, ...words: string[]): Promise<void> {
    const output = file(`${randomBytes(4).toString('hex')}.db`);
    await json('restore', ...words, '--output', output);
    const restored = await RestoredEtcd.fromFile(etcd.tools, output);
    try {
      const { hash } = await (await etcd.createClient()).hashKV(BigInt(revision));
      expect((await restored.client.hashKV(BigInt(revision))).hash).toBe(hash);
    } finally {
      await restored.stop();
    }
  }

  it('init accepts the server without a retry, and leaves only the files of the store', async () => {
    const { code, stderr } = await runCommand(
      ['init', '--generate-identity', file('owner.key')],
      environment(),
    );
    expect({ code, stderr }).toEqual({
      code: 0,
      stderr: expect.not.stringContaining('Trying again') as string,
    });
    expect(await listNames(/./)).toEqual([expect.stringMatching(/^keys\//), 'kloset.json']);
  });

  it('backup stores verified snapshots', async () => {
    for (let count = 0; count < 3; count++) await changeAndBackUp();
    expect(await listNames(/\/snapshots\//)).toHaveLength(3);
  });

  it('follow stores changes from which a revision is restored', async () => {
    const follower = startCommand(['follow', '--interval', '10s'], environment());
    let messages = '';
    follower.process.stderr!.on('data', (text: Buffer) => (messages += String(text)));
    await pollUntil(() => /after revision/.test(messages) || follower.process.exitCode !== null);
    const client = await etcd.createClient();
    const revision = Number(await client.put('d', 'only in the change log'));
    await client.put('d', 'later');
    await pollUntil(
      async () => follower.process.exitCode !== null || (await listNames(/^followed\//)).length > 0,
      { intervalMs: 500 },
    );
    follower.process.kill('SIGTERM');
    expect((await follower.result).code).toBe(0);
    await expectRestoredAt(revision, 'latest', '--revision', String(revision));
  });

  it('a copy is locked, its locks are extended, and a deletion is undone', async () => {
    const lockedUrl = `${url('offsite')}&lock=compliance:1d`;
    await json('init', lockedUrl, '--copy-keys-from', url('main'));
    await json('copy', '--from', url('main'), '--to', lockedUrl);
    await json('locks', 'extend', '--store', lockedUrl, '--days', '30');
    const [record] = await listNames(/\/snapshots\//);
    const retention = await getServer().request('GET', `/offsite/etcd/${record!}?retention`);
    const until = Date.parse(/<RetainUntilDate>(.*?)</.exec(retention)![1]!);
    expect(Math.round((until - Date.now()) / 86_400_000)).toBe(39);
    await getServer().request('DELETE', `/offsite/etcd/${record!}`);
    expect((await runCommand(['check', '--store', lockedUrl], environment())).code).toBe(1);
    await runCommand(['check', '--store', lockedUrl, '--undelete'], environment());
    await json('check', '--store', lockedUrl);
  });

  it('forget and prune delete snapshots and, after the grace period, their data', async () => {
    await changeAndBackUp();
    await json('copy', '--from', url('main'), '--to', url('offsite'));
    // The first run removes the change log, whose base snapshot retention would keep.
    await json('prune', '--keep-change-log', '0');
    await json('forget', '--keep-last', '1', '--prune');
    expect(await listNames(/\/snapshots\//)).toEqual([expect.stringContaining(snapshots[3]!.snapshot)]);
    await json('keys', 'maintenance', '--output', file('maintenance.key'));
    const ring = createCredentialRing((await readCredentialFile(file('maintenance.key'))).credential);
    const pace = { graceMs: 0, maxBackupMs: 0, maxListingAgeMs: 60_000, deletionWindowMs: 300_000 };
    const store = { ...(await openStore(storage)), pace };
    let freedBytes = 0;
    // An object that was written in the same second as its deletion list needs a second list.
    await pollUntil(
      async () => (freedBytes += (await prune(store, ring)).clusters[0]!.freed.bytes) > 6_000_000,
      { intervalMs: 1000 },
    );
    await json('check', '--read-data');
  });

  it('repair replaces lost chunks from the copy, and the snapshot is restored', async () => {
    for (const chunk of await listNames(/\/chunks\//)) await storage.delete(chunk);
    expect((await runCommand(['check'], environment())).code).toBe(1);
    await json('repair', '--from', url('offsite'), '--yes');
    await json('check', '--read-data');
    await expectRestoredAt(snapshots[3]!.revision, snapshots[3]!.snapshot);
  });
}
