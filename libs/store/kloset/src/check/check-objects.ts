import { createHash, hash } from 'node:crypto';
import { mapConcurrentlyInOrder } from '@etcd-kloset/timing';
import { isStorageError, type Storage } from '@etcd-kloset/storage';
import { chunkName, tableName } from '../format/object-names.ts';
import { type NeededObject } from '../format/snapshot-map.ts';
import { decodeHeader, HEADER_BYTES, type Magic } from '../objects/header.ts';
import { requireMatchingDigest } from '../cluster/cluster-folder.ts';
import { findReplacement } from '../damage/replaced-object-markers.ts';
import { type ClusterCheck, addFinding } from './cluster-check-state.ts';
import { catchErrorAsFinding, type Finding, isFinding, tryRecoverFromOlderVersion } from './findings.ts';
import { verifyAndStripChecksumTrailer } from '../crypto/digests.ts';

export const READ_CONCURRENCY = 4;

type Kind = NeededObject['kind'];

const TABLES_FROZEN =
  'some tables are in a cold storage class, where backups cannot read them: limit the lifecycle rules of the bucket to chunks, and move the tables back to a readable class';

/**
 * Verifies the digests of all chunks or tables that exist or that a record needs. An object that `shouldRead` does not
 * select is read only if the listing lacks it or shows the wrong size.
 *
 * @param onIntact called in order for each intact object that was read. An error that it throws becomes a
 * finding for the object
 * @param order sorts the digests, if the read order matters
 * @param shouldRead default: `check.shouldReadObject`
 */
export async function checkChunkOrTableDigests(
  check: ClusterCheck,
  kind: Kind,
  onIntact: (object: DigestedObject) => void | Promise<void>,
  order?: (a: string, b: string) => number,
  shouldRead = check.shouldReadObject,
): Promise<void> {
  const { storage, options, report, listing, neededObjects } = check;
  const listedSizesByDigest = kind === 'chunk' ? listing.chunks : listing.tables;
  const neededButUnlistedObjects = neededObjects.all.filter(
    (need) => need.kind === kind && !listedSizesByDigest.has(need.digest),
  );
  const digests = [
    ...listedSizesByDigest.keys(),
    ...neededButUnlistedObjects.map(({ digest }) => digest),
  ].filter(
    // Skip the originals of replaced objects, which are known to be lost.
    (digest) => findReplacement(check.replacements, kind, digest) === undefined,
  );
  if (order !== undefined) digests.sort(order);

  const readAndHashUnlessSkipped = (digest: string) =>
    catchErrorAsFinding(async () => {
      const name = getObjectName(check, kind, digest);
      const size = listedSizesByDigest.get(digest) ?? (await statSizeOrZero(check, name));
      const isListedWithExpectedSize =
        listedSizesByDigest.has(digest) && size === (neededObjects.get(kind, digest)?.size ?? size);
      if (isListedWithExpectedSize && !shouldRead(digest)) return { listed: size };
      const object = await readUnlessFrozen(() => readAndHashObject(storage, name, size, options.signal));
      if (object === FROZEN) return checkFrozenSize(name, size, neededObjects.get(kind, digest)?.size);
      report.countReadObject(object.size);
      return object;
    });
  for await (const { item: digest, result: readResult } of mapConcurrentlyInOrder(
    digests,
    READ_CONCURRENCY,
    readAndHashUnlessSkipped,
  )) {
    const name = getObjectName(check, kind, digest);
    const neededObject = neededObjects.get(kind, digest);
    if (!isFinding(readResult) && 'frozen' in readResult) {
      if (kind === 'table') report.warnings.push(TABLES_FROZEN);
      recordSkippedFrozenObject(check, name, readResult.frozen);
      continue;
    }
    if (!isFinding(readResult) && 'listed' in readResult) {
      report.countSkippedObject(readResult.listed);
      continue;
    }
    const damage = isFinding(readResult)
      ? readResult.found
      : findDigestOrSizeMismatch(readResult, digest, neededObject?.size);
    // An unneeded object that is missing now was pruned after the listing.
    if (damage?.problem === 'missing' && neededObject === undefined) continue;
    const intactObject =
      damage === undefined
        ? readResult
        : await reportDamageAndFindOlderVersion(check, name, damage, neededObject);
    if (intactObject === undefined || isFinding(intactObject)) continue;
    const contentCheckResult = await catchErrorAsFinding(() =>
      readUnlessFrozen(async () => {
        decodeHeader(kind === 'chunk' ? 'KLC' : 'KLT', intactObject.head, name);
        await onIntact(intactObject);
      }),
    );
    if (isFinding(contentCheckResult)) addFinding(check, name, contentCheckResult.found);
    // The thawed copy expired during the check.
    else if (contentCheckResult === FROZEN) recordSkippedFrozenObject(check, name, intactObject.size);
  }
}

/**
 * Reports a damaged object. Returns an intact older version if a snapshot needs the object and there is one.
 */
async function reportDamageAndFindOlderVersion(
  check: ClusterCheck,
  name: string,
  damage: Finding,
  need: NeededObject | undefined,
): Promise<DigestedObject | undefined> {
  const finding = damage.problem === 'missing' ? buildMissingFinding(name) : damage;
  if (need === undefined) {
    addFinding(check, name, finding);
    return undefined;
  }
  const recoveryOutcome = await tryRecoverFromOlderVersion(
    check,
    name,
    finding,
    need.size,
    (bytes): DigestedObject => {
      requireMatchingDigest(bytes, need.digest, name);
      const headerBytes = Uint8Array.from(bytes.subarray(0, HEADER_BYTES));
      return { name, size: bytes.length, digest: need.digest, head: headerBytes, bytes };
    },
  );
  addFinding(check, name, recoveryOutcome.found);
  return recoveryOutcome.result;
}

/**
 * Returns the size of a needed object that the listing lacks. Either the object is missing, or a concurrent backup wrote it
 * after the listing.
 */
async function statSizeOrZero({ storage, options }: ClusterCheck, name: string): Promise<number> {
  const objectInfo = await storage.stat(name, { signal: options.signal });
  // If the object is missing, the subsequent read reports it.
  return objectInfo?.size ?? 0;
}

function getObjectName({ id }: ClusterCheck, kind: Kind, digest: string): string {
  return kind === 'chunk' ? chunkName(id, digest) : tableName(id, digest);
}

function buildMissingFinding(name: string): Finding {
  return { problem: 'missing', message: `${name} is missing from the store.` };
}

/** @param expectedSize the size according to a record, if any record needs the object */
function findDigestOrSizeMismatch(
  { name, size, digest }: DigestedObject,
  expectedDigest: string,
  expectedSize = size,
): Finding | undefined {
  if (digest !== expectedDigest) {
    return size === expectedSize
      ? { problem: 'rotten', message: `${name} is damaged: its SHA-256 does not match its name.` }
      : {
          problem: 'wrong-size',
          message: `${name} is damaged: it has ${size} bytes instead of ${expectedSize}.`,
        };
  }
  if (size === expectedSize) return undefined;
  return {
    problem: 'inconsistent',
    message: `${name} is intact and has ${size} bytes, but a record says that it has ${expectedSize}.`,
  };
}

const FROZEN = Symbol('frozen');

/** Returns the result of a read, or `FROZEN` if the object is in cold storage. */
async function readUnlessFrozen<T>(read: () => Promise<T>): Promise<T | typeof FROZEN> {
  try {
    return await read();
  } catch (error) {
    if (isStorageError(error) && error.code === 'storage.frozen') return FROZEN;
    throw error;
  }
}

/**
 * Checks an object in cold storage. Only its size can be verified.
 *
 * @param expectedSize the size according to a record, if any record needs the object
 */
function checkFrozenSize(
  name: string,
  size: number,
  expectedSize = size,
): { readonly frozen: number } | { readonly found: Finding } {
  if (size === expectedSize) return { frozen: size };
  return {
    found: {
      problem: 'wrong-size',
      message: `${name} is damaged: it has ${size} bytes instead of ${expectedSize}. It is in cold storage and was not read.`,
    },
  };
}

/** A frozen object is not a problem, but the snapshots that need it cannot be verified as a whole. */
function recordSkippedFrozenObject(check: ClusterCheck, name: string, size: number): void {
  check.frozenObjectNames.add(name);
  check.report.countFrozenObject(size);
}

/** Larger objects are hashed in pieces of this size, so that memory use stays bounded. */
const PIECE_BYTES = 16 * 1024 * 1024;

export interface DigestedObject {
  readonly name: string;
  readonly size: number;
  /** SHA-256 of its bytes, hex. */
  readonly digest: string;
  /** Its first bytes, as many as a header has. */
  readonly head: Uint8Array;
  /** The whole object, or undefined if it was hashed in pieces. */
  readonly bytes: Buffer | undefined;
}

/**
 * Reads an object and computes its SHA-256.
 * @throws StorageError
 */
async function readAndHashObject(
  storage: Storage,
  name: string,
  size: number,
  signal: AbortSignal | undefined,
): Promise<DigestedObject> {
  if (size <= PIECE_BYTES) {
    const bytes = await storage.get(name, undefined, { signal, maxBytes: PIECE_BYTES });
    const digest = hash('sha256', bytes, 'hex');
    return { name, size: bytes.length, digest, head: bytes.subarray(0, HEADER_BYTES), bytes };
  }
  const hasher = createHash('sha256');
  let headerBytes: Uint8Array | undefined;
  for (let offset = 0; offset < size; offset += PIECE_BYTES) {
    const piece = await storage.get(
      name,
      { offset, length: Math.min(PIECE_BYTES, size - offset) },
      { signal },
    );
    headerBytes ??= Uint8Array.from(piece.subarray(0, HEADER_BYTES));
    hasher.update(piece);
  }
  return { name, size, digest: hasher.digest('hex'), head: headerBytes!, bytes: undefined };
}

/**
 * Reads an object with a size limit.
 * @throws StorageError
 */
export function readSmallObject(
  storage: Storage,
  name: string,
  maxBytes: number,
  signal: AbortSignal | undefined,
): Promise<Buffer> {
  return storage.get(name, undefined, { signal, maxBytes });
}

/** The maximum size of a note, configuration or marker. */
const MAX_SMALL_BYTES = 1024 * 1024;

/**
 * Checks small objects that end with a SHA-256 trailer: notes, configurations, markers and deletion lists.
 *
 * @param names the object names, by id
 * @param onIntact called for each intact object. An error that it throws becomes a finding for the object
 */
export async function checkSmallObjects(
  check: ClusterCheck,
  magic: Magic,
  names: ReadonlyMap<string, string>,
  onIntact: (id: string, bytes: Buffer) => void,
  maxBytes = MAX_SMALL_BYTES,
): Promise<void> {
  const { storage, report, options } = check;
  const readObjectBytes = ([, name]: readonly [string, string]) =>
    catchErrorAsFinding(async () => {
      const bytes = await readSmallObject(storage, name, maxBytes, options.signal);
      report.countReadObject(bytes.length);
      return bytes;
    });
  for await (const { item: idAndName, result: bytesOrFinding } of mapConcurrentlyInOrder(
    names,
    READ_CONCURRENCY,
    readObjectBytes,
  )) {
    const [id, name] = idAndName;
    const verifyObject = (each: Buffer): void => {
      // A journal entry has no trailer, because its name contains its digest.
      if (magic !== 'KLE') decodeHeader(magic, verifyAndStripChecksumTrailer(each, name), name);
      onIntact(id, each);
    };
    const findingIfDamaged = isFinding(bytesOrFinding)
      ? bytesOrFinding
      : await catchErrorAsFinding(() => {
          verifyObject(bytesOrFinding);
        });
    if (!isFinding(findingIfDamaged)) continue;
    // An object that is missing now was deleted after the listing.
    if (findingIfDamaged.found.problem === 'missing' && !check.removed.has(name)) continue;
    const { found: finding } = await tryRecoverFromOlderVersion(
      check,
      name,
      findingIfDamaged.found,
      maxBytes,
      verifyObject,
    );
    addFinding(check, name, finding);
  }
}
