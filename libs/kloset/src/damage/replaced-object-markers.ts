import { mapConcurrently } from '@etcd-kloset/timing';
import { isStorageError } from '@etcd-kloset/storage';
import * as z from 'zod';
import { chunkName, clusterPrefix, markerName, parseObjectName, tableName } from '../format/object-names.ts';
import { type NeededObject, type RowChunk, type SnapshotMap } from '../format/snapshot-map.ts';
import {
  type Cluster,
  MAX_CHUNK_OBJECT_BYTES,
  requireDigest,
  withoutCacheOrOlderVersions,
} from '../cluster/cluster-folder.ts';
import { isObjectError, ignoreObjectError } from '../errors.ts';
import { getObject, readObject, type SizeRange } from '../store/read-object.ts';
import {
  type Marker,
  MAX_MARKER_BYTES,
  parseUnverifiedMarker,
  putMarker,
  readMarkers,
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
const NOTHING = { kind: 'nothing' } as const;

/** Replacement objects, by the digest of the lost object. */
export type Replacements = ReadonlyMap<string, Replacement>;

/**
 * Writes or replaces the `replaced` marker of a lost object.
 * @throws `key.needs-keeper`; StorageError
 */
export async function putReplacement(
  cluster: Cluster,
  lost: string,
  replacement: Replacement | typeof NOTHING,
  now: Date,
): Promise<void> {
  await replaceMarker(cluster, 'replaced', lost, replacement, now);
}

/**
 * Records that a lost object has no replacement. A keyless copy needs this, because a corrupt object can look
 * intact in a listing.
 *
 * @throws `key.needs-keeper`; StorageError
 */
export async function recordNoReplacement(cluster: Cluster, lost: string, now: Date): Promise<void> {
  if ((await putMarker(cluster, 'replaced', lost, NOTHING, now)) === 'created') return;
  // The existing marker names a replacement, which is now lost too.
  if ((await readReplacements(cluster, [lost])).has(lost)) await putReplacement(cluster, lost, NOTHING, now);
}

/** Returns undefined if the marker records no replacement, or has a form that only a newer version knows. */
function parseReplacement(marker: Marker): Replacement | undefined {
  return schema.safeParse(marker).data;
}

interface ReplacementOptions {
  /** Read only the replacements of these objects, recursively. Default: all replacements. */
  readonly needs?: readonly Pick<NeededObject, 'digest'>[] | undefined;
  /** Also return a replacement if the original is in cold storage and cannot be verified. Default: false. */
  readonly orFrozen?: boolean | undefined;
}

/**
 * Returns the replacements that are in effect. It reads each marked original to confirm that it is lost.
 *
 * @param replaced the marked digests from a listing. Results are cached for as long as the same array is
 * passed
 */
export async function readReplacements(
  cluster: Cluster,
  replaced: readonly string[],
  options: ReplacementOptions = {},
): Promise<Replacements> {
  const read = async (digest: string): Promise<Marker | undefined> =>
    (await readMarkers(cluster, 'replaced', [digest])).get(digest);
  return findActiveReplacements(cluster, replaced, read, options);
}

/**
 * Like {@link readReplacements}, but without a key, so the markers' signatures are not verified.
 *
 * @param options.replaced the marked digests. Default: list them
 */
export async function readUnverifiedReplacements(
  place: Pick<Cluster, 'store' | 'id'>,
  signal?: AbortSignal,
  options: ReplacementOptions & { readonly replaced?: readonly string[] | undefined } = {},
): Promise<Replacements> {
  const { store, id } = place;
  const read = async (digest: string): Promise<Marker | undefined> => {
    const name = markerName(id, 'replaced', digest);
    const reading = getObject(store, name, MAX_MARKER_BYTES, signal);
    return ignoreObjectError(reading.then((bytes) => parseUnverifiedMarker(bytes, name)));
  };
  return findActiveReplacements(
    place,
    options.replaced ?? (await listReplacementMarkerIds(place, signal)),
    read,
    options,
  );
}

async function listReplacementMarkerIds(
  { store, id }: Pick<Cluster, 'store' | 'id'>,
  signal: AbortSignal | undefined,
): Promise<string[]> {
  const replaced: string[] = [];
  for await (const { name } of store.storage.list(`${clusterPrefix(id)}replaced/`, { signal })) {
    if (parseObjectName(name).kind === 'replaced') replaced.push(parseObjectName(name).id);
  }
  return replaced;
}

async function findActiveReplacements(
  place: Pick<Cluster, 'store' | 'id'>,
  replaced: readonly string[],
  read: (digest: string) => Promise<Marker | undefined>,
  { needs, orFrozen = false }: ReplacementOptions,
): Promise<Replacements> {
  const active = new Map<string, Replacement>();
  const left = new Set(replaced);
  const takeUnvisited = (digests: readonly string[]): string[] =>
    digests.filter((digest) => left.delete(digest));
  let next = left.size === 0 ? [] : takeUnvisited(needs?.map(({ digest }) => digest) ?? replaced);
  while (next.length > 0) {
    const found = await mapConcurrently(next, READ_CONCURRENCY, async (digest) => {
      const marker = await cachePerListing(replaced, `mark ${digest}`, () => read(digest));
      const replacement = marker && parseReplacement(marker);
      if (replacement === undefined) return [];
      const isGone = (await isLostCached(place, replaced, { kind: replacement.kind, digest })) ?? orFrozen;
      if (!isGone) return [];
      active.set(digest, replacement);
      return replacementObjects(replacement).map((each) => each.digest);
    });
    next = takeUnvisited(found.flat());
  }
  return active;
}

const READ_CONCURRENCY = 8;

/**
 * Returns those of `chunks` that are still lost. A chunk in cold storage cannot be verified and counts as
 * lost.
 *
 * @param replaced as for {@link readReplacements}
 */
export async function findStillLostChunks(
  place: Pick<Cluster, 'store' | 'id'>,
  replaced: readonly string[],
  chunks: readonly string[],
): Promise<ReadonlySet<string>> {
  const lost = await mapConcurrently(chunks, READ_CONCURRENCY, async (digest) =>
    (await isLostCached(place, replaced, { kind: 'chunk', digest })) === false ? [] : [digest],
  );
  return new Set(lost.flat());
}

/** Returns the marked objects that are intact again, whose markers are therefore obsolete. */
export async function findRestoredOriginals(
  place: Pick<Cluster, 'store' | 'id'>,
  replaced: readonly string[],
): Promise<ReadonlySet<string>> {
  const found = await mapConcurrently(replaced, READ_CONCURRENCY, async (digest) => {
    const seen = [await isLostCached(place, replaced, { kind: 'chunk', digest })];
    if (seen[0] === true) seen.push(await isLostCached(place, replaced, { kind: 'table', digest }));
    return seen.includes(false) ? [digest] : [];
  });
  return new Set(found.flat());
}

function isLostCached(
  place: Pick<Cluster, 'store' | 'id'>,
  replaced: readonly string[],
  object: Pick<NeededObject, 'kind' | 'digest'>,
): Promise<boolean | undefined> {
  return cachePerListing(replaced, `${object.kind} ${object.digest}`, () => isLost(place, object));
}

/** Caches reads per listing, because many snapshots need the same objects. */
const known = new WeakMap<readonly string[], Map<string, Promise<unknown>>>();

function cachePerListing<T>(listing: readonly string[], what: string, read: () => Promise<T>): Promise<T> {
  const listingCache = known.get(listing) ?? new Map<string, Promise<unknown>>();
  known.set(listing, listingCache);
  const reading = listingCache.get(what) ?? read();
  listingCache.set(what, reading);
  return reading as Promise<T>;
}

/** Nearly all chunks and tables fit into `usual`. A larger one is read when the memory budget allows it. */
const OBJECT_BYTES: SizeRange = { usual: 16 * 1024 * 1024, most: MAX_CHUNK_OBJECT_BYTES };

/**
 * Whether an object is missing from the store or does not match its digest. It ignores the cache and older
 * versions.
 *
 * @returns undefined if the object is in cold storage and cannot be verified
 */
export async function isLost(
  place: Pick<Cluster, 'store' | 'id'>,
  { kind, digest }: Pick<NeededObject, 'kind' | 'digest'>,
  signal?: AbortSignal,
): Promise<boolean | undefined> {
  const name = (kind === 'chunk' ? chunkName : tableName)(place.id, digest);
  try {
    await readObject(
      withoutCacheOrOlderVersions(place).store,
      name,
      OBJECT_BYTES,
      (bytes) => {
        requireDigest(bytes, digest, name);
      },
      signal,
    );
    return false;
  } catch (error) {
    if (!isObjectError(error)) throw error;
    return isStorageError(error) && error.code === 'storage.frozen' ? undefined : true;
  }
}

/** The distinct objects that a snapshot needs now, and the lost objects that were replaced. */
interface ResolvedNeeds {
  readonly needs: readonly NeededObject[];
  readonly replaced: readonly NeededObject[];
}

/** Returns the objects that make up a replacement. */
export function replacementObjects(replacement: Replacement): NeededObject[] {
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
export function applyReplacementsToNeeds(
  needs: readonly NeededObject[],
  replacements: Replacements,
): ResolvedNeeds {
  if (replacements.size === 0) return { needs, replaced: [] };
  const neededByDigest = new Map<string, NeededObject>();
  const replaced = new Map<string, NeededObject>();
  const add = (need: NeededObject): void => {
    const replacement = findReplacement(replacements, need.kind, need.digest);
    if (replacement === undefined) {
      neededByDigest.set(need.digest, need);
      return;
    }
    // A replacement can itself be replaced. This check stops a cycle of markers.
    if (replaced.has(need.digest)) return;
    replaced.set(need.digest, need);
    replacementObjects(replacement).forEach(add);
  };
  needs.forEach(add);
  return { needs: [...neededByDigest.values()], replaced: [...replaced.values()] };
}

/** Substitutes replacement objects into a snapshot's map. A rebuilt chunk may lack rows; see `Loss`. */
export function applyReplacementsToMap(map: SnapshotMap, replacements: Replacements): SnapshotMap {
  if (replacements.size === 0) return map;
  const sizes = new Map(map.tables.map(({ digest, size }) => [digest, size]));
  const rowChunks = map.rowChunks.flatMap((chunk) =>
    applyReplacementsToChunk(chunk, replacements, sizes, replacements.size),
  );
  const used = new Set(rowChunks.map(({ table }) => table));
  return {
    ...map,
    rowChunks,
    tables: [...used].map((digest) => ({ digest, size: sizes.get(digest)! })),
  };
}

/** @param sizes table sizes by digest. The sizes of replacement tables are added to it */
function applyReplacementsToChunk(
  chunk: RowChunk,
  replacements: Replacements,
  sizes: Map<string, number>,
  steps: number,
): RowChunk[] {
  const replacement =
    steps === 0
      ? undefined
      : (findReplacement(replacements, 'chunk', chunk.digest) ??
        findReplacement(replacements, 'table', chunk.table));
  if (replacement === undefined) return [chunk];
  const { table } = replacement;
  sizes.set(table.digest, table.size);
  if (replacement.kind === 'table') {
    return applyReplacementsToChunk({ ...chunk, table: table.digest }, replacements, sizes, steps - 1);
  }
  const { rows, plainBytes, firstMain, firstSub, held } = replacement;
  const live = held === undefined ? chunk.live : translateLiveMap(chunk, Buffer.from(held, 'base64'), rows);
  if (live?.every((byte) => byte === 0) === true) return [];
  const made = {
    digest: replacement.chunk.digest,
    objectSize: replacement.chunk.size,
    table: table.digest,
    section: 0,
    rows,
    plainBytes,
    firstMain,
    firstSub,
    live,
  };
  return applyReplacementsToChunk(made, replacements, sizes, steps - 1);
}

/** Translates a lost chunk's live map to the rows that its replacement contains. */
function translateLiveMap({ live, rows }: RowChunk, held: Uint8Array, left: number): Uint8Array {
  const bits = new Uint8Array(Math.ceil(left / 8));
  for (let row = 0, to = 0; row < rows && to < left; row++) {
    const bit = 1 << (row & 7);
    if (((held[row >>> 3] ?? 0) & bit) === 0) continue;
    if (live === undefined || (live[row >>> 3]! & bit) !== 0) bits[to >>> 3]! |= 1 << (to & 7);
    to++;
  }
  return bits;
}
