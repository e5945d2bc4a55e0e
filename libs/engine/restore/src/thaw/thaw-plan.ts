import { forEachConcurrently } from '@etcd-kloset/timing';
import {
  chunkName,
  type Cluster,
  listWithinMemoryLimit,
  applyReplacementsToNeededObjects,
  type PlainRecord,
  readRecordWithoutDecrypting,
  readUnverifiedReplacements,
} from '@etcd-kloset/kloset';
import {
  type ColdObjects,
  isStorageError,
  type ObjectInfo,
  type ObjectVersion,
  type RequestOptions,
  type Storage,
} from '@etcd-kloset/storage';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';

/** Chunk sizes by digest. A size is undefined if only a listing can supply it. */
export type WantedChunks = ReadonlyMap<string, number | undefined>;

/** Which parts of a snapshot are to be read. */
interface WantedParts {
  readonly database: boolean;
  readonly attachments: boolean;
}

/** Lists all chunks that a snapshot needs. The list in its record is not encrypted, so no key is required. */
export function listChunksNeededByRecord({
  neededObjects,
}: Pick<PlainRecord, 'neededObjects'>): WantedChunks {
  return new Map(
    neededObjects.filter(({ kind }) => kind === 'chunk').map(({ digest, size }) => [digest, size]),
  );
}

/** Lists the chunks that a restore would read now, with replacement objects in place of lost ones. */
export async function listChunksToRead(
  cluster: Pick<Cluster, 'store' | 'id'>,
  snapshot: string,
): Promise<WantedChunks> {
  const { neededObjects } = await readRecordWithoutDecrypting(cluster, snapshot);
  return listChunksNeededByRecord(
    applyReplacementsToNeededObjects(
      neededObjects,
      await readUnverifiedReplacements(cluster, undefined, { needs: neededObjects }),
    ),
  );
}

/** Lists the chunks that a restore of the given parts reads. */
export function listSnapshotChunks(
  {
    summary,
    snapshotMap,
    loss: lossRecordedByRepair,
    earlier,
  }: Pick<OpenedSnapshot, 'summary' | 'snapshotMap' | 'loss' | 'earlier'>,
  { database: includesDatabase, attachments: includesAttachments }: WantedParts,
): WantedChunks {
  const chunkSizesByDigest = new Map<string, number | undefined>();
  if (includesDatabase) {
    for (const { digest, objectSize } of snapshotMap.rowChunks) chunkSizesByDigest.set(digest, objectSize);
    for (const { digest, size } of [
      ...snapshotMap.bucketChunks,
      ...(earlier?.users?.snapshotMap.bucketChunks ?? []),
    ])
      chunkSizesByDigest.set(digest, size);
  }
  // Take the chunks of attachments from the summary, because the snapshot's map does not list them.
  if (includesAttachments) {
    const intactFiles =
      earlier?.attachments?.summary.attachments ??
      summary.attachments.filter(({ name }) => lossRecordedByRepair?.files.includes(name) !== true);
    for (const digest of intactFiles.flatMap(({ chunks }) => chunks)) {
      if (!chunkSizesByDigest.has(digest)) chunkSizesByDigest.set(digest, undefined);
    }
  }
  return chunkSizesByDigest;
}

/** A number of objects and their total size. */
export interface Amount {
  readonly objects: number;
  readonly bytes: number;
}

/** A chunk in a storage class that requires thawing. */
export interface ColdChunk {
  readonly name: string;
  /** Set if the chunk was deleted or overwritten: the id of the older version to read. */
  readonly version?: string | undefined;
  /** The size according to the record. */
  readonly size: number;
  readonly storageClass: string | undefined;
  readonly state: 'frozen' | 'thawing' | 'thawed';
  /** When the thawed copy expires. Undefined if the chunk is not thawed or the server does not report it. */
  readonly until: Date | undefined;
}

/** The cold-storage state of the chunks that an operation needs. */
export interface ThawPlan {
  /** The address of the storage. */
  readonly url: string;
  readonly made: Date;
  /** The chunks that are readable without thawing. In a versioned bucket, any readable version counts. */
  readonly hot: Amount;
  /** The hot chunks that have a storage class, by class. Reading them may be charged. */
  readonly hotClasses: ReadonlyMap<string, Amount>;
  readonly frozen: Amount;
  readonly thawing: Amount;
  /** `until` is when the first thawed copy expires. */
  readonly thawed: Amount & { readonly until: Date | undefined };
  /** Every frozen, thawing and thawed chunk. */
  readonly cold: readonly ColdChunk[];
  /**
   * The names of chunks that are missing or have the wrong size, and have no usable older version. If there
   * are any, thawing the others is pointless.
   */
  readonly absent: readonly string[];
}

/** The concurrency of status and thaw requests, which are small. */
export const STATUS_REQUESTS = { atOnce: 16 };

/**
 * Determines the cold-storage state of chunks, with one listing and one status request per chunk in a cold
 * class. It reads and thaws nothing, and needs no key. A storage without cold classes gets no request. For a
 * chunk that was deleted, or overwritten with another size, it checks an older version.
 *
 * @param wantedChunks `all` selects every chunk of the cluster
 * @throws StorageError; the signal's reason
 */
export async function planThaw(
  { store, id }: Pick<Cluster, 'store' | 'id'>,
  wantedChunks: WantedChunks | 'all',
  { signal }: RequestOptions = {},
): Promise<ThawPlan> {
  const { storage } = store;
  const { cold: coldStorage } = storage;
  const needsListing =
    wantedChunks === 'all' ||
    (wantedChunks.size > 0 && (coldStorage !== undefined || [...wantedChunks.values()].includes(undefined)));
  const listedChunksByName = new Map<string, ObjectInfo>();
  if (needsListing) {
    for await (const info of listWithinMemoryLimit(storage, chunkName(id, ''), { signal }))
      listedChunksByName.set(info.name, info);
  }
  const sizesByName = new Map(
    wantedChunks === 'all'
      ? Array.from(listedChunksByName.keys(), (name) => [name, undefined] as const)
      : Array.from(wantedChunks, ([digest, size]) => [chunkName(id, digest), size] as const),
  );

  const missingOrWrongSizeNames: string[] = [];
  const hotChunks: Sized[] = [];
  const possiblyColdChunks: Pick<ColdChunk, 'name' | 'version' | 'size'>[] = [];
  for (const [name, wantedSize] of sizesByName) {
    const info = listedChunksByName.get(name);
    const size = wantedSize ?? info?.size;
    if (size === undefined || (needsListing && info?.size !== size)) missingOrWrongSizeNames.push(name);
    else if (coldStorage === undefined || coldStorage.isAlwaysReadableClass(info?.storageClass))
      hotChunks.push({ size, storageClass: info?.storageClass });
    else possiblyColdChunks.push({ name, size });
  }
  const absentNames: string[] = [];
  await forEachConcurrently(missingOrWrongSizeNames, STATUS_REQUESTS, async (name) => {
    const originalVersion =
      coldStorage && (await findOriginalVersion(storage, name, sizesByName.get(name), signal));
    if (originalVersion === undefined) absentNames.push(name);
    else possiblyColdChunks.push({ name, version: originalVersion.version, size: originalVersion.size });
  });
  const coldChunks: ColdChunk[] = [];
  await forEachConcurrently(possiblyColdChunks, STATUS_REQUESTS, async (chunk) => {
    const chunkState = await fetchChunkRetrievalState(coldStorage!, chunk, signal);
    if (chunkState === undefined) absentNames.push(chunk.name);
    else if (chunkState === 'hot') hotChunks.push({ size: chunk.size, storageClass: undefined });
    else coldChunks.push(chunkState);
  });
  return {
    url: storage.url,
    made: new Date(),
    hot: countChunksAndBytes(hotChunks),
    hotClasses: sumByStorageClass(hotChunks),
    ...summarizeColdChunks(coldChunks),
    absent: absentNames.sort(),
  };
}

/** Fetches the current state of a chunk. Returns undefined if it does not exist. */
export async function fetchChunkRetrievalState(
  coldStorage: ColdObjects,
  { name, version, size }: Pick<ColdChunk, 'name' | 'version' | 'size'>,
  signal: AbortSignal | undefined,
): Promise<ColdChunk | 'hot' | undefined> {
  signal?.throwIfAborted();
  const retrieval = await coldStorage.getRetrievalState(name, { signal, version });
  if (retrieval === undefined || retrieval.state === 'hot') return retrieval && 'hot';
  const { state, storageClass } = retrieval;
  const thawedUntil = retrieval.state === 'thawed' ? retrieval.until : undefined;
  return { name, version, size, storageClass, state, until: thawedUntil };
}

/**
 * Finds the original version of a chunk that was deleted or overwritten. That is the oldest version, because
 * a chunk is written only once. Its integrity is checked when it is read.
 *
 * @param size the size according to the record, if known
 * @returns undefined if the storage keeps no versions or does not permit listing them
 */
async function findOriginalVersion(
  { versions }: Pick<Storage, 'versions'>,
  name: string,
  size: number | undefined,
  signal: AbortSignal | undefined,
): Promise<ObjectVersion | undefined> {
  if (versions === undefined) return undefined;
  try {
    const versionsNewestFirst = await versions.list(name, { signal });
    return versionsNewestFirst.findLast((each) => !each.isCurrent && each.size === (size ?? each.size));
  } catch (error) {
    if (isStorageError(error) && !error.retryable) return undefined;
    throw error;
  }
}

/** Builds the fields of a plan that describe cold chunks. */
function summarizeColdChunks(
  coldChunks: readonly ColdChunk[],
): Pick<ThawPlan, 'cold' | 'frozen' | 'thawing' | 'thawed'> {
  const filterByState = (requiredState: ColdChunk['state']): readonly ColdChunk[] =>
    coldChunks.filter(({ state }) => state === requiredState);
  const expiryTimes = filterByState('thawed').flatMap(({ until: thawedUntil }) =>
    thawedUntil === undefined ? [] : [thawedUntil.getTime()],
  );
  return {
    cold: [...coldChunks].sort((a, b) => (a.name < b.name ? -1 : 1)),
    frozen: countChunksAndBytes(filterByState('frozen')),
    thawing: countChunksAndBytes(filterByState('thawing')),
    thawed: {
      ...countChunksAndBytes(filterByState('thawed')),
      until:
        expiryTimes.length === 0
          ? undefined
          : new Date(expiryTimes.reduce((first, end) => Math.min(first, end))),
    },
  };
}

interface Sized {
  readonly size: number;
  readonly storageClass: string | undefined;
}

function sumByStorageClass(chunks: readonly Sized[]): Map<string, Amount> {
  const sums = new Map<string, Amount>();
  for (const { size, storageClass } of chunks) {
    if (storageClass === undefined) continue;
    const { objects, bytes } = sums.get(storageClass) ?? ZERO_AMOUNT;
    sums.set(storageClass, { objects: objects + 1, bytes: bytes + size });
  }
  return sums;
}

const ZERO_AMOUNT: Amount = { objects: 0, bytes: 0 };

export function countChunksAndBytes(chunks: Iterable<{ readonly size: number }>): Amount {
  let objectCount = 0;
  let bytes = 0;
  for (const { size } of chunks) {
    objectCount++;
    bytes += size;
  }
  return { objects: objectCount, bytes };
}

/** The time allowed for a restore. Even many gigabytes over a slow link take less. */
const RESTORE_MS = 6 * 3_600_000;

/** Whether all chunks are readable now and will stay readable for the duration of a restore. */
export function staysReadableDuringRestore(plan: ThawPlan, now = new Date()): boolean {
  return plan.cold.every((chunk) => chunk.state === 'thawed' && staysThawedThroughRestore(chunk, now, 0));
}

/** Whether a thawed copy lasts for a restore that starts after `waitMs`. */
export function staysThawedThroughRestore(
  { until: thawedUntil }: Pick<ColdChunk, 'until'>,
  now: Date,
  waitMs: number,
): boolean {
  return thawedUntil === undefined || thawedUntil.getTime() >= now.getTime() + waitMs + RESTORE_MS;
}

/** Combines several plans for the same storage. */
export function mergePlans(plans: readonly ThawPlan[], url: string): ThawPlan {
  const hotAmountsByStorageClass = new Map<string, Amount>();
  for (const [storageClass, amount] of plans.flatMap((plan) => [...plan.hotClasses])) {
    hotAmountsByStorageClass.set(
      storageClass,
      addAmounts([hotAmountsByStorageClass.get(storageClass) ?? ZERO_AMOUNT, amount]),
    );
  }
  const expiryTimes = plans.flatMap(({ thawed }) =>
    thawed.until === undefined ? [] : [thawed.until.getTime()],
  );
  return {
    url,
    made: new Date(Math.min(Date.now(), ...plans.map(({ made: planCreatedAt }) => planCreatedAt.getTime()))),
    hot: addAmounts(plans.map(({ hot }) => hot)),
    hotClasses: hotAmountsByStorageClass,
    frozen: addAmounts(plans.map(({ frozen }) => frozen)),
    thawing: addAmounts(plans.map(({ thawing }) => thawing)),
    thawed: {
      ...addAmounts(plans.map(({ thawed }) => thawed)),
      until: expiryTimes.length === 0 ? undefined : new Date(Math.min(...expiryTimes)),
    },
    cold: plans.flatMap(({ cold }) => cold),
    absent: plans.flatMap(({ absent: missingChunkNames }) => missingChunkNames),
  };
}

function addAmounts(amounts: readonly Amount[]): Amount {
  return {
    objects: amounts.reduce((sum, { objects }) => sum + objects, 0),
    bytes: amounts.reduce((sum, { bytes }) => sum + bytes, 0),
  };
}
