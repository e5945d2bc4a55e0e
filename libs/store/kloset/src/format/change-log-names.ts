/*
 * The ids of recent segments, roll-ups and header indexes. An object's id is its name below the cluster's change-log prefix.
 *
 * The folders `0-recent/` and `0-index/` sort before every timestamp, so a listing of the ordinary segments skips them
 * without any cost.
 */
import {
  newTimestampedId,
  getSegmentId,
  getIdSuffix,
  parseIdTime,
  getIdMillisecondPrefix,
} from './object-names.ts';

export const RECENT_FOLDER = '0-recent/';
export const INDEX_FOLDER = '0-index/';
/** A listing bound that sorts after the folders `0-recent/` and `0-index/`, and before all other ids. */
export const BEFORE_ORDINARY_IDS = '0-z';

/**
 * The maximum duration of a series (a folder of recent segments). Each of its segments is dated less than this long
 * after the timestamp in the series id.
 */
export const SERIES_MS = 3_600_000;
export const MAX_BATCHES = 10_000;

/** A batch is the recent segments that one roll-up replaces. A series is a folder with consecutive batches of one follower. */
export interface Batch {
  /** A timestamped id. */
  readonly series: string;
  readonly number: number;
}

export function isRecentSegmentId(id: string): boolean {
  return id.startsWith(RECENT_FOLDER);
}

/**
 * The suffix of a retraction's id starts with these digits, so readers recognize it in a listing and no header index
 * can hide it. Retractions from earlier releases have ordinary ids.
 */
const RETRACTION_DIGITS = 'ffff';

export function newRetractionId(now: Date): string {
  const id = newTimestampedId(now);
  return getIdMillisecondPrefix(id) + RETRACTION_DIGITS + getIdSuffix(id).slice(RETRACTION_DIGITS.length);
}

/** Whether an id looks like the id of a retraction. One in 65,536 other segment ids matches by chance. */
export function isRetractionId(id: string): boolean {
  return getIdSuffix(id).startsWith(RETRACTION_DIGITS);
}

export function isIndexId(id: string): boolean {
  return id.startsWith(INDEX_FOLDER);
}

export function seriesPrefix(seriesId: string): string {
  return `${RECENT_FOLDER}${seriesId}/`;
}

export function batchPrefix({ series: seriesId, number: batchNumber }: Batch): string {
  return `${seriesPrefix(seriesId)}${String(batchNumber).padStart(4, '0')}-`;
}

export function parseBatchFromRecentId(recentId: string): Batch {
  const [, seriesId, fileName] = recentId.split('/');
  return { series: seriesId!, number: Number(fileName!.slice(0, 4)) };
}

/** An odd number near 2^32 divided by the golden ratio. It spreads suffixes evenly, as a partial check requires. */
const SUFFIX_STEP = 0x9e3779b9;

/**
 * Derives the suffix of a roll-up's id from its series and batch number. A listing therefore shows which batches have a roll-up.
 *
 * @param isLastInSeries whether the series has no later batch
 */
function rollUpSuffix({ series: seriesId, number: batchNumber }: Batch, isLastInSeries: boolean): string {
  const suffix =
    Number.parseInt(getIdSuffix(seriesId), 16) + (2 * batchNumber + (isLastInSeries ? 2 : 1)) * SUFFIX_STEP;
  return (suffix % 2 ** 32).toString(16).padStart(8, '0');
}

/** @param recentSegmentId the id of the recent segment whose time the roll-up gets */
export function rollUpId(recentSegmentId: string, isLastInSeries: boolean): string {
  return (
    getIdMillisecondPrefix(getSegmentId(recentSegmentId)) +
    rollUpSuffix(parseBatchFromRecentId(recentSegmentId), isLastInSeries)
  );
}

/** Returns a function that finds the roll-up of a batch among segments. */
export function createRollUpLookup<Segment extends { readonly id: string }>(
  segments: readonly Segment[],
): (batch: Batch) => { readonly rollUp: Segment; readonly isLast: boolean } | undefined {
  const segmentsBySuffix = Map.groupBy(segments, ({ id }) => getIdSuffix(id));
  return (batch) => {
    for (const isLastInSeries of [false, true]) {
      const rollUp = segmentsBySuffix
        .get(rollUpSuffix(batch, isLastInSeries))
        ?.find(({ id }) => isWithinSeriesPeriod(batch.series, parseIdTime(id)));
      if (rollUp !== undefined) return { rollUp, isLast: isLastInSeries };
    }
    return undefined;
  };
}

export function isWithinSeriesPeriod(seriesId: string, time: Date): boolean {
  const msSinceSeriesStart = +time - +parseIdTime(seriesId);
  return msSinceSeriesStart >= 0 && msSinceSeriesStart < SERIES_MS;
}

/** The times from `fromMs` up to, but not including, `untilMs`. */
export interface IndexPeriod {
  readonly fromMs: number;
  readonly untilMs: number;
}

/** The lengths that the name of an index can state, the longest first. */
export const INDEX_LENGTHS_MS: readonly number[] = [1440, 360, 60, 15].map((minutes) => minutes * 60_000);

/**
 * The suffix of a cumulative index ends with these digits. Such an index reaches back to the last multiple of the next
 * longer length. Release 0.3 accepts no other lengths in a name, and reads a cumulative index like any other.
 */
const CUMULATIVE_DIGITS = 'cccc';

export function newIndexId({ fromMs, untilMs }: IndexPeriod): string {
  const lengthMs = INDEX_LENGTHS_MS.find((each) => each <= untilMs - fromMs) ?? INDEX_LENGTHS_MS.at(-1)!;
  const id = newTimestampedId(new Date(untilMs));
  const lastDigits = lengthMs === untilMs - fromMs ? '' : CUMULATIVE_DIGITS;
  const suffix = getIdSuffix(id).slice(lastDigits.length) + lastDigits;
  return `${INDEX_FOLDER}${getIdMillisecondPrefix(id)}${lengthMs / 60_000}-${suffix}`;
}

export function parseIndexPeriod(id: string): IndexPeriod {
  const untilMs = +parseIdTime(id.slice(INDEX_FOLDER.length));
  const lengthMs = 60_000 * Number(id.split('-').at(-2));
  const longerMs = INDEX_LENGTHS_MS.findLast((each) => each > lengthMs);
  const isCumulative = longerMs !== undefined && id.endsWith(CUMULATIVE_DIGITS);
  return { fromMs: untilMs - ((isCumulative && untilMs % longerMs) || lengthMs), untilMs };
}
