/* Asks `libs/engine/restore-plan` for the restore point of a recovery. Every kind of recovery shows the resulting plan. */
import { findNamedSnapshot } from '@etcd-kloset/catalog';
import { isKlosetError, suggestCommand } from '@etcd-kloset/errors';
import { offerPointBeforeDeletion } from '@etcd-kloset/health';
import { findHighestRevision, readSummary, KlosetStoreError } from '@etcd-kloset/kloset';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import {
  planRestore,
  requireRetrievedFromColdStorage,
  type RestorePlan,
  type RestoreRequest,
  type RevisionBumpChoices,
  type SelectedPoint,
  selectRestorePoint,
  type LeaseChoices,
  withNewClusterDefaults,
} from '@etcd-kloset/restore-plan';
import { RecoverError } from '../errors.ts';
import { type RecoveryPlan } from '../recovery-plan.ts';
import { type RecoverOptions, type Session } from './session.ts';

export type PointRequest = Pick<RecoverOptions, 'reference' | 'cluster' | 'revision' | 'time'>;

export interface OpenedPoint extends SelectedPoint {
  /** The state to restore. */
  readonly snapshot: OpenedSnapshot;
}

/** Finds and opens the restore point that the operator has named. */
export async function openRestorePoint(session: Session, request: PointRequest): Promise<OpenedPoint> {
  const { reference: snapshotReference = 'latest', cluster, revision, time } = request;
  try {
    return await selectAndOpenRestorePoint(session, {
      reference: snapshotReference,
      cluster,
      revision,
      time,
    });
  } catch (error) {
    // Suggest `--from-member` only for `snapshot.none`. A mistyped cluster name has another error code, whose advice
    // lists the existing names.
    if (!(error instanceof KlosetStoreError) || error.code !== 'snapshot.none') throw error;
    throw new KlosetStoreError(error.code, error.message, {
      advice: `${error.advice ?? ''}\nIf a member's data is still readable, recover from it: add --from-member --cluster NAME.`,
      cause: error,
    });
  }
}

/** Whether the command line has chosen a restore point. */
export function isRestorePointNamed({ options }: Session): boolean {
  return (options.reference ?? options.time ?? options.revision ?? options.recoveryPlan) !== undefined;
}

/** Opens the restore point of a plan that an earlier run or another host has made. */
export function openRestorePointOfPlan(session: Session, plan: RecoveryPlan): Promise<OpenedPoint> {
  return selectAndOpenRestorePoint(session, {
    reference: plan.snapshot,
    cluster: plan.cluster,
    revision: plan.isEarlier ? plan.revision : undefined,
    ignoresNewerWrites: true,
  });
}

async function selectAndOpenRestorePoint(
  { requireStore, repeatedOptions, signal }: Session,
  request: RestoreRequest,
): Promise<OpenedPoint> {
  const point = await offerPointBeforeDeletion(
    await selectRestorePoint(requireStore(), request, signal),
    (revision) => `run: ${suggestCommand('recover', ['latest'], { revision, ...repeatedOptions })}`,
  );
  return { ...point, snapshot: await point.openState() };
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
    return await openSnapshot(summary.lastUnambiguousId ?? id, summary.cluster, report.warn);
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

/** Returns the choices that give a host the same data as the other hosts of a recovery. */
export function getFixedChoices({
  bumpRevision,
  leaseAgeSeconds,
}: RecoveryPlan): RevisionBumpChoices & LeaseChoices {
  return { bumpRevision, isBumpFixed: true, endsLeases: leaseAgeSeconds !== undefined, leaseAgeSeconds };
}

/** @throws RecoverError `recover.frozen`; what `planRestore` throws */
export async function planRestoreForRecovery(
  session: Session,
  point: OpenedPoint,
  choices: RevisionBumpChoices & LeaseChoices,
): Promise<RestorePlan> {
  const { signal } = session;
  const { snapshot } = point;
  const coldStorageWarnings = await requireRetrievedFromColdStorage(
    snapshot,
    { attachments: true, signal },
    () => snapshotInColdStorageError(session, snapshot),
  );
  const restorePlan = await planRestore(
    { ...point, warnings: [...point.warnings, ...coldStorageWarnings] },
    withNewClusterDefaults(choices, session.options.keepLeases),
    signal,
  );
  if (restorePlan.bumpRevision > 0 || choices.isBumpFixed === true) return restorePlan;
  // The journal needs the highest stored revision even without a revision bump, because `--undo` has a bump of its own.
  const highestStoredRevision = await findHighestRevision(point.base.cluster, { signal });
  return { ...restorePlan, highestRevision: Math.max(restorePlan.highestRevision, highestStoredRevision) };
}

function snapshotInColdStorageError({ storeOptions }: Session, snapshot: OpenedSnapshot): RecoverError {
  const { id, revision, cluster } = snapshot.summary;
  const restoreCommandOptions = { revision: snapshot.baseSnapshot && revision, ...storeOptions, cluster };
  return new RecoverError('recover.frozen', `snapshot ${id} must be retrieved from cold storage first`, {
    advice: [
      `To see how long that takes: ${suggestCommand('restore', [id], { ...restoreCommandOptions, thawPlan: true })}`,
      `To retrieve it: ${suggestCommand('restore', [id], { ...restoreCommandOptions, thaw: 'expedited', thawWait: true, output: 'snapshot.db' })}`,
      "If a member's data is intact, --from-member needs no snapshot.",
    ].join('\n'),
  });
}
