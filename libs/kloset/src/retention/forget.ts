import { forEachConcurrently, mapConcurrently } from '@etcd-kloset/timing';
import { isObjectError, KlosetStoreError } from '../errors.ts';
import { isBackdatedId } from '../format/object-names.ts';
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { type Cluster, type ClusterListing, listClusterObjects } from '../cluster/cluster-folder.ts';
import { detectLateArrival } from '../keys/late-writes-with-retired-keys.ts';
import { hasHostFiles } from '../snapshots/host-files.ts';
import { chooseLatestSnapshot } from '../snapshots/latest.ts';
import {
  isPinned,
  type Marker,
  putMarker,
  readMarkers,
  replaceMarker,
  deleteMarker,
} from '../markers/markers.ts';
import { readIncompleteIds } from '../snapshots/snapshots.ts';
import { type ReadSummary, withSummaryCache } from '../snapshots/summary-cache.ts';
import {
  type BackupSchedule,
  chooseSnapshotsToKeep,
  type KeepReason,
  rankCompleteSnapshot,
} from './choose-snapshots-to-keep.ts';
import { canBeBaseSnapshot, findRequiredBaseSnapshots } from './base-snapshots.ts';
import { validateRetentionRules, type RetentionRules } from './rules.ts';
import { type PruneWaitOptions, confirmSnapshotKept } from '../pending-deletion/concurrent-prune.ts';
import {
  type SummarizedCandidate,
  findAnomaly,
  type RetentionAnomaly,
  estimateBackupInterval,
} from './anomalies.ts';

/**
 * Retention decides which snapshots to keep and writes a `forgotten` marker for each of the others. It
 * deletes nothing; prune does that later, and until then the decision can be undone.
 *
 * Invariants:
 * - Whatever the rules say, retention keeps the newest snapshot, the newest verified snapshot, pinned
 *   snapshots, snapshots that still have to be replicated, the newest copy of the host files, and the base
 *   snapshots of the change log.
 * - Unreadable snapshots and snapshots written with retired keys are kept, and they do not count towards any
 *   rule.
 * - Snapshots that an attacker adds with a writer key cannot displace real ones (see choose-snapshots-to-keep.ts).
 * - If the history looks like an attack or an unnoticed disaster, nothing is forgotten until an operator
 *   accepts it (see anomalies.ts).
 * - Rules that would keep nothing are rejected.
 */

export interface ForgetOptions {
  readonly rules: RetentionRules;
  /**
   * The scheduled backup interval in milliseconds. Default: the last accepted interval, or else the observed
   * one.
   */
  readonly every?: number | undefined;
  /** Ids of snapshots that still have to be copied to another store. */
  readonly wantedElsewhere?: ReadonlySet<string> | undefined;
  /** Only snapshots with these labels are considered. Default: all. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  readonly signal?: AbortSignal | undefined;
}

interface ForgetDecision {
  readonly snapshot: SnapshotSummary;
  readonly keep: boolean;
  /** Why the snapshot is kept. Empty if it is to be forgotten. */
  readonly reasons: readonly KeepReason[];
}

/** Which of a cluster's snapshots would be forgotten, and why the others are kept. */
export interface ForgetPlan {
  readonly cluster: Cluster;
  /** Oldest first. Snapshots that are already forgotten are omitted. */
  readonly decisions: readonly ForgetDecision[];
  /** If set, nothing is forgotten until an operator has reviewed it; see {@link acceptSnapshotAnomalies}. */
  readonly stopped: RetentionAnomaly | undefined;
  /** Ids of unreadable records, which are kept. */
  readonly unreadable: readonly string[];
  /** The backup interval and acceptance time that the plan is based on. */
  readonly history: BackupSchedule;
  /** The current state, to pass to {@link acceptSnapshotAnomalies}. Undefined if there are no snapshots. */
  readonly current: AcceptedHistory | undefined;
  /**
   * Whether `applyForgetPlan` should store `current`, because nothing was accepted yet or backups have become less
   * frequent.
   */
  readonly shouldAcceptCurrent: boolean;
}

/** The part of a cluster's history that has been accepted as genuine. */
interface AcceptedHistory {
  /** The id of the last accepted snapshot. */
  readonly upTo: string;
  /** When that snapshot arrived, by the store's clock. */
  readonly arrived: Date;
  /** The expected backup interval from now on, in milliseconds, if it is known. */
  readonly every: number | undefined;
}

const READ_CONCURRENCY = 16;
const WRITE_CONCURRENCY = 16;
/** The observed backup interval must grow by this factor to be recorded as a new schedule. */
const NEW_SCHEDULE_FACTOR = 1.5;

/**
 * Applies the retention rules to a cluster without changing anything.
 *
 * @throws KlosetStoreError `retention.bad-rules`; StorageError
 */
export async function planForget(cluster: Cluster, options: ForgetOptions): Promise<ForgetPlan> {
  const { rules, signal, labels = {}, wantedElsewhere } = options;
  validateRetentionRules(rules);
  const listing = await listClusterObjects(cluster, signal);
  const { present, late, unreadable, pinned, last, usual } = await withSummaryCache(
    cluster,
    listing,
    (read) =>
      readSnapshotHistory(cluster, listing, (id) => {
        signal?.throwIfAborted();
        return read(id);
      }),
  );
  const history = { accepted: last?.arrived, every: options.every ?? last?.every ?? usual };

  const hasLabels = ({ summary }: SummarizedCandidate): boolean =>
    Object.entries(labels).every(([key, value]) => summary.labels[key] === value);
  const byRules = chooseSnapshotsToKeep(present.filter(hasLabels), rules, history);
  const always = await findAlwaysKept(cluster, present, listing.snapshots);
  const subject = [...present, ...late].filter(hasLabels).sort(compareByTime);
  const reasonsById = new Map(
    subject.map(({ id }): [string, KeepReason[]] => [
      id,
      [
        ...(late.some((each) => each.id === id) ? (['ended-keys'] as const) : []),
        ...(always.get(id) ?? []),
        ...(pinned.has(id) ? (['pinned'] as const) : []),
        ...(wantedElsewhere?.has(id) === true ? (['not-copied'] as const) : []),
        ...(byRules.get(id) ?? []),
      ],
    ]),
  );
  const possibleBases = present.filter(canBeBaseSnapshot);
  const isKept = (id: string): boolean => reasonsById.get(id)?.length !== 0;
  const withHostFiles = present.findLast(({ worth, summary }) => worth > 0 && hasHostFiles(summary));
  if (withHostFiles !== undefined && !isKept(withHostFiles.id))
    reasonsById.set(withHostFiles.id, ['host-files']);
  for (const id of await findRequiredBaseSnapshots(
    cluster,
    listing,
    possibleBases.map(({ summary }) => summary),
    isKept,
    signal,
  ))
    reasonsById.set(id, ['followed']);
  const decisions = subject.map(({ id, summary }): ForgetDecision => ({
    snapshot: summary,
    keep: isKept(id),
    reasons: reasonsById.get(id)!,
  }));
  const stopped = findAnomaly(present, history);
  const newest = present.toSorted((a, b) => +a.arrived - +b.arrived).at(-1);
  const isSlower =
    last?.every !== undefined && usual !== undefined && usual > last.every * NEW_SCHEDULE_FACTOR;
  return {
    cluster,
    decisions,
    stopped,
    unreadable,
    history,
    current: newest && { upTo: newest.id, arrived: newest.arrived, every: usual },
    shouldAcceptCurrent: last === undefined || isSlower,
  };
}

/**
 * Writes the `forgotten` markers of a plan. {@link unforget} undoes this until the next prune.
 *
 * @returns the ids of the newly forgotten snapshots, or none if the plan was stopped
 * @throws `key.needs-keeper`; StorageError
 */
export async function applyForgetPlan(
  plan: ForgetPlan,
  now = new Date(),
  signal?: AbortSignal,
): Promise<string[]> {
  if (plan.stopped !== undefined) return [];
  const { cluster, current, shouldAcceptCurrent } = plan;
  const expired = plan.decisions.filter(({ keep }) => !keep).map(({ snapshot }) => snapshot.id);
  if (shouldAcceptCurrent && current !== undefined) await acceptSnapshotAnomalies(cluster, current, now);
  await forEachConcurrently(expired, { atOnce: WRITE_CONCURRENCY }, async (id) => {
    signal?.throwIfAborted();
    await putMarker(cluster, 'forgotten', id, {}, now);
  });
  return expired;
}

/**
 * Forgets one snapshot, regardless of the retention rules.
 *
 * @throws `snapshot.stays` if it is pinned, the newest or the newest verified one; `key.needs-keeper`;
 * StorageError
 */
export async function forgetSnapshot(cluster: Cluster, snapshot: string, now = new Date()): Promise<void> {
  await requireForgettable(cluster, snapshot);
  await putMarker(cluster, 'forgotten', snapshot, {}, now);
}

/** @throws KlosetStoreError `snapshot.stays` */
export async function requireForgettable(cluster: Cluster, snapshot: string): Promise<void> {
  const listing = await listClusterObjects(cluster);
  const { present, pinned } = await withSummaryCache(cluster, listing, (read) =>
    readSnapshotHistory(cluster, listing, read),
  );
  const [why] = [
    ...((await findAlwaysKept(cluster, present, listing.snapshots)).get(snapshot) ?? []),
    ...(pinned.has(snapshot) ? (['pinned'] as const) : []),
  ];
  if (why !== undefined) {
    const is =
      why === 'pinned'
        ? 'is pinned'
        : `is the ${why === 'newest' ? 'newest' : 'newest verified'} snapshot of its cluster`;
    throw new KlosetStoreError('snapshot.stays', `${snapshot} ${is} and cannot be forgotten`, {
      advice:
        why === 'pinned'
          ? 'Unpin it first with `etcd-kloset pin --undo`.'
          : 'Make another verified backup first.',
      context: { snapshot },
    });
  }
}

/**
 * Undoes `forget` for a snapshot. If a prune is running, this waits until the snapshot is certain to survive
 * it.
 *
 * @throws `snapshot.not-found` if it has been deleted; StorageError
 */
export async function unforget(
  cluster: Cluster,
  snapshot: string,
  options?: PruneWaitOptions,
): Promise<void> {
  await deleteMarker(cluster, 'forgotten', snapshot);
  await confirmSnapshotKept(cluster, snapshot, options);
}

/**
 * Accepts the history up to a snapshot as genuine, so that its anomalies no longer stop retention.
 *
 * @throws `key.needs-keeper`; StorageError
 */
export async function acceptSnapshotAnomalies(
  cluster: Cluster,
  { upTo, arrived, every }: AcceptedHistory,
  now: Date,
): Promise<void> {
  const fields = { arrived: arrived.toISOString(), ...(every !== undefined && { every }) };
  // Replace an existing marker, because it may record another backup interval.
  await replaceMarker(cluster, 'accepted', upTo, fields, now);
}

/** A cluster's snapshots, classified by their markers. */
export interface History {
  /** The snapshots that are not forgotten, sorted by the time that they were taken. */
  readonly present: readonly SummarizedCandidate[];
  readonly forgotten: readonly SummarizedCandidate[];
  /** Ids of all forgotten snapshots, including unreadable ones. */
  readonly forgottenIds: ReadonlySet<string>;
  /**
   * Snapshots written with retired keys. They are not in `present`, so they cannot displace other snapshots.
   */
  readonly late: readonly SummarizedCandidate[];
  /** Ids of records that cannot be read. */
  readonly unreadable: readonly string[];
  readonly pinned: ReadonlySet<string>;
  readonly incomplete: ReadonlySet<string>;
  /** The most recent `accepted` marker. */
  readonly last: Omit<AcceptedHistory, 'upTo'> | undefined;
  /** The observed backup interval in milliseconds; see {@link estimateBackupInterval}. */
  readonly usual: number | undefined;
}

function compareByTime(a: SummarizedCandidate, b: SummarizedCandidate): number {
  return +a.time - +b.time || (a.id < b.id ? -1 : 1);
}

/**
 * @param read returns the summary of a snapshot and the key epoch of its record
 * @param onRefused called for each invalid `forgotten` marker, with the reason
 */
export async function readSnapshotHistory(
  cluster: Cluster,
  { snapshots, arrivals, markers }: Pick<ClusterListing, 'snapshots' | 'arrivals' | 'markers'>,
  read: ReadSummary,
  onRefused?: (name: string, error: Error) => void,
): Promise<History> {
  const [forgotten, pinned, accepted] = (await Promise.all(
    (['forgotten', 'pinned', 'accepted'] as const).map((kind) =>
      readMarkers(cluster, kind, markers[kind], kind === 'forgotten' ? onRefused : undefined),
    ),
  )) as [Map<string, Marker>, Map<string, Marker>, Map<string, Marker>];
  const incomplete = await readIncompleteIds(cluster, markers);
  const unreadable: string[] = [];
  const lateIds = new Set<string>();
  const readOne = async (id: string): Promise<SummarizedCandidate[]> => {
    try {
      const { summary, epoch } = await read(id);
      if (detectLateArrival(cluster.ring, epoch, id, arrivals.get(id)) === 'after') lateIds.add(id);
      const worth = incomplete.has(id) || isBackdatedId(id) ? 0 : rankCompleteSnapshot(summary);
      return [{ id, time: new Date(summary.time), arrived: arrivals.get(id)!, worth, summary }];
    } catch (error) {
      if (!isObjectError(error)) throw error;
      unreadable.push(id);
      return [];
    }
  };
  const dated = (await mapConcurrently(snapshots, READ_CONCURRENCY, readOne)).flat().sort(compareByTime);
  const notForgotten = dated.filter(({ id }) => !forgotten.has(id));
  const present = notForgotten.filter(({ id }) => !lateIds.has(id));
  return {
    present,
    late: notForgotten.filter(({ id }) => lateIds.has(id)),
    forgotten: dated.filter(({ id }) => forgotten.has(id)),
    forgottenIds: new Set(forgotten.keys()),
    unreadable,
    pinned: new Set([...pinned].filter(([, marker]) => isPinned(marker)).map(([id]) => id)),
    incomplete,
    last: findLastAcceptedHistory([...accepted.values()]),
    usual: estimateBackupInterval(present),
  };
}

/**
 * Returns the snapshots that can never be forgotten: the newest, which the next backup builds on, and the
 * newest verified one.
 *
 * @param present oldest first
 * @param all the ids of all records, including unreadable ones
 */
export async function findAlwaysKept(
  { store }: Pick<Cluster, 'store'>,
  present: readonly SummarizedCandidate[],
  all: readonly string[],
): Promise<Map<string, KeepReason[]>> {
  const byId = new Map(present.map((each) => [each.id, each.summary]));
  const ids = [...byId.keys()].sort();
  const latest = await chooseLatestSnapshot({
    ids,
    read: (id) => Promise.resolve(byId.get(id)),
    now: () => store.storage.now().catch(() => new Date()),
  });
  const always = new Map<string, KeepReason[]>();
  const add = (id: string | undefined, reason: KeepReason): void => {
    if (id !== undefined) always.set(id, [...new Set([...(always.get(id) ?? []), reason])]);
  };
  // Older versions use the last id as the parent of the next backup.
  add(
    all.findLast((id) => !isBackdatedId(id)),
    'newest',
  );
  add(
    ids.findLast((id) => !isBackdatedId(id)),
    'newest',
  );
  add(latest?.id, 'newest');
  add(present.findLast(({ worth }) => worth === 2)?.id, 'newest-proven');
  return always;
}

function findLastAcceptedHistory(markers: readonly Marker[]): Omit<AcceptedHistory, 'upTo'> | undefined {
  const parsed = markers.flatMap(({ arrived, every }) => {
    const at = new Date(String(arrived));
    return Number.isNaN(+at) ? [] : [{ arrived: at, every: typeof every === 'number' ? every : undefined }];
  });
  return parsed.sort((a, b) => +a.arrived - +b.arrived).at(-1);
}

/**
 * Pins a snapshot, so that retention keeps it. An existing pin is replaced.
 *
 * @param until when the pin expires. Default: never
 * @throws `key.needs-keeper`; `snapshot.not-found` if a prune has just deleted it; StorageError
 */
export async function pinSnapshot(
  cluster: Cluster,
  snapshot: string,
  { until, ...options }: { readonly until?: Date | undefined } & PruneWaitOptions = {},
  now = new Date(),
): Promise<void> {
  const fields = until === undefined ? {} : { until: until.toISOString() };
  await replaceMarker(cluster, 'pinned', snapshot, fields, now);
  await confirmSnapshotKept(cluster, snapshot, options);
}

/** @throws StorageError */
export function unpinSnapshot(cluster: Cluster, snapshot: string): Promise<void> {
  return deleteMarker(cluster, 'pinned', snapshot);
}
