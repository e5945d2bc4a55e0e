import { hash } from 'node:crypto';
import { type ObjectInfo } from '@etcd-kloset/storage';
import { REPAIR_ADVICE, KlosetStoreError } from '../errors.ts';
import { type SnapshotMap } from '../format/snapshot-map.ts';
import {
  chunkName,
  clusterPrefix,
  type MarkerKind,
  type ParsedName,
  parseObjectName,
  snapshotRecordName,
  tableName,
} from '../format/object-names.ts';
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { decodeTable, encodeTable, type TableSection } from '../format/row-index-table.ts';
import { type KeyRing } from '../keys/key-ring.ts';
import { decryptMetadataObject, encryptMetadataObject } from '../objects/metadata-object.ts';
import {
  decryptSnapshotMap,
  decryptSummary,
  type PlainRecord,
  parseSnapshotRecord,
} from '../objects/snapshot-record.ts';
import { listWithinMemoryLimit, readObject, type SizeRange, SMALL_BYTES } from '../store/read-object.ts';
import { type Store } from '../store/store.ts';

/** A handle for one cluster's folder in a store, with the keys to access it. */
export interface Cluster {
  readonly store: Store;
  readonly ring: KeyRing;
  /** The name of its folder: 32 hex digits. */
  readonly id: string;
  /** Set if the cluster was opened by its name. Journal entries repeat it, so that it outlasts the folder. */
  readonly name?: string | undefined;
  /** For whom the handle is used, as journal entries name it. Default: the user and host of this process. */
  readonly actor?: string | undefined;
}

export function clusterById(store: Store, ring: KeyRing, id: string): Cluster {
  return { store, ring, id };
}

/** @throws `key.wrong-cluster` when the key is another cluster's. */
export function clusterByName(store: Store, ring: KeyRing, name: string): Cluster {
  return { store, ring, id: ring.getClusterId(name), name };
}

interface StoredClass {
  readonly storageClass: string;
  /** When the object was written, by the store's clock. */
  readonly modified: Date;
}

/**
 * Returns a handle that reads only the current objects in the store, ignoring the cache and older versions.
 */
export function withoutCacheOrOlderVersions<C extends Pick<Cluster, 'store'>>(cluster: C): C {
  return {
    ...cluster,
    store: { ...cluster.store, cache: undefined, memo: undefined, onRecovered: undefined },
  };
}

export function createEmptyMarkerIds(): Record<MarkerKind, string[]> {
  return {
    forgotten: [],
    pinned: [],
    accepted: [],
    incomplete: [],
    replaced: [],
    report: [],
    epoch: [],
  };
}

/** The objects in a cluster's folder, grouped by kind. It is built from a listing alone. */
export interface ClusterListing {
  /** Size in bytes, by digest. */
  readonly chunks: ReadonlyMap<string, number>;
  /** The chunks that are not in the default storage class, by digest. */
  readonly classes: ReadonlyMap<string, StoredClass>;
  readonly tables: ReadonlyMap<string, number>;
  /** Snapshot ids, oldest first, including forgotten snapshots. */
  readonly snapshots: readonly string[];
  /** When each record was written, by the store's clock. */
  readonly arrivals: ReadonlyMap<string, Date>;
  /**
   * The snapshot ids or object digests that have a marker of each kind. The signatures are not verified yet.
   */
  readonly markers: Readonly<Record<MarkerKind, readonly string[]>>;
  /** When each `forgotten` marker was written, by the store's clock. */
  readonly forgottenAt: ReadonlyMap<string, Date>;
  /** See `pruneFenceName`. */
  readonly fences: readonly string[];
  /** The ids of the deletion lists, and when each was written, by the store's clock. */
  readonly deletionLists: ReadonlyMap<string, Date>;
  readonly notes: readonly string[];
  /** The ids of the missing snapshots and segments that have a witness, and when each witness was written. */
  readonly lossWitnesses: ReadonlyMap<string, Date>;
  readonly configs: readonly string[];
  /** When the oldest configuration was written, by the store's clock. The first backup writes one, which stays until it is obsolete. */
  readonly createdAt?: Date | undefined;
  /** Ids of the copies of `kloset.json` and the key files, and when each was written, by the store's clock. */
  readonly roots: ReadonlyMap<string, Date>;
  /** The total size of all objects. */
  readonly bytes: number;
  /** Set if the chunks and tables were not listed. See `withNeededObjects`. */
  readonly omitsData?: boolean;
}

/** @throws `store.too-many-objects`; StorageError */
export async function listClusterObjects(
  { store, id }: Pick<Cluster, 'store' | 'id'>,
  signal?: AbortSignal,
): Promise<ClusterListing> {
  const { add, buildListing } = createListingBuilder();
  for await (const object of listWithinMemoryLimit(store.storage, clusterPrefix(id), { signal })) {
    add(object, parseObjectName(object.name));
  }
  return buildListing();
}

/** Builds a {@link ClusterListing} from objects that the caller lists. */
export function createListingBuilder(): {
  /** Call this for each object in the cluster's folder. */
  readonly add: (object: ObjectInfo, name: ParsedName) => void;
  readonly buildListing: () => ClusterListing;
} {
  const chunkSizesByDigest = new Map<string, number>();
  const storageClassesByChunk = new Map<string, StoredClass>();
  const tableSizesByDigest = new Map<string, number>();
  const snapshotIds: string[] = [];
  const damageNoteIds: string[] = [];
  const configIds: string[] = [];
  let createdAt: Date | undefined;
  const recordWriteTimes = new Map<string, Date>();
  const deletionListWriteTimes = new Map<string, Date>();
  const rootCopyWriteTimes = new Map<string, Date>();
  const markerIdsByKind = createEmptyMarkerIds();
  const forgottenAt = new Map<string, Date>();
  const fences: string[] = [];
  const lossWitnesses = new Map<string, Date>();
  let totalSizeBytes = 0;
  const addObject = (object: ObjectInfo, name: ParsedName): void => {
    totalSizeBytes += object.size;
    if (name.kind === 'forgotten') forgottenAt.set(name.id, object.modified);
    if (name.kind === 'chunk') {
      chunkSizesByDigest.set(name.id, object.size);
      const { storageClass, modified } = object;
      if (storageClass !== undefined) storageClassesByChunk.set(name.id, { storageClass, modified });
    } else if (name.kind === 'table') tableSizesByDigest.set(name.id, object.size);
    else if (name.kind === 'snapshot') {
      snapshotIds.push(name.id);
      recordWriteTimes.set(name.id, object.modified);
    } else if (name.kind === 'note') damageNoteIds.push(name.id);
    else if (name.kind === 'config') {
      configIds.push(name.id);
      if (createdAt === undefined || object.modified < createdAt) createdAt = object.modified;
    } else if (name.kind === 'doomed') deletionListWriteTimes.set(name.id, object.modified);
    else if (name.kind === 'roots') rootCopyWriteTimes.set(name.id, object.modified);
    else if (name.kind === 'lost') lossWitnesses.set(name.id, object.modified);
    else if (name.kind === 'fence') fences.push(name.id);
    else if (name.kind in markerIdsByKind) markerIdsByKind[name.kind as MarkerKind].push(name.id);
  };
  const buildListing = (): ClusterListing => ({
    chunks: chunkSizesByDigest,
    classes: storageClassesByChunk,
    tables: tableSizesByDigest,
    snapshots: snapshotIds.sort(),
    arrivals: recordWriteTimes,
    markers: markerIdsByKind,
    forgottenAt,
    fences,
    deletionLists: deletionListWriteTimes,
    notes: damageNoteIds.sort(),
    lossWitnesses,
    configs: configIds.sort(),
    createdAt,
    roots: rootCopyWriteTimes,
    bytes: totalSizeBytes,
  });
  return { add: addObject, buildListing };
}

/**
 * The size limit for a snapshot record. It is far above real sizes: a record of 10,000 chunks has 0.5 MB, or 10 MB if
 * all chunks need a live map.
 */
export const MAX_RECORD_BYTES = 64 * 1024 * 1024;

export const RECORD_BYTES: SizeRange = { usual: SMALL_BYTES, most: MAX_RECORD_BYTES };

/** The size limit for a deletion list, which names at most 100,000 objects. */
export const MAX_DELETION_LIST_BYTES = 8 * 1024 * 1024;

/** The size limit for a chunk when no record states its size. */
export const MAX_CHUNK_OBJECT_BYTES = 1024 * 1024 * 1024;

/** The size limit for a table. A full table has about 7 MB. */
export const MAX_TABLE_BYTES = 64 * 1024 * 1024;

/**
 * Reads the unencrypted part of a record, which needs no key.
 * @throws `object.missing`, `object.rotten`, `store.newer-format`
 */
export async function readRecordWithoutDecrypting(
  { store, id }: Pick<Cluster, 'store' | 'id'>,
  snapshot: string,
): Promise<PlainRecord> {
  const name = snapshotRecordName(id, snapshot);
  return readObject(store, name, RECORD_BYTES, (bytes) => parseSnapshotRecord(bytes, name));
}

export async function readSummary(cluster: Cluster, snapshot: string): Promise<SnapshotSummary> {
  return (await readSummaryAndEpoch(cluster, snapshot)).summary;
}

export async function readSummaryAndEpoch(
  cluster: Cluster,
  snapshot: string,
): Promise<{ readonly summary: SnapshotSummary; readonly epoch: number }> {
  const name = snapshotRecordName(cluster.id, snapshot);
  return readObject(cluster.store, name, RECORD_BYTES, (bytes) => {
    const record = parseSnapshotRecord(bytes, name);
    return { summary: decryptRecordSummary(cluster, snapshot, record), epoch: record.epoch };
  });
}

/** A snapshot record with its decrypted summary and map. */
export interface SnapshotContent {
  readonly record: PlainRecord;
  readonly summary: SnapshotSummary;
  readonly snapshotMap: SnapshotMap;
}

/** @throws `object.missing`, and the errors of {@link decryptRecordSummary} and {@link decryptRecordMap} */
export async function readSnapshot(cluster: Cluster, snapshot: string): Promise<SnapshotContent> {
  const name = snapshotRecordName(cluster.id, snapshot);
  return readObject(cluster.store, name, RECORD_BYTES, (bytes) => {
    const record = parseSnapshotRecord(bytes, name);
    return {
      record,
      summary: decryptRecordSummary(cluster, snapshot, record),
      snapshotMap: decryptRecordMap(cluster, snapshot, record),
    };
  });
}

export function decryptRecordSummary(
  cluster: Cluster,
  snapshot: string,
  record: PlainRecord,
): SnapshotSummary {
  const name = snapshotRecordName(cluster.id, snapshot);
  const summary = decryptSummary(cluster.ring, cluster.id, snapshot, record, name);
  if (summary.id !== snapshot) {
    throw new KlosetStoreError(
      'object.malformed',
      `${name} contains the summary of another snapshot, ${summary.id}`,
    );
  }
  return summary;
}

export function decryptRecordMap(cluster: Cluster, snapshot: string, record: PlainRecord): SnapshotMap {
  return decryptSnapshotMap(
    cluster.ring,
    cluster.id,
    snapshot,
    record,
    snapshotRecordName(cluster.id, snapshot),
  );
}

const TABLE = { magic: 'KLT', kind: 'table', id: '' } as const;

/**
 * @param maxBytes the table's size according to a record or listing. A larger object is corrupt
 * @throws `object.missing`, `object.rotten`, `object.malformed`, `seal.does-not-open`
 */
export async function readTable(
  cluster: Cluster,
  digest: string,
  maxBytes: number = MAX_TABLE_BYTES,
): Promise<TableSection[]> {
  const name = tableName(cluster.id, digest);
  const bytes = await readAndVerifyDigest(cluster.store, name, digest, Math.min(maxBytes, MAX_TABLE_BYTES));
  return decryptTable(cluster, digest, bytes);
}

/**
 * @param bytes the stored table. The caller must have verified its SHA-256 against `digest`
 * @throws `object.malformed`, `store.newer-format`, `seal.does-not-open`, `key.epoch`
 */
export function decryptTable(cluster: Cluster, digest: string, bytes: Uint8Array): TableSection[] {
  return decodeTable(
    decryptMetadataObject(cluster.ring, cluster.id, TABLE, bytes, tableName(cluster.id, digest)),
  );
}

export function encryptTable(cluster: Cluster, sections: readonly TableSection[]): EncryptedObject {
  return joinPartsAndComputeDigest(
    encryptMetadataObject(cluster.ring, cluster.id, TABLE, encodeTable(sections)),
  );
}

/**
 * Reads a chunk and verifies its digest, without decrypting it.
 *
 * @param maxBytes as for {@link readTable}
 * @throws `object.missing`, `object.rotten`
 */
export function readEncryptedChunk(
  { store, id }: Pick<Cluster, 'store' | 'id'>,
  digest: string,
  maxBytes: number = MAX_CHUNK_OBJECT_BYTES,
): Promise<Buffer> {
  return readAndVerifyDigest(store, chunkName(id, digest), digest, maxBytes);
}

/** An encrypted chunk or table, ready to be stored under its digest. */
export interface EncryptedObject {
  readonly digest: string;
  readonly size: number;
  readonly parts: readonly Uint8Array[];
}

export function joinPartsAndComputeDigest(parts: readonly Uint8Array[]): EncryptedObject {
  const bytes = parts.length === 1 ? parts[0]! : Buffer.concat(parts);
  return { digest: hash('sha256', bytes, 'hex'), size: bytes.length, parts: [bytes] };
}

/**
 * Reads an object that is named after its SHA-256 and verifies that digest.
 *
 * @param name the full object name, which ends with `digest`
 * @throws KlosetStoreError `object.missing`, `object.rotten`
 */
export async function readAndVerifyDigest(
  store: Store,
  name: string,
  digest: string,
  maxBytes: number,
): Promise<Buffer> {
  return readObject(store, name, maxBytes, (bytes) => {
    requireMatchingDigest(bytes, digest, name);
    return bytes;
  });
}

/** @throws KlosetStoreError `object.rotten` if the SHA-256 of the bytes differs from `digest` */
export function requireMatchingDigest(
  bytes: Uint8Array,
  digest: string,
  name: string,
  actualDigest = hash('sha256', bytes, 'hex'),
): void {
  if (actualDigest === digest) return;
  throw new KlosetStoreError('object.rotten', `${name} is damaged: its SHA-256 does not match its name.`, {
    advice: REPAIR_ADVICE,
    context: { object: name },
  });
}
