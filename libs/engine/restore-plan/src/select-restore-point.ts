import {
  createWriteTimeLookup,
  findNewestWriteAfterSnapshot,
  listSnapshotWarnings,
  type NewestWrite,
  resolveRestorePoint,
  type RevisionAtTime,
  type TargetTime,
} from '@etcd-kloset/catalog';
import {
  rethrowWithTampering,
  type ClusterListing,
  countDeletedNewerBackups,
  findLatestEligibleSnapshot,
  ignoreObjectError,
  type KeyRing,
  listClusterObjects,
  readSegmentsAfterSnapshot,
  readSummary,
  type Store,
  withReadMemo,
  chooseAndConfirmRestorePoint,
} from '@etcd-kloset/kloset';
import { type EarlierSources, type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { deriveSnapshotAtRevision } from '@etcd-kloset/restore';
import {
  describeDeletedBackups,
  describeOmittedWrites,
  describeRevisionAtTime,
} from './describe-restore-point.ts';
import { openNamedSnapshot } from './open-named-snapshot.ts';
import { findSnapshotDamage, type SnapshotDamage } from './snapshot-damage.ts';
import { describeAttachmentSource, findEarlierSources } from './state-before-point.ts';

export interface RestoreRequest {
  /** `latest`, a snapshot id, or a prefix of one. Alone, `latest` is the newest stored write. */
  readonly reference: string;
  readonly cluster: string | undefined;
  /** At most one of `revision` and `time` is set. */
  readonly revision?: number | undefined;
  readonly time?: TargetTime | undefined;
  /** Accepts a snapshot that has permanently lost rows. */
  readonly allowIncomplete?: boolean | undefined;
  /** Set if newer writes cannot change the choice, as when a recovery is resumed. */
  readonly ignoresNewerWrites?: boolean | undefined;
}

/** A restore point that has been resolved, but whose data has not been read. */
export interface SelectedPoint {
  /** The snapshot from which the restore starts. */
  readonly base: OpenedSnapshot;
  /** Set if the base snapshot was taken after the revision. */
  readonly earlier: EarlierSources | undefined;
  /** False if the request has named a snapshot, and has thereby accepted any doubt about its data. */
  readonly isLatest: boolean;
  readonly requestedTime: TargetTime | undefined;
  /** Undefined for the base snapshot's own revision, unless that was requested by number. */
  readonly revision: number | undefined;
  /** The restore point had been written by this time. It is unknown for a revision before that of the base snapshot. */
  readonly time: Date | undefined;
  /** Set if a time or the newest stored write was requested. */
  readonly at: RevisionAtTime | undefined;
  /** The newest stored write, if the restore leaves it out. */
  readonly newerWrite: NewestWrite | undefined;
  /** Set if the base snapshot lacks objects. `planRestore` finds out whether the restore needs them. */
  readonly damage: SnapshotDamage | undefined;
  readonly warnings: readonly string[];
  readonly notes: readonly string[];
  /**
   * Builds the state at the restore point, once. It needs the owner key to replay the change log, but reads no chunk of the snapshot.
   *
   * @throws SnapshotOperationError `moment.compacted`, `moment.ahead`; KlosetStoreError
   */
  readonly openState: () => Promise<OpenedSnapshot>;
}

/**
 * Resolves a request with the catalog. Only a time outside the change log needs the owner key.
 *
 * @throws SnapshotOperationError `moment.*`; KlosetStoreError `snapshot.*`; StorageError; the signal's reason
 */
export async function selectRestorePoint(
  { store, ring }: { readonly store: Store; readonly ring: KeyRing },
  request: RestoreRequest,
  signal?: AbortSignal,
): Promise<SelectedPoint> {
  const { reference, cluster, time } = request;
  const openedStore = withReadMemo({ store, ring });
  const isLatest = reference === 'latest';
  const isPointInTime = (time ?? request.revision) !== undefined;
  const resolvedPoint =
    time !== undefined || isLatest ? await resolveRestorePoint(openedStore, request, signal) : undefined;
  const warnings = [...(resolvedPoint?.warnings ?? [])];
  const baseSnapshot = await openNamedSnapshot(
    openedStore.store,
    openedStore.ring,
    resolvedPoint?.snapshot ?? reference,
    cluster,
    (warning) => warnings.push(warning),
    request.allowIncomplete === true ? 'restore what is left' : 'restore',
  );
  if (resolvedPoint === undefined) warnings.push(...(await listSnapshotWarnings(baseSnapshot)));
  const isNewestWrite = isLatest && (time === 'now' || !isPointInTime);
  const listing = await listClusterObjects(baseSnapshot.cluster, signal);
  // Retention keeps a base snapshot for each day, so a replay ends before this part of the change log.
  const laterPeriod = {
    fromMs:
      Math.max(Date.parse(baseSnapshot.summary.time), time instanceof Date ? +time : 0) + 26 * 3_600_000,
    untilMs: Math.min(Date.now(), +(listing.arrivals.get(listing.snapshots.at(-1) ?? '') ?? 0)) - 3_600_000,
  };
  const deletedNewerObjectCount =
    isLatest && !isNewestWrite
      ? await countDeletedNewerBackups(
          baseSnapshot.cluster,
          baseSnapshot.summary.id,
          signal,
          false,
          laterPeriod,
        )
      : 0;
  if (deletedNewerObjectCount > 0) warnings.push(describeDeletedBackups(deletedNewerObjectCount));
  const { revision } = resolvedPoint ?? request;
  if (resolvedPoint === undefined && revision !== undefined) {
    const namedPoint = { cluster: baseSnapshot.cluster, snapshot: baseSnapshot.summary.id, revision };
    await chooseAndConfirmRestorePoint(
      openedStore.store,
      undefined,
      () => Promise.resolve(namedPoint),
      signal,
    );
  }
  const notes = describeRevisionAtTime(time, resolvedPoint?.at, isLatest);

  // Damage in a later snapshot must not keep an earlier one from being restored.
  const newestWrite =
    request.ignoresNewerWrites === true || isNewestWrite
      ? undefined
      : await ignoreObjectError(findNewestWrite(baseSnapshot, listing, signal), signal);
  const newestOmittedWrite =
    newestWrite && newestWrite.revision > (revision ?? baseSnapshot.summary.revision)
      ? newestWrite
      : isPointInTime || isLatest || request.ignoresNewerWrites === true
        ? undefined
        : await findNewestWriteAfterSnapshot(baseSnapshot, signal);
  if (newestOmittedWrite !== undefined)
    (time === 'now' ? warnings : notes).push(describeOmittedWrites(newestOmittedWrite));

  const earlier = await findEarlierSources(baseSnapshot, revision);
  const attachmentNotices = describeAttachmentSource(baseSnapshot, earlier, time);
  let snapshotAtPointPromise: Promise<OpenedSnapshot> | undefined;
  return {
    base: baseSnapshot,
    earlier,
    isLatest,
    requestedTime: time,
    revision,
    time: resolvedPoint?.at?.written ?? (await findWriteTime(baseSnapshot, revision, signal)),
    at: resolvedPoint?.at,
    newerWrite: newestOmittedWrite,
    damage: await findSnapshotDamage(baseSnapshot, listing, signal),
    warnings: [...warnings, ...attachmentNotices.warnings],
    notes: [...notes, ...attachmentNotices.notes],
    openState: () =>
      (snapshotAtPointPromise ??=
        revision === undefined
          ? Promise.resolve(baseSnapshot)
          : deriveSnapshotAtRevision({ ...baseSnapshot, earlier }, revision, signal).catch((error: unknown) =>
              rethrowWithTampering(error, {
                store,
                ring,
                cluster: baseSnapshot.summary.cluster,
                time: new Date(baseSnapshot.summary.time),
              }),
            )),
  };
}

async function findNewestWrite(
  { cluster }: OpenedSnapshot,
  listing: ClusterListing,
  signal: AbortSignal | undefined,
): Promise<NewestWrite | undefined> {
  const latestSnapshot = await findLatestEligibleSnapshot(cluster, listing);
  if (latestSnapshot === undefined) return undefined;
  const summary = await readSummary(cluster, latestSnapshot.id);
  const changeLogWrite = await findNewestWriteAfterSnapshot({ cluster, summary }, signal);
  return changeLogWrite ?? { revision: summary.revision, time: new Date(summary.time) };
}

async function findWriteTime(
  { cluster, summary }: OpenedSnapshot,
  revision: number | undefined,
  signal: AbortSignal | undefined,
): Promise<Date | undefined> {
  if (revision === undefined || revision === summary.revision) return new Date(summary.time);
  if (revision < summary.revision) return undefined;
  const segments = await readSegmentsAfterSnapshot(cluster, summary, signal);
  return createWriteTimeLookup({ segments, snapshots: [] })(revision)?.time;
}
