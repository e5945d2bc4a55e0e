/* Resolves `--time now`: the newest write that is stored and intact. Anything newer that is left out gives a warning. */
import {
  lastRevisionOf,
  observedAtMs,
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
  const latest = timeline.snapshots.at(-1)!;
  if (summary.source === 'cluster') await requireUnambiguousName(namedSnapshot);
  if (latest.id !== summary.id || summary.source === 'file')
    await requireUnambiguousName({ cluster, summary: latest });
  const file = findNewerImport(history.timelines, timeline);
  if (file !== undefined) {
    const at = { revision: file.revision, written: new Date(file.time), next: undefined };
    const warning = `the newest stored write is in the imported file ${file.id}. The last backup of the running cluster is ${latest.id}`;
    return { snapshot: file.id, revision: undefined, at, warnings: [warning] };
  }

  let base = latest;
  if ((await findKnownDamage(cluster, [{ ...timeline, snapshots: [latest] }], signal)).has(latest.id)) {
    history = await readHistory(cluster, (await readSnapshotCatalog(cluster)).intact, signal);
    timeline = findCurrentTimeline(history.timelines)!;
    const damaged = await findKnownDamage(cluster, [timeline], signal);
    base = timeline.snapshots.findLast(({ id }) => !damaged.has(id)) ?? latest;
  }
  const end = await findIntactTimelineEnd(cluster, [history, timeline, base, true], signal);
  return toRestorePoint(end, [...listDoubts(history, timeline, latest, end)]);
}

/** Returns the intact snapshots together with the named one, which may be forgotten or incomplete. */
export async function listWithNamedSnapshot({
  cluster,
  summary,
}: NamedSnapshot): Promise<readonly SnapshotSummary[]> {
  const { intact } = await readSnapshotCatalog(cluster);
  return intact.some(({ id }) => id === summary.id)
    ? intact
    : [...intact, summary].sort((a, b) => (a.id < b.id ? -1 : 1));
}

function* listDoubts(
  { timelines }: StoredHistory,
  timeline: Timeline,
  latest: SnapshotSummary,
  end: TimelineEnd,
): Generator<string> {
  const newest = findNewestPiece(timeline);
  if (end.revision < lastRevisionOf(latest))
    yield `snapshot ${latest.id} has newer writes, but an object that it needs is missing or corrupt`;
  else if (end.revision > lastRevisionOf(newest))
    yield `etcd was last seen at revision ${lastRevisionOf(newest)}. The later revisions up to ${end.revision} may have been undone since`;
  const file = timelines.findLast(isImport)?.snapshots[0];
  if (
    file !== undefined &&
    !isImport(timeline) &&
    observedAtMs(file) > observedAtMs(newest) &&
    lastRevisionOf(file) !== end.revision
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
    revision: revision > lastRevisionOf(base) ? revision : undefined,
    at: { revision, written: time, next: undefined },
    warnings: [...unusableChangeWarnings, ...doubts],
  };
}
