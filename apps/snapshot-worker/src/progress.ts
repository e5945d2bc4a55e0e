import {
  type BackupProgress,
  backupProgressSchema,
  emitEvent,
  getBackupOrigin,
  type StoredChunk,
} from '@etcd-kloset/jobs/internal';
import { type Progress } from '@etcd-kloset/snapshot-io';
import { type BackupRun } from './context.ts';

const REPORT_INTERVAL_MS = 1000;

/** Publishes a backup's progress about once a second, in its job and as an event. */
export interface ProgressReporter {
  recordProgress(progress: Progress): void;
  countCutChunk(): void;
  countStoredChunk(chunk: StoredChunk): void;
  setStage(stage: BackupProgress['stage']): void;
  /** Publishes the final progress and stops. */
  flushAndStop(): Promise<void>;
}

export function createProgressReporter(run: BackupRun): ProgressReporter {
  const chunkCounts = { cut: 0, stored: 0 };
  let currentProgress: BackupProgress = {
    stage: 'connect',
    streamBytes: 0,
    chunks: chunkCounts,
    storedBytes: 0,
  };
  let reportedProgress: BackupProgress | undefined;
  let publishPromise = Promise.resolve();

  const publishIfChanged = async (): Promise<void> => {
    if (currentProgress === reportedProgress) return;
    reportedProgress = currentProgress;
    await publishProgress(run, { ...currentProgress, chunks: { ...chunkCounts } });
  };
  const timer = setInterval(() => {
    publishPromise = publishPromise.then(publishIfChanged);
  }, REPORT_INTERVAL_MS);
  const updateProgress = (change: Partial<BackupProgress>): void => {
    currentProgress = { ...currentProgress, ...change };
  };
  return {
    recordProgress: (progress) => {
      if (progress.stage === 'stream') {
        updateProgress({ stage: 'stream', streamBytes: progress.bytes, expectedBytes: progress.expected });
      } else if (progress.stage === 'store') {
        updateProgress({ stage: 'store', rows: { new: progress.newRows, known: progress.knownRows } });
      }
    },
    countCutChunk: () => {
      chunkCounts.cut++;
      updateProgress({});
    },
    countStoredChunk: ({ size }) => {
      chunkCounts.stored++;
      updateProgress({ storedBytes: currentProgress.storedBytes + size });
    },
    setStage: (stage) => updateProgress({ stage }),
    flushAndStop: async () => {
      clearInterval(timer);
      await publishPromise.then(publishIfChanged);
    },
  };
}

/** Publishes that all chunks are stored and the commit has started. */
export async function publishCommitProgress(
  run: BackupRun,
  storedChunks: ReadonlyMap<number, StoredChunk>,
): Promise<void> {
  const { data: previousProgress } = backupProgressSchema.safeParse(run.job.progress);
  if (previousProgress === undefined) return;
  const storedBytes = [...storedChunks.values()].reduce((sum, { size }) => sum + size, 0);
  const chunkCounts = { ...previousProgress.chunks, stored: storedChunks.size };
  await publishProgress(run, { ...previousProgress, stage: 'commit', chunks: chunkCounts, storedBytes });
}

async function publishProgress({ job, log, redis }: BackupRun, progress: BackupProgress): Promise<void> {
  const { backup: backupId, cluster, store } = job.data;
  try {
    await job.updateProgress(progress);
    await emitEvent(redis, 'backup.progress', {
      backup: backupId,
      cluster,
      store,
      ...getBackupOrigin(job.data),
      progress,
    });
  } catch (error) {
    // Progress reports must not fail a backup.
    log.debug('Could not publish progress.', { error });
  }
}
