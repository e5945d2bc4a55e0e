import {
  type BackupResult,
  emitEventsOnce,
  deleteChildResults,
  getBackupOrigin,
  JobsError,
  recordArrival,
  type StoredChunk,
  outcomeEvents,
  toJobFailure,
} from '@etcd-kloset/jobs/internal';
import {
  type Cluster,
  clusterByName,
  type SnapshotSummary,
  withWritingEpoch,
  judgeBackup,
} from '@etcd-kloset/kloset';
import {
  verifyChunkMac,
  commitDraft,
  decodeDraft,
  encodeDraft,
  type SnapshotDraft,
} from '@etcd-kloset/backup';
import { decryptStaged, encryptStaged, buildStagingAad, deriveStagingKey } from '@etcd-kloset/snapshot-io';
import { getActiveTraceparent, runInSpan } from '@etcd-kloset/platform';
import { toBackupResult } from './backup-result.ts';
import { type BackupRun } from './context.ts';
import { publishCommitProgress } from './progress.ts';

/**
 * The `commit` step: writes the snapshot's record once all chunks are stored, and verifies against the store
 * that every object exists. The draft stays in the staging area until the job ends, so another worker can
 * repeat the commit.
 */
export async function commitBackup(run: BackupRun, signal: AbortSignal): Promise<BackupResult> {
  const { job, metrics, redis, staging, stores, telemetry } = run;
  const { backup: backupId, attempt: attemptId, cluster: clusterName, store: storeName } = job.data;
  const startedAt = performance.now();
  const spanAttributes = { 'kloset.cluster': clusterName, 'kloset.store': storeName };
  return await runInSpan(telemetry.tracer, 'commit', spanAttributes, async () => {
    const { store, ring: ownRing } = await stores.openForCluster(storeName, 'backup', { name: clusterName });
    const ring = withWritingEpoch(ownRing, job.data.epoch ?? ownRing.epoch, new Date());
    const cluster = clusterByName(store, ring, clusterName);
    const draft = await loadDraft(run, cluster);
    const storedChunksBySequence = await staging.results(backupId, attemptId!);
    await publishCommitProgress(run, storedChunksBySequence);
    const macContext = { ring, id: cluster.id, epoch: draft.epoch };
    const findChunkAndVerifyMac = (sequence: number): StoredChunk | undefined => {
      const chunk = storedChunksBySequence.get(sequence);
      return chunk && verifyChunkMac(macContext, { backup: backupId, attempt: attemptId!, sequence }, chunk);
    };
    const summary = await commitDraft(cluster, draft, findChunkAndVerifyMac, {
      signal,
      warn: (sentence) => run.log.warn(sentence),
    });
    metrics.stageDuration.record((performance.now() - startedAt) / 1000, { stage: 'commit' });
    const result = await announceSnapshot(run, cluster, summary);
    await deleteChildResults(redis, job);
    return result;
  });
}

/** Emits the final events of a stored snapshot, and queues its replication. @throws DoubtfulBackupError */
export async function announceSnapshot(
  { copies, job, redis }: BackupRun,
  cluster: Cluster,
  summary: SnapshotSummary,
): Promise<BackupResult> {
  const { cluster: clusterName, store: storeName } = job.data;
  const result = toBackupResult(summary, storeName);
  const error = judgeBackup(summary);
  if (error !== undefined) await job.updateData({ ...job.data, doubtfulResult: result });
  const events = outcomeEvents(job.data.backup, result, {
    error: error && toJobFailure(error),
    origin: getBackupOrigin(job.data),
    source: redis.source,
    traceparent: getActiveTraceparent(),
  });
  await recordArrival(redis, result);
  await emitEventsOnce(redis, events);
  await copies.enqueueReplication({
    store: storeName,
    cluster: clusterName,
    folder: cluster.id,
    snapshot: result.snapshot,
  });
  if (error !== undefined) throw error;
  return result;
}

/** Encrypts the draft into the staging area, so that any worker can commit it. */
export async function stageDraft(
  { staging, job }: BackupRun,
  cluster: Cluster,
  draft: SnapshotDraft,
  signal: AbortSignal,
): Promise<void> {
  const { backup: backupId, attempt: attemptId, store } = job.data;
  const encryptedDraft = encryptStaged(deriveStagingKey(cluster.ring, cluster.id), buildDraftAad(job.data), [
    encodeDraft(draft),
  ]);
  await staging.putDraft({ backup: backupId, attempt: attemptId! }, store, encryptedDraft, signal);
}

/** @throws JobsError `staging.lost`; SnapshotOperationError `staging.does-not-open`, `draft.unreadable` */
async function loadDraft({ staging, job }: BackupRun, cluster: Cluster): Promise<SnapshotDraft> {
  const { backup: backupId, attempt: attemptId } = job.data;
  const encryptedDraft =
    attemptId === undefined ? undefined : await staging.getDraft({ backup: backupId, attempt: attemptId });
  if (encryptedDraft === undefined) {
    throw new JobsError(
      'staging.lost',
      'The staged snapshot expired before it could be written to the store.',
      {
        advice:
          'The cluster will be read again. Raise limits.stagingExpiry if store outages last longer than that.',
        retryable: true,
      },
    );
  }
  return decodeDraft(
    decryptStaged(deriveStagingKey(cluster.ring, cluster.id), buildDraftAad(job.data), encryptedDraft),
  );
}

function buildDraftAad({ backup: backupId, attempt: attemptId }: BackupRun['job']['data']): Uint8Array {
  return buildStagingAad({ backup: backupId, attempt: attemptId!, sequence: 0, kind: 'draft' });
}
