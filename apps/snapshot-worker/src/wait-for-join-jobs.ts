/*
 * A backup through a tunnel waits for join jobs that are not connected, so that a restart of the relay fails no backup.
 * The wait does not count against the job's attempts, and does not occupy a worker.
 */
import { findTunnelFailure, type SnapshotDraft } from '@etcd-kloset/backup';
import { KlosetError } from '@etcd-kloset/errors';
import { backOffMs, type BackOff, setFailedReason } from '@etcd-kloset/jobs/internal';
import { isVerifiedOrWaived } from '@etcd-kloset/kloset';
import { MINUTE_MS } from '@etcd-kloset/timing';
import { DelayedError } from 'bullmq';
import { type BackupRun } from './context.ts';

/** The jobs connect within two minutes. By the end of the third, the API has reported a silence that lasts. */
const WAIT_MS = 3 * MINUTE_MS;
const BACK_OFF: BackOff = { firstMs: 5000, mostMs: 30_000 };

function mayWait({ job }: BackupRun): boolean {
  const { joinWaitSince } = job.data;
  return joinWaitSince === undefined || Date.now() < Date.parse(joinWaitSince) + WAIT_MS;
}

/**
 * The jobs connect one by one, so an unverified snapshot of a working cluster is stored only after the wait. Without a
 * quorum, the survivor's data is stored at once.
 *
 * @throws KlosetError `etcd.job-disconnected`
 */
export function requireVerifiedWhileWaiting(run: BackupRun, { summary }: SnapshotDraft): void {
  const lacksHashes =
    summary.proof === 'unproven' && summary.encoding === 'rows' && !isVerifiedOrWaived(summary);
  if (lacksHashes && summary.etcd.lackedQuorum !== true && mayWait(run))
    throw new KlosetError(
      'etcd.job-disconnected',
      'Too few join jobs have answered to verify the snapshot.',
      {
        retryable: true,
      },
    );
}

/** @returns the error to throw to BullMQ, or undefined if the backup does not wait */
export async function delayForJoinJobs(
  run: BackupRun,
  error: KlosetError,
): Promise<DelayedError | undefined> {
  const { job, log, redis, token } = run;
  const lacksJobs = ['join.waiting', 'etcd.job-disconnected'].includes(error.code);
  if (!(lacksJobs || findTunnelFailure(error) !== undefined) || !mayWait(run)) return undefined;
  if (job.data.joinWaitSince === undefined)
    await job.updateData({ ...job.data, joinWaitSince: new Date().toISOString() });
  const pauseMs = backOffMs(BACK_OFF, job.attemptsStarted);
  log.info('The backup waits for the join jobs.', { pause_ms: pauseMs, error });
  await setFailedReason(redis, job, error);
  await job.moveToDelayed(Date.now() + pauseMs, token);
  return new DelayedError();
}
