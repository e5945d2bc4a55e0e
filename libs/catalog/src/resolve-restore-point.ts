/*
 * Turns what a user asked for (a snapshot, a revision, a time or the newest stored write) into a base snapshot and a revision.
 *
 * Invariants:
 * - The revision and the base snapshot always come from the same timeline.
 * - `latest` is refused while the cluster's name is ambiguous.
 * - Everything that the user must know is returned with the result, or thrown as a refusal.
 */
import {
  type Cluster,
  findSnapshot,
  type KeyRing,
  readSummary,
  readTimelines,
  requireCluster,
  KlosetStoreError,
  type SnapshotSummary,
  type Store,
  type Timeline,
} from '@etcd-kloset/kloset';
import { PipelineError } from '@etcd-kloset/pipeline';
import { openSnapshot, requireUnambiguousName } from '@etcd-kloset/restore';
import {
  locateRevision,
  readRestorePoints,
  readSnapshotCatalog,
  type RevisionLocation,
} from './restore-point-catalog.ts';
import { findNewestWriteAfterSnapshot, readChangeLogState } from './change-log-state.ts';
import { readLeaseRenewals } from './kubernetes-lease-renewal-times.ts';
import { chooseBaseSnapshot, listRestoreRanges, rangeEndTime } from './restore-ranges.ts';
import { findRevisionAtTime, type RevisionAtTime } from './revision-at-time.ts';

/** A point in time, or `now` for the newest stored write. */
export type TargetTime = Date | 'now';

export interface RestorePointRequest {
  /** `latest`, a snapshot id, or a prefix of one. With `latest`, an older snapshot may become the base. */
  readonly reference: string;
  readonly cluster: string | undefined;
  /** At most one of `revision` and `time` is set. */
  readonly revision?: number | undefined;
  readonly time?: TargetTime | undefined;
}

export interface RestorePoint {
  readonly cluster: Cluster;
  /** The id of the base snapshot. */
  readonly snapshot: string;
  /** Undefined for the snapshot's own revision. */
  readonly revision: number | undefined;
  /** Set if a time was requested. */
  readonly at: RevisionAtTime | undefined;
  readonly warnings: readonly string[];
}

type Opened = { readonly store: Store; readonly ring: KeyRing };
type Resolved = Omit<RestorePoint, 'cluster'>;

/** Like `findSnapshot`, but for an unknown cluster the error lists the names that exist. */
export async function findNamedSnapshot(
  ...[store, ring, reference, cluster]: Parameters<typeof findSnapshot>
): ReturnType<typeof findSnapshot> {
  try {
    return await findSnapshot(store, ring, reference, cluster);
  } catch (error) {
    if (error instanceof KlosetStoreError && error.code === 'snapshot.none')
      await requireCluster(store, ring, cluster);
    throw error;
  }
}

/** @throws PipelineError `moment.*`; KlosetStoreError `snapshot.*`; StorageError; the signal's reason */
export async function resolveRestorePoint(
  opened: Opened,
  request: RestorePointRequest,
  signal?: AbortSignal,
): Promise<RestorePoint> {
  const { reference, revision, time } = request;
  const { cluster, id, doubt, content } = await findNamedSnapshot(
    opened.store,
    opened.ring,
    reference,
    request.cluster,
  );
  const summary = content?.summary ?? (await readSummary(cluster, id));
  const isLatest = reference === 'latest';
  if (isLatest) await requireUnambiguousName({ cluster, summary });
  const named = { cluster, summary, isLatest };
  const resolved: Resolved =
    time === 'now'
      ? await resolveNewestWrite(named, signal)
      : time !== undefined
        ? await resolveTime(named, time, signal)
        : revision !== undefined && isLatest
          ? await resolveRevision(named, revision, signal)
          : { snapshot: id, revision, at: undefined, warnings: [] };
  return { ...resolved, cluster, warnings: [...(doubt === undefined ? [] : [doubt]), ...resolved.warnings] };
}

interface Named {
  readonly cluster: Cluster;
  readonly summary: SnapshotSummary;
  readonly isLatest: boolean;
}

async function resolveNewestWrite(named: Named, signal: AbortSignal | undefined): Promise<Resolved> {
  const { cluster, summary } = named;
  const { revision, time, unusable } = await readChangeLogState(cluster, summary, signal);
  const warnings =
    unusable === undefined
      ? []
      : [`newer changes are stored, but cannot be restored from snapshot ${summary.id}: ${unusable}`];
  const at = { revision, written: time, next: undefined };
  return {
    snapshot: summary.id,
    revision: revision > Math.max(1, summary.revision) ? revision : undefined,
    at,
    warnings,
  };
}

async function resolveRevision(
  { cluster, summary }: Named,
  revision: number,
  signal: AbortSignal | undefined,
): Promise<Resolved> {
  const { ranges } = await readRestorePoints(cluster, signal);
  const found = locateRevision(ranges, revision);
  const current = found.find(({ range }) => range.isCurrentTimeline);
  const others = found.filter((each) => each !== current);
  const formatTimelineChoices = (locations: readonly RevisionLocation[]): string =>
    locations
      .map(
        ({ range, base }) =>
          `${base.id} (timeline ${range.timeline.number}, which ends at ${rangeEndTime(range)})`,
      )
      .join(' or ');
  // A higher number on an older snapshot means that times and rollbacks contradict each other.
  const isCertain = !others.some(
    ({ base }) =>
      base.etcd.clusterId === summary.etcd.clusterId &&
      (base.etcd.timeline ?? 0) > (summary.etcd.timeline ?? Infinity),
  );
  if (others.length > 0 && (current === undefined || !isCertain)) {
    throw new PipelineError(
      'moment.ambiguous',
      current === undefined
        ? `revision ${revision} cannot be restored in the current timeline; it exists only in the history before a rollback`
        : `revision ${revision} exists in several timelines, and it is not certain which one is current`,
      {
        advice: `Name the snapshot instead of latest: ${formatTimelineChoices(found)}.`,
        context: { revision, snapshots: found.map(({ base }) => base.id).join(' ') },
      },
    );
  }
  const warnings =
    others.length === 0
      ? []
      : [
          `revision ${revision} is taken from the current timeline. For the data from before the rollback, name snapshot ${formatTimelineChoices(others)}`,
        ];
  // If no range has the revision, opening the nearest snapshot explains which revisions are missing.
  const nearest = ranges
    .filter((range) => range.isCurrentTimeline)
    .flatMap((range) => range.snapshots)
    .findLast((each) => each.revision < revision);
  return { snapshot: (current?.base ?? nearest ?? summary).id, revision, at: undefined, warnings };
}

async function resolveTime(
  { cluster, summary, isLatest }: Named,
  time: Date,
  signal: AbortSignal | undefined,
): Promise<Resolved> {
  const { intact } = await readSnapshotCatalog(cluster);
  const all = intact.some(({ id }) => id === summary.id)
    ? intact
    : [...intact, summary].sort((a, b) => (a.id < b.id ? -1 : 1));
  const isAfterRequestedTime = (each: SnapshotSummary): boolean =>
    Date.parse(each.time) + (each.clockOffsetMs ?? 0) > time.getTime();
  const before = all.findLast((each) => !isAfterRequestedTime(each));
  const after = all.find(isAfterRequestedTime);
  const named = all.find(({ id }) => id === summary.id)!;
  const first = Math.min(
    ...[before ?? after, named].map((each) => (each === undefined ? Infinity : all.indexOf(each))),
  );
  const timelines = await readTimelines(cluster, all.slice(first), signal);
  const findTimelineWithSnapshot = (snapshot: SnapshotSummary | undefined): Timeline | undefined =>
    timelines.find(({ snapshots }) => snapshots.some((each) => each === snapshot));

  for (const timeline of new Set(
    (isLatest ? [before, after] : [named]).flatMap((each) => findTimelineWithSnapshot(each) ?? []),
  )) {
    const at = findRevisionAtTime(timeline, time);
    const base = at && (isLatest ? chooseBaseSnapshot(listRestoreRanges(timeline), at.revision) : named);
    if (at !== undefined && base !== undefined)
      return { snapshot: base.id, revision: at.revision, at, warnings: uncertaintyWarnings(at, time) };
  }

  const holder = isLatest ? after : Date.parse(named.time) >= time.getTime() ? named : undefined;
  const previous = isLatest ? before : holder === undefined ? named : undefined;
  const alternative = previous && (await describeLastRestorePointBefore(cluster, previous, time, signal));
  if (holder === undefined) throw nothingStoredSinceError(named, isLatest, time, alternative);
  const at = await resolveTimeByLeaseRenewals(cluster, holder, time, alternative, signal);
  return { snapshot: holder.id, revision: at.revision, at, warnings: [] };
}

function uncertaintyWarnings({ revision, uncertainUpTo }: RevisionAtTime, time: Date): string[] {
  if (uncertainUpTo === undefined) return [];
  return [
    `the write times around ${time.toISOString()} are uncertain: the cluster was between revisions ${revision} and ${uncertainUpTo} then. ` +
      `Revision ${revision} is used, because it includes no later write`,
  ];
}

/** Names the last state that is known to be from before the time. */
async function describeLastRestorePointBefore(
  cluster: Cluster,
  previous: SnapshotSummary,
  time: Date,
  signal: AbortSignal | undefined,
): Promise<string> {
  const newer = await findNewestWriteAfterSnapshot({ cluster, summary: previous }, signal);
  if (newer === undefined || newer.time > time)
    return `The last snapshot before that time is ${previous.id} of ${previous.time}: name it instead, without a time.`;
  return (
    `The change log ends with revision ${newer.revision}, written ${newer.time.toISOString()}. Later writes up to the requested time may be missing. ` +
    `Snapshot ${previous.id} with --time now restores that state.`
  );
}

function nothingStoredSinceError(
  named: SnapshotSummary,
  isLatest: boolean,
  time: Date,
  alternative = '',
): PipelineError {
  const advice =
    `${alternative} If the cluster still runs, \`etcd-kloset backup\` stores every revision that etcd has not compacted yet.`.trim();
  const context = { snapshot: named.id, time: time.toISOString() };
  return isLatest
    ? new PipelineError('moment.none', `no snapshot or change was stored since ${time.toISOString()}`, {
        advice,
        context,
      })
    : new PipelineError(
        'moment.ahead',
        `snapshot ${named.id} was taken before that time, at ${named.time}, and the change log does not cover the time`,
        { advice, context },
      );
}

async function resolveTimeByLeaseRenewals(
  cluster: Cluster,
  { id, cluster: name }: SnapshotSummary,
  time: Date,
  alternative: string | undefined,
  signal: AbortSignal | undefined,
): Promise<RevisionAtTime> {
  const context = { snapshot: id, time: time.toISOString() };
  const renewals = await readLeaseRenewals(await openSnapshot(cluster.store, cluster.ring, id, name), signal);
  const [first] = renewals;
  if (first === undefined) {
    throw new PipelineError(
      'moment.no-times',
      `the change log does not cover that time, and snapshot ${id} holds no write times`,
      {
        advice:
          `Without continuous backup, times come from the Lease objects of Kubernetes. Use --revision N: \`etcd-kloset get KEY --all-versions\` lists the revisions of a key. ${alternative ?? ''}`.trim(),
        context,
      },
    );
  }
  const firstLater = renewals.findIndex(({ at }) => at > time);
  if (firstLater === 0) {
    const from = first.at.toISOString();
    throw new PipelineError(
      'moment.compacted',
      `snapshot ${id} holds nothing that old: etcd had compacted everything before ${from}`,
      {
        advice:
          alternative ??
          `Run \`etcd-kloset restore-points --at ${time.toISOString()}\` to see what exists for ${name}.`,
        context: { ...context, from },
      },
    );
  }
  const { revision, at } = renewals.at(firstLater === -1 ? -1 : firstLater - 1)!;
  return { revision, written: at, next: renewals[firstLater]?.at };
}
