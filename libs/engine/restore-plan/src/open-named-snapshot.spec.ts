import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { resolveRestorePoint } from '@etcd-kloset/catalog';
import {
  clusterByName,
  newTimestampedId,
  encryptRecord,
  snapshotRecordName,
  type Cluster,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { newStore, putIncompleteMarker } from '@etcd-kloset/kloset/testing';
import { openStorage, type Storage } from '@etcd-kloset/storage';
import { openNamedSnapshot, type SnapshotUse } from './open-named-snapshot.ts';
import { previewRestorePoint } from './preview-restore-point.ts';

let folder: string;
let storage: Storage;
let cluster: Cluster;
beforeEach(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'open-named-'));
  storage = await openStorage(folder);
  const { store, ring } = await newStore(storage);
  cluster = clusterByName(store, ring, 'prod');
});
afterEach(async () => {
  await storage.close();
  await rm(folder, { recursive: true });
});

async function record(minute: number, changes: Partial<SnapshotSummary>): Promise<string> {
  const time = new Date(Date.UTC(2026, 10, 24, 19, minute));
  const summary: SnapshotSummary = {
    format: 1,
    id: newTimestampedId(time),
    cluster: 'prod',
    time: time.toISOString(),
    source: 'cluster',
    etcd: {
      member: 'm1',
      members: [{ id: '1', name: 'm1', learner: false, peerUrls: [] }],
      alarms: [],
    },
    encoding: 'rows',
    revision: 1000 + minute,
    compactRevision: 0,
    pageSize: 4096,
    rows: { total: 20, new: 3 },
    buckets: [],
    statusHash: 1,
    stream: { bytes: 20_480, sha256: '00' },
    bytes: { stream: 20_512, added: 900 },
    chunks: { new: 0, total: 0 },
    hashKV: [],
    proof: 'proven',
    labels: {},
    attachments: [],
    warnings: [],
    durationMs: 12,
    tool: { name: 'etcd-kloset', version: '0.1.0' },
    ...changes,
  };
  const map = { tables: [], rowChunks: [], bucketChunks: [] };
  await storage.put(
    snapshotRecordName(cluster.id, summary.id),
    encryptRecord(cluster.ring, cluster.id, summary, map, []),
  );
  return summary.id;
}

async function open(use?: SnapshotUse): Promise<{ id: string; warnings: string }> {
  const warnings: string[] = [];
  const warn = (sentence: string): void => void warnings.push(sentence);
  const { summary } = await openNamedSnapshot(cluster.store, cluster.ring, 'latest', 'prod', warn, use);
  return { id: summary.id, warnings: warnings.join('\n') };
}

describe('the latest snapshot, for a restore', () => {
  it('is opened without a warning if it is verified', async () => {
    await record(1, { proof: 'unproven' });
    const id = await record(2, {});
    expect(await open()).toEqual({ id, warnings: '' });
  });

  it('is refused if the name may refer to two clusters, except by `show`', async () => {
    const before = await record(1, {});
    const id = await record(2, { lastUnambiguousId: before });
    for (const use of ['restore', 'look', 'restore what is left'] as const)
      await expect(open(use)).rejects.toMatchObject({
        code: 'snapshot.ambiguous',
        advice: expect.stringContaining(`${id} or ${before}`) as string,
      });
    expect((await open('show')).id).toBe(id);
  });

  it.each([undefined, 'now' as const])(
    'comes with a warning if another cluster has recently used the name, with the time %s',
    async (time) => {
      const other = await record(2, { lastUnambiguousId: await record(1, {}) });
      const id = await record(3, { contestedBy: other });
      const resolve = (reference: string) =>
        resolveRestorePoint(cluster, { reference, cluster: 'prod', time });
      expect((await resolve('latest')).warnings).toEqual([
        expect.stringMatching(`^another cluster was also backed up as prod.*${other}.*${id}`),
      ]);
      expect((await resolve(id)).warnings).toEqual([]);
    },
  );

  it('fails for an unknown cluster name, and lists the known names', async () => {
    await record(1, {});
    const slip = openNamedSnapshot(cluster.store, cluster.ring, 'latest', 'prd', () => undefined);
    await expect(slip).rejects.toMatchObject({
      code: 'store.no-such-cluster',
      advice: 'Did you mean prod? There are backups of prod.',
    });
  });
});

it.each([
  ['rows', false, { rows: 3 }],
  ['users and leases', false, { buckets: true }],
  ['only an attachment', true, { files: ['ca.key'] }],
])('the preview of a snapshot that has lost %s has verified: %s', async (_, verified, lostParts) => {
  const request = { reference: await record(1, {}), cluster: 'prod' };
  const loss = { objects: [], rows: 0, ofRows: 20, buckets: false, files: [], ...lostParts };
  await putIncompleteMarker(cluster, request.reference, loss, [], new Date());
  const point = await resolveRestorePoint(cluster, request);
  const readCatalog = (): Promise<never> => Promise.reject(new Error('a snapshot needs no catalog'));
  expect(await previewRestorePoint(point, readCatalog)).toMatchObject({ verified });
});
