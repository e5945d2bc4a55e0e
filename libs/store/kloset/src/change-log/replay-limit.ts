/*
 * Limits how much of the change log a restore replays. The follower adds a base snapshot when the limit is exceeded, and retention keeps
 * enough snapshots to stay within it.
 */
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { type SegmentOutline } from './segment-header-summaries.ts';

const EXTRA_BASE_LABEL = 'etcd-kloset/extra-base';

/** The labels of a snapshot that the follower takes only to shorten the replay. */
export const EXTRA_BASE_LABELS: Readonly<Record<string, string>> = { [EXTRA_BASE_LABEL]: 'true' };

/** How often an extra base snapshot reads the whole database, unless the cluster has an interval of its own. */
export const EXTRA_BASE_FULL_EVERY_MS = 86_400_000;

/** Whether a snapshot, or the request for one, is an extra base snapshot. */
export function isExtraBaseSnapshot({
  labels,
}: {
  readonly labels?: Readonly<Record<string, string>> | undefined;
}): boolean {
  return labels?.[EXTRA_BASE_LABEL] !== undefined;
}

/**
 * A restore replays at most a day of changes. The extra hour allows for daily snapshots that are not exactly
 * 24 hours apart.
 */
export const MAX_REPLAY_MS = 25 * 3_600_000;

/** The lowest replay limit. A replay of this size takes less time than starting the program. */
export const MIN_REPLAY_LIMIT_BYTES = 16 * 1024 * 1024;
/** The maximum size of a replay, as a fraction of its base snapshot's size. */
const MAX_REPLAY_SHARE = 1 / 5;
/** The fixed cost of restoring one row, expressed as the number of bytes that take about as long to restore. */
const ROW_OVERHEAD_BYTES = 500;
/** The compression ratio that is assumed for a segment that does not record its uncompressed size. */
const USUAL_COMPRESSION_RATIO = 6;

/**
 * Estimates the cost of replaying segments, in bytes: the uncompressed size of their rows, plus a fixed overhead per
 * revision.
 */
export function estimateReplayCost(
  segments: readonly (Pick<SegmentOutline, 'after' | 'to' | 'rowBytes'> &
    Partial<Pick<SegmentOutline, 'chunkLocation'>>)[],
): number {
  return segments.reduce(
    (sum, { after, to, chunkLocation, rowBytes = (chunkLocation?.size ?? 0) * USUAL_COMPRESSION_RATIO }) =>
      after === to ? sum : sum + rowBytes + (to - after) * ROW_OVERHEAD_BYTES,
    0,
  );
}

/** Returns the largest result of {@link estimateReplayCost} that is acceptable for a base snapshot. */
export function computeMaxReplayCost(
  { buckets }: { readonly buckets: readonly Pick<SnapshotSummary['buckets'][number], 'rows' | 'bytes'>[] },
  minBytes = MIN_REPLAY_LIMIT_BYTES,
): number {
  const snapshotRestoreCostBytes = buckets.reduce(
    (sum, { rows: rowCount, bytes }) => sum + bytes + rowCount * ROW_OVERHEAD_BYTES,
    0,
  );
  return Math.max(minBytes, snapshotRestoreCostBytes * MAX_REPLAY_SHARE);
}
