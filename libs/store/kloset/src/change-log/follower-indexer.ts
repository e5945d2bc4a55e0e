/*
 * Decides when a follower writes a header index. Finding the content of an index takes four listings, so a follower that
 * has stored every segment of the current hour keeps their headers, and indexes them without reading the store.
 */
import { HOUR_MS } from '@etcd-kloset/timing';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { isRecentSegmentId } from '../format/change-log-names.ts';
import { parseIdTime } from '../format/object-names.ts';
import { putHeaderIndexIfItFits, toIndexEntry } from './header-index.ts';
import { type ListedSegment } from './list-change-log.ts';
import { decodeUnrevokedHeaders } from './object-headers.ts';
import { type WrittenSegment } from './segment.ts';
import { indexNewPeriods, SHORTEST_INDEX_MS } from './update-header-indexes.ts';

/** A follower that has just started writes no index, because many of them may start at once. */
const FIRST_INDEX_AFTER_MS = 5 * 60_000;
/** The kept headers are indexed once this many are new, and at most once in this time. */
const MIN_NEW_HEADERS = 5;
const MIN_STEP_MS = 4 * 60_000;
const MAX_KEPT_BYTES = 256 * 1024;

type KeptSegment = WrittenSegment & { readonly cluster: Cluster };

/** Writes an index. @throws StorageError; the signal's reason */
type IndexWork = (signal: AbortSignal) => Promise<void>;

export class FollowerIndexer {
  #nextListingAtMs: number | undefined;
  #hour: {
    readonly fromMs: number;
    readonly segments: KeptSegment[];
    bytes: number;
    indexedCount: number;
    indexedUntilMs: number;
    /** Whether the listing at the start of this hour showed no other follower. */
    isAlone: boolean;
  } = { fromMs: 0, segments: [], bytes: 0, indexedCount: 0, indexedUntilMs: 0, isAlone: false };

  /**
   * @param segment the newest ordinary segment. The periods before it are complete
   * @returns undefined if no index is due
   */
  addSegment(cluster: Cluster, segment: WrittenSegment): IndexWork | undefined {
    const timeMs = +parseIdTime(segment.id);
    const fromMs = timeMs - (timeMs % HOUR_MS);
    const previousHour = this.#hour;
    if (fromMs !== previousHour.fromMs)
      this.#hour = {
        fromMs,
        segments: [],
        bytes: 0,
        indexedCount: 0,
        indexedUntilMs: fromMs,
        isAlone: false,
      };
    const hour = this.#hour;
    hour.bytes += segment.headerBytes.length;
    const hasAllHeaders = hour.bytes <= MAX_KEPT_BYTES;
    if (hasAllHeaders) hour.segments.push({ ...segment, cluster });
    const isListingDue = this.#advanceListingTime(timeMs);
    if (hour.isAlone && hasAllHeaders) return this.#planIndexOfKeptHeaders(cluster, timeMs);
    if (!isListingDue) return undefined;
    return async (signal) => {
      const nowMs = Math.min(timeMs, +(await cluster.store.storage.now()));
      const objects = await indexNewPeriods(cluster, nowMs, signal);
      const ownIds = new Set([...previousHour.segments, ...hour.segments].map(({ id }) => id));
      const isOwnOrOld = ({ id }: ListedSegment): boolean =>
        ownIds.has(id) || isRecentSegmentId(id) || +parseIdTime(id) < fromMs - SHORTEST_INDEX_MS;
      // If the store's clock is behind, the previous hour has no index yet, and another listing must follow.
      hour.isAlone =
        hour !== previousHour && nowMs >= fromMs && objects.length > 0 && objects.every(isOwnOrOld);
    };
  }

  /** @returns whether a period has ended since the last segment */
  #advanceListingTime(timeMs: number): boolean {
    const getPeriodEndMs = (ms: number): number => ms - (ms % SHORTEST_INDEX_MS) + SHORTEST_INDEX_MS;
    // If the clock has been set back, the next index is due earlier than planned.
    const dueAtMs = Math.min(
      this.#nextListingAtMs ?? Infinity,
      getPeriodEndMs(timeMs + FIRST_INDEX_AFTER_MS),
    );
    this.#nextListingAtMs = timeMs < dueAtMs ? dueAtMs : getPeriodEndMs(timeMs);
    return timeMs >= dueAtMs;
  }

  #planIndexOfKeptHeaders(cluster: Cluster, timeMs: number): IndexWork | undefined {
    const hour = this.#hour;
    // The period ends before the hour does, so that the next listing still writes the index of the whole hour.
    const untilMs = Math.min(timeMs - (timeMs % 60_000) + 60_000, hour.fromMs + HOUR_MS - 60_000);
    if (
      hour.segments.length - hour.indexedCount < MIN_NEW_HEADERS ||
      untilMs - hour.indexedUntilMs < MIN_STEP_MS
    )
      return undefined;
    [hour.indexedCount, hour.indexedUntilMs] = [hour.segments.length, untilMs];
    return async (signal) => {
      const entries = hour.segments.map((each) => {
        const object = { ...each, modified: parseIdTime(each.id) };
        const headers = decodeUnrevokedHeaders(each.cluster, object, each.headerBytes);
        return toIndexEntry(object, each.cluster.ring.epoch, headers);
      });
      await putHeaderIndexIfItFits(cluster, { fromMs: hour.fromMs, untilMs }, entries, [], signal);
    };
  }
}
