import { copiesQueue, type CopyResult, drainWorker, openWorker } from '@etcd-kloset/jobs/internal';
import { copySnapshot } from '@etcd-kloset/replication';
import { type Boot, makeOutageRetryableUntil } from '@etcd-kloset/platform';

/** Starts a fake storage writer that processes the copy jobs for a store. */
export function startFakeCopyWorker(
  { redis, stores }: Pick<Boot, 'redis' | 'stores'>,
  store: string,
  before: () => void = () => undefined,
): { stop(): Promise<void> } {
  const queue = copiesQueue({ kind: 'local', store });
  const worker = openWorker<typeof queue, CopyResult>(redis, queue, async ({ data }, _token, signal) => {
    before();
    try {
      const [from, to] = [await stores.openWithoutKey(data.from), await stores.openWithoutKey(data.to)];
      const which = { cluster: data.folder, snapshot: data.snapshot };
      return { outcome: 'copied', ...(await copySnapshot(from, to, which, { signal })) };
    } catch (error) {
      throw makeOutageRetryableUntil(error, Infinity);
    }
  });
  return { stop: () => drainWorker(worker, 0) };
}
