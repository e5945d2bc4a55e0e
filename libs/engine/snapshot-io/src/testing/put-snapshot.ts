import { randomBytes } from 'node:crypto';
import {
  chunkName,
  clusterConfigObjectName,
  ensureClusterConfigObject,
  encryptChunk,
  joinPartsAndComputeDigest,
  encryptRecord,
  encryptTable,
  snapshotRecordName,
  tableName,
  type NeededObject,
} from '@etcd-kloset/kloset';
import { sampleSummary } from './sample-summary.ts';
import { type TestStore } from './test-store.ts';

export const CONFIG = 1;

/** A stored test snapshot. `names` lists all its objects, with the record last. */
export interface PutSnapshot {
  readonly id: string;
  readonly needs: readonly NeededObject[];
  readonly names: readonly string[];
}

/**
 * Stores a snapshot with `chunkCount` new chunks of random bytes, plus the objects that it shares with another
 * snapshot.
 */
export async function putSnapshotWithRandomChunks(
  { cluster, ring, storage }: TestStore,
  time: string,
  chunkCount: number,
  shared: readonly NeededObject[] = [],
): Promise<PutSnapshot> {
  const id = `${time.replace(/[-:.]/g, '').toLowerCase()}-0000000a`;
  const neededObjects: NeededObject[] = [...shared];
  const encryptionContext = { store: ring.store, cluster: cluster.id, epoch: 1 };
  for (let i = 0; i < chunkCount; i++) {
    const payload = { index: randomBytes(40), values: randomBytes(2000 + i) };
    const { digest, size, parts } = joinPartsAndComputeDigest(
      encryptChunk(ring.dataPublicKey(1), encryptionContext, 'rows', payload),
    );
    await storage.put(chunkName(cluster.id, digest), parts);
    neededObjects.push({ kind: 'chunk', digest, size });
  }
  const emptyTableObject = encryptTable(cluster, []);
  await storage.put(tableName(cluster.id, emptyTableObject.digest), emptyTableObject.parts);
  neededObjects.push({ kind: 'table', digest: emptyTableObject.digest, size: emptyTableObject.size });
  await ensureClusterConfigObject(
    cluster,
    'prod',
    (await storage.stat(clusterConfigObjectName(cluster.id, CONFIG))) ? ['00000001'] : [],
    new Date(),
  );
  const emptySnapshotMap = { tables: [], rowChunks: [], bucketChunks: [] };
  await storage.put(
    snapshotRecordName(cluster.id, id),
    encryptRecord(ring, cluster.id, sampleSummary({ id, time }), emptySnapshotMap, neededObjects),
  );
  const neededObjectNames = neededObjects.map(({ kind, digest }) =>
    kind === 'chunk' ? chunkName(cluster.id, digest) : tableName(cluster.id, digest),
  );
  return { id, needs: neededObjects, names: [...neededObjectNames, snapshotRecordName(cluster.id, id)] };
}
