/* Decides which periods get a header index, and writes them. A writer key or a maintenance key is enough. */
import { DAY_MS, HOUR_MS, mapConcurrently } from '@etcd-kloset/timing';
import { type Cluster, readRecordWithoutDecrypting } from '../cluster/cluster-folder.ts';
import { ignoreObjectError } from '../errors.ts';
import { INDEX_LENGTHS_MS, type IndexPeriod, parseIndexPeriod } from '../format/change-log-names.ts';
import { formatIdTime, isMergedObjectId, snapshotRecordName, parseIdTime } from '../format/object-names.ts';
import {
  containsPeriod,
  type HeaderIndex,
  type IndexedSummary,
  type IndexEntry,
  putHeaderIndexIfItFits,
  readCurrentIndexes,
  withoutSupersededIndexes,
  toIndexEntry,
} from './header-index.ts';
import { type ListedSegment, listHeaderIndexes, listSegmentObjects } from './list-change-log.ts';
import { readHeadersByObject } from './segment-headers.ts';
import { listIds } from '../store/list-ids.ts';

export const SHORTEST_INDEX_MS = INDEX_LENGTHS_MS.at(-1)!;
/** Fewer headers than this are not worth an index. */
const MIN_HEADERS = 10;
const READS_AT_ONCE = 8;

/**
 * Where the entries of a new index come from. A follower combines earlier indexes, which saves it a day of reads. A
 * prune reads the objects, so that it never repeats a wrong entry.
 */
type Source = 'indexes' | 'objects';

/**
 * Returns the period whose index should have a time. Each earlier day is one period. The current day has up to three:
 * its complete blocks of six hours, the complete hours after those, and the complete quarters of the current hour.
 */
function findLongestEndedPeriod(timeMs: number, nowMs: number): IndexPeriod | undefined {
  let fromMs = timeMs - (timeMs % DAY_MS);
  for (const lengthMs of INDEX_LENGTHS_MS) {
    const untilMs = Math.min(nowMs - (nowMs % lengthMs), fromMs + DAY_MS);
    if (timeMs < untilMs) return { fromMs, untilMs };
    fromMs = untilMs;
  }
  return undefined;
}

/**
 * Indexes the periods that have ended since the newest index, as a follower does. It looks back two days at most.
 *
 * @returns the objects since the start of the first of those periods
 * @throws StorageError; the signal's reason
 */
export async function indexNewPeriods(
  cluster: Cluster,
  nowMs: number,
  signal?: AbortSignal,
): Promise<readonly ListedSegment[]> {
  const startOfYesterdayMs = nowMs - (nowMs % DAY_MS) - DAY_MS;
  // A follower that has been running needs only the indexes that the one for the last hour supersedes.
  for (const sinceMs of [findLongestEndedPeriod(nowMs - HOUR_MS, nowMs)!.fromMs, startOfYesterdayMs]) {
    const indexes = await listHeaderIndexes(cluster, sinceMs, signal);
    const indexedUntilMs = indexes
      .map(({ id }) => parseIndexPeriod(id).untilMs)
      .reduce(
        (latest, untilMs) => (untilMs <= nowMs ? Math.max(latest, untilMs) : latest),
        startOfYesterdayMs,
      );
    const firstPeriod = findLongestEndedPeriod(indexedUntilMs, nowMs);
    if (firstPeriod === undefined) break;
    if (firstPeriod.fromMs >= sinceMs)
      return writeIndexes(cluster, indexes, firstPeriod.fromMs, nowMs, 'indexes', signal);
  }
  return [];
}

/**
 * Writes an index for every period whose index lacks objects, as it does after a merge.
 *
 * @param sinceMs the days before this time are left as they are
 * @throws StorageError; the signal's reason
 */
export async function indexAllPeriods(
  cluster: Cluster,
  nowMs: number,
  signal?: AbortSignal,
  sinceMs = 0,
): Promise<void> {
  const fromMs = sinceMs - (sinceMs % DAY_MS);
  await writeIndexes(
    cluster,
    await listHeaderIndexes(cluster, fromMs, signal),
    fromMs,
    nowMs,
    'objects',
    signal,
  );
}

async function writeIndexes(
  cluster: Cluster,
  indexes: readonly ListedSegment[],
  sinceMs: number,
  nowMs: number,
  source: Source,
  signal: AbortSignal | undefined,
): Promise<readonly ListedSegment[]> {
  const objects = await listSegmentObjects(cluster, { sinceMs, signal });
  let allSnapshotIds: readonly string[] | undefined;
  for (const [fromMs, periodObjects] of Map.groupBy(
    objects,
    ({ id }) => findLongestEndedPeriod(+parseIdTime(id), nowMs)?.fromMs,
  )) {
    if (
      fromMs === undefined ||
      periodObjects.length < (periodObjects.some(({ id }) => isMergedObjectId(id)) ? 2 : MIN_HEADERS)
    )
      continue;
    const period = findLongestEndedPeriod(fromMs, nowMs)!;
    allSnapshotIds ??= await listIds(
      cluster.store,
      snapshotRecordName(cluster.id, ''),
      signal,
      formatIdTime(new Date(sinceMs)),
    );
    const periodSnapshotIds = allSnapshotIds.filter(
      (id) => fromMs <= +parseIdTime(id) && +parseIdTime(id) < period.untilMs,
    );
    const indexesInPeriod = indexes.filter(({ id }) => containsPeriod(period, parseIndexPeriod(id)));
    await writeIndexIfStale(
      cluster,
      { period, objects: periodObjects, snapshotIds: periodSnapshotIds },
      indexesInPeriod,
      source,
      signal,
    );
  }
  return objects;
}

interface PeriodContent {
  readonly period: IndexPeriod;
  readonly objects: readonly ListedSegment[];
  readonly snapshotIds: readonly string[];
}

async function writeIndexIfStale(
  cluster: Cluster,
  content: PeriodContent,
  listedIndexes: readonly ListedSegment[],
  source: Source,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { period } = content;
  // Do not reuse indexes from an earlier key epoch. The old key may have been stolen, and a copy of the store would ignore them.
  const currentEpochIndexes = (await readCurrentIndexes(cluster, listedIndexes, signal)).filter(
    ({ epoch }) => epoch >= cluster.ring.epoch,
  );
  const hasOneIndex =
    currentEpochIndexes.length === 1 &&
    withoutSupersededIndexes(listedIndexes).every(({ id }) => containsPeriod(parseIndexPeriod(id), period));
  // The index of the last few hours is replaced within an hour, and rebuilding it would read their unmerged segments.
  const lengthMs = period.untilMs - period.fromMs;
  if (hasOneIndex && HOUR_MS < lengthMs && lengthMs < 6 * HOUR_MS) return;
  const indexContent = await collectIndexContent(cluster, content, currentEpochIndexes, signal);
  if (indexContent.entries.reduce((sum, { segments }) => sum + segments.length, 0) < MIN_HEADERS) return;
  const [existingIndex] = currentEpochIndexes;
  const isUpToDate =
    hasOneIndex &&
    indexContent.entries.every(({ id, size }) => existingIndex!.objects.get(id)?.size === size) &&
    indexContent.snapshots.every(({ id }) => existingIndex!.snapshots.some((each) => each.id === id));
  if (isUpToDate) return;
  const { entries: indexEntries, snapshots } =
    source === 'objects' && currentEpochIndexes.length > 0
      ? await collectIndexContent(cluster, content, [], signal)
      : indexContent;
  await putHeaderIndexIfItFits(cluster, period, indexEntries, snapshots, signal);
}

async function collectIndexContent(
  cluster: Cluster,
  { objects, snapshotIds }: PeriodContent,
  indexes: readonly HeaderIndex[],
  signal: AbortSignal | undefined,
): Promise<{ readonly entries: IndexEntry[]; readonly snapshots: IndexedSummary[] }> {
  const indexEntries = (await readHeadersByObject(cluster, objects, indexes, signal)).map(
    ({ object, epoch, headers }) => toIndexEntry(object, epoch, headers),
  );
  const indexedSummariesById = new Map(
    indexes.flatMap(({ snapshots }) => snapshots.map((each) => [each.id, each])),
  );
  const readEncryptedSummary = async (id: string): Promise<IndexedSummary[]> => {
    if (indexedSummariesById.has(id)) return [indexedSummariesById.get(id)!];
    const record = await ignoreObjectError(readRecordWithoutDecrypting(cluster, id), signal);
    return record === undefined
      ? []
      : [{ id, epoch: record.epoch, summary: Buffer.from(record.encryptedSummary).toString('base64') }];
  };
  return {
    entries: indexEntries,
    snapshots: (await mapConcurrently(snapshotIds, READS_AT_ONCE, readEncryptedSummary)).flat(),
  };
}
