/* Decides how a BackupRun ends. */
import { type JobView } from '../api/kloset-api.ts';
import { type RunStatus } from '../resources/backup-run.ts';

/** The next status of a run, without conditions. `waitsFor` becomes the message of its conditions. */
export interface NextStatus extends Omit<RunStatus, 'conditions'> {
  readonly waitsFor?: string;
}

export function toFailedStatus(
  status: Omit<RunStatus, 'conditions'>,
  error: NonNullable<RunStatus['error']>,
  now: Date,
): NextStatus {
  return { ...status, phase: 'Failed', error, finishedAt: now.toISOString() };
}

/** The job's state is the verdict. A failed run also names its snapshot, if that is stored but doubtful. */
export function toFinalStatus(status: Omit<RunStatus, 'conditions'>, job: JobView, now: Date): NextStatus {
  const { state, result, error = { code: 'job.cancelled', message: 'The backup was cancelled.' } } = job;
  const statusWithSnapshot = {
    ...status,
    ...(result && { snapshot: result.snapshot, revision: result.revision, proof: result.proof }),
  };
  return state === 'committed' && result !== undefined
    ? { ...statusWithSnapshot, phase: 'Complete', finishedAt: now.toISOString() }
    : toFailedStatus(statusWithSnapshot, error, now);
}
