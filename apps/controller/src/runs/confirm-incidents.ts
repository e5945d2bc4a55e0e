import { type KlosetApi } from '../api/kloset-api.ts';
import { type BackupRun } from '../resources/backup-run.ts';
import { REQUEST_INTERVAL_MS } from './advance-run.ts';

interface ConfirmationContext {
  readonly api: KlosetApi;
  readonly run: BackupRun;
  /** The name of the cluster in the API. */
  readonly cluster: string;
  readonly now: Date;
}

/**
 * Sends the confirmations of a run that has not started yet.
 *
 * @param mayRelease whether the run's namespace may release held restore points
 * @returns false while the maintenance worker has not released them
 */
export async function confirmIncidents(
  { api, run: { metadata, spec }, cluster, now }: ConfirmationContext,
  mayRelease: boolean,
  requestTimesByRunUid: Map<string, number>,
): Promise<boolean> {
  const uid = metadata.uid!;
  if (now.getTime() - (requestTimesByRunUid.get(uid) ?? -Infinity) < REQUEST_INTERVAL_MS) return false;
  const order =
    spec.confirm &&
    (await api.confirmIncidents(cluster, { incidents: [...spec.confirm], keepRestorePoints: !mayRelease }));
  if (order?.state !== 'waiting') return true;
  requestTimesByRunUid.set(uid, now.getTime());
  return false;
}
