/* Resolves `--time now`: the newest write that is stored and intact. Anything newer that is left out gives a warning. */
import {
  getLastRevision,
  getObservationTimeMs,
  readHistory,
  type SnapshotSummary,
  type StoredHistory,
  type Timeline,
} from '@etcd-kloset/kloset';
import { requireUnambiguousName } from '@etcd-kloset/restore';
import { findIntactTimelineEnd, readHistorySinceLatest, type TimelineEnd } from './change-log-state.ts';
import {
  findCurrentTimeline,
  findNewerImport,
  findNewestPiece,
  isImport,
  readRecentHistory,
} from './current-timeline.ts';
import { findKnownDamage } from './known-damage.ts';
import { type NamedSnapshot, type Resolved } from './resolve-restore-point.ts';
import { readSnapshotCatalog } from './restore-point-catalog.ts';

export async function resolveNewestWrite(
  namedSnapshot: NamedSnapshot,
  signal: AbortSignal | undefined,
): Promise<Resolved> {
  const { cluster, summary, isLatest } = namedSnapshot;
  if (!isLatest) {
    const history = await readRecentHistory(
      cluster,
      [summary],
      () => listWithNamedSnapshot(namedSnapshot),
      signal,
    );
    const timeline = history.timelines.find(({ snapshots }) =>
      snapshots.some(({ id }) => id === summary.id),
    )!;
    return toRestorePoint(
      await findIntactTimelineEnd(
        cluster,
        [history, timeline, summary, timeline === findCurrentTimeline(history.timelines)],
        signal,
      ),
      [],
    );
  }
  let history = await readHistorySinceLatest(cluster, summary, signal);
  let timeline = findCurrentTimeline(history.timelines)!;
  const latestSnapshot = timeline.snapshots.at(-1)!;
  if (summary.source === 'cluster') await requireUnambiguousName(namedSnapshot);
  if (latestSnapshot.id !== summary.id || summary.source === 'file')
    await requireUnambiguousName({ cluster, summary: latestSnapshot });
  const file = findNewerImport(history.timelines, timeline);
  if (file !== undefined) {
    const restorePoint = { revision: file.revision, written: new Date(file.time), next: undefined };
    const warning = `the newest stored write is in the imported file ${file.id}. The last backup of the running cluster is ${latestSnapshot.id}`;
    return { snapshot: file.id, revision: undefined, at: restorePoint, warnings: [warning] };
  }

  let base = latestSnapshot;
  if (
    (await findKnownDamage(cluster, [{ ...timeline, snapshots: [latestSnapshot] }], signal)).has(
      latestSnapshot.id,
    )
  ) {
    history = await readHistory(cluster, (await readSnapshotCatalog(cluster)).intact, signal);
    timeline = findCurrentTimeline(history.timelines)!;
    const damagedIds = await findKnownDamage(cluster, [timeline], signal);
    base = timeline.snapshots.findLast(({ id }) => !damagedIds.has(id)) ?? latestSnapshot;
  }
  const end = await findIntactTimelineEnd(cluster, [history, timeline, base, true], signal);
  return toRestorePoint(end, [...listDoubts(history, timeline, latestSnapshot, end)]);
}

/** Returns the intact snapshots together with the named one, which may be forgotten or incomplete. */
export async function listWithNamedSnapshot({
  cluster,
  summary,
}: NamedSnapshot): Promise<readonly SnapshotSummary[]> {
  const { intact: intactSnapshots } = await readSnapshotCatalog(cluster);
  return intactSnapshots.some(({ id }) => id === summary.id)
    ? intactSnapshots
    : [...intactSnapshots, summary].sort((a, b) => (a.id < b.id ? -1 : 1));
}

function* listDoubts(
  { timelines }: StoredHistory,
  timeline: Timeline,
  latest: SnapshotSummary,
  end: TimelineEnd,
): Generator<string> {
  const newestPiece = findNewestPiece(timeline);
  if (end.revision < getLastRevision(latest))
    yield `snapshot ${latest.id} has newer writes, but an object that it needs is missing or corrupt`;
  else if (end.revision > getLastRevision(newestPiece))
    yield `etcd was last seen at revision ${getLastRevision(newestPiece)}. The later revisions up to ${end.revision} may have been undone since`;
  const file = timelines.findLast(isImport)?.snapshots[0];
  if (
    file !== undefined &&
    !isImport(timeline) &&
    getObservationTimeMs(file) > getObservationTimeMs(newestPiece) &&
    getLastRevision(file) !== end.revision
  )
    yield `the imported file ${file.id} has a later time, but nothing shows that it has newer writes. Name it to restore it`;
}

function toRestorePoint(
  { base, revision, time, unusable }: TimelineEnd,
  doubts: readonly string[],
): Resolved {
  const unusableChangeWarnings =
    unusable === undefined
      ? []
      : [`newer changes are stored, but cannot be restored from snapshot ${base.id}: ${unusable}`];
  return {
    snapshot: base.id,
    revision: revision > getLastRevision(base) ? revision : undefined,
    at: { revision, written: time, next: undefined },
    warnings: [...unusableChangeWarnings, ...doubts],
  };
}
