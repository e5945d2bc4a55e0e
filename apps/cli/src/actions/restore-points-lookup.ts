import {
  findRevisionInTimelines,
  type RestorePointCatalog,
  type RestorePoints,
  chooseBaseSnapshot,
  findRevisionAtTime,
} from '@etcd-kloset/catalog';
import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { isKubernetesSnapshot } from '@etcd-kloset/snapshot-io';
import { type RevisionRange, getRevisionRange } from '@etcd-kloset/restore';
import { CliError } from '../cli-error.ts';
import { type Invocation } from '../commands/command.ts';
import { type restorePointsOptions } from '../commands/restore-points.ts';
import { formatCount, formatTime } from '../output/format.ts';
import { formatShellCommand } from '../output/shell-command.ts';
import { formatFields } from '../output/table.ts';
import { buildOwnerKeyArguments, buildStoreArguments } from '../store/open-keys-from-options.ts';
import { PROGRAM } from '../version.ts';

export type RestorePointsInvocation = Invocation<typeof restorePointsOptions>;

/**
 * Prints the restore commands for a revision: one for each timeline that has it.
 *
 * @throws CliError `moment.none`
 */
export function printRevisionLookup(
  catalogs: readonly RestorePointCatalog[],
  revision: number,
  invocation: RestorePointsInvocation,
): void {
  const { report } = invocation;
  const locations = catalogs.map(({ ranges }) => findRevisionInTimelines(ranges, revision));
  if (locations.flat().length === 0)
    throw revisionNotFoundError(
      catalogs.flatMap(({ ranges }) => ranges),
      revision,
    );
  if (locations.some(({ length }) => length > 1))
    report.warn(
      `revision ${revision} exists in several timelines, because the cluster was rolled back: choose by the time`,
    );
  const matches = locations.flat().map(({ base, range }) => ({
    cluster: base.cluster,
    snapshot: base.id,
    time: base.time,
    ...getRevisionRange(base),
    timeline: range.timeline.number,
    currentTimeline: range.isCurrentTimeline,
    isFollowed: revision > getRevisionRange(base).to,
    command: buildRestoreCommand(base, ['--revision', String(revision)], invocation),
  }));
  report.answer(matches, () =>
    matches
      .map(({ cluster, snapshot, time, from, to, timeline, currentTimeline, isFollowed, command }) =>
        [
          `revision ${formatCount(revision)} of ${cluster}`,
          formatFields([
            ['timeline', formatTimeline(timeline, currentTimeline)],
            ['snapshot', `${snapshot} of ${formatTime(time)}`],
            [
              'holds',
              `${formatRange({ from, to })}${isFollowed ? '; later revisions come from the change log' : ''}`,
            ],
            ['restore', command],
          ]),
        ].join('\n'),
      )
      .join('\n\n'),
  );
}

export function formatTimeline(number: number, isCurrent: boolean): string {
  return isCurrent ? `${number} (current)` : String(number);
}

function revisionNotFoundError(ranges: readonly RestorePoints[], revision: number): CliError {
  const rangeBefore = ranges.filter(({ to }) => to < revision).sort((a, b) => b.to - a.to)[0];
  const rangeAfter = ranges.filter(({ from }) => from > revision).sort((a, b) => a.from - b.from)[0];
  const describeNearestPoint = (nearest: number, { id, cluster }: SnapshotSummary): string =>
    `${nearest} (snapshot ${id} of ${cluster})`;
  const nearestPoints = [
    ...(rangeBefore === undefined
      ? []
      : [describeNearestPoint(rangeBefore.to, rangeBefore.snapshots.at(-1)!)]),
    ...(rangeAfter === undefined ? [] : [describeNearestPoint(rangeAfter.from, rangeAfter.snapshots[0]!)]),
  ];
  return new CliError('moment.none', `no snapshot holds revision ${revision}`, {
    advice:
      nearestPoints.length === 0
        ? 'Run `etcd-kloset snapshots` to list the snapshots.'
        : `The nearest restorable revisions: ${nearestPoints.join(' and ')}.`,
  });
}

/** Prints, for each cluster, the restore points around a time. */
export function printTimeLookup(
  catalogs: readonly RestorePointCatalog[],
  at: Date,
  invocation: RestorePointsInvocation,
): void {
  const pointsAroundTime = catalogs.map((catalog) => findRestorePointsAroundTime(catalog, at, invocation));
  invocation.report.answer(pointsAroundTime, () =>
    pointsAroundTime.map(formatRestorePointsAroundTime).join('\n\n'),
  );
}

function findRestorePointsAroundTime(
  { intact: intactSnapshots, ranges }: RestorePointCatalog,
  at: Date,
  invocation: RestorePointsInvocation,
) {
  const snapshotBefore = intactSnapshots.findLast(({ time }) => Date.parse(time) <= at.getTime());
  const snapshotAfter = intactSnapshots.find(({ time }) => Date.parse(time) > at.getTime());
  const timelineRanges = ranges.filter(({ timeline }) =>
    timeline.snapshots.some((each) => each === snapshotBefore),
  );
  const revisionAtTime =
    timelineRanges[0] && Date.parse(snapshotBefore!.time) < at.getTime()
      ? findRevisionAtTime(timelineRanges[0].timeline, at)
      : undefined;
  const baseSnapshot = revisionAtTime && chooseBaseSnapshot(timelineRanges, revisionAtTime.revision);
  const areSnapshotsOnSameTimeline =
    timelineRanges[0]?.timeline.snapshots.some((each) => each === snapshotAfter) === true;
  return {
    cluster: intactSnapshots[0]!.cluster,
    at: at.toISOString(),
    before:
      snapshotBefore === undefined
        ? null
        : {
            snapshot: snapshotBefore.id,
            time: snapshotBefore.time,
            revision: snapshotBefore.revision,
            command: buildRestoreCommand(snapshotBefore, [], invocation),
          },
    followed:
      revisionAtTime === undefined || baseSnapshot === undefined
        ? null
        : {
            revision: revisionAtTime.revision,
            written: revisionAtTime.written.toISOString(),
            uncertainUpTo: revisionAtTime.uncertainUpTo ?? null,
            command: buildRestoreCommand(
              baseSnapshot,
              ['--revision', String(revisionAtTime.revision)],
              invocation,
            ),
          },
    after:
      snapshotAfter === undefined
        ? null
        : {
            snapshot: snapshotAfter.id,
            time: snapshotAfter.time,
            from: Math.max(
              getRevisionRange(snapshotAfter).from,
              areSnapshotsOnSameTimeline ? snapshotBefore!.revision : 0,
            ),
            to: getRevisionRange(snapshotAfter).to,
            // Without a change log, `--time` works only for Kubernetes, whose Lease objects show when a revision was written.
            command: buildRestoreCommand(
              snapshotAfter,
              isKubernetesSnapshot(snapshotAfter) ? ['--time', at.toISOString()] : ['--revision', 'N'],
              invocation,
            ),
          },
  };
}

function formatRestorePointsAroundTime({
  cluster,
  at,
  before,
  followed: changeLogPoint,
  after,
}: ReturnType<typeof findRestorePointsAroundTime>): string {
  const uncertaintyNote =
    changeLogPoint?.uncertainUpTo === null || changeLogPoint === null
      ? ''
      : `; revisions up to ${formatCount(changeLogPoint.uncertainUpTo)} may also be from before that time`;
  return [
    `${cluster} at ${formatTime(at)}`,
    formatFields([
      [
        'snapshot before',
        before === null
          ? 'none'
          : `${before.snapshot} of ${formatTime(before.time)}, revision ${formatCount(before.revision)}\n${before.command}`,
      ],
      [
        'change log',
        changeLogPoint === null
          ? undefined
          : `revision ${formatCount(changeLogPoint.revision)}, written ${formatTime(changeLogPoint.written)}${uncertaintyNote}\n${changeLogPoint.command}`,
      ],
      [
        'snapshot after',
        after === null
          ? 'none. If the time was only minutes ago, run `etcd-kloset backup` now:\nit stores every revision that etcd has not compacted yet'
          : `${after.snapshot} of ${formatTime(after.time)} holds ${formatRange(after)}\n${after.command}\n` +
            `For an exact restore, use --revision with the revision before the mistake. \`${PROGRAM} get ${after.snapshot} KEY --all-versions\` lists the revisions of a key,\n` +
            `and \`${PROGRAM} diff ${after.snapshot}@${after.from} ${after.snapshot}\` shows what changed`,
      ],
    ]),
  ].join('\n');
}

function formatRange({ from, to }: RevisionRange): string {
  return from === to
    ? `only revision ${formatCount(to)}`
    : `revisions ${formatCount(from)} to ${formatCount(to)}`;
}

/**
 * A restore needs the owner key. If the user listed the restore points with another key, the command gets the
 * placeholder `--key-file FILE`.
 */
function buildRestoreCommand(
  { id, cluster }: SnapshotSummary,
  restorePointArguments: readonly string[],
  { options, arguments: prefixArguments }: RestorePointsInvocation,
): string {
  const ownerKeyArguments = buildOwnerKeyArguments(options);
  return formatShellCommand([
    ...[
      PROGRAM,
      'restore',
      id,
      ...prefixArguments,
      ...(options.prefix === true ? ['--prefix'] : []),
      ...restorePointArguments,
    ],
    ...[...buildStoreArguments(options.store), '--cluster', cluster],
    ...(ownerKeyArguments.length === 0 ? ['--key-file', 'FILE'] : ownerKeyArguments),
    ...['--output', 'snapshot.db'],
  ]);
}
