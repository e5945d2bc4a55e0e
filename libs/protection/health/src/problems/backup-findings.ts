/* The rules that detect problems in the snapshots of one cluster. */
import { formatBytes, formatTime } from '@etcd-kloset/errors';
import { type DatabaseUsage, isNearQuota, SKEW_MS, buildNewClusterIncidentId } from '@etcd-kloset/kloset';
import { formatDuration } from '@etcd-kloset/timing';
import {
  type BackupEvidence,
  type ClusterEvidence,
  type SnapshotEvidence,
  countsTowardsRpo,
  showsCorruptMember,
} from './evidence.ts';
import { withLastError } from './failure-reasons.ts';
import { asSentence, type Finding, formatTruncatedList } from './problem.ts';

const PROOF_REMEDY =
  'Make sure that a quorum of the members answers at the endpoints or at the addresses that they advertise, and that the setting `proof` is `all`. Then take a backup.';

const OWN_RPO_REMEDY =
  'If the cluster is backed up less often on purpose, set its RPO, for example with `etcd-kloset policy set --max-age 8d`.';

export function* findBackupProblems(
  cluster: ClusterEvidence,
  backups: BackupEvidence,
  now: Date,
): Generator<Finding> {
  const { latest, restorable, incomplete, revoked } = backups;
  if (latest !== undefined) yield* findEtcdProblems(latest, backups, cluster.acknowledged);
  for (const finding of findRpoProblems(cluster, backups, now))
    yield finding.action === 'back-up' ? withLastCause(finding, cluster, backups) : finding;
  if (incomplete.length > 0)
    yield {
      code: 'backup.incomplete',
      cause: `Snapshot ${formatTruncatedList(incomplete, 1)} cannot be restored, because objects are missing or damaged.`,
      remedy: 'Take a new backup, and repair the store with `etcd-kloset repair`.',
      action: 'back-up',
    };
  if (revoked.length > 0) yield buildRevokedKeyFinding(revoked);
  if (latest?.proof === 'unproven' && !countsTowardsRpo(latest) && restorable !== undefined)
    yield {
      code: 'backup.unverified',
      since: latest.time,
      cause: describeUnverified(latest),
      remedy: PROOF_REMEDY,
      action: 'back-up',
    };
}

/** Adds why the last backup does not count, if that is known. */
function withLastCause(
  finding: Finding,
  { lastFailure }: ClusterEvidence,
  { latest }: BackupEvidence,
): Finding {
  if (lastFailure !== undefined) return withLastError(finding, 'The last backup failed', lastFailure);
  if (latest?.proof !== 'unproven' || countsTowardsRpo(latest)) return finding;
  return { ...finding, cause: `${finding.cause} ${describeUnverified(latest)}`, remedy: PROOF_REMEDY };
}

function describeUnverified(snapshot: SnapshotEvidence): string {
  return `The newest snapshot, ${snapshot.id}, is unverified${formatProofReason(snapshot)}`;
}

/** The end of a sentence about a snapshot's verification. */
function formatProofReason({ proofReason }: SnapshotEvidence): string {
  return proofReason === undefined ? '.' : `: ${asSentence(proofReason)}`;
}

/** @param snapshotIds the ids of the snapshots that were written with a revoked key */
export function buildRevokedKeyFinding(snapshotIds: readonly string[]): Finding {
  return {
    code: 'backup.revoked-key',
    cause: `A revoked key is still in use. Snapshot ${formatTruncatedList(snapshotIds, 1)} cannot be trusted.`,
    remedy:
      'Give a new key to the host that takes these backups. If no host should have the old key, it was stolen. Then forget these snapshots.',
  };
}

function* findRpoProblems(
  { policy: { rpoMs, hasDefaultRpo, warnAgeMs, inheritedSnapshot }, acknowledged }: ClusterEvidence,
  { latest, restorable }: BackupEvidence,
  now: Date,
): Generator<Finding> {
  const action = 'back-up';
  if (restorable === undefined) {
    const cause =
      latest === undefined
        ? 'There is no backup.'
        : countsTowardsRpo(latest)
          ? 'No verified backup can be restored.'
          : 'There is no verified backup.';
    const remedy = 'Take a backup while a quorum of the members is reachable.';
    yield { code: 'backup.missing', cause, remedy, action };
    return;
  }
  const backupDescription = `The newest ${restorable.isImport ? 'imported ' : restorable.proof === 'unproven' ? '' : 'verified '}backup, ${restorable.id},`;
  const takenAtMs = Date.parse(restorable.time);
  const ageMs = +now - takenAtMs;
  const overdueAdvice = restorable.isImport
    ? { remedy: 'Import a new snapshot, and find out why the scheduled imports stopped.' }
    : ({ remedy: 'Take a backup, and find out why the scheduled ones stopped.', action } as const);
  if (inheritedSnapshot !== undefined && restorable.id <= inheritedSnapshot)
    yield {
      code: 'backup.predates-cluster',
      cause: `${backupDescription} was taken before this cluster was registered, and may belong to another cluster of the same name.`,
      remedy: 'Take a backup.',
      action,
    };
  else if (latest !== undefined && isConfirmedAsNew(latest, acknowledged))
    yield {
      code: 'backup.predates-cluster',
      cause: `${backupDescription} is of the earlier cluster with this name. The new cluster has no backup since its confirmation, so \`latest\` is refused.`,
      remedy: 'Take a backup.',
      action,
    };
  else if (ageMs < -SKEW_MS)
    yield {
      code: 'backup.in-the-future',
      cause: `${backupDescription} is dated in the future.`,
      remedy: 'Correct the clock of the host that takes the backups, and take a backup.',
    };
  else if (rpoMs !== undefined && ageMs > rpoMs)
    yield {
      code: 'backup.too-old',
      since: new Date(takenAtMs + rpoMs).toISOString(),
      cause: `${backupDescription} is from ${formatTime(restorable.time)}, and the ${hasDefaultRpo === true ? 'default ' : ''}RPO is ${formatDuration(rpoMs)}.`,
      ...overdueAdvice,
      ...(hasDefaultRpo === true && { remedy: `${overdueAdvice.remedy} ${OWN_RPO_REMEDY}` }),
    };
  else if (warnAgeMs !== undefined && ageMs > warnAgeMs) {
    const deadlineSentence =
      rpoMs === undefined
        ? ''
        : ` It will be too old at ${formatTime(new Date(takenAtMs + rpoMs).toISOString())}.`;
    yield {
      code: 'backup.due',
      since: new Date(takenAtMs + warnAgeMs).toISOString(),
      cause: `${backupDescription} is from ${formatTime(restorable.time)}, and the next one is late.${deadlineSentence}`,
      ...overdueAdvice,
    };
  }
}

function isConfirmedAsNew(
  { lastUnambiguousId }: SnapshotEvidence,
  acknowledged: readonly string[] = [],
): boolean {
  return (
    lastUnambiguousId !== undefined && acknowledged.includes(buildNewClusterIncidentId(lastUnambiguousId))
  );
}

function* findEtcdProblems(
  latest: SnapshotEvidence,
  { dataLoss }: BackupEvidence,
  acknowledged: readonly string[] = [],
): Generator<Finding> {
  const { id, time, lastUnambiguousId, alarms, database } = latest;
  const incident = buildNewClusterIncidentId(lastUnambiguousId ?? id);
  const isUnconfirmed = !isConfirmedAsNew(latest, acknowledged);
  if (dataLoss !== undefined && isUnconfirmed)
    yield {
      code: 'etcd.data-lost',
      since: dataLoss.detectedAt,
      cause: asSentence(dataLoss.message),
      remedy:
        'Restore the cluster to the last write before the loss. If it was rebuilt on purpose, confirm that it is a new cluster.',
      restorePoint: { snapshot: dataLoss.snapshot, time: 'now' },
      action: 'confirm-new-cluster',
      incident,
    };
  else if (lastUnambiguousId !== undefined && isUnconfirmed)
    yield {
      code: 'name.ambiguous',
      since: time,
      cause: `Two different clusters may be using this name: snapshot ${id} shares no data with snapshot ${lastUnambiguousId}.`,
      remedy:
        'If the cluster was rebuilt, confirm that it is a new cluster. Otherwise give the other cluster a name of its own.',
      action: 'confirm-new-cluster',
      incident,
    };
  if (showsCorruptMember(latest))
    yield {
      code: 'etcd.corrupt',
      since: time,
      cause:
        latest.proof === 'mismatch'
          ? `The etcd members held different data when snapshot ${id} was taken${formatProofReason(latest)}`
          : `The data in ${latest.outvotedMembers!.join(', ')} differed from that of the majority, which has verified snapshot ${id}.`,
      remedy: 'Replace the corrupt member, and take a new backup.',
      action: 'back-up',
    };
  if (alarms.length > 0)
    yield {
      code: 'etcd.alarm',
      since: time,
      reason: alarms.join(' and '),
      cause: `etcd had raised ${alarms.join(' and ')} when snapshot ${id} was taken.`,
      remedy: 'Fix the cause, run `etcdctl alarm disarm`, and take a new backup.',
      action: 'back-up',
    };
  if (latest.v2Data !== undefined)
    yield {
      code: 'etcd.v2-keys',
      since: time,
      cause: `etcd has ${latest.v2Data === 'keys' ? 'keys' : 'users, and possibly keys,'} of the v2 API. No backup contains them, and a recovery drops them.`,
      remedy:
        'Move the application to the v3 API. Then delete the v2 keys or turn off --enable-v2, and take a new backup. If you back up the v2 data in another way, or do not need it, confirm that.',
      action: 'acknowledge',
      acknowledgement: `v2-data/${latest.v2Data}`,
    };
  if (isNearQuota(database)) yield { ...buildNearQuotaFinding(database), since: time };
}

function buildNearQuotaFinding({
  bytes,
  bytesInUse,
  quotaBytes,
  largestPrefixes = [],
}: DatabaseUsage): Finding {
  const prefixSizeTexts = largestPrefixes.map((each) => `${each.prefix} (${formatBytes(each.bytes)})`);
  const largestPrefixesNote =
    prefixSizeTexts.length === 0 ? '' : ` The largest prefixes are ${asSentence(prefixSizeTexts.join(', '))}`;
  return {
    code: 'etcd.near-quota',
    cause: `etcd's database has ${formatBytes(bytes)}, ${Math.floor((100 * bytes) / quotaBytes)}% of its quota of ${formatBytes(quotaBytes)}. At the quota, etcd rejects writes.${largestPrefixesNote}`,
    remedy:
      bytesInUse < bytes / 2
        ? `Defragment the members with \`etcdctl defrag\`, because only ${formatBytes(bytesInUse)} is in use. Then take a new backup.`
        : 'Delete the keys that are not needed, and compact and defragment etcd, or raise its --quota-backend-bytes. Then take a new backup.',
    action: 'back-up',
  };
}
