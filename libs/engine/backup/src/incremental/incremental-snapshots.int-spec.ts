import path from 'node:path';
import {
  checkStore,
  chunkName,
  clusterByName,
  createOwnerRing,
  parseIdTime,
  readSnapshot,
  rotateKeys,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { describeWith, EtcdCluster, type EtcdClient, requireEtcd, RestoredEtcd } from '@etcd-kloset/testing';
import { connectEtcd, type EtcdClient as ProductClient } from '@etcd-kloset/etcd';
import { jest } from '@jest/globals';
import { followCluster } from '@etcd-kloset/change-log';
import { WorkerThreads } from '@etcd-kloset/snapshot-io';
import {
  deriveSnapshotAtRevision,
  openSnapshot,
  restoreToFile,
  readStoredLeaseTtls,
} from '@etcd-kloset/restore';
import { makeTestStore, type TestStore } from '@etcd-kloset/snapshot-io/testing';
import { commitDraft } from '../5-commit/commit-draft.ts';
import { decodeDraft, encodeDraft } from '../5-commit/draft-codec.ts';
import { backupCluster } from '../backup.ts';
import { type BackupOptions, draftSnapshot } from '../draft-snapshot.ts';
import { createStagingSink, type StagedSink } from '../spec-support/staged-sink.ts';

const DAY_MS = 86_400_000;

await describeWith(requireEtcd('3.5'), 'an incremental snapshot', (tools) => {
  let etcd: EtcdCluster;
  let client: EtcdClient;
  let test: TestStore;
  let said: string[];
  /** Each test uses its own cluster name in the store. */
  let name: string;
  let tests = 0;
  beforeAll(async () => {
    [etcd, test] = await Promise.all([EtcdCluster.start(), makeTestStore()]);
    client = await etcd.createClient();
    for (let i = 0; i < 200; i++) await client.put(`/k/${i}`, `value ${i} `.repeat(30));
  });
  beforeEach(() => {
    said = [];
    name = `cluster ${++tests}`;
  });
  afterAll(() => Promise.all([etcd.stop(), test.remove()]));

  const backUp = (more: Partial<BackupOptions> = {}): Promise<SnapshotSummary> =>
    backupCluster({
      store: test.cluster.store,
      ring: test.ring,
      cluster: name,
      fullEveryMs: DAY_MS,
      connection: { endpoints: etcd.endpoints },
      note: (sentence) => said.push(sentence),
      warn: (sentence) => said.push(`warning: ${sentence}`),
      ...more,
    });

  /** Takes the first snapshot, which is a full one. */
  async function backUpFull(): Promise<SnapshotSummary> {
    const full = await backUp();
    expect(full.basis).toBeDefined();
    expect(said.splice(0)[0]).toBe('taking a full snapshot: there is no previous snapshot');
    return full;
  }

  it('is verified and restores like a full one, whatever etcd has compacted in between', async () => {
    const full = await backUpFull();
    // Compact everything except the last revision.
    await client.compact(BigInt(full.revision - 1), true);
    for (let i = 0; i < 30; i++) await client.put(`/k/${i * 3}`, `newer ${i}`);
    await client.delete('/k/5');
    const incremental = await backUp();
    expect(incremental).toMatchObject({ proof: 'proven', parent: full.id, basis: { full: full.id } });
    expect(incremental.rows).toEqual({ total: full.rows.total + 31, new: 31 });
    expect(incremental.bytes.stream).toBeLessThan(full.bytes.stream / 2);

    const lease = await client.grantLease(1234);
    await client.put('/k/leased', 'value', lease);
    for (let i = 0; i < 30; i++) await client.put(`/k/${i * 5}`, `newest ${i}`);
    const compacted = await client.put('/k/0', 'compacted up to here');
    const after = await client.put('/k/1', 'after the compaction');
    await client.compact(compacted, true);
    const later = await backUp();
    expect(later).toMatchObject({ proof: 'proven', parent: incremental.id, basis: { full: full.id } });
    // No member returns a hash of all its rows at exactly the compaction revision.
    expect(later.compactRevision).toBe(Number(after));
    // Nothing has been written since the last backup.
    const same = await backUp();
    expect(same).toMatchObject({ rows: { total: later.rows.total, new: 0 }, statusHash: later.statusHash });
    expect(said).toEqual([]);
    expect([full, incremental, later].map(({ keys }) => [keys?.live, keys?.durable])).toEqual([
      [200, 200],
      [199, 199],
      [201, 200],
    ]);
    expect(same.keys).toEqual(later.keys);

    await client.compact(after, true);
    const live = await client.hashKV();
    const opened = await openSnapshot(test.cluster.store, test.ring, same.id);
    expect((await readStoredLeaseTtls(opened)).get(lease)).toBe(1234);
    const file = path.join(test.folder, 'restored.db');
    expect(await restoreToFile(opened, file)).toMatchObject({ statusHash: same.statusHash });
    const restored = await RestoredEtcd.fromFile(tools, file);
    try {
      expect(await restored.client.hashKV()).toMatchObject({ hash: live.hash, compactRevision: after });
    } finally {
      await restored.stop();
    }
    // It also supports an earlier restore point.
    const earlier = await deriveSnapshotAtRevision(
      await openSnapshot(test.cluster.store, test.ring, incremental.id, name),
      full.revision,
    );
    expect(earlier.summary.rows.total).toBe(full.rows.total);
    const { problems } = await checkStore(test.cluster.store, { ring: test.ring, readData: true });
    expect(problems).toEqual([]);
  });

  it('gives the shortest TTL to a lease that ends while it is taken', async () => {
    await backUpFull();
    const lease = await client.grantLease(500);
    await client.put('/lock', 'held', lease);
    const connection = await connectEtcd({ endpoints: etcd.endpoints });
    connection.close();
    const prototype = Object.getPrototypeOf(connection) as Pick<ProductClient, 'leaseGrantedTtl'>;
    const { leaseGrantedTtl } = prototype;
    const spy = jest.spyOn(prototype, 'leaseGrantedTtl').mockImplementation(async function (
      this: ProductClient,
      id,
    ) {
      if (id === lease) await client.revokeLease(lease);
      return leaseGrantedTtl.call(this, id);
    });
    const incremental = await backUp().finally(() => spy.mockRestore());
    expect(incremental.basis?.full).toBeDefined();
    const opened = await openSnapshot(test.cluster.store, test.ring, incremental.id);
    expect((await readStoredLeaseTtls(opened)).get(lease)).toBe(1);
  });

  it('is possible after each restore with a revision bump, before and after a compaction', async () => {
    let { id } = await backUpFull();
    for (const bumpRevision of [1000, 2000]) {
      const file = path.join(test.folder, `bumped-${bumpRevision}.db`);
      await restoreToFile(await openSnapshot(test.cluster.store, test.ring, id), file, { bumpRevision });
      const restored = await RestoredEtcd.fromFile(tools, file);
      try {
        name = `${name}, restored`;
        const backUpRestored = () => backUp({ connection: { endpoints: [restored.member.address] } });
        await restored.client.put('/k/1', 'after the restore');
        await restored.client.put('/k/2', 'after the restore');
        const full = await backUpRestored();
        for (const isCompacted of [false, true]) {
          const revision = await restored.client.put('/k/3', 'changed');
          await restored.client.put('/k/4', 'changed');
          if (isCompacted) await restored.client.compact(revision, true);
          const incremental = await backUpRestored();
          expect(incremental).toMatchObject({
            proof: 'proven',
            basis: { full: full.id },
            keys: { live: full.keys!.live },
          });
          id = incremental.id;
        }
      } finally {
        await restored.stop();
      }
    }
  });

  it('can be drafted, stored and committed by different workers', async () => {
    const full = await backUpFull();
    await client.put('/k/3', 'staged');
    const workers = new WorkerThreads(1);
    try {
      let sink: StagedSink | undefined;
      const draft = await draftSnapshot({
        store: test.cluster.store,
        ring: test.ring,
        cluster: name,
        fullEveryMs: DAY_MS,
        connection: { endpoints: etcd.endpoints },
        makeSink: (threads, at) => (sink = createStagingSink(at, threads, { workers })),
      });
      await sink!.storeAll();
      const at = clusterByName(test.cluster.store, test.ring, name);
      const made = await commitDraft(at, decodeDraft(encodeDraft(draft)), (n) => sink!.storedOf(n));
      expect(made).toMatchObject({ proof: 'proven', rows: { new: 1 }, basis: { full: full.id } });
    } finally {
      await workers.close();
    }
  });

  /** Asserts that the next backup is a full snapshot, for the given reason. */
  async function expectFull(why: RegExp, more?: Partial<BackupOptions>): Promise<void> {
    await client.put('/k/1', 'a change');
    const { proof, basis } = await backUp(more);
    expect([proof, basis?.full, said.find((each) => each.includes('taking a full snapshot'))]).toEqual([
      ...['proven', undefined],
      expect.stringMatching(why),
    ]);
  }

  it('falls back to a full snapshot when one is due, and while the cluster has users', async () => {
    await backUpFull();
    await expectFull(/^taking .*: the interval for full snapshots has passed/, { fullEveryMs: 1 });
    said = [];
    await etcd.etcdctl(['role', 'add', 'reader']);
    await expectFull(/^taking .*: the cluster has users/);
    await etcd.etcdctl(['role', 'delete', 'reader']);
  });

  it('is full after the interval even if that backup starts slightly early', async () => {
    const { id } = await backUpFull();
    const startAfter = (ms: number) => ({ now: () => new Date(parseIdTime(id).getTime() + ms) });
    const fullEveryMs = 96_000;
    expect((await backUp({ fullEveryMs, ...startAfter(92_000) })).basis?.full).toBe(id);
    await expectFull(/^taking .*: the interval for full snapshots has passed/, {
      fullEveryMs,
      ...startAfter(95_000),
    });
  });

  it('falls back to a full snapshot if the previous one is unverified', async () => {
    await backUp({ proof: 'none' });
    await expectFull(/^taking .*: snapshot .* is not verified/);
  });

  it('falls back to a full snapshot if the previous one has lost a chunk', async () => {
    const { id } = await backUpFull();
    const cluster = clusterByName(test.cluster.store, test.ring, name);
    const { snapshotMap } = await readSnapshot(cluster, id);
    await test.storage.delete(chunkName(cluster.id, snapshotMap.rowChunks[0]!.digest));
    await expectFull(/^taking .*: parts of snapshot .* are missing or corrupt/);
  });

  it('falls back without a warning if compaction has hidden the order of writes in a transaction', async () => {
    await backUpFull();
    await client.txn([
      { key: '/k/b', value: '1' },
      { key: '/k/a', value: '2' },
    ]);
    await client.compact(await client.put('/k/2', 'later'), true);
    await expectFull(/^taking .*: several keys were written in one transaction/);
  });

  it('takes the order of writes in transactions from the change log', async () => {
    const full = await backUpFull();
    const written = Promise.withResolvers<number>();
    let last = Infinity;
    const ending = new AbortController();
    const following = followCluster({
      withStoredCluster: (work) => work(clusterByName(test.cluster.store, test.ring, name)),
      connection: { endpoints: etcd.endpoints },
      takeFullSnapshot: () => backUp(),
      everyMs: 50,
      signal: ending.signal,
      onStored: ({ revision }) => revision >= last && written.resolve(revision),
    });
    const writeTwo = (one: string, other: string): Promise<unknown> =>
      client.txn([one, other].map((key) => ({ key, value: key })));
    await writeTwo('/k/b', '/k/a');
    await writeTwo('/k/c', '/k/d');
    const compacted = await client.put('/k/c', 'again');
    last = Number(compacted);
    await Promise.race([written.promise, following]);
    ending.abort();
    await following;
    await client.compact(compacted, true);
    const after = await client.put('/k/2', 'after the compaction');
    await client.put('/k/d', 'again');
    const { id, proof, basis } = await backUp();
    expect([proof, basis?.full, said]).toEqual(['proven', full.id, []]);
    await expectSameAt(after, id);
  });

  it('counts Kubernetes keys, but not encrypted values that may have been compacted', async () => {
    const secret = (i: number): string => `/registry/secrets/default/${name}-${i}`;
    for (let i = 0; i < 5; i++) await client.put(secret(i), 'k8s:enc:aescbc:v1:key1:x');
    await backUpFull();
    const other = { cluster: `${name}, read whole` };
    await client.put(secret(1), 'k8s:enc:aescbc:v1:key1:y');
    expect((await backUp()).kubernetes).toEqual((await backUp(other)).kubernetes);
    await client.delete(secret(2));
    await client.compact(await client.put(secret(3), 'k8s:enc:aescbc:v1:key1:z'), true);
    await client.put('/k/1', 'after the compaction');
    const [incremental, whole] = [await backUp(), await backUp({ ...other, fullEveryMs: 1 })];
    const [encrypted] = whole.kubernetes!.encrypted;
    expect(incremental.basis?.full).toBeDefined();
    expect(incremental.kubernetes).toEqual({ ...whole.kubernetes, encrypted: [{ ...encrypted, values: 0 }] });
  });

  /** Asserts that an etcd restored from the snapshot has the live member's hash at the revision. */
  async function expectSameAt(revision: bigint, id: string): Promise<void> {
    const file = path.join(test.folder, `${id}.db`);
    await restoreToFile(await openSnapshot(test.cluster.store, test.ring, id), file);
    const restored = await RestoredEtcd.fromFile(tools, file);
    try {
      const [theirs, live] = await Promise.all([restored.client.hashKV(revision), client.hashKV(revision)]);
      expect(theirs.hash).toBe(live.hash);
    } finally {
      await restored.stop();
    }
  }

  it('falls back with a warning if rows that were later overwritten differ from the member’s', async () => {
    await backUpFull();
    await client.txn([
      { key: '/k/a', value: '1' },
      { key: '/k/b', value: '2' },
    ]);
    await client.compact(await client.put('/k/a', 'again'), true);
    const after = await client.put('/k/2', 'after the compaction');
    await client.put('/k/b', 'again');
    const { id, proof, basis } = await backUp();
    expect([proof, basis?.full]).toEqual(['proven', undefined]);
    expect(said[0]).toMatch(/^warning: .* a member has different rows up to revision/);
    await expectSameAt(after, id);
  });

  it('falls back with a warning if the cluster was recreated with the same id and has reached the same revision', async () => {
    const small = await EtcdCluster.start();
    const [member] = small.members;
    const connection = { endpoints: small.endpoints };
    try {
      const before = await small.createClient();
      await before.put('/same', 'value');
      const last = await before.put('/leader', 'one');
      const other = { connection, cluster: `${name}, compacted` };
      await backUp({ connection });
      await backUp(other);
      await member!.kill();
      await member!.removeData();
      await member!.start({ extraFlags: ['--initial-cluster', `${member!.name}=${member!.peerUrl}`] });
      const restored = await small.createClient();
      await restored.put('/same', 'value');
      expect(await restored.put('/leader', 'two')).toBe(last);
      await restored.put('/other', 'value');
      said = [];
      expect((await backUp({ connection })).basis?.full).toBeUndefined();
      expect(said[0]).toMatch(/^warning: .* the members report a different hash/);
      // The row that differs is now superseded.
      await restored.compact(last, true);
      await restored.put('/leader', 'three');
      said = [];
      expect((await backUp(other)).basis?.full).toBeUndefined();
      expect(said[0]).toMatch(/^warning: .* a member has different rows up to revision/);
    } finally {
      await small.stop();
    }
  });

  // This test must be last, because it changes the store's keys.
  it('falls back to a full snapshot after a key rotation', async () => {
    await backUpFull();
    const ring = createOwnerRing(await rotateKeys(test.cluster.store, test.bundle));
    await expectFull(/^taking .*: the keys were rotated since/, { ring });
  });
});
