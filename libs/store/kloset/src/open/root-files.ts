import { hash } from 'node:crypto';
import { mapConcurrentlyInOrder } from '@etcd-kloset/timing';
import { type ObjectInfo, type Storage } from '@etcd-kloset/storage';
import * as z from 'zod';
import { KlosetStoreError, ignoreObjectError } from '../errors.ts';
import { clusterPrefix, KEYS_PREFIX, parseObjectName, STORE_FILE } from '../format/object-names.ts';
import { parseJsonWithSchema } from '../format/parse-json.ts';
import { verifyAndStripChecksumTrailer, appendChecksumTrailer } from '../crypto/digests.ts';
import { parseKeyFileEpoch, requireKeyFileMatchesDigest, digestInKeyFileName } from '../keys/key-file.ts';
import { parseRemovedKeyFileDigest } from '../keys/key-removal-marker.ts';
import { listClusterIds } from '../cluster/cluster-config.ts';
import { readUnverifiedObject, listWithinMemoryLimit } from '../store/read-object.ts';
import { FORMAT_VERSION, SUITE } from '../objects/header.ts';

/** The content of `kloset.json`, the unencrypted file that identifies a store. */
export interface StoreFile {
  readonly format: number;
  readonly suite: number;
  /** 32 hex digits. */
  readonly store: string;
  /** RFC 3339. */
  readonly created: string;
}

/** Encodes one line of JSON. Its `sha256` field is the hash of the same JSON without that field. */
export function encodeStoreFile(file: StoreFile): Uint8Array {
  const fields = pickStoreFileFields(file);
  return Buffer.from(`${JSON.stringify({ ...fields, sha256: computeChecksum(fields) })}\n`);
}

/** @throws `store.newer-format`, `object.rotten` */
export function decodeStoreFile(bytes: Uint8Array, url: string): StoreFile {
  let json: Partial<StoreFile & { sha256: string }> | null;
  try {
    json = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(bytes)) as typeof json;
  } catch (cause) {
    throw corruptStoreFileError(url, cause);
  }
  if (typeof json !== 'object' || json === null) throw corruptStoreFileError(url);
  const { format, suite, store, created } = json;
  if (typeof format === 'number' && typeof suite === 'number' && (format > FORMAT_VERSION || suite > SUITE)) {
    throw new KlosetStoreError(
      'store.newer-format',
      `the store ${url} has format ${format}, suite ${suite}; this version supports format ${FORMAT_VERSION}, suite ${SUITE}`,
      {
        advice: 'Use a newer etcd-kloset for this store.',
      },
    );
  }
  if (
    format !== FORMAT_VERSION ||
    suite !== SUITE ||
    typeof store !== 'string' ||
    typeof created !== 'string'
  )
    throw corruptStoreFileError(url);
  const file = { format, suite, store, created };
  if (!Buffer.from(bytes).equals(encodeStoreFile(file)) || !/^[0-9a-f]{32}$/.test(store))
    throw corruptStoreFileError(url);
  return file;
}

function pickStoreFileFields({ format, suite, store, created }: StoreFile): StoreFile {
  return { format, suite, store, created };
}

function computeChecksum(file: StoreFile): string {
  return hash('sha256', JSON.stringify(file), 'hex');
}

function corruptStoreFileError(url: string, cause?: unknown): KlosetStoreError {
  return new KlosetStoreError('object.rotten', `kloset.json of the store ${url} is damaged`, {
    cause,
    advice: 'Restore kloset.json from any copy of the store. The file never changes.',
    context: { object: 'kloset.json' },
  });
}

/**
 * The root files are `kloset.json`, the key files and the epoch announcements. Nothing else can be read
 * without them, and they are the oldest objects, so an age-based lifecycle rule deletes them first. Each
 * cluster's folder therefore holds a copy, which backups renew (see root-file-copies.ts).
 */

/** A decoded copy of the root files. */
export interface RootFilesCopy {
  /** The object name of the copy. */
  readonly name: string;
  readonly storeFile: StoreFile;
  /** The intact root files other than `kloset.json`, by object name. */
  readonly files: ReadonlyMap<string, Buffer>;
}

/** The size limit for one copy of the root files. The key files of a hundred owners take a quarter of it. */
export const MAX_ROOT_COPY_BYTES = 2 * 1024 * 1024;

const CLUSTER_CONCURRENCY = 8;

/** Copies from up to this many clusters are compared, because any single cluster's copy may be forged. */
const ENOUGH_CLUSTERS = 16;

/** In each cluster, this many of the newest and of the oldest copies are tried. */
const TRIED_FROM_EACH_END = 4;

const schema = z.looseObject({
  format: z.literal(1),
  time: z.string(),
  files: z.record(z.string(), z.string()).refine((files) => Object.hasOwn(files, STORE_FILE)),
});

export function encodeRootCopy(
  storeFile: StoreFile,
  files: ReadonlyMap<string, Uint8Array>,
  now: Date,
): Uint8Array[] {
  const allFiles = [[STORE_FILE, encodeStoreFile(storeFile)] as const, ...files];
  const base64ByFileName = Object.fromEntries(
    allFiles.map(([name, bytes]) => [name, Buffer.from(bytes).toString('base64')]),
  );
  return appendChecksumTrailer([
    Buffer.from(`${JSON.stringify({ format: 1, time: now.toISOString(), files: base64ByFileName })}\n`),
  ]);
}

/**
 * Copies are not signed, so the caller must check that the content matches the store.
 * @throws `object.rotten`, `object.malformed`
 */
export function decodeRootCopy(bytes: Uint8Array, name: string): RootFilesCopy {
  const parsedCopy = parseJsonWithSchema(
    schema,
    verifyAndStripChecksumTrailer(bytes, name),
    name,
    'is not a copy of the root files of a store',
  );
  const files = new Map(
    Object.entries(parsedCopy.files).map(([fileName, base64]) => [fileName, Buffer.from(base64, 'base64')]),
  );
  return {
    name,
    storeFile: decodeStoreFile(files.get(STORE_FILE)!, name),
    files: new Map([...files].filter(([fileName, fileBytes]) => isIntactRootFile(fileName, fileBytes))),
  };
}

/** Whether a name is that of a key file or announcement, and the bytes match its digest or trailer. */
export function isIntactRootFile(name: string, bytes: Uint8Array): boolean {
  const { kind, cluster } = parseObjectName(name);
  if ((kind !== 'key' && kind !== 'epoch') || cluster !== '') return false;
  try {
    if (kind === 'key') requireKeyFileMatchesDigest(name.slice(KEYS_PREFIX.length), bytes);
    else verifyAndStripChecksumTrailer(bytes, name);
    return true;
  } catch (error) {
    if (error instanceof KlosetStoreError) return false;
    throw error;
  }
}

/**
 * Returns the root files that are missing from the store but present in one of `copies`. Key files with a removal
 * marker, in the store or in a copy, are excluded.
 *
 * @param listedNames the names of the root files in the store
 */
export function findLostRootFiles(
  copies: readonly RootFilesCopy[],
  listedNames: ReadonlySet<string>,
): Map<string, Buffer> {
  const filesFromCopies = new Map(copies.flatMap(({ files }) => [...files]));
  const stripKeysPrefix = (name: string): string => name.slice(KEYS_PREFIX.length);
  const removedDigests = new Set(
    [...listedNames, ...filesFromCopies.keys()].map((name) =>
      parseRemovedKeyFileDigest(stripKeysPrefix(name)),
    ),
  );
  return new Map(
    [...filesFromCopies].filter(([name]) => {
      const keyFileDigest = digestInKeyFileName(stripKeysPrefix(name));
      return !listedNames.has(name) && (keyFileDigest === undefined || !removedDigests.has(keyFileDigest));
    }),
  );
}

/**
 * Returns the newest readable copy of the root files from each of several clusters.
 *
 * @param expectedIds the expected store ids, if known. Copies from other stores are returned only if none match
 * @throws KlosetStoreError `store.not-a-store` if the copies belong to several stores; StorageError
 */
export async function findRootCopies(
  storage: Storage,
  expectedIds: readonly string[],
  signal?: AbortSignal,
): Promise<RootFilesCopy[]> {
  const isFromExpectedStore = ({ storeFile }: RootFilesCopy): boolean =>
    expectedIds.length === 0 || expectedIds.includes(storeFile.store);
  const readableCopies: RootFilesCopy[] = [];
  const findCopyInCluster = (cluster: string): Promise<RootFilesCopy | undefined> =>
    findBestRootCopy(storage, cluster, isFromExpectedStore, signal);
  for await (const { result } of mapConcurrentlyInOrder(
    await listClusterIds({ storage }),
    CLUSTER_CONCURRENCY,
    findCopyInCluster,
  )) {
    if (result !== undefined) readableCopies.push(result);
    if (readableCopies.length >= ENOUGH_CLUSTERS && readableCopies.some(isFromExpectedStore)) break;
  }
  const matchingCopies = readableCopies.filter(isFromExpectedStore);
  const candidates = matchingCopies.length > 0 ? matchingCopies : readableCopies;
  const storeIds = new Set(candidates.map(({ storeFile }) => storeFile.store));
  if (storeIds.size > 1) throw ambiguousCopiesError(storage.url, [...storeIds]);
  return candidates;
}

async function findBestRootCopy(
  storage: Storage,
  cluster: string,
  isExpected: (copy: RootFilesCopy) => boolean,
  signal: AbortSignal | undefined,
): Promise<RootFilesCopy | undefined> {
  const listedCopies: ObjectInfo[] = [];
  for await (const listedObject of listWithinMemoryLimit(storage, `${clusterPrefix(cluster)}roots/`, {
    signal,
  })) {
    if (parseObjectName(listedObject.name).kind === 'roots') listedCopies.push(listedObject);
  }
  const newestCopyNames = listedCopies.sort((a, b) => +b.modified - +a.modified).map(({ name }) => name);
  const oldestCopyNames = newestCopyNames.splice(TRIED_FROM_EACH_END).slice(-TRIED_FROM_EACH_END);
  let firstReadableCopy: RootFilesCopy | undefined;
  for (const name of [...newestCopyNames, ...oldestCopyNames]) {
    const copy = await readRootCopy(storage, name, signal);
    if (copy !== undefined && isExpected(copy)) return copy;
    firstReadableCopy ??= copy;
  }
  return firstReadableCopy;
}

/**
 * Returns undefined if the copy is damaged or missing.
 * @throws StorageError if the storage is unavailable
 */
export async function readRootCopy(
  storage: Storage,
  name: string,
  signal?: AbortSignal,
): Promise<RootFilesCopy | undefined> {
  const pendingRead = readUnverifiedObject({ storage }, name, MAX_ROOT_COPY_BYTES, signal);
  return ignoreObjectError(pendingRead.then((bytes) => decodeRootCopy(bytes, name)));
}

function ambiguousCopiesError(url: string, ids: readonly string[]): KlosetStoreError {
  return new KlosetStoreError(
    'store.not-a-store',
    `${STORE_FILE} of the store ${url} cannot be read, and its copies belong to ${ids.length} different stores: ${ids.join(', ')}`,
    {
      advice: 'Some of the copies are forged. Give the id of your store with --store-id.',
      context: { object: STORE_FILE },
    },
  );
}

/** Whether an owner's secret can open this root file. Epoch key files, announcements and removal markers give no access. */
export function isOwnerKeyFile(name: string): boolean {
  const fileName = name.slice(KEYS_PREFIX.length);
  return (
    name.startsWith(KEYS_PREFIX) &&
    parseKeyFileEpoch(fileName) === undefined &&
    parseRemovedKeyFileDigest(fileName) === undefined
  );
}
