import { describeLoss } from '@etcd-kloset/kloset';
import { type KeyRowVisitor, type OpenedSnapshot, type Verification } from '@etcd-kloset/snapshot-io';
import { type GuessedLease } from './lease-rows.ts';
import { type StoredAlarm, type StoredState } from './data-dir/read-members-and-alarms.ts';

/**
 * Warns about a snapshot's lost rows, its proof, and the state that is restored with its keys.
 *
 * @param state the alarms and authentication setting in the snapshot; see `readAlarmsAndAuthState`
 */
export function listRestoreWarnings(
  { summary, loss: lossRecordedByRepair }: Pick<OpenedSnapshot, 'summary' | 'loss'>,
  state: Pick<StoredState, 'alarms' | 'authEnabled'>,
): string[] {
  return [
    ...(lossRecordedByRepair === undefined
      ? []
      : [
          `this snapshot has lost ${describeLoss(lossRecordedByRepair)}` +
            (lossRecordedByRepair.rows === 0
              ? ''
              : ': keys may have an older value or be missing, and deleted keys may reappear'),
        ]),
    ...listProofWarnings(summary),
    ...(summary.etcd.v2Data === undefined
      ? []
      : ["the cluster used etcd's v2 API, whose keys are not in the snapshot and are not restored"]),
    ...listAlarmAndAuthWarnings(state, 'snapshot', summary.proof === 'proven'),
    ...(summary.encoding === 'opaque'
      ? [
          `the database could not be decoded, so it was stored unchanged: ${summary.opaqueReason ?? 'the reason is unknown'}`,
        ]
      : []),
  ];
}

/** Explains which parts of a restore come from the base snapshot instead of the requested revision. */
export function listRestorePointNotes({
  summary,
  baseSnapshot,
  keySubset,
  earlier,
}: Pick<OpenedSnapshot, 'summary' | 'baseSnapshot' | 'keySubset' | 'earlier'>): string[] {
  if (baseSnapshot === undefined) return [];
  if (keySubset !== undefined) {
    return [
      `only these keys are restored, as they were at revision ${summary.revision}; the users and roles of the shared cluster are left out, and authentication is off`,
    ];
  }
  if (earlier?.nearest !== undefined) {
    return [
      `keys are restored as they were at revision ${summary.revision}; users, roles and alarms are those of the earlier snapshot ${earlier.nearest.id}, which was taken at revision ${earlier.nearest.revision}`,
    ];
  }
  return [
    `keys are restored as they were at revision ${summary.revision}; users, roles, alarms and attached files are those of the snapshot, ` +
      `which was taken at revision ${baseSnapshot.summary.revision}`,
  ];
}

/** How many keys a warning lists. */
const MAX_KEYS_NAMED = 5;

/**
 * Formats a warning that lists the keys whose lease got etcd's minimum TTL. Kubernetes events come last, so that other keys,
 * such as locks, are shown.
 */
export function formatLeaseWarning(leases: readonly GuessedLease[]): string {
  const leasedKeys = leases.flatMap(({ keys }) => keys);
  const shownKeyDescriptions = leasedKeys
    .sort((a, b) => Number(a.includes('/events/')) - Number(b.includes('/events/')))
    .slice(0, MAX_KEYS_NAMED)
    .map((key) => JSON.stringify(Buffer.from(key, 'latin1').toString()));
  const remainderText =
    leasedKeys.length > shownKeyDescriptions.length
      ? ` and ${leasedKeys.length - shownKeyDescriptions.length} more`
      : '';
  return `the original TTL of ${leases.length === 1 ? '1 lease' : `${leases.length} leases`} is unknown, so etcd deletes these keys within seconds of its start: ${shownKeyDescriptions.join(', ')}${remainderText}`;
}

/**
 * How far the state to be restored is confirmed by etcd's hashes. A database that has lost data is never verified.
 *
 * @param visitKeyRow receives the rows that are read to verify a replayed change log
 */
export async function determineVerificationStatus(
  { summary, loss, verify: verifyReplayedChanges }: Pick<OpenedSnapshot, 'summary' | 'loss' | 'verify'>,
  visitKeyRow?: KeyRowVisitor,
): Promise<Verification> {
  const verification = (await verifyReplayedChanges?.(visitKeyRow)) ?? getVerificationOfProof(summary);
  const hasLostData = loss !== undefined && (loss.rows > 0 || loss.buckets);
  if (!hasLostData) return verification;
  return verification.status === 'mismatch'
    ? { ...verification, verifiedUpTo: undefined }
    : { status: 'unverified', verifiedUpTo: undefined, reason: 'its snapshot is incomplete' };
}

function getVerificationOfProof(summary: OpenedSnapshot['summary']): Verification {
  if (summary.proof === 'proven') return { status: 'verified', verifiedUpTo: summary.revision };
  return {
    status: summary.proof === 'mismatch' ? 'mismatch' : 'unverified',
    verifiedUpTo: undefined,
    reason: summary.proofReason,
  };
}

/** Describes the verification of a restore point in the change log. */
export function describeVerification(
  { status, verifiedUpTo, reason }: Verification,
  revision: number,
): string {
  if (status === 'verified') return `revision ${revision} is verified against etcd's own hashes`;
  const verificationText =
    verifiedUpTo === undefined ? 'no revision is verified' : `it is verified up to revision ${verifiedUpTo}`;
  if (status === 'mismatch')
    return `the restored data may be wrong: ${reason ?? 'a hash differs'}; ${verificationText}. Restore a verified revision if you can`;
  return `revision ${revision} is unverified, because ${reason ?? 'no hash from etcd covers it'}; ${verificationText}`;
}

/**
 * Names the Kubernetes encryption keys that are needed to read the restored values, in one sentence for each
 * key.
 */
export function listEncryptionKeyNotes({
  kubernetes,
}: Pick<OpenedSnapshot['summary'], 'kubernetes'>): string[] {
  return (kubernetes?.encrypted ?? []).map(
    ({ provider, key: encryptionKeyName, resources, values: valueCount }) => {
      // A count of 0 means that the values were not counted.
      const countText = valueCount === 0 ? 'values' : valueCount === 1 ? '1 value' : `${valueCount} values`;
      return (
        `Kubernetes encrypted ${countText} of ${resources.join(', ')} itself (provider ${provider}, key ${encryptionKeyName}): ` +
        'they cannot be read without the EncryptionConfiguration or the KMS that has this key'
      );
    },
  );
}

function listProofWarnings({ proof, proofReason, source }: OpenedSnapshot['summary']): string[] {
  if (proof === 'mismatch') {
    return [`the cluster was corrupt when this snapshot was taken: ${proofReason ?? 'its members differed'}`];
  }
  if (proof === 'unproven' && source === 'cluster') {
    return [`this snapshot was not verified against its cluster: ${proofReason ?? 'the reason is unknown'}`];
  }
  return [];
}

/**
 * Warns about restored state other than keys: alarms and authentication.
 *
 * @param isVerified whether the members confirmed the data, so that it is intact despite a CORRUPT alarm
 */
export function listAlarmAndAuthWarnings(
  { alarms, authEnabled }: Pick<StoredState, 'alarms' | 'authEnabled'>,
  subject: 'snapshot' | 'member',
  isVerified = false,
): string[] {
  return [
    ...listAlarmWarnings(alarms, subject, isVerified),
    ...(authEnabled
      ? [
          `authentication is enabled in this ${subject}: its users, roles and passwords are restored, including those that were changed since`,
        ]
      : []),
  ];
}

function listAlarmWarnings(alarms: readonly StoredAlarm[], subject: string, isVerified: boolean): string[] {
  return alarms.map(({ memberId, alarm }) => {
    const alarmMessage = `the ${subject} contains the alarm ${alarm} of member ${memberId}, which is restored with it`;
    if (alarm === 'NOSPACE') {
      return `${alarmMessage}: etcd accepts no writes until you free space (etcdctl compact and then etcdctl defrag, or a higher --quota-backend-bytes) and run \`etcdctl alarm disarm\``;
    }
    if (alarm === 'CORRUPT' && isVerified) {
      return `${alarmMessage}: etcd rejects almost every request until you run \`etcdctl alarm disarm\`. The members verified this snapshot, so an older one would only lose data`;
    }
    if (alarm === 'CORRUPT') {
      return `${alarmMessage}: that member's data was found to be corrupt. Choose an older snapshot if you can; \`etcdctl alarm disarm\` clears the alarm`;
    }
    return `${alarmMessage}: see \`etcdctl alarm list\``;
  });
}

/** Says how `restore` writes the files that are attached to a snapshot. */
export function listAttachmentNotes({ attachments }: OpenedSnapshot['summary']): string[] {
  if (attachments.length === 0) return [];
  const names = attachments.map(({ name }) => name);
  const shownNames = names.slice(0, 3).join(', ') + (names.length > 3 ? ', …' : '');
  const attachmentCountPhrase =
    names.length === 1 ? 'a file was attached' : `${names.length} files were attached`;
  return [
    `${attachmentCountPhrase} (${shownNames}): --attachments DIR restores ${names.length === 1 ? 'it' : 'them'}`,
  ];
}
