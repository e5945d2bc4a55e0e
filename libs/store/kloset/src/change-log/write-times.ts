import { ByteReader, ByteWriter } from '../format/byte-reader-writer.ts';
import { parseIdTime } from '../format/object-names.ts';
import { type SegmentHeader } from './segment.ts';

/** A revision had been written by this time, in milliseconds since 1970. The time is an upper bound. */
export type WriteTime = readonly [revision: number, atMs: number];

/** A segment with more write times than this records them at a coarser resolution, to keep its header small. */
const MAX_ENTRIES = 512;

/**
 * Encodes write times as Base64 of varints: for each entry, the increase of the revision and of the time.
 *
 * @param times in ascending order of both values
 */
export function encodeWriteTimes(times: readonly WriteTime[], maxEntries = MAX_ENTRIES): string {
  const spanMs = (times.at(-1)?.[1] ?? 0) - (times[0]?.[1] ?? 0);
  const resolutionMs = times.length <= maxEntries ? 1 : Math.min(1000, Math.ceil((spanMs + 1) / maxEntries));
  const writer = new ByteWriter();
  let previousWrite: WriteTime = [0, 0];
  for (const entry of keepLastPerInterval(times, resolutionMs)) {
    writer.varint(entry[0] - previousWrite[0]).varint(entry[1] - previousWrite[1]);
    previousWrite = entry;
  }
  return Buffer.from(writer.finish()).toString('base64');
}

/** Keeps the last entry of each interval of `stepMs`. */
export function keepLastPerInterval(times: readonly WriteTime[], stepMs: number): readonly WriteTime[] {
  const getIntervalIndex = (entry: WriteTime | undefined): number =>
    Math.floor((entry?.[1] ?? Infinity) / stepMs);
  return times.filter((entry, index) => getIntervalIndex(entry) !== getIntervalIndex(times[index + 1]));
}

/** Returns the encoded write times of a segment. Version 0.1 recorded only seconds, so the end of the second is the bound. */
export function getEncodedWriteTimes({
  writeTimes,
  times: secondPrecisionTimes,
}: Pick<SegmentHeader, 'writeTimes' | 'times'>): string {
  if (writeTimes !== undefined) return writeTimes;
  let latestTime = 0;
  const sortedTimes = secondPrecisionTimes.toSorted(([a], [b]) => a - b);
  return encodeWriteTimes(
    sortedTimes.map(([revision, second]) => [
      revision,
      (latestTime = Math.max(latestTime, second * 1000 + 999)),
    ]),
  );
}

/**
 * @param untilMs stops at the first entry after this time
 * @throws KlosetStoreError `object.malformed`
 */
export function decodeWriteTimes(encoded: string, untilMs = Infinity): readonly WriteTime[] {
  const bytes = Buffer.from(encoded, 'base64');
  const reader = new ByteReader(bytes, 'the write times of a change-log segment');
  const times: WriteTime[] = [];
  for (let [revision, atMs] = [0, 0]; reader.position < bytes.length && atMs <= untilMs;)
    times.push([(revision += reader.varint()), (atMs += reader.varint())]);
  return times;
}

/** When the follower received the last revision of a segment. A segment's id carries that time. */
export function getLastReceivedMs({ id, times }: Pick<SegmentHeader, 'id' | 'times'>): number {
  const idTimeMs = parseIdTime(id).getTime();
  const lastWriteSecond = times.at(-1)?.[1];
  return lastWriteSecond === undefined || Math.floor(idTimeMs / 1000) === lastWriteSecond
    ? idTimeMs
    : lastWriteSecond * 1000 + 999;
}
