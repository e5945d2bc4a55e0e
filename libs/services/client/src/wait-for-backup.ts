import type { components } from './api-types.ts';
import { ApiProblem, bodyOf, type KlosetClient } from './client.ts';

type Job = components['schemas']['Job'];

export interface WaitOptions {
  /** Ends the wait, but not the backup. Default: a timeout of one hour. */
  readonly signal?: AbortSignal;
  /** The pause between two requests. Default: one second. */
  readonly intervalMs?: number;
}

/** A backup that failed or was cancelled. */
export class BackupFailed extends Error {
  override readonly name = 'BackupFailed';
  /** A stable error code, such as `etcd.unreachable`. */
  readonly code: string;
  readonly job: Job;

  constructor(job: Job) {
    super(job.error?.message ?? `The backup ended in the state ${job.state}.`);
    this.code = job.error?.code ?? `backup.${job.state}`;
    this.job = job;
  }
}

/**
 * Waits until a backup has succeeded, also through a restart of the API.
 *
 * @throws BackupFailed; ApiProblem, such as `job.not-found`; the signal's reason
 */
export async function waitForBackup(
  client: KlosetClient,
  jobId: string,
  { signal = AbortSignal.timeout(3_600_000), intervalMs = 1000 }: WaitOptions = {},
): Promise<NonNullable<Job['result']>> {
  for (;;) {
    signal.throwIfAborted();
    const job = await bodyOf(
      client.GET('/v1/jobs/{job}', { params: { path: { job: jobId } }, signal }),
    ).catch(ignoreTemporaryError);
    if (job?.state === 'committed' && job.result !== undefined) return job.result;
    if (job?.state === 'failed' || job?.state === 'cancelled') throw new BackupFailed(job);
    await new Promise((resolve) => setTimeout(resolve, intervalMs));
  }
}

/** `fetch` reports a network failure as a TypeError. */
export function ignoreTemporaryError(error: unknown): undefined {
  const isTemporary =
    error instanceof ApiProblem ? error.status >= 500 || error.status === 429 : error instanceof TypeError;
  if (!isTemporary) throw error;
  return undefined;
}
