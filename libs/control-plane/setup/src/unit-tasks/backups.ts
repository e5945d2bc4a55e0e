/* Takes the scheduled and the requested backups of a host. */
import { readAttachedFiles, requireProof } from '@etcd-kloset/backup';
import { type Cluster, listHostFileParts } from '@etcd-kloset/kloset';
import {
  answerBackupRequest,
  type BackupRequest,
  findSufficientSnapshotId,
  readTaskSchedule,
  type TaskFailure,
  TASKS,
} from '@etcd-kloset/tasks';
import { DAY_MS, HOUR_MS } from '@etcd-kloset/timing';
import { catchFailure, ignoreLookupError } from './failures.ts';
import { readLocalTime, writeLocalTime } from './state-files.ts';
import { replicateNow } from './maintenance.ts';
import { readEtcdClusterId, type UnitContext, withClusterInStore } from './unit-context.ts';

/** @returns the failure of the backup */
export async function backUpIfDue(context: UnitContext): Promise<TaskFailure | undefined> {
  const snapshotId = await findSnapshotOfInterval(context);
  if (snapshotId !== undefined) {
    context.report.note(`no backup is due: the snapshot of this interval is ${snapshotId}`);
    return undefined;
  }
  const failure = await catchFailure(context, TASKS.snapshot.label, () => takeScheduledSnapshot(context));
  if (failure === undefined) await replicateNow(context);
  // Another host may have stored the snapshot in the meantime.
  const isSuperseded =
    failure !== undefined &&
    failure.code !== 'change-log.gap' &&
    (await findSnapshotOfInterval(context)) !== undefined;
  return isSuperseded ? undefined : failure;
}

/** A fault of this host, such as a stopped etcd or an unreadable file, does not make a backup due. */
function findSnapshotOfInterval(context: UnitContext): Promise<string | undefined> {
  const ignoreError = ignoreLookupError(context);
  return withClusterInStore(context, async (cluster) =>
    findSufficientSnapshotId(
      cluster,
      await readEtcdClusterId(context).catch(ignoreError),
      listHostFileParts({
        attachments:
          (await readAttachedFiles({ ...context.backupOptions, attach: [] }, {}).catch(ignoreError)) ?? [],
      }),
      await readSnapshotIntervalMs(context, cluster),
    ),
  ).catch(ignoreError);
}

async function takeScheduledSnapshot({ takeSnapshot }: UnitContext): Promise<TaskFailure | undefined> {
  let failure: TaskFailure | undefined;
  const summary = await takeSnapshot({
    onGap: ({ after }) =>
      (failure = {
        code: 'change-log.gap',
        message: `the change log differs from etcd after revision ${after}`,
      }),
  });
  requireProof(summary);
  return failure;
}

/**
 * The timer fires hourly, so the interval is a whole number of hours. Reading the policy lists the whole journal, so an
 * hourly interval is remembered for a day. That can cause extra snapshots, but never a missing one.
 */
async function readSnapshotIntervalMs(context: UnitContext, cluster: Cluster): Promise<number> {
  if (Date.now() - ((await readLocalTime(context, 'found-hourly')) ?? 0) < DAY_MS) return HOUR_MS;
  const { intervals } = await readTaskSchedule(cluster, { looksEveryMs: HOUR_MS });
  const hours = Math.max(1, Math.floor(TASKS.snapshot.intervalMs(intervals) / HOUR_MS));
  if (hours === 1) await writeLocalTime(context, 'found-hourly');
  return hours * HOUR_MS;
}

/** Takes the backup that the store asks for, with this host's own settings. */
export function takeRequestedBackup(context: UnitContext, request: BackupRequest): Promise<void> {
  const { actor, labels, keepForMs } = request;
  context.report.note(`${actor} has requested a backup`);
  // The store gets no abort signal, so that a unit that is being stopped can still answer that it has failed.
  return withClusterInStore({ ...context, signal: new AbortController().signal }, (cluster) =>
    answerBackupRequest(cluster, request, async () => (await context.takeSnapshot({ labels, keepForMs })).id),
  );
}
