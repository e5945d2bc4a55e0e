import { mapConcurrently } from '@etcd-kloset/timing';
import { type StorageError } from '@etcd-kloset/storage';
import * as z from 'zod';
import { chunkName, clusterPrefix, markerName, parseObjectName, tableName } from '../format/object-names.ts';
import { type NeededObject, type RowChunk, type SnapshotMap } from '../format/snapshot-map.ts';
import {
  type Cluster,
  MAX_CHUNK_OBJECT_BYTES,
  requireMatchingDigest,
  withoutCacheOrOlderVersions,
} from '../cluster/cluster-folder.ts';
import { isObjectError, ignoreObjectError, type KlosetStoreError } from '../errors.ts';
import { readUnverifiedObject, readObject, type SizeRange } from '../store/read-object.ts';
import {
  type Marker,
  MAX_MARKER_BYTES,
  parseUnverifiedMarker,
  putMarkerUnlessValidExists,
  readValidMarkers,
  replaceMarker,
} from '../markers/markers.ts';

/**
 * A repair can rebuild a lost table from its chunks, and a lost chunk from rows that a later backup stored
 * again. Encryption is randomized, so the rebuilt object has a new digest, while records still name the lost
 * one. A `replaced` marker maps the lost digest to its replacement object. The marker is not encrypted,
 * because `copy` works without a key.
 *
 * A marker takes effect only while the original is missing or corrupt in this store. An intact original
 * always wins, because markers are copied between stores and objects can be restored.
 */

const count = z.number().int().nonnegative();
const object = z.object({ digest: z.string().regex(/^[0-9a-f]{64}$/), size: count });

const schema = z.discriminatedUnion('kind', [
  /** A table with the same sections. */
  z.object({ kind: z.literal('table'), table: object }),
  /** A chunk of rows, and a table whose only section describes it. */
  z.object({
    kind: z.literal('chunk'),
    chunk: object,
    table: object,
    rows: count,
    plainBytes: count,
    firstMain: count,
    firstSub: count,
    /**
     * A base64 bitmap of the lost chunk's rows that the replacement contains. Absent if it has all of them.
     */
    held: z.string().optional(),
  }),
]);

export type Replacement = Readonly<z.infer<typeof schema>>;
const NO_REPLACEMENT = { kind: 'nothing' } as const;

/** Replacement objects, by the digest of the lost object. */
export type Replacements = ReadonlyMap<string, Replacement>;

/**
 * Writes or replaces the `replaced` marker of a lost object.
 * @throws `key.needs-keeper`; StorageError
 */
export async function putReplacementMarker(
  cluster: Cluster,
  lostDigest: string,
  replacement: Replacement | typeof NO_REPLACEMENT,
  now: Date,
): Promise<void> {
  await replaceMarker(cluster, 'replaced', lostDigest, replacement, now);
}

/**
 * Records that a lost object has no replacement. The `copy` command needs this marker when it runs without a key,
 * because a corrupt object can look intact in a listing.
 *
 * @throws `key.needs-keeper`; StorageError
 */
export async function recordNoReplacement(cluster: Cluster, lostDigest: string, now: Date): Promise<void> {
  if ((await putMarkerUnlessValidExists(cluster, 'replaced', lostDigest, NO_REPLACEMENT, now)) === 'created')
    return;
  // The existing marker names a replacement, which is now lost too.
  if ((await readActiveReplacements(cluster, [lostDigest])).has(lostDigest))
    await putReplacementMarker(cluster, lostDigest, NO_REPLACEMENT, now);
}

/** Returns undefined if the marker records no replacement, or has a form that only a newer version knows. */
function parseReplacement(marker: Marker): Replacement | undefined {
  return schema.safeParse(marker).data;
}

interface ReplacementOptions {
  /** Read only the replacements of these objects, and the replacements of those replacements. Default: all replacements. */
  readonly needs?: readonly Pick<NeededObject, 'digest'>[] | undefined;
  /** Also return a replacement if the original is in cold storage and cannot be verified. Default: false. */
  readonly treatFrozenAsLost?: boolean | undefined;
}

/**
 * Returns the replacements that are in effect. It reads each marked original to confirm that it is lost.
 *
 * @param markedDigests the marked digests from a listing. Results are cached for as long as the same array is
 * passed
 */
export async function readActiveReplacements(
  cluster: Cluster,
  markedDigests: readonly string[],
  options: ReplacementOptions = {},
): Promise<Replacements> {
  const loadMarker = async (digest: string): Promise<Marker | undefined> =>
    (await readValidMarkers(cluster, 'replaced', [digest])).get(digest);
  return findActiveReplacements(cluster, markedDigests, loadMarker, options);
}

/**
 * Like {@link readActiveReplacements}, but without a key, so the markers' signatures are not verified.
 *
 * @param options.replaced the marked digests. Default: list them
 */
export async function readUnverifiedReplacements(
  cluster: Pick<Cluster, 'store' | 'id'>,
  signal?: AbortSignal,
  options: ReplacementOptions & { readonly replaced?: readonly string[] | undefined } = {},
): Promise<Replacements> {
  const { store, id } = cluster;
  const loadMarker = async (digest: string): Promise<Marker | undefined> => {
    const name = markerName(id, 'replaced', digest);
    const pendingRead = readUnverifiedObject(store, name, MAX_MARKER_BYTES, signal);
    return ignoreObjectError(pendingRead.then((bytes) => parseUnverifiedMarker(bytes, name)));
  };
  return findActiveReplacements(
    cluster,
    options.replaced ?? (await listReplacementMarkerIds(cluster, signal)),
    loadMarker,
    options,
  );
}

async function listReplacementMarkerIds(
  { store, id }: Pick<Cluster, 'store' | 'id'>,
  signal: AbortSignal | undefined,
): Promise<string[]> {
  const replacedDigests: string[] = [];
  for await (const { name } of store.storage.list(`${clusterPrefix(id)}replaced/`, { signal })) {
    if (parseObjectName(name).kind === 'replaced') replacedDigests.push(parseObjectName(name).id);
  }
  return replacedDigests;
}

async function findActiveReplacements(
  cluster: Pick<Cluster, 'store' | 'id'>,
  markedDigests: readonly string[],
  loadMarker: (digest: string) => Promise<Marker | undefined>,
  { needs: neededObjects, treatFrozenAsLost = false }: ReplacementOptions,
): Promise<Replacements> {
  const activeReplacements = new Map<string, Replacement>();
  const unvisitedDigests = new Set(markedDigests);
  const takeUnvisited = (digests: readonly string[]): string[] =>
    digests.filter((digest) => unvisitedDigests.delete(digest));
  let digestsToVisit =
    unvisitedDigests.size === 0
      ? []
      : takeUnvisited(neededObjects?.map(({ digest }) => digest) ?? markedDigests);
  while (digestsToVisit.length > 0) {
    const replacementDigestLists = await mapConcurrently(digestsToVisit, READ_CONCURRENCY, async (digest) => {
      const marker = await cachePerListing(markedDigests, `mark ${digest}`, () => loadMarker(digest));
      const replacement = marker && parseReplacement(marker);
      if (replacement === undefined) return [];
      const isOriginalLost =
        (await isMissingOrCorruptCached(cluster, markedDigests, { kind: replacement.kind, digest })) ??
        treatFrozenAsLost;
      if (!isOriginalLost) return [];
      activeReplacements.set(digest, replacement);
      return listReplacementObjects(replacement).map((each) => each.digest);
    });
    digestsToVisit = takeUnvisited(replacementDigestLists.flat());
  }
  return activeReplacements;
}

const READ_CONCURRENCY = 8;

/**
 * Returns those of `chunks` that are still lost. A chunk in cold storage cannot be verified and counts as
 * lost.
 *
 * @param markedDigests as for {@link readActiveReplacements}
 */
export async function findStillLostChunks(
  cluster: Pick<Cluster, 'store' | 'id'>,
  markedDigests: readonly string[],
  chunks: readonly string[],
): Promise<ReadonlySet<string>> {
  const lostDigestLists = await mapConcurrently(chunks, READ_CONCURRENCY, async (digest) =>
    (await isMissingOrCorruptCached(cluster, markedDigests, { kind: 'chunk', digest })) === false
      ? []
      : [digest],
  );
  return new Set(lostDigestLists.flat());
}

/** Returns the marked objects that are intact again, whose markers are therefore obsolete. */
export async function findRestoredOriginals(
  cluster: Pick<Cluster, 'store' | 'id'>,
  markedDigests: readonly string[],
): Promise<ReadonlySet<string>> {
  const intactDigestLists = await mapConcurrently(markedDigests, READ_CONCURRENCY, async (digest) => {
    const lostAsChunkThenTable = [
      await isMissingOrCorruptCached(cluster, markedDigests, { kind: 'chunk', digest }),
    ];
    if (lostAsChunkThenTable[0] === true)
      lostAsChunkThenTable.push(
        await isMissingOrCorruptCached(cluster, markedDigests, { kind: 'table', digest }),
      );
    return lostAsChunkThenTable.includes(false) ? [digest] : [];
  });
  return new Set(intactDigestLists.flat());
}

function isMissingOrCorruptCached(
  cluster: Pick<Cluster, 'store' | 'id'>,
  markedDigests: readonly string[],
  object: Pick<NeededObject, 'kind' | 'digest'>,
): Promise<boolean | undefined> {
  return cachePerListing(markedDigests, `${object.kind} ${object.digest}`, () =>
    isMissingOrCorrupt(cluster, object),
  );
}

/** Caches reads per listing, because many snapshots need the same objects. */
const cachesByListing = new WeakMap<readonly string[], Map<string, Promise<unknown>>>();

function cachePerListing<T>(
  listing: readonly string[],
  cacheKey: string,
  load: () => Promise<T>,
): Promise<T> {
  const readPromisesByKey = cachesByListing.get(listing) ?? new Map<string, Promise<unknown>>();
  cachesByListing.set(listing, readPromisesByKey);
  const pendingRead = readPromisesByKey.get(cacheKey) ?? load();
  readPromisesByKey.set(cacheKey, pendingRead);
  return pendingRead as Promise<T>;
}

/** Nearly all chunks and tables fit into `usual`. A larger one is read when the memory budget allows it. */
const OBJECT_BYTES: SizeRange = { usual: 16 * 1024 * 1024, most: MAX_CHUNK_OBJECT_BYTES };

/**
 * Whether an object is missing from the store or does not match its digest. It ignores the cache and older
 * versions.
 *
 * @returns undefined if the object is in cold storage and cannot be verified
 */
export async function isMissingOrCorrupt(
  cluster: Pick<Cluster, 'store' | 'id'>,
  object: Pick<NeededObject, 'kind' | 'digest'>,
  signal?: AbortSignal,
): Promise<boolean | undefined> {
  const error = await findReadError(cluster, object, signal);
  return error?.code === 'storage.frozen' ? undefined : error !== undefined;
}

/** Reads the current version of an object from the store, and returns why it is unusable. */
export async function findReadError(
  cluster: Pick<Cluster, 'store' | 'id'>,
  { kind, digest }: Pick<NeededObject, 'kind' | 'digest'>,
  signal?: AbortSignal,
): Promise<KlosetStoreError | StorageError | undefined> {
  const name = (kind === 'chunk' ? chunkName : tableName)(cluster.id, digest);
  try {
    await readObject(
      withoutCacheOrOlderVersions(cluster).store,
      name,
      OBJECT_BYTES,
      (bytes) => {
        requireMatchingDigest(bytes, digest, name);
      },
      signal,
    );
    return undefined;
  } catch (error) {
    if (!isObjectError(error)) throw error;
    return error;
  }
}

/** The distinct objects that a snapshot needs now, and the lost objects that were replaced. */
interface ResolvedNeeds {
  readonly neededObjects: readonly NeededObject[];
  readonly replaced: readonly NeededObject[];
}

/** Returns the objects that make up a replacement. */
export function listReplacementObjects(replacement: Replacement): NeededObject[] {
  const table = { kind: 'table', ...replacement.table } as const;
  return replacement.kind === 'table' ? [table] : [{ kind: 'chunk', ...replacement.chunk }, table];
}

/** Looks up a replacement of the same kind, because only an object of that kind was confirmed to be lost. */
export function findReplacement(
  replacements: Replacements,
  kind: NeededObject['kind'],
  digest: string,
): Replacement | undefined {
  const replacement = replacements.get(digest);
  return replacement?.kind === kind ? replacement : undefined;
}

/** Substitutes replacement objects into a record's list of needed objects. */
export function applyReplacementsToNeededObjects(
  neededObjects: readonly NeededObject[],
  replacements: Replacements,
): ResolvedNeeds {
  if (replacements.size === 0) return { neededObjects, replaced: [] };
  const neededByDigest = new Map<string, NeededObject>();
  const lostOriginalsByDigest = new Map<string, NeededObject>();
  const addNeededObject = (neededObject: NeededObject): void => {
    const replacement = findReplacement(replacements, neededObject.kind, neededObject.digest);
    if (replacement === undefined) {
      neededByDigest.set(neededObject.digest, neededObject);
      return;
    }
    // A replacement can itself be replaced. This check stops a cycle of markers.
    if (lostOriginalsByDigest.has(neededObject.digest)) return;
    lostOriginalsByDigest.set(neededObject.digest, neededObject);
    listReplacementObjects(replacement).forEach(addNeededObject);
  };
  neededObjects.forEach(addNeededObject);
  return { neededObjects: [...neededByDigest.values()], replaced: [...lostOriginalsByDigest.values()] };
}

/** Substitutes replacement objects into a snapshot's map. A rebuilt chunk may lack rows; see `Loss`. */
export function applyReplacementsToMap(map: SnapshotMap, replacements: Replacements): SnapshotMap {
  if (replacements.size === 0) return map;
  const tableSizesByDigest = new Map(map.tables.map(({ digest, size }) => [digest, size]));
  const rowChunks = map.rowChunks.flatMap((chunk) =>
    applyReplacementsToChunk(chunk, replacements, tableSizesByDigest, replacements.size),
  );
  const usedTableDigests = new Set(rowChunks.map(({ table: tableDigest }) => tableDigest));
  return {
    ...map,
    rowChunks,
    tables: [...usedTableDigests].map((digest) => ({ digest, size: tableSizesByDigest.get(digest)! })),
  };
}

/** @param tableSizesByDigest table sizes by digest. The sizes of replacement tables are added to it */
function applyReplacementsToChunk(
  chunk: RowChunk,
  replacements: Replacements,
  tableSizesByDigest: Map<string, number>,
  remainingDepth: number,
): RowChunk[] {
  const replacement =
    remainingDepth === 0
      ? undefined
      : (findReplacement(replacements, 'chunk', chunk.digest) ??
        findReplacement(replacements, 'table', chunk.table));
  if (replacement === undefined) return [chunk];
  const { table } = replacement;
  tableSizesByDigest.set(table.digest, table.size);
  if (replacement.kind === 'table') {
    return applyReplacementsToChunk(
      { ...chunk, table: table.digest },
      replacements,
      tableSizesByDigest,
      remainingDepth - 1,
    );
  }
  const { rows: rowCount, plainBytes, firstMain, firstSub, held: survivingRowBitmap } = replacement;
  const liveRowBitmap =
    survivingRowBitmap === undefined
      ? chunk.live
      : remapLiveRowsToReplacement(chunk, Buffer.from(survivingRowBitmap, 'base64'), rowCount);
  if (liveRowBitmap?.every((byte) => byte === 0) === true) return [];
  const replacementChunk = {
    digest: replacement.chunk.digest,
    objectSize: replacement.chunk.size,
    table: table.digest,
    section: 0,
    rows: rowCount,
    plainBytes,
    firstMain,
    firstSub,
    live: liveRowBitmap,
  };
  return applyReplacementsToChunk(replacementChunk, replacements, tableSizesByDigest, remainingDepth - 1);
}

/** Translates a lost chunk's live map to the rows that its replacement contains. */
function remapLiveRowsToReplacement(
  { live: originalLiveBitmap, rows: rowCount }: RowChunk,
  survivingRowMap: Uint8Array,
  survivingCount: number,
): Uint8Array {
  const liveRowBitmap = new Uint8Array(Math.ceil(survivingCount / 8));
  for (
    let originalRowIndex = 0, replacementRowIndex = 0;
    originalRowIndex < rowCount && replacementRowIndex < survivingCount;
    originalRowIndex++
  ) {
    const bitMask = 1 << (originalRowIndex & 7);
    if (((survivingRowMap[originalRowIndex >>> 3] ?? 0) & bitMask) === 0) continue;
    if (originalLiveBitmap === undefined || (originalLiveBitmap[originalRowIndex >>> 3]! & bitMask) !== 0)
      liveRowBitmap[replacementRowIndex >>> 3]! |= 1 << (replacementRowIndex & 7);
    replacementRowIndex++;
  }
  return liveRowBitmap;
}
