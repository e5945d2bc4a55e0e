/* Combines what a store holds about a cluster with what is expected of it. It makes no request. */
import {
  type RecordedTask,
  RECORDED_TASKS,
  type EffectivePolicy,
  type PolicyOverrides,
  type ProtectionPolicy,
} from '@etcd-kloset/kloset';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '@etcd-kloset/timing';
import {
  type ClusterEvidence,
  type HealthPolicy,
  type MaintenanceEvidence,
  toSnapshotEvidence,
} from './problems/evidence.ts';
import { listKnownDeletions } from './open-deletions.ts';
import { type StoredEvidence, resolveEvidencePolicy } from './stored-evidence.ts';
import { type LimitName, mapLimits } from '@etcd-kloset/kloset/policy-settings';
import { findExpiryTime } from '@etcd-kloset/retention';

export interface Expectations extends Pick<HealthPolicy, 'drillRemedy' | 'registeredAt'> {
  readonly overrides?: PolicyOverrides | undefined;
  /** When the store was read. */
  readonly now: Date;
  /** What the cluster's definition says. Default: what the stored policy says. */
  readonly isSuspended?: boolean | undefined;
}

/** The default RPO allows this much for the duration of a backup, and for a change to winter time. */
const DEFAULT_RPO_SLACK_MS = 2 * HOUR_MS;
/** A follower that was stopped has this long to start again, which allows for a rollout or a reboot. */
const FOLLOWER_RESTART_MS = 15 * MINUTE_MS;
const MIN_TASK_OVERDUE_MS = 3 * DAY_MS;

const NEWER_KEY_NEEDED =
  'The keys of the store were rotated, and the newest backups cannot be assessed with the old key.';

/** Release 0.5 marked the failure of a prune during a violation only by its advice, which contains this text. */
const VIOLATION_MARK_OF_0_5 = 'policy agree` if it was intended.';

const TASK_NAMES: Partial<Record<RecordedTask, string>> = { locks: 'lock extension' };

export function toClusterEvidence(
  name: string,
  store: string,
  stored: StoredEvidence,
  { overrides, now, drillRemedy, registeredAt, isSuspended: isSuspendedByDefinition }: Expectations,
): ClusterEvidence {
  const { newest, restorable, dataLoss } = stored;
  const effective = resolveEvidencePolicy(stored.needsNewerKey === true ? {} : stored, overrides);
  const { policy } = effective;
  const expected = { drillRemedy, registeredAt, ...mapLimits((limit) => policy[limit]) };
  if (stored.needsNewerKey === true)
    return {
      name,
      store,
      policy: expected,
      backups: undefined,
      needsNewerKey: true,
      readError: NEWER_KEY_NEEDED,
    };
  const { refusedObject } = stored;
  if (refusedObject !== undefined)
    return { name, store, policy: expected, backups: undefined, refusedObject, readError: refusedObject };
  // An RPO in the owner's policy overrules a suspension.
  const isSuspended = (isSuspendedByDefinition ?? policy.suspended) === true && policy.rpoMs === undefined;
  const hasDefaultRpo = policy.rpoMs === undefined && !isSuspended && stored.isReplica !== true;
  const follower = toFollowerEvidence(stored, effective, now);
  return {
    ...stored.operations,
    ...toMaintenanceEvidence(stored, now),
    name,
    store,
    policy: {
      ...expected,
      ...(hasDefaultRpo && { hasDefaultRpo, rpoMs: computeDefaultRpoMs(policy) }),
      isPaused: policy.schedule?.paused,
      isSuspended,
      resumedAt: isNamedByCaller(effective, 'rpoMs') ? undefined : stored.resumedAt,
      hostCount: policy.managedBy === 'setup' ? newest?.etcd.members.length : undefined,
    },
    backups: {
      latest: newest && toSnapshotEvidence(newest),
      restorable: restorable && toSnapshotEvidence(restorable),
      incomplete: stored.incomplete.map(({ id }) => id),
      revoked: stored.retiredKeySnapshotIds,
      dataLoss: dataLoss && {
        detectedAt: dataLoss.detectedAt.toISOString(),
        message: dataLoss.message,
        snapshot: dataLoss.lastWrite.snapshot,
      },
    },
    backupsExpireAt: findExpiryTime(stored, policy)?.toISOString(),
    certificateSource: policy.managedBy === 'services' ? 'services' : 'host',
    lastFailure: stored.lastFailure,
    readiness: stored.readiness,
    changeLog: stored.changeLog,
    massDeletions: listKnownDeletions(stored),
    follower: isSuspended && follower?.expectedBy === 'change-log' ? undefined : follower,
  };
}

/** Two intervals tolerate one failed backup. The stored interval may be the shortest of a schedule, so a day is the minimum. */
function computeDefaultRpoMs({ snapshotIntervalMs = 0 }: ProtectionPolicy): number {
  return 2 * Math.max(DAY_MS, snapshotIntervalMs) + DEFAULT_RPO_SLACK_MS;
}

/** A limit that the caller names applies at once, without a grace period. */
function isNamedByCaller({ findSource }: EffectivePolicy, limit: LimitName): boolean {
  return ['option', 'variable'].includes(findSource(limit));
}

export function toMaintenanceEvidence(stored: StoredEvidence, now: Date): MaintenanceEvidence {
  if (stored.needsNewerKey === true) return {};
  const { lastCheck, policy, taskResults = {} } = stored;
  let damageFoundAt = lastCheck?.sound === false ? lastCheck.time : undefined;
  let retentionStop: MaintenanceEvidence['retentionStop'];
  const failedTasks: NonNullable<MaintenanceEvidence['failedTasks']>[number][] = [];
  // Only these tasks are certain to recur. The others may have been run once by hand.
  const intervals: Partial<Record<RecordedTask, number>> = {
    ...(policy && policy.managedBy !== 'cli' && { check: policy.checkEveryMs }),
    ...(policy?.lock && policy.managedBy !== 'cli' && { locks: MIN_TASK_OVERDUE_MS / 2 }),
    ...(policy?.managedBy === 'services' && { prune: policy.pruneEveryMs }),
  };
  for (const task of RECORDED_TASKS) {
    const result = taskResults[task];
    const reportedAt = task === 'check' ? lastCheck?.time : undefined;
    const isReportNewer = reportedAt !== undefined && Date.parse(reportedAt) >= +(result?.time ?? 0);
    const time = isReportNewer ? reportedAt : result?.time.toISOString();
    // Incidents are derived from the history, because one may have been confirmed since the task last ran.
    const { code = '', advice } = result?.body.failure ?? {};
    const isSettled = code.startsWith('retention.') || advice?.includes(VIOLATION_MARK_OF_0_5) === true;
    const failure = isReportNewer || isSettled ? undefined : result?.body.failure;
    if (time === undefined) continue;
    const ageMs = +now - Date.parse(time);
    // A task that is no longer configured cannot replace its last failure.
    if (task === 'retention' && policy !== undefined && policy.retention === undefined) continue;
    if ((task === 'replication' || task === 'copies') && ageMs > MIN_TASK_OVERDUE_MS) continue;
    if (failure === undefined) {
      if (ageMs > Math.max(MIN_TASK_OVERDUE_MS, 2 * (intervals[task] ?? Infinity)))
        failedTasks.push({ task, message: `It last ran at ${time}.` });
    } else if (task === 'check' && failure.code === 'store.damaged') damageFoundAt = time;
    else if ((task === 'retention' || task === 'prune') && !failure.code.startsWith('storage.'))
      retentionStop ??= failure;
    else failedTasks.push({ task: TASK_NAMES[task] ?? task, ...failure });
  }
  return {
    drill: stored.lastDrill,
    firstBackupAt: stored.firstBackupAt ?? now.toISOString(),
    damageFoundAt,
    unreadableRecords: stored.unreadable.length,
    retentionStop,
    holds: stored.operations?.holds,
    failedTasks,
  };
}

function toFollowerEvidence(
  { changeLog, followerExpectedSince, followerDismissedAt }: StoredEvidence,
  effective: EffectivePolicy,
  now: Date,
): ClusterEvidence['follower'] {
  const { maxLagMs } = effective.policy;
  const { follower } = changeLog ?? {};
  const position = {
    storedUntil: (follower?.upToDateAt ?? changeLog?.time)?.toISOString(),
    readAt: now.toISOString(),
  };
  if (maxLagMs === undefined) {
    if (follower === undefined) return undefined;
    if (+follower.upToDateAt < Date.parse(followerDismissedAt ?? '') + FOLLOWER_RESTART_MS) return undefined;
    // Without a limit, a follower is late once it has missed the deadline that it recorded for its next segment.
    const deadlineMs = follower.nextRecordBy?.getTime() ?? +follower.upToDateAt + FOLLOWER_RESTART_MS;
    return { ...position, maxLagMs: deadlineMs - +follower.upToDateAt, expectedBy: 'change-log' };
  }
  if (follower?.isIdle === true && follower.nextRecordBy !== undefined && now <= follower.nextRecordBy)
    return { ...position, storedUntil: position.readAt, maxLagMs };
  if (isNamedByCaller(effective, 'maxLagMs')) return { ...position, maxLagMs };
  return {
    ...position,
    maxLagMs,
    enabledAt: followerExpectedSince,
    expectedBy: effective.policy.managedBy === 'setup' ? undefined : 'policy',
  };
}
