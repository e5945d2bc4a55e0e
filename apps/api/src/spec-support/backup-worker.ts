import {
  type BackupResult,
  drainWorker,
  openWorker,
  backupsQueue,
  type JobProcessor,
} from '@etcd-kloset/jobs/internal';
import { type Boot } from '@etcd-kloset/platform';

type Processor = JobProcessor<ReturnType<typeof backupsQueue>, BackupResult>;

/** Starts a fake snapshot worker that processes a store's backup jobs with the given function. */
export function startFakeSnapshotWorker(
  { redis }: Pick<Boot, 'redis'>,
  store: string,
  processor: Processor,
): { stop(): Promise<void> } {
  const worker = openWorker(redis, backupsQueue(store), processor);
  return { stop: () => drainWorker(worker, 0) };
}

/** The result of a committed backup job. */
export function sampleBackupResult(
  cluster: string,
  snapshot: string,
  proof: BackupResult['proof'] = 'proven',
): BackupResult {
  return {
    snapshot,
    cluster,
    store: 'main',
    revision: 7,
    proof,
    rows: { total: 3, new: 1 },
    bytes: { stream: 20_000, added: 100 },
    chunks: { new: 1, total: 1 },
    warnings: [],
    durationMs: 5,
  };
}
