/* Takes the scheduled and the requested backups of a host. */
import { readAttachedFiles } from '@etcd-kloset/backup';
import {
  type Cluster,
  isNewClusterConfirmed,
  listHostFileParts,
  judgeBackup,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import {
  answerBackupRequest,
  type BackupRequest,
  readTaskSchedule,
  type TaskFailure,
  TASKS,
  findSnapshotOfInterval,
  toTaskFailure,
} from '@etcd-kloset/tasks';
import { DAY_MS, HOUR_MS } from '@etcd-kloset/timing';
import { catchFailure, ignoreLookupError, reportFailure } from './failures.ts';
import { readLocalTime, writeLocalTime } from './state-files.ts';
import { replicateNow } from './maintenance.ts';
import { readEtcdClusterId, type UnitContext, withClusterInStore, hasEtcdQuorum } from './unit-context.ts';

interface BackupFailure extends TaskFailure {
  /** The doubtful snapshot that is stored. Monitoring derives the problem from its record. */
  readonly snapshot?: string;
}

/** @returns the failure of this interval's backup */
export async function backUpIfDue(context: UnitContext): Promise<BackupFailure | undefined> {
  const existing = await findSufficientSnapshot(context);
  if (existing !== undefined) {
    context.report.note(`no backup is due: the snapshot of this interval is ${existing.id}`);
    return reportDoubt(context, existing);
  }
  let summary: SnapshotSummary | undefined;
  const failure = await catchFailure(context, TASKS.snapshot.label, async () => {
    let gap: TaskFailure | undefined;
    summary = await context.takeSnapshot({
      onGap: ({ after }) =>
        (gap = {
          code: 'change-log.gap',
          message: `the change log differs from etcd after revision ${after}`,
        }),
    });
    return gap;
  });
  if (summary !== undefined) {
    await replicateNow(context);
    return reportDoubt(context, summary) ?? failure;
  }
  // Another host may have stored the snapshot in the meantime.
  const other = await findSufficientSnapshot(context);
  return other === undefined ? failure : reportDoubt(context, other);
}

function reportDoubt(context: UnitContext, summary: SnapshotSummary): BackupFailure | undefined {
  const error = judgeBackup(summary);
  return (
    error && { ...reportFailure(context, TASKS.snapshot.label, toTaskFailure(error)), snapshot: summary.id }
  );
}

/**
 * A fault of this host, such as a stopped etcd or an unreadable file, does not make a backup due. A doubtful snapshot is
 * repeated only if the reason for the doubt is gone.
 */
function findSufficientSnapshot(context: UnitContext): Promise<SnapshotSummary | undefined> {
  const ignoreError = ignoreLookupError(context);
  return withClusterInStore(context, async (cluster) => {
    const summary = await findSnapshotOfInterval(
      cluster,
      await readEtcdClusterId(context).catch(ignoreError),
      listHostFileParts({
        attachments:
          (await readAttachedFiles({ ...context.backupOptions, attach: [] }, {}).catch(ignoreError)) ?? [],
      }),
      await readSnapshotIntervalMs(context, cluster),
    );
    if (summary === undefined || judgeBackup(summary) === undefined) return summary;
    const isResolved =
      summary.lastUnambiguousId === undefined
        ? summary.etcd.lackedQuorum === true && (await hasEtcdQuorum(context))
        : await isNewClusterConfirmed(cluster, summary.lastUnambiguousId);
    return isResolved ? undefined : summary;
  }).catch(ignoreError);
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

/** Takes the backup that the store asks for, with this host's own settings. The requester judges the snapshot. */
export function takeRequestedBackup(context: UnitContext, request: BackupRequest): Promise<void> {
  const { actor, labels, keepForMs } = request;
  context.report.note(`${actor} has requested a backup`);
  // The store gets no abort signal, so that a unit that is being stopped can still answer that it has failed.
  return withClusterInStore({ ...context, signal: new AbortController().signal }, (cluster) =>
    answerBackupRequest(cluster, request, async () => (await context.takeSnapshot({ labels, keepForMs })).id),
  );
}
