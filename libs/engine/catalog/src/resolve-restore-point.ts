/*
 * Turns what a user asked for (a snapshot, a revision, a time or the newest stored write) into a base snapshot and a revision.
 *
 * Invariants:
 * - The revision and the base snapshot always come from the same timeline.
 * - `latest` alone is the newest stored write. It is refused if later writes are known, but cannot be restored.
 * - `latest` never uses a snapshot that etcd's members have contradicted.
 * - `latest` never means a snapshot that was taken after etcd lost its data, or that may be from another cluster. Such a snapshot must be
 *   named. Restore points from before it keep working.
 * - Everything that the user must know is returned with the result, or thrown as a refusal.
 */
import { findDataLoss } from '@etcd-kloset/change-log';
import {
  rethrowWithTampering,
  type Cluster,
  chooseAndConfirmRestorePoint,
  findSnapshot,
  ignoreObjectError,
  isContradicted,
  type KeyRing,
  KlosetStoreError,
  readSummary,
  requireKnownClusterName,
  type SnapshotSummary,
  type Store,
  withReadMemo,
} from '@etcd-kloset/kloset';
import { describeSnapshotOrigin, findAmbiguousLatestWarning } from '@etcd-kloset/restore';
import { replaceContradictedBase } from './doubtful-snapshots.ts';
import { resolveNewestRestorePoint } from './resolve-newest-write.ts';
import { resolveRestorePointAtRevision } from './resolve-revision.ts';
import { resolveRestorePointAtTime } from './resolve-time.ts';
import { readSnapshotCatalog } from './restore-point-catalog.ts';
import { type RevisionAtTime } from './revision-at-time.ts';
import { SnapshotOperationError } from '@etcd-kloset/snapshot-io';

/** A point in time, or `now` for the newest stored write. */
export type TargetTime = Date | 'now';

export interface RestorePointRequest {
  /** `latest`, a snapshot id, or a prefix of one. Alone, `latest` is the newest stored write, and an id is that snapshot. */
  readonly reference: string;
  readonly cluster: string | undefined;
  /** At most one of `revision` and `time` is set. */
  readonly revision?: number | undefined;
  readonly time?: TargetTime | undefined;
  /** An earlier state only widens a range, so an uncertain time then gives a warning instead of a refusal. */
  readonly isStartOfRange?: boolean | undefined;
}

export interface RestorePoint {
  readonly cluster: Cluster;
  /** The id of the base snapshot. */
  readonly snapshot: string;
  /** Undefined for the snapshot's own revision. */
  readonly revision: number | undefined;
  /** Set if a time or the newest stored write was requested. */
  readonly at: RevisionAtTime | undefined;
  readonly warnings: readonly string[];
}

type Opened = { readonly store: Store; readonly ring: KeyRing };
export type Resolved = Omit<RestorePoint, 'cluster'>;

/** The snapshot that the user named, or the latest one. */
export interface NamedSnapshot {
  readonly cluster: Cluster;
  readonly summary: SnapshotSummary;
  readonly isLatest: boolean;
}

/** Like `findSnapshot`, but for an unknown cluster the error lists the names that exist. */
export async function findNamedSnapshot(
  ...[store, ring, reference, cluster]: Parameters<typeof findSnapshot>
): ReturnType<typeof findSnapshot> {
  try {
    return await findSnapshot(store, ring, reference, cluster);
  } catch (error) {
    const rethrow = (cause: unknown): Promise<never> =>
      rethrowWithTampering(cause, { store, ring, cluster, includesChangeLog: false });
    if (error instanceof KlosetStoreError && error.code === 'snapshot.none')
      await requireKnownClusterName(store, ring, cluster).catch(rethrow);
    return rethrow(error);
  }
}

/** Doubt about the origin of intact data is no dead end, so a refusal says if the owner's consent would lift it. */
async function offerRetiredKeys(
  error: unknown,
  { store, ring }: Opened,
  request: RestorePointRequest,
  signal: AbortSignal | undefined,
): Promise<unknown> {
  if (
    !(error instanceof SnapshotOperationError) ||
    ring.epochs.length === 1 ||
    ring.allowsRetiredKeys === true
  )
    return error;
  const withConsent = withReadMemo({
    store: { ...store, memo: undefined },
    ring: { ...ring, allowsRetiredKeys: true },
  });
  const isRestorable = await resolveUnconfirmedRestorePoint(withConsent, request, signal).then(
    () => true,
    () => false,
  );
  return isRestorable
    ? new SnapshotOperationError(
        error.code,
        'this restore point needs data that reached the store after its key was retired',
        {
          advice:
            'That happens in a late copy of a store, but a thief of the old key could also have forged the data. To use it, add --allow-retired-keys.' +
            (error.code === 'moment.doubtful' ? ` ${error.advice!}` : ''),
          context: error.context,
        },
      )
    : error;
}

/** @throws SnapshotOperationError `moment.*`; KlosetStoreError `snapshot.*`; StorageError; the signal's reason */
export async function resolveRestorePoint(
  opened: Opened,
  givenRequest: RestorePointRequest,
  signal?: AbortSignal,
): Promise<RestorePoint> {
  const { reference, revision, time } = givenRequest;
  const request: RestorePointRequest =
    reference === 'latest' && (time ?? revision) === undefined
      ? { ...givenRequest, time: 'now' }
      : givenRequest;
  const { store } = withReadMemo(opened);
  const resolvePoint = () => resolveUnconfirmedRestorePoint({ store, ring: opened.ring }, request, signal);
  const point = await chooseAndConfirmRestorePoint(store, request.time, resolvePoint, signal).catch(
    async (error: unknown) =>
      rethrowWithTampering(await offerRetiredKeys(error, opened, request, signal), {
        ...opened,
        cluster: request.cluster,
        time: request.time,
      }),
  );
  // The caller may write through the cluster, or keep it for long, so the result has the caller's original store handle
  // instead of the caching one.
  return { ...point, cluster: { ...point.cluster, store: opened.store } };
}

async function resolveUnconfirmedRestorePoint(
  opened: Opened,
  request: RestorePointRequest,
  signal: AbortSignal | undefined,
): Promise<RestorePoint> {
  const { reference, revision, time } = request;
  const {
    cluster,
    id,
    doubt: lookupWarning,
    content: recordContent,
  } = await findNamedSnapshot(opened.store, opened.ring, reference, request.cluster);
  const isLatest = reference === 'latest';
  const { summary, warnings: fallbackWarnings } =
    recordContent === undefined
      ? await readSummaryOrFallBackToOlder(cluster, id, isLatest)
      : { ...recordContent, warnings: [] };
  const namedSnapshot = { cluster, summary, isLatest };
  const hasSkippedSnapshots = lookupWarning !== undefined || summary.id !== id;
  const resolvedPoint: Resolved =
    time === 'now'
      ? await resolveNewestRestorePoint(namedSnapshot, hasSkippedSnapshots, signal)
      : time !== undefined
        ? await resolveRestorePointAtTime(namedSnapshot, time, signal, request.isStartOfRange)
        : revision !== undefined && isLatest
          ? await resolveRestorePointAtRevision(namedSnapshot, revision, signal)
          : { snapshot: id, revision, at: undefined, warnings: [] };
  const base =
    resolvedPoint.snapshot === summary.id ? summary : await readSummary(cluster, resolvedPoint.snapshot);
  const snapshotWarnings = isLatest
    ? await listHistoryWarnings(namedSnapshot)
    : await listSnapshotWarnings(namedSnapshot);
  return {
    ...(isLatest && isContradicted(base)
      ? await replaceContradictedBase(cluster, resolvedPoint, base, signal)
      : resolvedPoint),
    cluster,
    warnings: [
      ...new Set([
        ...(lookupWarning === undefined ? [] : [lookupWarning]),
        ...fallbackWarnings,
        ...snapshotWarnings,
        ...resolvedPoint.warnings,
      ]),
    ],
  };
}

/** @param mayUseOlder whether an older snapshot may replace one whose record is corrupt */
async function readSummaryOrFallBackToOlder(
  cluster: Cluster,
  id: string,
  mayUseOlder: boolean,
): Promise<{ summary: SnapshotSummary; warnings: string[] }> {
  const summary = await ignoreObjectError(readSummary(cluster, id));
  const olderSnapshot =
    summary === undefined && mayUseOlder
      ? (await readSnapshotCatalog(cluster)).intactSnapshots.at(-1)
      : undefined;
  if (olderSnapshot === undefined)
    return { summary: summary ?? (await readSummary(cluster, id)), warnings: [] };
  return {
    summary: olderSnapshot,
    warnings: [`the record of the latest snapshot, ${id}, cannot be read`],
  };
}

/**
 * Warns if another cluster has used the name, and about unreadable snapshot records that would be `latest` if there
 * were no newer imported file.
 */
async function listHistoryWarnings({ cluster, summary }: NamedSnapshot): Promise<string[]> {
  if (summary.source === 'cluster' && summary.lastUnambiguousId === undefined)
    return listSharedClusterNameWarnings(summary);
  const { intactSnapshots, unreadable } = await readSnapshotCatalog(cluster);
  const liveClusterBackups = intactSnapshots.filter(({ source }) => source === 'cluster');
  const unambiguousBackup = liveClusterBackups.findLast(
    ({ lastUnambiguousId }) => lastUnambiguousId === undefined,
  );
  const unreadableRecordWarnings = unreadable
    .filter(({ id }) => (unambiguousBackup?.id ?? '') < id && id < summary.id)
    .map(({ id }) => `the record of snapshot ${id} cannot be read`);
  const lastBackup = liveClusterBackups.at(-1);
  if (lastBackup === undefined || (await findDataLoss(cluster, lastBackup)) !== undefined)
    return unreadableRecordWarnings;
  const ambiguousLatestWarning = await findAmbiguousLatestWarning({ cluster, summary: lastBackup });
  return [
    ...unreadableRecordWarnings,
    ...(ambiguousLatestWarning === undefined
      ? listSharedClusterNameWarnings(lastBackup)
      : [ambiguousLatestWarning]),
  ];
}

function listSharedClusterNameWarnings(summary: SnapshotSummary): string[] {
  const { cluster: name, contestedBy: otherClusterSnapshotId } = summary;
  return otherClusterSnapshotId === undefined
    ? []
    : [
        `another cluster was also backed up as ${name}, last in snapshot ${otherClusterSnapshotId}. Make sure that you mean the cluster of snapshot ${describeSnapshotOrigin(summary)}`,
      ];
}

/**
 * Warns if a snapshot that is restored as it is may not hold the cluster's data.
 *
 * @throws StorageError
 */
export async function listSnapshotWarnings(snapshot: Omit<NamedSnapshot, 'isLatest'>): Promise<string[]> {
  const ambiguousLatestWarning = await findAmbiguousLatestWarning(snapshot);
  return ambiguousLatestWarning === undefined ? [] : [ambiguousLatestWarning];
}
