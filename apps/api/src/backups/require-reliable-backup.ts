/* Decides whether a caller that waits for a backup may rely on it. */
import { isKlosetError } from '@etcd-kloset/errors';
import { clusterByName, readSummary, type SnapshotSummary, judgeBackup } from '@etcd-kloset/kloset';
import { type Boot } from '@etcd-kloset/platform';
import { ApiError } from '../api-error.ts';
import { type JobView } from '../contract/routes/backups.ts';

/**
 * Requires that a finished job's backup has succeeded. The snapshot's record in the store decides, because other programs
 * can write to Redis.
 *
 * @throws ApiError `job.failed`, `job.unverified`, `job.after-data-loss`; the store's error if the record cannot be read
 */
export async function requireReliableBackup(stores: Boot['stores'], job: JobView): Promise<void> {
  const { result, cluster } = job;
  const clusterText = `the cluster ${JSON.stringify(cluster)}`;
  const summary = result && (await findSummary(stores, job, result.snapshot));
  const failure = summary && judgeBackup(summary);
  if (result === undefined || (job.state !== 'committed' && failure === undefined)) {
    const { code = 'job.unexpected', message = 'The cause is unknown.', advice } = job.error ?? {};
    throw new ApiError('job.failed', `The backup ${job.id} of ${clusterText} failed (${code}): ${message}`, {
      advice: [advice ?? [], NEW_KEY_ADVICE].flat().join(' '),
    });
  }
  if (summary === undefined)
    throw new ApiError(
      'job.failed',
      `The snapshot ${result.snapshot} of ${clusterText} is not in the store ${job.store}.`,
      { advice: NEW_KEY_ADVICE },
    );
  if (failure === undefined) return;
  const message = `The backup of ${clusterText} failed: ${failure.message}.`;
  throw failure.code === 'backup.after-data-loss'
    ? new ApiError('job.after-data-loss', message, {
        advice:
          'Restore the cluster, or confirm a rebuilt one with POST /v1/clusters/{cluster}/confirmations and the `incident` of its open problem.',
      })
    : new ApiError('job.unverified', message, { advice: `${failure.advice!} ${NEW_KEY_ADVICE}` });
}

const NEW_KEY_ADVICE =
  'To take another backup, repeat the command, or send the request with a new Idempotency-Key.';

async function findSummary(
  stores: Boot['stores'],
  job: JobView,
  snapshot: string,
): Promise<SnapshotSummary | undefined> {
  const { store, ring } = await stores.open(job.store, 'read');
  try {
    return await readSummary(clusterByName(store, ring, job.cluster), snapshot);
  } catch (error) {
    if (isKlosetError(error) && error.code === 'object.missing') return undefined;
    throw error;
  }
}
