import { ApiProblem } from '@etcd-kloset/client';
import { type JobView, type KlosetApi } from '../api/kloset-api.ts';
import { type BackupRun, type RunStatus } from '../resources/backup-run.ts';
import { GROUP } from '../resources/api-group.ts';
import { type NextStatus, toFailedStatus, toFinalStatus } from './final-status.ts';

interface RunContext {
  readonly api: Pick<KlosetApi, 'requestBackup' | 'getJob' | 'getCluster'>;
  readonly run: Omit<BackupRun, 'spec'> & { readonly spec: Pick<BackupRun['spec'], 'labels'> };
  /** The name of the cluster in the API. */
  readonly cluster: string;
  readonly now: Date;
}

/** A request for a drill or a confirmation is repeated at this interval in case it was lost. Repeating it does no harm. */
export const REQUEST_INTERVAL_MS = 30_000;

/** A finished run never changes its phase again. */
export function isFinished({ status }: BackupRun): boolean {
  return status?.phase === 'Complete' || status?.phase === 'Failed';
}

/**
 * Requests the run's backup, or checks the progress of its job. The idempotency key is derived from the run's
 * UID, so a controller that crashed before it saved the job ID gets the same job again.
 */
export async function advanceBackupRun({ api, run, cluster, now }: RunContext): Promise<NextStatus> {
  const { conditions: _, ...status } = run.status ?? { phase: 'Pending' };
  const { job: backupJobId, asked: requestCount = 0 } = status;
  if (backupJobId === undefined) {
    const labelConflictError = await findLabelConflict(api, run, cluster);
    if (labelConflictError !== undefined) return toFailedStatus(status, labelConflictError, now);
    const { job, joined: hasJoinedExistingJob } = await api.requestBackup(
      cluster,
      `${run.metadata.uid!}-${requestCount}`,
      run.spec.labels,
    );
    return {
      ...status,
      phase: 'Running',
      job: job.id,
      asked: requestCount + 1,
      isOlder: hasJoinedExistingJob && job.startedAt !== undefined,
      startedAt: status.startedAt ?? now.toISOString(),
    };
  }
  const job = await findClusterJob(api, backupJobId, cluster);
  // Request another backup if Redis lost the job, or if the job started before this run and may lack recent
  // writes.
  const hasJobEnded = job !== undefined && ['committed', 'failed', 'cancelled'].includes(job.state);
  if (job === undefined || (hasJobEnded && status.isOlder === true)) {
    const { job: _job, isOlder: _isOlder, ...statusWithoutJob } = status;
    return {
      ...statusWithoutJob,
      waitsFor: 'Requesting a new backup, because the previous job was lost or started before this run.',
    };
  }
  return hasJobEnded
    ? toFinalStatus(status, job, now)
    : { ...status, waitsFor: `The backup job is ${job.state}.` };
}

async function findClusterJob(
  api: RunContext['api'],
  id: string,
  cluster: string,
): Promise<JobView | undefined> {
  try {
    const job = await api.getJob(id);
    // Ignore a job of another cluster, because a user who can write the status could enter another tenant's job ID.
    return job.cluster === cluster ? job : undefined;
  } catch (error) {
    if (error instanceof ApiProblem && error.code === 'job.not-found') return undefined;
    throw error;
  }
}

/**
 * Labels control who can see a snapshot. A run may therefore add labels, but must not override the cluster's
 * or use reserved ones.
 */
async function findLabelConflict(
  api: RunContext['api'],
  { spec: { labels = {} } }: RunContext['run'],
  cluster: string,
): Promise<RunStatus['error'] | undefined> {
  if (Object.keys(labels).length === 0) return undefined;
  const { labels: clusterLabels } = await api.getCluster(cluster);
  const conflictingLabel = Object.entries(labels).find(
    ([key, value]) =>
      key.startsWith(`${GROUP}/`) || (Object.hasOwn(clusterLabels, key) && clusterLabels[key] !== value),
  );
  if (conflictingLabel === undefined) return undefined;
  return {
    code: 'run.label-taken',
    message: `The label ${conflictingLabel[0]} is reserved or already set on the cluster. A BackupRun cannot override it.`,
    advice: 'Create a new BackupRun without this label.',
  };
}

/**
 * Requests a drill, and finishes the run once a drill has tested the snapshot that was newest at its start,
 * or a later one.
 */
export async function advanceDrillRun(
  { api, run, cluster, now }: RunContext & { readonly api: KlosetApi },
  requestTimesByRunUid: Map<string, number>,
): Promise<NextStatus> {
  const { conditions: _, ...status } = run.status ?? { phase: 'Pending' };
  const { newest: newestSnapshot, drill: lastDrillResult } = (await api.getCluster(cluster)).status;
  if (newestSnapshot === undefined)
    return { ...status, waitsFor: 'The BackupTarget has no backup to test yet.' };
  // Save the start time before requesting the drill, so that the result can be attributed to this run after a
  // restart.
  if (status.startedAt === undefined)
    return { ...status, phase: 'Running', startedAt: now.toISOString(), snapshot: newestSnapshot.id };
  const isDrillOfThisRun =
    lastDrillResult !== undefined &&
    Date.parse(lastDrillResult.at) >= Date.parse(status.startedAt) &&
    // Snapshot IDs begin with their timestamp, so they sort chronologically.
    lastDrillResult.snapshot >= status.snapshot!;
  if (!isDrillOfThisRun) {
    const uid = run.metadata.uid!;
    if (now.getTime() - (requestTimesByRunUid.get(uid) ?? -Infinity) >= REQUEST_INTERVAL_MS) {
      await api.requestDrill(cluster);
      requestTimesByRunUid.set(uid, now.getTime());
    }
    return { ...status, waitsFor: 'Waiting for a drill-worker to finish the test restore.' };
  }
  const { snapshot, passed, recoverySeconds, error } = lastDrillResult;
  const finalStatus = { ...status, snapshot, ...(recoverySeconds === undefined ? {} : { recoverySeconds }) };
  if (passed) return { ...finalStatus, phase: 'Complete', finishedAt: now.toISOString() };
  const fallbackError = { code: 'drill.failed', message: 'The test restore of the backup failed.' };
  return toFailedStatus(finalStatus, error ?? fallbackError, now);
}
