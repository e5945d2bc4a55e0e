/*
 * A header index repeats the segment headers and the snapshot summaries of one period, so that a reader needs one request for them.
 *
 * Invariants:
 * - An index only saves read requests. The listing decides which objects exist, and a reader reads every listed object
 *   that no index has.
 * - An index that is missing, corrupt or written with a revoked key therefore makes a reader slower, but changes no result.
 * - A writer key can forge an index. Commands that change a store use none, and a restore verifies them (see confirm-restore-point.ts).
 */
import { hash } from 'node:crypto';
import * as z from 'zod';
import { mapConcurrently } from '@etcd-kloset/timing';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { ignoreObjectError } from '../errors.ts';
import { ByteReader, ByteWriter } from '../format/byte-reader-writer.ts';
import { type IndexPeriod, newIndexId, parseIndexPeriod } from '../format/change-log-names.ts';
import { changeLogObjectName } from '../format/object-names.ts';
import { hasTooManyElements, parseJsonKeepingUnknownFields } from '../format/parse-json.ts';
import { arrivedAfterEpochEnd } from '../keys/late-writes-with-retired-keys.ts';
import { decodeHeader } from '../objects/header.ts';
import {
  decryptMetadataObject,
  encryptMetadataObject,
  MAX_UNPACKED_BYTES,
} from '../objects/metadata-object.ts';
import { releaseBuffer } from '../format/compress.ts';
import { readThroughMemo } from '../store/read-memo.ts';
import { readObject, type SizeRange } from '../store/read-object.ts';
import { type ListedSegment, listHeaderIndexes } from './list-change-log.ts';
import { headerSchema } from './segment-schema.ts';
import { type StoredSegment } from './segment.ts';

const count = z.int().nonnegative();
const epoch = z.int().positive();
const timestampedId = z.string().regex(/^\d{8}t\d{9}z-[0-9a-f]{8}$/);

function isListOfUintLists(value: unknown): boolean {
  const isNonNegativeInteger = (each: unknown): boolean =>
    Number.isSafeInteger(each) && (each as number) >= 0;
  return (
    Array.isArray(value) && value.every((list) => Array.isArray(list) && list.every(isNonNegativeInteger))
  );
}

const entrySchema = z.object({
  id: z.string(),
  size: count,
  epoch,
  segments: z.array(
    z.object({
      id: timestampedId,
      epoch,
      arrived: count.optional(),
      offset: count,
      size: count,
      // These long fields are checked less strictly than in a header, because full validation would dominate the time
      // to read an index.
      head: headerSchema.extend({
        writeTimes: z.string().optional(),
        rowCrcs: z.string().optional(),
        several: z.custom<number[][]>(isListOfUintLists).optional(),
      }),
    }),
  ),
});
const summarySchema = z.object({ id: timestampedId, epoch, summary: z.string() });
const indexSchema = z.object({
  format: z.literal(1),
  objects: z.array(entrySchema),
  snapshots: z.array(summarySchema),
});
const activitySchema = z.record(z.string(), headerSchema.shape.activity);
/** Compiling a schema takes some milliseconds, so that happens when the first index is read. */
let compiledIndexSchema: typeof indexSchema | undefined;
let compiledActivitySchema: typeof activitySchema | undefined;

/** The headers in one object of the change log. */
export type IndexEntry = z.infer<typeof entrySchema>;
/** The encrypted summary of a snapshot, in Base64. */
export type IndexedSummary = z.infer<typeof summarySchema>;

export interface HeaderIndex {
  readonly epoch: number;
  /** By object id. The headers lack `activity`. */
  readonly objects: ReadonlyMap<string, IndexEntry>;
  readonly snapshots: readonly IndexedSummary[];
  /** The activity counts are most of an index, and a restore needs none, so they are parsed on demand. */
  readonly readActivity: (segment: string) => StoredSegment['activity'];
}

const INDEX_BYTES: SizeRange = { usual: 8 * 1024 * 1024, most: MAX_UNPACKED_BYTES };
const READS_AT_ONCE = 16;
/** One listing covers the indexes of this time, which are all that the several steps of `status` ask for. */
const MIN_LISTED_MS = 27 * 3_600_000;

/** Keeps only the last entry of `times` if `writeTimes` has the same information. */
function withoutRedundantTimes<Header extends Pick<StoredSegment, 'times' | 'writeTimes'>>(
  header: Header,
): Header {
  return header.writeTimes === undefined || header.times.length < 2
    ? header
    : { ...header, times: header.times.slice(-1) };
}

/** @param objectEpoch the epoch in the first bytes of the object */
export function toIndexEntry(
  { id, size }: ListedSegment,
  objectEpoch: number,
  headers: readonly StoredSegment[],
): IndexEntry {
  const segments = headers
    .map(withoutRedundantTimes)
    .map(({ id, epoch, arrived, chunkLocation, digest, readActivity, ...otherHeaderFields }) => ({
      id,
      epoch,
      // Omit the arrival time if the object holds a single segment, because the listing provides it.
      arrived: chunkLocation.object.endsWith(id) ? undefined : +arrived,
      offset: chunkLocation.offset,
      size: chunkLocation.size,
      head: {
        ...otherHeaderFields,
        activity: otherHeaderFields.activity ?? readActivity?.(),
        format: 1 as const,
        chunk: digest,
      },
    }));
  return { id, size, epoch: objectEpoch, segments };
}

export function decodeIndexEntry(
  { readActivity }: HeaderIndex,
  entry: IndexEntry,
  { modified }: ListedSegment,
): StoredSegment[] {
  return entry.segments.map(
    ({
      id,
      epoch,
      arrived,
      offset,
      size,
      head: { format: _format, chunk: chunkDigest, ...otherHeaderFields },
    }) =>
      Object.assign(otherHeaderFields, {
        id,
        epoch,
        digest: chunkDigest,
        arrived: arrived === undefined || entry.id.endsWith(id) ? modified : new Date(arrived),
        chunkLocation: { object: entry.id, offset, size },
        readActivity: () => readActivity(id),
      }),
  );
}

/** The order of JSON fields does not change the digest. */
export function digestIndexEntry(entry: IndexEntry): string {
  const sortFields = (_key: string, value: unknown): unknown =>
    value instanceof Object && !Array.isArray(value)
      ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
      : value;
  return hash('sha256', JSON.stringify(entry, sortFields), 'base64');
}

/** @returns false if the content is too large for one index */
export async function putHeaderIndexIfItFits(
  { store, ring, id: clusterId }: Cluster,
  period: IndexPeriod,
  entries: readonly IndexEntry[],
  snapshots: readonly IndexedSummary[],
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const entriesWithoutActivity = entries.map((entry) => ({
    ...entry,
    segments: entry.segments.map((each) => ({ ...each, head: { ...each.head, activity: undefined } })),
  }));
  const activityBySegmentId = Object.fromEntries(
    entries.flatMap(({ segments }) => segments.map(({ id, head }) => [id, head.activity])),
  );
  const indexAndActivityJson = [
    { format: 1, objects: entriesWithoutActivity, snapshots },
    activityBySegmentId,
  ].map((part) => Buffer.from(JSON.stringify(part)));
  const plaintext = [
    new ByteWriter().varint(indexAndActivityJson[0]!.length).finish(),
    ...indexAndActivityJson,
  ];
  if (
    indexAndActivityJson.some(hasTooManyElements) ||
    plaintext.reduce((sum, { length }) => sum + length, 0) > MAX_UNPACKED_BYTES
  )
    return false;
  const id = newIndexId(period);
  await store.storage.put(
    changeLogObjectName(clusterId, id),
    encryptMetadataObject(ring, clusterId, { magic: 'KLI', kind: 'index', id }, plaintext),
    { signal },
  );
  return true;
}

/** @throws `object.rotten`, `object.malformed`, `store.newer-format`, `seal.does-not-open`, `key.epoch` */
export function decryptHeaderIndex(
  { ring, id: clusterId }: Cluster,
  id: string,
  bytes: Uint8Array,
): HeaderIndex {
  const name = changeLogObjectName(clusterId, id);
  const decrypt = (): Uint8Array =>
    decryptMetadataObject(ring, clusterId, { magic: 'KLI', kind: 'index', id }, bytes, name);
  const plaintext = decrypt();
  const reader = new ByteReader(plaintext, name);
  const { objects: indexEntries, snapshots } = parseJsonKeepingUnknownFields(
    (compiledIndexSchema ??= z.compile(indexSchema)),
    reader.readBytes(reader.varint()),
    name,
  );
  // The plaintext of a busy week takes 50 MB, so a reader of the activity counts decrypts the index again.
  const activityOffset = reader.position;
  releaseBuffer(plaintext);
  let activityBySegmentId: z.infer<typeof activitySchema> | undefined;
  return {
    epoch: decodeHeader('KLI', bytes, name),
    objects: new Map(indexEntries.map((entry) => [entry.id, entry])),
    snapshots,
    readActivity: (segment) =>
      (activityBySegmentId ??= parseJsonKeepingUnknownFields(
        (compiledActivitySchema ??= z.compile(activitySchema)),
        decrypt().subarray(activityOffset),
        name,
      ))[segment],
  };
}

/** @returns undefined if the index cannot be used */
function readHeaderIndex(
  cluster: Cluster,
  { id, modified }: ListedSegment,
  signal: AbortSignal | undefined,
): Promise<HeaderIndex | undefined> {
  const name = changeLogObjectName(cluster.id, id);
  const decryptIndex = (bytes: Buffer): HeaderIndex => decryptHeaderIndex(cluster, id, bytes);
  return readThroughMemo(cluster.store, name, async () => {
    const index = await ignoreObjectError(
      readObject(
        { storage: cluster.store.storage, cache: cluster.store.memo?.copies },
        name,
        INDEX_BYTES,
        decryptIndex,
        signal,
      ),
      signal,
    );
    return index && !arrivedAfterEpochEnd(cluster.ring, index.epoch, modified) ? index : undefined;
  });
}

export function containsPeriod(outer: IndexPeriod, inner: IndexPeriod): boolean {
  return outer.fromMs <= inner.fromMs && inner.untilMs <= outer.untilMs;
}

/**
 * Leaves out each index that is superseded by an index of a longer period, or by a newer index of the same period. It
 * needs no key.
 */
export function withoutSupersededIndexes(listedIndexObjects: readonly ListedSegment[]): ListedSegment[] {
  const sortedIndexes = listedIndexObjects
    .map((index) => ({ index, ...parseIndexPeriod(index.id) }))
    .sort(
      (a, b) =>
        a.fromMs - b.fromMs ||
        b.untilMs - a.untilMs ||
        +b.index.modified - +a.index.modified ||
        b.index.size - a.index.size,
    );
  const currentIndexes: ListedSegment[] = [];
  let coveredUntilMs = -Infinity;
  for (const { index, untilMs } of sortedIndexes) {
    if (untilMs > coveredUntilMs) currentIndexes.push(index);
    coveredUntilMs = Math.max(coveredUntilMs, untilMs);
  }
  return currentIndexes;
}

/** Reads the current indexes among the listed ones. If an index is unusable, the indexes that it superseded are read instead. */
export async function readCurrentIndexes(
  cluster: Cluster,
  listedIndexObjects: readonly ListedSegment[],
  signal: AbortSignal | undefined,
): Promise<HeaderIndex[]> {
  const loadedIndexByListedObject = new Map<ListedSegment, HeaderIndex | undefined>();
  for (;;) {
    const currentIndexObjects = withoutSupersededIndexes(
      listedIndexObjects.filter(
        (each) => !loadedIndexByListedObject.has(each) || loadedIndexByListedObject.get(each) !== undefined,
      ),
    );
    const unreadIndexObjects = currentIndexObjects.filter((each) => !loadedIndexByListedObject.has(each));
    if (unreadIndexObjects.length === 0)
      return currentIndexObjects.map((each) => loadedIndexByListedObject.get(each)!);
    await mapConcurrently(unreadIndexObjects, READS_AT_ONCE, async (each) =>
      loadedIndexByListedObject.set(each, await readHeaderIndex(cluster, each, signal)),
    );
  }
}

/**
 * Reads the header indexes whose period ends after `sinceMs`. Returns none if the store handle does not use indexes or
 * the cluster has known corruption.
 *
 * @throws StorageError; the signal's reason
 */
export async function readIndexesSince(
  cluster: Cluster,
  sinceMs: number,
  signal: AbortSignal | undefined,
): Promise<HeaderIndex[]> {
  const { memo } = cluster.store;
  if (memo?.usesIndexes !== true) return [];
  const pendingListing = listHeaderIndexes(cluster, Math.min(sinceMs, Date.now() - MIN_LISTED_MS), signal);
  const listedIndexes = ((await ignoreObjectError(pendingListing, signal)) ?? []).filter(
    ({ id }) => parseIndexPeriod(id).untilMs > sinceMs,
  );
  if (listedIndexes.length === 0 || (await memo.hasKnownCorruption(cluster, signal))) return [];
  return readCurrentIndexes(cluster, listedIndexes, signal);
}
