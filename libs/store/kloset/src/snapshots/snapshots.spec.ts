import { withRequestCounts, StorageError } from '@etcd-kloset/storage';
import { damageObject, flipBit } from '../check/testing/damage.ts';
import { makeTestStore, type TestStore } from '../check/testing/test-store.ts';
import { newBackdatedId, newTimestampedId, snapshotRecordName } from '../format/object-names.ts';
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { createCredentialRing, issueWriterCredential } from '../keys/credential.ts';
import { encryptRecord } from '../objects/snapshot-record.ts';
import { captureErrorCode } from '../spec-support/malformed-bytes.ts';
import { sampleSummary } from '../spec-support/sample-summary.ts';
import { clusterByName } from '../cluster/cluster-folder.ts';
import { findSnapshot, listSnapshots, selectClusters } from './snapshots.ts';

const A = '20261124t190000000z-aaaa0001';
const B = '20261124t200000000z-bbbb0001';
const C = '20261124t200000000z-bbbb0002';
const D = '20261125t000000000z-dddd0001';

let test: TestStore;
beforeEach(async () => (test = await makeTestStore()));
afterEach(() => test.remove());

async function put(name: string, ...ids: readonly string[]): Promise<void> {
  for (const id of ids) await putSummary(name, { id });
}

async function putSummary(
  name: string,
  changes: Partial<SnapshotSummary> & { readonly id: string },
): Promise<void> {
  const { id: cluster } = clusterByName(test.store, test.ring, name);
  const summary = sampleSummary({ ...changes, cluster: name });
  const parts = encryptRecord(
    test.ring,
    cluster,
    summary,
    { tables: [], rowChunks: [], bucketChunks: [] },
    [],
  );
  await test.storage.put(snapshotRecordName(cluster, summary.id), parts);
}
const find = async (reference: string, cluster?: string): Promise<string> =>
  (await findSnapshot(test.store, test.ring, reference, cluster)).id;

describe('finding a snapshot', () => {
  it('accepts latest, a full id or an id prefix, ignoring case', async () => {
    await put('prod', C, A, B);
    expect(await find('latest')).toBe(C);
    expect(await find(A)).toBe(A);
    expect(await find('20261124t19')).toBe(A);
    expect(await find('20261124T190000000Z-AAAA')).toBe(A);
    expect(await find(B)).toBe(B);
    const { cluster } = await findSnapshot(test.store, test.ring, A, 'prod');
    expect(cluster.id).toBe(test.ring.getClusterId('prod'));
  });

  it('lists the candidates for an ambiguous prefix', async () => {
    await put('prod', A, B, C);
    expect(await captureErrorCode(() => find('20261124t2'))).toBe('snapshot.ambiguous');
    await expect(find('20261124t2')).rejects.toThrow(`${B}, ${C}`);
  });

  it('distinguishes an empty store from an unknown id', async () => {
    expect(await captureErrorCode(() => find('latest'))).toBe('snapshot.none');
    await put('prod', A);
    expect(await captureErrorCode(() => find('20261125'))).toBe('snapshot.not-found');
    expect(await captureErrorCode(() => find('aaaa0001'))).toBe('snapshot.not-found');
    expect(['snapshot.none', 'store.no-such-cluster']).toContain(
      await captureErrorCode(() => find('latest', 'test')),
    );
  });

  it('requires a cluster name for latest if several clusters are visible', async () => {
    await put('prod', A, B);
    await put('test', D);
    expect(await captureErrorCode(() => find('latest'))).toBe('snapshot.ambiguous');
    expect(await find('latest', 'prod')).toBe(B);
    expect(await find('latest', 'test')).toBe(D);
    expect(await find('20261125')).toBe(D);
    expect(await captureErrorCode(() => find('20261125', 'prod'))).toBe('snapshot.not-found');
    const writer = createCredentialRing(issueWriterCredential(test.bundle, 'test'));
    expect((await findSnapshot(test.store, writer, 'latest')).id).toBe(D);
    expect(await captureErrorCode(() => findSnapshot(test.store, writer, 'latest', 'prod'))).toBe(
      'key.wrong-cluster',
    );
  });

  it('resolves latest to a snapshot taken after a future-dated one, with a warning', async () => {
    const ahead = newTimestampedId(new Date(Date.now() + 30 * 86_400_000));
    await put('prod', A);
    await putSummary('prod', { id: ahead, revision: 200, parent: A });
    expect(await findSnapshot(test.store, test.ring, 'latest')).toMatchObject({
      id: ahead,
      doubt: expect.stringMatching(/still the latest snapshot/) as string,
    });
    await putSummary('prod', { id: B, revision: 210, parent: ahead });
    const found = await findSnapshot(test.store, test.ring, 'latest');
    expect(found).toMatchObject({ id: B, content: { summary: { id: B } } });
    expect(found.doubt).toMatch(
      `${ahead} is dated in the future, so a clock was wrong: the latest snapshot is ${B}`,
    );
  });

  it('resolves latest among thousands of snapshots with one listing and one read', async () => {
    await put('prod', A, D);
    const { storage } = test;
    const { id: cluster } = clusterByName(test.store, test.ring, 'prod');
    const others = Array.from({ length: 5000 }, (_, i) =>
      newTimestampedId(new Date(Date.parse('2024-01-01') + i * 60_000)),
    );
    const counting = withRequestCounts({
      ...storage,
      async *list(prefix, options) {
        for (const id of others)
          yield { name: snapshotRecordName(cluster, id), size: 1, modified: new Date() };
        yield* storage.list(prefix, options);
      },
    });
    const store = { ...test.store, storage: counting };
    expect(await findSnapshot(store, test.ring, 'latest', 'prod')).toMatchObject({ id: D });
    expect(counting.counts).toMatchObject({ list: 1, get: 1, now: 0 });
  });

  it('never resolves latest to a backdated snapshot', async () => {
    const aside = newBackdatedId(new Date());
    await put('prod', aside);
    expect(await captureErrorCode(() => find('latest'))).toBe('snapshot.none');
    await put('prod', A);
    expect(await find('latest')).toBe(A);
    expect(await find(aside)).toBe(aside);
  });

  it('returns an unreadable snapshot instead of silently using an older one', async () => {
    await put('prod', A, B);
    await damageObject(test.folder, snapshotRecordName(test.ring.getClusterId('prod'), B), (bytes) =>
      flipBit(bytes, 60),
    );
    expect(await find('latest')).toBe(B);
  });
});

describe('listing snapshots', () => {
  it('returns the snapshots of all clusters by time, and unreadable ones separately', async () => {
    await put('prod', B, D);
    await put('test', A, C);
    const all = await selectClusters(test.store, test.ring);
    const list = await listSnapshots(all);
    expect(list.snapshots.map(({ summary }) => summary.id)).toEqual([A, B, C, D]);
    expect(list.snapshots.map(({ summary }) => summary.cluster)).toEqual(['test', 'prod', 'test', 'prod']);
    expect(list.unreadable).toEqual([]);

    const prod = test.ring.getClusterId('prod');
    await damageObject(test.folder, snapshotRecordName(prod, B), (bytes) => flipBit(bytes, 60));
    // This simulates a record that was renamed or copied from another snapshot.
    await damageObject(test.folder, snapshotRecordName(prod, D), () => undefined);
    await test.storage.put(
      snapshotRecordName(prod, D),
      await test.storage.get(snapshotRecordName(test.ring.getClusterId('test'), A)),
    );
    const damaged = await listSnapshots(all);
    expect(damaged.snapshots.map(({ summary }) => summary.id)).toEqual([A, C]);
    expect(damaged.unreadable.map(({ id, cluster }) => [id, cluster.id])).toEqual([
      [B, prod],
      [D, prod],
    ]);
    expect(damaged.unreadable.map(({ error }) => (error as { code: string }).code)).toEqual([
      'object.rotten',
      'seal.does-not-open',
    ]);
  });

  it('fails if the storage is unavailable, instead of reporting records as unreadable', async () => {
    await put('prod', A, B);
    const unavailableError = new StorageError('storage.unreachable', 'it is away', { retryable: true });
    test.storage.get = () => Promise.reject(unavailableError);
    await expect(listSnapshots(await selectClusters(test.store, test.ring))).rejects.toBe(unavailableError);
  });

  it('returns only the snapshots of the named cluster', async () => {
    await put('prod', B);
    await put('test', A);
    const list = await listSnapshots(await selectClusters(test.store, test.ring, 'prod'));
    expect(list.snapshots.map(({ summary }) => summary.id)).toEqual([B]);
  });
});
