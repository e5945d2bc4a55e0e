import { describeDisagreement } from '@etcd-kloset/change-log';
import {
  type Cluster,
  planReplay,
  readSegmentOutlines,
  readSegmentsAfter,
  type SegmentOutline,
  selectSegmentsAfter,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { lastWriteTime } from './restore-ranges.ts';

/** The last write that can be restored from a snapshot and the change log after it. */
export interface NewestWrite {
  readonly revision: number;
  readonly time: Date;
}

/** What a restore can reach from the latest snapshot. */
export interface ChangeLogState extends NewestWrite {
  /** Why stored changes cannot be restored. */
  readonly unusable: string | undefined;
  /** Set if the etcd members gave different hashes. */
  readonly disagreement: string | undefined;
}

/**
 * Returns the newest stored write after a snapshot, or undefined if the change log holds none.
 *
 * @throws StorageError; the signal's reason
 */
export async function findNewestWriteAfterSnapshot(
  { cluster, summary }: { readonly cluster: Cluster; readonly summary: SnapshotSummary },
  signal?: AbortSignal,
): Promise<NewestWrite | undefined> {
  const { segments, reached } = planReplay(
    summary,
    Infinity,
    await readSegmentsAfter(cluster, summary, signal),
  );
  return segments.length === 0 ? undefined : { revision: reached, time: lastWriteTime(segments.at(-1)!) };
}

/** @throws StorageError */
export async function readChangeLogState(
  cluster: Cluster,
  latest: SnapshotSummary,
  signal?: AbortSignal,
): Promise<ChangeLogState> {
  const all = await readSegmentOutlines(cluster, new Date(latest.time), signal);
  const own = await selectSegmentsAfter(cluster, latest, all, signal);
  const { segments, reached, gapEnd, retractedBy } = planReplay(latest, Infinity, own);
  const last = segments.at(-1) ?? own.findLast(({ to, missed }) => to === reached && missed === undefined);
  const hasNoBase = (segment: SegmentOutline): boolean =>
    segment.timeline !== undefined &&
    segment.timeline > (latest.etcd.timeline ?? Infinity) &&
    segment.receivedMs > Date.parse(latest.time);
  const unusable =
    retractedBy !== undefined
      ? `the change log after revision ${reached} differs from etcd's data`
      : gapEnd !== Infinity
        ? `the change log has a gap after revision ${reached}, and no snapshot follows it`
        : all.some(hasNoBase)
          ? 'the newest changes belong to a timeline that has no snapshot'
          : undefined;
  return {
    revision: reached,
    time: last === undefined ? new Date(latest.time) : lastWriteTime(last),
    unusable,
    disagreement: describeDisagreement(
      own.flatMap(({ hashes = [] }) => hashes).filter(({ revision }) => revision > latest.revision),
    ),
  };
}
