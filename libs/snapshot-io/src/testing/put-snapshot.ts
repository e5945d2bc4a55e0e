import { randomBytes } from 'node:crypto';
import {
  chunkName,
  clusterConfigObjectName,
  ensureClusterConfigObject,
  encryptChunk,
  withDigest,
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
 * Stores a snapshot with `chunks` new chunks of random bytes, plus the objects that it shares with another
 * snapshot.
 */
export async function putSnapshot(
  { cluster, ring, storage }: TestStore,
  time: string,
  chunks: number,
  shared: readonly NeededObject[] = [],
): Promise<PutSnapshot> {
  const id = `${time.replace(/[-:.]/g, '').toLowerCase()}-0000000a`;
  const needs: NeededObject[] = [...shared];
  const key = { store: ring.store, cluster: cluster.id, epoch: 1 };
  for (let i = 0; i < chunks; i++) {
    const payload = { index: randomBytes(40), values: randomBytes(2000 + i) };
    const { digest, size, parts } = withDigest(encryptChunk(ring.dataPublicKey(1), key, 'rows', payload));
    await storage.put(chunkName(cluster.id, digest), parts);
    needs.push({ kind: 'chunk', digest, size });
  }
  const table = encryptTable(cluster, []);
  await storage.put(tableName(cluster.id, table.digest), table.parts);
  needs.push({ kind: 'table', digest: table.digest, size: table.size });
  await ensureClusterConfigObject(
    cluster,
    'prod',
    (await storage.stat(clusterConfigObjectName(cluster.id, CONFIG))) ? ['00000001'] : [],
    new Date(),
  );
  const map = { tables: [], rowChunks: [], bucketChunks: [] };
  await storage.put(
    snapshotRecordName(cluster.id, id),
    encryptRecord(ring, cluster.id, sampleSummary({ id, time }), map, needs),
  );
  const names = needs.map(({ kind, digest }) =>
    kind === 'chunk' ? chunkName(cluster.id, digest) : tableName(cluster.id, digest),
  );
  return { id, needs, names: [...names, snapshotRecordName(cluster.id, id)] };
}
