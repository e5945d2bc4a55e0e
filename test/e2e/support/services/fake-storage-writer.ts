import {
  drainWorker,
  openWorker,
  type PutJob,
  putsQueue,
  Staging,
  STORE_OUTAGE_MS,
  type StoredChunk,
} from '@etcd-kloset/jobs/internal';
import { chunkName } from '@etcd-kloset/kloset';
import { openStorage } from '@etcd-kloset/storage';
import { type TestSystem } from './test-system.ts';

const MIB = 1024 * 1024;

/** A stored chunk, as its job describes it. */
type PutChunk = Pick<PutJob, 'chunk'> & StoredChunk;

export interface FakeStorageWriterOptions {
  /** The number of chunks to store before `tell` is called. */
  readonly together: number;
  /** Reports the stored chunks to staging. An attacker who can write to Redis controls this step. */
  readonly tell: (staging: Staging, put: readonly PutChunk[]) => Promise<void>;
}

/**
 * Replaces the storage writer: stores chunks normally, but lets the test decide what is reported to staging.
 */
export async function openFakeStorageWriter(
  { redis, stores }: TestSystem,
  store: string,
  { together, tell }: FakeStorageWriterOptions,
): Promise<{ close(): Promise<void> }> {
  const limits = { totalBytes: 64 * MIB, perStoreBytes: 64 * MIB, perBackupBytes: 64 * MIB };
  const staging = new Staging(redis, { ...limits, expiryMs: 2 * STORE_OUTAGE_MS });
  const storage = await openStorage(stores[store]!.folder);
  let put: PutChunk[] = [];
  const worker = openWorker(redis, putsQueue({ kind: 'local', store }), async ({ data }) => {
    const { chunk, cluster, digest, size } = data;
    await storage.put(chunkName(cluster, digest), (await staging.getSealed(chunk, digest))!);
    put.push({ chunk, digest, size });
    if (put.length < together) return;
    const all = put.sort((one, other) => one.chunk.sequence - other.chunk.sequence);
    put = [];
    await tell(staging, all);
  });
  return {
    async close() {
      await drainWorker(worker, 0);
      staging.close();
      await storage.close();
    },
  };
}
