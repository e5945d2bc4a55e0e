/*
 * Decides everything about the data of a restore, before anything is written. Callers add only what concerns their destination, such as
 * hosts, folders and volumes.
 */
import { requireUncontradictedReplay } from '@etcd-kloset/catalog';
import { narrowToPrefix } from '@etcd-kloset/inspect';
import { isObjectError, KlosetStoreError } from '@etcd-kloset/kloset';
import { type OpenedSnapshot, type Verification } from '@etcd-kloset/snapshot-io';
import {
  type AuthenticationPlan,
  type AuthenticationRequest,
  describeVerification,
  listEncryptionKeyNotes,
  type GuessedLease,
  formatLeaseWarning,
  isAlarmRestored,
  planAuthentication,
  verifyAndPrepareRowsAndLeases,
  readAlarmsAndAuthState,
  listRestorePointNotes,
  listRestoreWarnings,
  type StoredState,
} from '@etcd-kloset/restore';
import { type LeaseChoices, type LeasePlan, planLeases } from './plan-leases.ts';
import { planRevisionBump, type RevisionBump, type RevisionBumpChoices } from './plan-revision-bump.ts';
import { type SelectedPoint } from './select-restore-point.ts';
import {
  listLostFileWarnings,
  listDamageWarningsForRevision,
  requireNeededObjectsReadable,
} from './snapshot-damage.ts';
import { listUserSourceWarnings, withEarlierUsers } from './state-before-point.ts';

export interface RestoreChoices extends RevisionBumpChoices, LeaseChoices {
  /** Restores only the keys with this prefix. */
  readonly prefix?: Uint8Array | undefined;
  /** Set if the result is downloaded through the API. */
  readonly isDownload?: boolean | undefined;
  /**
   * Set if the destination keeps its own users, or the plan's `authentication` is shown instead of the warning about
   * restored users.
   */
  readonly hasOwnUsers?: boolean | undefined;
  /** The choice of users, and what is known about those of the cluster that is replaced. */
  readonly authentication?: AuthenticationRequest | undefined;
}

export interface RestorePlan extends Omit<SelectedPoint, 'openState'>, RevisionBump, LeasePlan {
  /** The state to write. Writing it does not verify it again, and does not repeat the plan's warnings. */
  readonly snapshot: OpenedSnapshot;
  /** The verification status of the restore point itself, as opposed to that of its base snapshot. */
  readonly verification: Verification;
  /** The alarms and the authentication setting that are restored. */
  readonly baseState: StoredState;
  /** The users that the restored cluster gets. It is set if the choices have `authentication`. */
  readonly authentication: AuthenticationPlan | undefined;
  /** The leases that are recreated with etcd's minimum TTL. */
  readonly guessedLeases: readonly GuessedLease[];
}

/**
 * Plans a restore. It needs the owner key, and chunks that are not in cold storage. The plan's warnings and notes begin with those of
 * the selected point.
 *
 * @throws SnapshotOperationError `moment.compacted`, `moment.ahead`, `look.no-such-key`, `restore.opaque`, `restore.bad-bump`,
 * `moment.doubtful`; KlosetStoreError; StorageError; the signal's reason
 */
export async function planRestore(
  { openState: openSnapshotAtPoint, ...point }: SelectedPoint,
  choices: RestoreChoices = {},
  signal?: AbortSignal,
): Promise<RestorePlan> {
  const { prefix, isDownload = false, hasOwnUsers = false } = choices;
  const snapshotWithAllKeys = await openSnapshotAtPoint();
  const snapshotToRestore =
    prefix === undefined
      ? await withEarlierUsers(snapshotWithAllKeys)
      : await narrowToPrefix(snapshotWithAllKeys, prefix, signal);
  const { summary } = snapshotToRestore;
  await requireNeededObjectsReadable(snapshotToRestore, point.damage).catch((error: unknown) => {
    throw isDownload && isObjectError(error) ? incompleteSnapshotError(summary.id, error) : error;
  });
  const revisionBumpPlan = await planRevisionBump(snapshotToRestore, choices, signal);
  const {
    snapshot,
    guessedLeases: recreatedLeases,
    verification,
  } = await verifyAndPrepareRowsAndLeases(snapshotToRestore, signal);
  // `listRestoreWarnings` covers the verification of a snapshot that is restored without the change log.
  const isChangeLogReplayed = snapshotToRestore.verify !== undefined;
  if (point.isLatest) requireUncontradictedReplay(snapshotToRestore, verification);
  const leasePlan = await planLeases(snapshot, point.time, choices, signal);
  const guessedLeases = leasePlan.leaseAgeSeconds === undefined ? recreatedLeases : [];
  const alarmsAndAuthState = await readAlarmsAndAuthState(snapshotToRestore);
  // A tenant's restore writes only keys into a running etcd, so the snapshot's alarms do not apply.
  const alarms = hasOwnUsers && prefix !== undefined ? [] : alarmsAndAuthState.alarms;
  const authentication =
    choices.authentication &&
    (await planAuthentication(snapshot.earlier?.users ?? point.base, choices.authentication));
  const restoresUsers =
    prefix === undefined &&
    authentication?.usersFrom === undefined &&
    !(choices.authentication?.users === 'current' && authentication?.live === 'enabled');
  return {
    ...point,
    ...revisionBumpPlan,
    ...leasePlan,
    snapshot: { ...leasePlan.snapshot, verify: undefined },
    verification,
    baseState: alarmsAndAuthState,
    authentication,
    guessedLeases,
    warnings: [
      ...point.warnings,
      ...listLostFileWarnings(point.base, point.damage),
      ...(isChangeLogReplayed && verification.status !== 'verified'
        ? [describeVerification(verification, summary.revision)]
        : []),
      ...listRestoreWarnings(snapshotToRestore, {
        alarms,
        authEnabled: alarmsAndAuthState.authEnabled && !hasOwnUsers,
      }),
      ...(restoresUsers ? await listUserSourceWarnings(point.base, snapshot, point.requestedTime) : []),
      ...(guessedLeases.length === 0 ? [] : [formatLeaseWarning(guessedLeases)]),
      ...leasePlan.warnings,
      ...revisionBumpPlan.warnings,
    ],
    notes: [
      ...point.notes,
      ...(hasOwnUsers ? [] : listRestorePointNotes(snapshotToRestore)),
      ...listEncryptionKeyNotes(summary),
    ],
  };
}

/** Reports a lost object as `snapshot.incomplete`, because an API client would retry the request after an unexpected error. */
function incompleteSnapshotError(id: string, cause: Error): KlosetStoreError {
  return new KlosetStoreError(
    'snapshot.incomplete',
    `this restore needs a lost object of snapshot ${id}: ${cause.message}`,
    {
      advice: 'Choose a store that has a copy, or an earlier restore point.',
      cause,
    },
  );
}

/** Returns those warnings and notes of {@link planRestore} that need no owner key. */
export function previewRestoreNotices(point: SelectedPoint): Pick<RestorePlan, 'warnings' | 'notes'> {
  const { base: baseSnapshot } = point;
  const { summary } = baseSnapshot;
  const { revision = summary.revision } = point;
  const originalSnapshot = revision === summary.revision ? undefined : baseSnapshot;
  return {
    warnings: [
      ...point.warnings,
      ...listDamageWarningsForRevision(baseSnapshot, revision, point.damage),
      ...listRestoreWarnings(baseSnapshot, {
        alarms: summary.etcd.alarms.filter((alarm) => isAlarmRestored(point, alarm)),
        authEnabled: false,
      }),
    ],
    notes: [
      ...point.notes,
      ...listRestorePointNotes({
        summary: { ...summary, revision },
        baseSnapshot: originalSnapshot,
        earlier: point.earlier,
      }),
      ...listEncryptionKeyNotes(summary),
    ],
  };
}
