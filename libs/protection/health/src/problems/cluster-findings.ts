/* The rules that detect the problems of one cluster. The rules for its snapshots are in backup-findings.ts. */
import { formatTime } from '@etcd-kloset/errors';
import {
  buildMassDeletionId,
  DEFAULT_MASS_DELETION_THRESHOLDS,
  OTHER_KEYS,
  parseIdTime,
  SKEW_MS,
} from '@etcd-kloset/kloset';
import { isDeletionConfirmedAsKeyLoss } from '@etcd-kloset/retention';
import { formatDuration } from '@etcd-kloset/timing';
import { findBackupProblems } from './backup-findings.ts';
import { listTopFolders } from './top-folders.ts';
import { findCertificateProblems } from './certificate-findings.ts';
import {
  type ClusterEvidence,
  type FollowerEvidence,
  type HealthPolicy,
  type MaintenanceEvidence,
  type MassDeletionEvidence,
  showsCorruptMember,
} from './evidence.ts';
import { API_REPORTER, findEtcdOutage, isFailureOfEtcd, isStateUnknown } from './etcd-outage.ts';
import { findFailureReason, showsDamage, withLastError } from './failure-reasons.ts';
import { findVersionProblem } from './host-file-versions.ts';
import { buildEncryptionKeysFinding } from './encryption-keys.ts';
import { buildHostFilesFinding } from './host-files.ts';
import { findJoinProblems } from './join-findings.ts';
import { asSentence, type Finding, formatTruncatedList, REFUSED_OBJECT_REMEDY } from './problem.ts';
import { findPolicyProblems } from './policy-violations.ts';
import { findReadinessProblems } from './readiness-findings.ts';
import { withTampering } from './tampering.ts';
import { findHoldProblems } from './hold-findings.ts';

/** Within this time after a host's backup has failed, another host of the cluster has tried it too. */
const TAKEOVER_MS = 15 * 60_000;

export function findClusterProblems(cluster: ClusterEvidence, now: Date): Iterable<Finding> {
  return withTampering(applyClusterRules(cluster, now), cluster.tampering);
}

function* applyClusterRules(cluster: ClusterEvidence, now: Date): Generator<Finding> {
  const { backups, massDeletions = [] } = cluster;
  if (cluster.droppedAt !== undefined)
    yield {
      code: 'cluster.left-out',
      since: cluster.droppedAt,
      cause: 'The cluster has disappeared from the configuration file, and has not been backed up since.',
      remedy:
        'Add the cluster to the configuration again, hand its name over to its join job, or retire it. If the chart backed it up with `kubeadm.enabled`, see docs/upgrading.md.',
    };
  if (cluster.refusedObject !== undefined)
    yield {
      code: 'store.damaged',
      subject: 'refused',
      cause: `The storage refuses an object of this cluster: ${asSentence(cluster.refusedObject)}`,
      remedy: REFUSED_OBJECT_REMEDY,
    };
  if (cluster.needsNewerKey === true)
    yield {
      code: 'key.expiring',
      severity: 'critical',
      reason: 'it cannot read the newest backups',
      cause: cluster.readError!,
      remedy: "Ask the store's owner for a new key.",
    };
  // Without a route to etcd, `join.outdated` says all that a failure could.
  if (cluster.outdatedJoin?.cause !== 'port-forward') {
    yield* findBackupFailure(cluster, now);
    if (cluster.policy.isSuspended !== true) yield* findReadinessProblems(cluster, now);
  }
  if (backups !== undefined) yield* findBackupProblems(cluster, backups, now);
  yield* massDeletions.map(buildMassDeletionFinding);
  yield* findChangeLogProblems(cluster, now);
  yield* findMaintenanceProblems(cluster, cluster.policy, now);
  yield* findPolicyProblems(cluster.policyViolations);
  yield* findSetupProblems(cluster, now);
}

function* findBackupFailure(
  { lastFailure, policy, backups }: ClusterEvidence,
  now: Date,
): Generator<Finding> {
  if (lastFailure === undefined || isCoveredBySuspension(policy, lastFailure.at)) return;
  const since = lastFailure.at;
  // A later finding of the API has the same id, and replaces this one.
  yield isStateUnknown(lastFailure)
    ? findEtcdOutage([{ ...lastFailure, host: API_REPORTER, since }], backups?.latest?.memberNames)!
    : {
        code: 'backup.failed',
        ...((policy.hostCount ?? 1) > 1 && +now - Date.parse(since) < TAKEOVER_MS && { severity: 'error' }),
        since,
        reason: findFailureReason(lastFailure),
        cause: `The last backup failed: ${asSentence(lastFailure.message)}`,
        remedy: lastFailure.advice ?? 'Retry the backup.',
        action: 'back-up',
        hasOwnCause: isFailureOfEtcd(lastFailure),
      };
}

/** Whether a failure to reach etcd at this time is no problem, because the cluster is suspended or has been resumed since. */
export function isCoveredBySuspension({ isSuspended, resumedAt = '' }: HealthPolicy, time: string): boolean {
  return isSuspended === true || time <= resumedAt;
}

function buildMassDeletionFinding(deletion: MassDeletionEvidence): Finding {
  const {
    since,
    deleted,
    kinds,
    namespaces = [],
    deletedNamespaces = [],
    emptiedKinds = [],
    prefixes = [],
    isMostKeys = false,
    isOnlyNamespaces = false,
    revisionBefore,
  } = deletion;
  const kindCountTexts = Object.entries(kinds)
    .sort(([, a], [, b]) => b - a)
    .map(([kind, count]) => `${kind.replace(/^.*\//, '')}: ${count}`);
  const survivingNamespaces = namespaces.filter((name) => !deletedNamespaces.includes(name));
  const formatNamespaces = (names: readonly string[]): string =>
    `namespace${names.length === 1 ? '' : 's'} ${formatTruncatedList(names)}`;
  const wasOrWere = (count: number): string => (count === 1 ? 'was' : 'were');
  const hasObjects = deletedNamespaces.length > 0 || Object.keys(kinds).some((kind) => kind !== OTHER_KEYS);
  const noun = hasObjects ? 'object' : 'key';
  const kindsText = hasObjects ? ` (${formatTruncatedList(kindCountTexts, 4)})` : '';
  const prefixesText =
    hasObjects || prefixes.join('') === '' ? '' : ` under ${formatTruncatedList(listTopFolders(prefixes))}`;
  const definitions = emptiedKinds
    .filter((kind) => kind !== 'nodes')
    .map((kind) => kind.split('/').reverse().join('.'));
  const sentences = [
    isMostKeys && 'The cluster has lost most of its keys.',
    deletedNamespaces.length > 0 &&
      `The ${formatNamespaces(deletedNamespaces)} ${wasOrWere(deletedNamespaces.length)} deleted${isOnlyNamespaces ? ` after revision ${revisionBefore}` : ''}.`,
    emptiedKinds.includes('nodes') && 'All Nodes were deleted.',
    definitions.length > 0 &&
      `The custom resource definition${definitions.length === 1 ? '' : 's'} ${formatTruncatedList(definitions)} ${wasOrWere(definitions.length)} deleted.`,
    // Only the values show which objects a namespace has lost, so a count of its keys would contradict `revert`.
    deleted > 0 &&
      !isOnlyNamespaces &&
      `${deleted} ${noun}${deleted === 1 ? '' : 's'}${prefixesText} ${wasOrWere(deleted)} deleted after revision ${revisionBefore}${kindsText}.`,
    survivingNamespaces.length > 0 && `The ${formatNamespaces(survivingNamespaces)} lost objects.`,
  ];
  return {
    code: 'etcd.mass-deletion',
    subject: String(revisionBefore),
    since,
    cause: sentences.filter((sentence) => sentence !== false).join(' '),
    remedy: `If that was a mistake, restore the deleted ${noun}s. Otherwise, confirm that it was intended.`,
    deleted: {
      hasObjects,
      // The root would include the objects of Kubernetes, which `write-back` refuses.
      prefixes: isOnlyNamespaces ? [] : prefixes.filter((prefix) => !hasObjects || prefix.length > 1),
    },
    restorePoint: { revision: revisionBefore },
    action: 'acknowledge',
    acknowledgement: buildMassDeletionId(deletion),
  };
}

/**
 * Whether an operator has closed the problem with this token. An acknowledgement stays valid if a few more keys are
 * deleted than the operator saw, unless the cluster has lost most of its keys: those few may be all that it had left.
 * An acknowledged token without a key count is valid for any number of keys.
 */
export function isAcknowledged(token: string, acknowledgedTokens: readonly string[] = []): boolean {
  const [subject, keyCount = 0, extent] = token.split('#');
  const minFurtherKeys = extent === 'most' ? 1 : DEFAULT_MASS_DELETION_THRESHOLDS.minKeys;
  return acknowledgedTokens.some((each) => {
    const [acknowledgedSubject, acknowledgedCount = Infinity] = each.split('#');
    const keysDeletedSinceAck = Number(keyCount) - Number(acknowledgedCount);
    return acknowledgedSubject === subject && keysDeletedSinceAck < minFurtherKeys;
  });
}

export function isDeletionClosed(
  deletion: MassDeletionEvidence,
  { acknowledged = [], keyLosses }: Pick<ClusterEvidence, 'acknowledged' | 'keyLosses'>,
): boolean {
  // Retention may remove the snapshot that first showed a deletion. The next one shows it again, and gives its id a later
  // minute, so a confirmation counts with any minute since the last snapshot before the deletion.
  const before = keyLosses?.find(({ after }) => after.time === deletion.since)?.before;
  const lastMinute = deletion.since.slice(0, 16);
  const firstMinute = before === undefined ? lastMinute : parseIdTime(before.id).toISOString().slice(0, 16);
  const tokens = acknowledged.map((token) =>
    token.replace(/(?<=^deletion\/)[^/]+/, (minute) =>
      firstMinute <= minute && minute <= lastMinute ? lastMinute : minute,
    ),
  );
  return (
    deletion.isRestored === true ||
    isAcknowledged(buildMassDeletionId(deletion), tokens) ||
    isDeletionConfirmedAsKeyLoss(deletion, acknowledged, keyLosses)
  );
}

const ENDING_CONTINUOUS_BACKUP = {
  'change-log': 'If it was stopped on purpose, confirm that.',
  policy: 'If it was stopped on purpose, run `etcd-kloset policy set --max-lag none`.',
  definition: "To end continuous backup on purpose, turn it off in the cluster's definition.",
} as const;

function* findChangeLogProblems(
  { backups, changeLog, follower, lostEnd }: ClusterEvidence,
  now: Date,
): Generator<Finding> {
  const unusable = changeLog?.unusable ?? lostEnd;
  if (unusable !== undefined)
    yield {
      code: 'change-log.unusable',
      cause: `Recent changes cannot be restored: ${unusable}.`,
      remedy: 'Take a full backup, and check the store.',
      action: 'back-up',
    };
  if (changeLog?.mismatch !== undefined)
    yield {
      code: 'change-log.mismatch',
      // Once a snapshot shows a corrupt member, `etcd.corrupt` takes over the problem id that both kinds share. This
      // problem then gets its own id, and becomes a consequence of `etcd.corrupt`.
      ...(backups?.latest !== undefined && showsCorruptMember(backups.latest) && { subject: 'change-log' }),
      cause: `Verification failed: ${changeLog.mismatch}.`,
      remedy: 'Take a full backup. Its verification shows whether an etcd member is corrupt.',
      action: 'back-up',
    };
  if (follower === undefined) return;
  const { storedUntil, readAt = now, maxLagMs, enabledAt, expectedBy } = follower;
  if (storedUntil !== undefined && +new Date(readAt) - Date.parse(storedUntil) <= maxLagMs) {
    if (changeLog?.follower?.missesUsers === true)
      yield {
        code: 'change-log.lagging',
        cause: 'The follower cannot back up changes of users, roles and authentication.',
        remedy:
          "The follower's log has the error. If etcd's authentication is enabled, restart the follower with the credentials of a user that has the root role.",
      };
    return;
  }
  const lastError =
    follower.lastError && follower.lastError.at >= (storedUntil ?? '') ? follower.lastError : undefined;
  const remedy = 'Check that the follower is running and can reach both etcd and the store.';
  const laggingFrom = storedUntil ?? enabledAt;
  const finding: Finding = {
    code: 'change-log.lagging',
    since: laggingFrom && new Date(Date.parse(laggingFrom) + maxLagMs).toISOString(),
    reason: lastError && findFailureReason(lastError),
    cause:
      storedUntil === undefined
        ? 'Continuous backup has stored nothing.'
        : `Continuous backup is too far behind, and at most ${formatDuration(maxLagMs)} is allowed. It has stored the changes up to ${formatTime(storedUntil)}.`,
    remedy: expectedBy === undefined ? remedy : `${remedy} ${ENDING_CONTINUOUS_BACKUP[expectedBy]}`,
    ...(expectedBy === 'change-log' && {
      action: 'acknowledge',
      acknowledgement: buildStoppedFollowerAckToken(follower),
    }),
  };
  yield withLastError(finding, "The follower's last error was", lastError);
}

/** A follower that runs again and then stops needs a new acknowledgement. */
function buildStoppedFollowerAckToken({ storedUntil = '' }: FollowerEvidence): string {
  return `follower/${storedUntil}`;
}

/** A drill that is dated in the future does not count as recent, because its age is unknown. */
function isRecent({ time }: { readonly time: string }, maxAgeMs: number, now: Date): boolean {
  const ageMs = +now - Date.parse(time);
  return ageMs >= -SKEW_MS && ageMs <= maxAgeMs;
}

export function* findMaintenanceProblems(
  {
    drill,
    firstBackupAt,
    damageFoundAt,
    unreadableRecords = 0,
    retentionStop,
    holds = [],
    failedTasks = [],
  }: MaintenanceEvidence,
  policy: HealthPolicy,
  now: Date,
): Generator<Finding> {
  const drillAgeLimitMs = policy.maxDrillAgeMs ?? policy.warnDrillAgeMs;
  const periodStart = drill?.time ?? (policy.maxDrillAgeMs === undefined ? firstBackupAt : undefined);
  if (drill?.passed === false)
    yield {
      code: 'drill.failed',
      since: drill.time,
      cause: `The last drill (test restore) failed: ${asSentence(drill.message ?? 'no reason was recorded')}`,
      remedy: 'Fix the cause, and run the drill again.',
      action: 'drill',
    };
  else if (
    drillAgeLimitMs !== undefined &&
    (periodStart === undefined || !isRecent({ time: periodStart }, drillAgeLimitMs, now))
  )
    yield {
      code: 'drill.overdue',
      severity: policy.maxDrillAgeMs === undefined ? 'warning' : 'critical',
      cause:
        drill === undefined
          ? 'No drill (test restore) has been run.'
          : `The last drill (test restore) is older than ${formatDuration(drillAgeLimitMs)}.`,
      remedy: policy.drillRemedy ?? 'Run a drill.',
      action: 'drill',
    };
  if (damageFoundAt !== undefined || unreadableRecords > 0)
    yield {
      code: 'store.damaged',
      since: damageFoundAt,
      cause:
        damageFoundAt === undefined
          ? `${unreadableRecords} of the cluster's snapshot records cannot be read.`
          : `The check of ${formatTime(damageFoundAt)} found corrupt or missing objects.`,
      remedy:
        'Take a new backup, repair the store with `etcd-kloset repair`, and check it again with the owner key or a maintenance key.',
      action: 'check',
    };
  for (const { task, code, message, advice } of failedTasks)
    yield task === 'copies'
      ? {
          code: 'copy.failed',
          ...(showsDamage(code) && { severity: 'critical' }),
          cause: `The services could not replicate a snapshot: ${asSentence(message)}`,
          remedy: advice ?? 'Check both stores. The copy is retried every hour.',
        }
      : {
          code: 'maintenance.failed',
          ...(showsDamage(code) && { severity: 'critical' }),
          subject: task,
          cause: `The ${task} of the cluster's backups does not succeed: ${asSentence(message)}`,
          remedy:
            advice ?? 'Read the log of the maintenance worker, or of the maintenance unit on the hosts.',
        };
  if (retentionStop !== undefined)
    yield {
      code: 'retention.stopped',
      cause: `Retention removes no snapshots: ${asSentence(retentionStop.message)}`,
      remedy: retentionStop.advice ?? 'Check the store.',
      action: 'check',
    };
  yield* findHoldProblems(holds);
}

function* findSetupProblems(cluster: ClusterEvidence, now: Date): Generator<Finding> {
  const { policy, backups, lacksHostFiles, hostFileVersions, missingEncryptionKeys = [] } = cluster;
  if (missingEncryptionKeys.length > 0) yield buildEncryptionKeysFinding(missingEncryptionKeys);
  yield* findCertificateProblems(cluster, now);
  const versionProblem =
    hostFileVersions && backups?.latest && findVersionProblem(hostFileVersions, backups.latest.time);
  if (lacksHostFiles === true) yield buildHostFilesFinding(policy.hostCount !== undefined);
  else if (versionProblem !== undefined) yield versionProblem;
  yield* findJoinProblems(cluster, now);
  if (policy.scheduleWarning !== undefined)
    yield {
      code: 'schedule.too-slow',
      cause: policy.scheduleWarning,
      remedy: 'Back up more often, or raise the RPO.',
    };
  if (policy.isPaused === true)
    yield {
      code: 'schedule.paused',
      cause: 'The backup schedule is paused.',
      remedy: 'Resume the schedule.',
      action: 'resume-schedule',
    };
}
