/*
 * The only place where a recovery learns about its restore point: which one it is, how far it is verified, which
 * revision bump it needs, and what the operator must be warned about. Every kind of recovery shows the result in its plan.
 */
import { findNamedSnapshot, findNewestWriteAfterSnapshot, resolveRestorePoint } from '@etcd-kloset/catalog';
import { formatCount, formatTime, isKlosetError, suggestCommand } from '@etcd-kloset/errors';
import { findHighestRevision, readSummary, KlosetStoreError } from '@etcd-kloset/kloset';
import { type OpenedSnapshot, PipelineThreads, type Verification } from '@etcd-kloset/pipeline';
import {
  chunksOfSnapshot,
  defaultCommandBump,
  deriveSnapshotAtRevision,
  describeVerification,
  determineVerificationStatus,
  encryptionNotes,
  isThawComplete,
  leaseWarning,
  listBumpWarnings,
  planRestoredFile,
  planThaw,
  readAlarmsAndAuthState,
  restoreNotices,
  restorePointNotes,
} from '@etcd-kloset/restore';
import { RecoverError } from '../errors.ts';
import { type RecoveryPlan } from '../recovery-plan.ts';
import { type RecoverOptions, type Session } from './session.ts';

export type PointRequest = Pick<RecoverOptions, 'reference' | 'cluster' | 'revision' | 'time'>;

export interface OpenedPoint {
  /** The state to restore. */
  readonly snapshot: OpenedSnapshot;
  /** The revision that was asked for, if it may differ from the snapshot's own. */
  readonly revision: number | undefined;
  /** When that state was written. Undefined if the point was chosen by its revision. */
  readonly time: Date | undefined;
  readonly warnings: readonly string[];
}

export interface RestorePoint extends OpenedPoint {
  readonly verification: Verification;
  /** The highest revision that clients may have seen, according to the store and the hosts. */
  readonly highestRevision: number;
  readonly bumpRevision: number;
  readonly notes: readonly string[];
}

/** Finds and opens the restore point that the operator has named. */
export async function openRestorePoint(session: Session, request: PointRequest): Promise<OpenedPoint> {
  const { signal } = session;
  const opened = session.requireStore();
  const { reference = 'latest', cluster, revision, time } = request;
  const warnings: string[] = [];
  const warn = (sentence: string): void => void warnings.push(sentence);
  try {
    if (revision === undefined && time === undefined) {
      const snapshot = await opened.openSnapshot(reference, cluster, warn);
      const newer = await findNewestWriteAfterSnapshot(snapshot, signal);
      if (newer !== undefined) {
        warn(
          `the change log has newer changes than this snapshot, up to revision ${formatCount(newer.revision)} at ${formatTime(newer.time.toISOString())}: add --time now to include them`,
        );
      }
      return { snapshot, revision, time: new Date(snapshot.summary.time), warnings };
    }
    const found = await resolveRestorePoint(opened, { reference, cluster, revision, time }, signal);
    found.warnings.forEach(warn);
    const base = await opened.openSnapshot(found.snapshot, cluster, warn);
    const snapshot =
      found.revision === undefined ? base : await deriveSnapshotAtRevision(base, found.revision, signal);
    return { snapshot, revision: found.revision, time: found.at?.written, warnings };
  } catch (error) {
    // A mistyped cluster name has another error code, whose advice lists the existing names.
    if (!(error instanceof KlosetStoreError) || error.code !== 'snapshot.none') throw error;
    throw new KlosetStoreError(error.code, error.message, {
      advice: `${error.advice ?? ''}\nIf a member's data is still readable, recover from it: add --from-member --cluster NAME.`,
      cause: error,
    });
  }
}

/** Opens the restore point of a plan that an earlier run or another host has made. */
export async function openPlannedPoint(
  { requireStore, signal }: Session,
  plan: RecoveryPlan,
): Promise<OpenedPoint> {
  const warnings: string[] = [];
  const base = await requireStore().openSnapshot(plan.snapshot, plan.cluster, (sentence) =>
    warnings.push(sentence),
  );
  if (!plan.isEarlier)
    return { snapshot: base, revision: undefined, time: new Date(base.summary.time), warnings };
  const snapshot = await deriveSnapshotAtRevision(base, plan.revision, signal);
  return { snapshot, revision: plan.revision, time: undefined, warnings };
}

/**
 * Opens the snapshot with which `--from-member` compares the members, if there is one. A snapshot of an etcd that
 * restarted empty is skipped, because it would hide the loss.
 */
export async function openLastGoodSnapshot({
  options,
  report,
  requireStore,
}: Session): Promise<OpenedSnapshot | undefined> {
  const { store, ring, openSnapshot } = requireStore();
  try {
    const { cluster, id } = await findNamedSnapshot(store, ring, 'latest', options.cluster);
    const summary = await readSummary(cluster, id);
    return await openSnapshot(summary.insteadOf ?? id, summary.cluster, report.warn);
  } catch (error) {
    if (!isKlosetError(error)) throw error;
    if (error.code === 'snapshot.none') return undefined;
    report.warn(
      error.code === 'store.no-such-cluster'
        ? `${error.message}. ${error.advice!} The member's data will be stored as a new cluster`
        : `the members cannot be compared with a backup: ${error.message}`,
    );
    return undefined;
  }
}

export interface BumpChoices {
  /** The highest revision that the hosts know of. */
  readonly seenRevision: number;
  /** The bump that the operator or an existing plan has fixed. */
  readonly bumpRevision: number | undefined;
  /** Set for an existing plan. The store may already have a backup of the cluster that it creates, which must not count. */
  readonly isPlanned?: boolean;
}

export async function decideBump(
  { signal }: Session,
  snapshot: OpenedSnapshot,
  { seenRevision, bumpRevision, isPlanned = false }: BumpChoices,
): Promise<Pick<RestorePoint, 'highestRevision' | 'bumpRevision' | 'warnings'>> {
  const highestRevision = Math.max(
    seenRevision,
    isPlanned ? 0 : await findHighestRevision(snapshot.cluster, { signal }),
  );
  return {
    highestRevision,
    bumpRevision: bumpRevision ?? defaultCommandBump(snapshot, highestRevision),
    warnings: listBumpWarnings(snapshot.summary, { bumpRevision }, highestRevision).map((warning) =>
      isPlanned ? `${warning} in a new plan on the first host` : warning,
    ),
  };
}

/**
 * Verifies a restore point, and decides its revision bump.
 *
 * @throws RecoverError `recover.frozen`
 */
export async function assessRestorePoint(
  session: Session,
  point: OpenedPoint,
  choices: BumpChoices,
): Promise<RestorePoint> {
  const { snapshot } = point;
  const { summary } = snapshot;
  await requireThawed(session, snapshot);
  const bump = await decideBump(session, snapshot, choices);
  const verification = await determineVerificationStatus(snapshot);
  const isReplayDoubtful = snapshot.verify !== undefined && verification.status !== 'verified';
  return {
    ...point,
    ...bump,
    // The result is in the plan, so writing the database must not verify it again.
    snapshot: { ...snapshot, verify: undefined },
    verification,
    warnings: [
      ...point.warnings,
      ...(isReplayDoubtful ? [describeVerification(verification, summary.revision)] : []),
      ...restoreNotices(snapshot, await readAlarmsAndAuthState(snapshot)).warnings,
      ...(await listLeaseWarnings(snapshot)),
      ...bump.warnings,
    ],
    notes: [...restorePointNotes(snapshot), ...encryptionNotes(summary)],
  };
}

const VERIFICATION_LABELS = {
  verified: 'verified',
  unverified: 'unverified',
  mismatch: 'FAILED VERIFICATION',
} as const;

/** Describes a restore point with its own time and verification, which are not those of its base snapshot. */
export function formatRestorePoint({ snapshot: { summary }, time, verification }: RestorePoint): string {
  const writtenAt = time === undefined ? '' : ` of ${formatTime(time.toISOString())}`;
  return `revision ${formatCount(summary.revision)}${writtenAt}, ${VERIFICATION_LABELS[verification.status]}`;
}

/** Only a state other than the snapshot's own can refer to leases that the snapshot lacks. */
async function listLeaseWarnings(snapshot: OpenedSnapshot): Promise<string[]> {
  if (snapshot.whole === undefined) return [];
  const threads = new PipelineThreads(2, 1);
  try {
    const { guessedLeases } = await planRestoredFile(snapshot, threads);
    return guessedLeases.length === 0 ? [] : [leaseWarning(guessedLeases)];
  } finally {
    await threads.close();
  }
}

/** Rejects a snapshot in cold storage, so that nothing is stopped for a restore that would wait for hours. */
async function requireThawed({ storeOptions, signal }: Session, snapshot: OpenedSnapshot): Promise<void> {
  const chunks = chunksOfSnapshot(snapshot, { database: true, attachments: true });
  if (isThawComplete(await planThaw(snapshot.cluster, chunks, { signal }))) return;
  const { id, revision } = snapshot.summary;
  const source = { revision: snapshot.whole && revision, ...storeOptions };
  throw new RecoverError('recover.frozen', `snapshot ${id} must be retrieved from cold storage first`, {
    advice: [
      `To see how long that takes: ${suggestCommand('restore', [id], { ...source, thawPlan: true })}`,
      `To retrieve it: ${suggestCommand('restore', [id], { ...source, thaw: 'expedited', thawWait: true, output: 'snapshot.db' })}`,
      "If a member's data is intact, --from-member needs no snapshot.",
    ].join('\n'),
  });
}
