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
  const revisionLocationsPerCluster = catalogs.map(({ ranges }) => findRevisionInTimelines(ranges, revision));
  if (revisionLocationsPerCluster.flat().length === 0)
    throw revisionNotFoundError(
      catalogs.flatMap(({ ranges }) => ranges),
      revision,
    );
  if (revisionLocationsPerCluster.some(({ length }) => length > 1))
    report.warn(
      `revision ${revision} exists in several timelines, because the cluster was rolled back: choose by the time`,
    );
  const restorePointDocuments = revisionLocationsPerCluster.flat().map(({ base: baseSnapshot, range }) => ({
    cluster: baseSnapshot.cluster,
    snapshot: baseSnapshot.id,
    time: baseSnapshot.time,
    ...getRevisionRange(baseSnapshot),
    timeline: range.timeline.number,
    currentTimeline: range.isCurrentTimeline,
    isFollowed: revision > getRevisionRange(baseSnapshot).to,
    command: buildRestoreCommand(baseSnapshot, ['--revision', String(revision)], invocation),
  }));
  report.answer(restorePointDocuments, () =>
    restorePointDocuments
      .map(
        ({
          cluster,
          snapshot,
          time,
          from,
          to,
          timeline,
          currentTimeline: isCurrentTimeline,
          isFollowed: isFromChangeLog,
          command,
        }) =>
          [
            `revision ${formatCount(revision)} of ${cluster}`,
            formatFields([
              ['timeline', formatTimeline(timeline, isCurrentTimeline)],
              ['snapshot', `${snapshot} of ${formatTime(time)}`],
              [
                'holds',
                `${formatRange({ from, to })}${isFromChangeLog ? '; later revisions come from the change log' : ''}`,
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
  const nearestPointTexts = [
    ...(rangeBefore === undefined
      ? []
      : [describeNearestPoint(rangeBefore.to, rangeBefore.snapshots.at(-1)!)]),
    ...(rangeAfter === undefined ? [] : [describeNearestPoint(rangeAfter.from, rangeAfter.snapshots[0]!)]),
  ];
  return new CliError('moment.none', `no snapshot holds revision ${revision}`, {
    advice:
      nearestPointTexts.length === 0
        ? 'Run `etcd-kloset snapshots` to list the snapshots.'
        : `The nearest restorable revisions: ${nearestPointTexts.join(' and ')}.`,
  });
}

/** Prints, for each cluster, the restore points around a time. */
export function printTimeLookup(
  catalogs: readonly RestorePointCatalog[],
  requestedTime: Date,
  invocation: RestorePointsInvocation,
): void {
  const pointsAroundTime = catalogs.map((catalog) =>
    findRestorePointsAroundTime(catalog, requestedTime, invocation),
  );
  invocation.report.answer(pointsAroundTime, () =>
    pointsAroundTime.map(formatRestorePointsAroundTime).join('\n\n'),
  );
}

function findRestorePointsAroundTime(
  { intactSnapshots, ranges }: RestorePointCatalog,
  requestedTime: Date,
  invocation: RestorePointsInvocation,
) {
  const snapshotBefore = intactSnapshots.findLast(({ time }) => Date.parse(time) <= requestedTime.getTime());
  const snapshotAfter = intactSnapshots.find(({ time }) => Date.parse(time) > requestedTime.getTime());
  const timelineRanges = ranges.filter(({ timeline }) =>
    timeline.snapshots.some((each) => each === snapshotBefore),
  );
  const revisionAtTime =
    timelineRanges[0] && Date.parse(snapshotBefore!.time) < requestedTime.getTime()
      ? findRevisionAtTime(timelineRanges[0].timeline, requestedTime)
      : undefined;
  const baseSnapshot = revisionAtTime && chooseBaseSnapshot(timelineRanges, revisionAtTime.revision);
  const areSnapshotsOnSameTimeline =
    timelineRanges[0]?.timeline.snapshots.some((each) => each === snapshotAfter) === true;
  return {
    cluster: intactSnapshots[0]!.cluster,
    at: requestedTime.toISOString(),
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
              isKubernetesSnapshot(snapshotAfter)
                ? ['--time', requestedTime.toISOString()]
                : ['--revision', 'N'],
              invocation,
            ),
          },
  };
}

function formatRestorePointsAroundTime({
  cluster,
  at: requestedTime,
  before: snapshotBefore,
  followed: changeLogPoint,
  after: snapshotAfter,
}: ReturnType<typeof findRestorePointsAroundTime>): string {
  const uncertaintyNote =
    changeLogPoint?.uncertainUpTo === null || changeLogPoint === null
      ? ''
      : `; revisions up to ${formatCount(changeLogPoint.uncertainUpTo)} may also be from before that time`;
  return [
    `${cluster} at ${formatTime(requestedTime)}`,
    formatFields([
      [
        'snapshot before',
        snapshotBefore === null
          ? 'none'
          : `${snapshotBefore.snapshot} of ${formatTime(snapshotBefore.time)}, revision ${formatCount(snapshotBefore.revision)}\n${snapshotBefore.command}`,
      ],
      [
        'change log',
        changeLogPoint === null
          ? undefined
          : `revision ${formatCount(changeLogPoint.revision)}, written ${formatTime(changeLogPoint.written)}${uncertaintyNote}\n${changeLogPoint.command}`,
      ],
      [
        'snapshot after',
        snapshotAfter === null
          ? 'none. If the time was only minutes ago, run `etcd-kloset backup` now:\nit stores every revision that etcd has not compacted yet'
          : `${snapshotAfter.snapshot} of ${formatTime(snapshotAfter.time)} holds ${formatRange(snapshotAfter)}\n${snapshotAfter.command}\n` +
            `For an exact restore, use --revision with the revision before the mistake. \`${PROGRAM} get ${snapshotAfter.snapshot} KEY --all-versions\` lists the revisions of a key,\n` +
            `and \`${PROGRAM} diff ${snapshotAfter.snapshot}@${snapshotAfter.from} ${snapshotAfter.snapshot}\` shows what changed`,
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
    ...[...buildStoreArguments(options.store, options.asOf), '--cluster', cluster],
    ...(ownerKeyArguments.length === 0 && options.api === undefined
      ? ['--key-file', 'FILE']
      : ownerKeyArguments),
    ...['--output', 'snapshot.db'],
  ]);
}
