import { type ObjectInfo, type Storage } from '@etcd-kloset/storage';
import {
  chunkName,
  clusterPrefix,
  CLUSTERS_PREFIX,
  EPOCHS_PREFIX,
  KEYS_PREFIX,
  parseObjectName,
  STORE_FILE,
  tableName,
} from '../format/object-names.ts';
import { parseKeyFileEpoch } from '../keys/key-file.ts';
import { listClusterIds } from '../cluster/cluster-config.ts';
import { readUnverifiedObject, listWithinMemoryLimit } from '../store/read-object.ts';
import {
  applyReplacementsToNeededObjects,
  readUnverifiedReplacements,
} from '../damage/replaced-object-markers.ts';
import { type NeededObject } from '../format/snapshot-map.ts';
import { parseSnapshotRecord } from '../objects/snapshot-record.ts';
import { MAX_RECORD_BYTES } from '../cluster/cluster-folder.ts';
import { ignoreObjectError } from '../errors.ts';
import { type Store } from '../store/store.ts';

/** An object that at least one snapshot needs for a restore. */
export interface NeededName {
  readonly name: string;
  /** For a deleted object, this describes its newest version. Undefined if no version exists. */
  readonly info: ObjectInfo | undefined;
  /**
   * Whether the object was deleted, or written after the first snapshot that needs it. Both suggest
   * tampering, because objects are written once, before their snapshot. Undefined if the times give no
   * evidence.
   */
  readonly isDoubtful: boolean | undefined;
}

/** Returns the ids of a cluster's forgotten snapshots. */
export type ReadForgottenIds = (cluster: string) => Promise<ReadonlySet<string>>;

/** Called for a record without any readable version, whose needed objects are therefore unknown. */
type OnUnreadable = (record: string) => void;

/**
 * Yields each object that the store's snapshots need, once: first the root files, then each cluster's
 * objects. It needs no key, because records list their objects unencrypted. All versions of an overwritten or
 * deleted record count, or an attacker could make the locks of its objects expire.
 *
 * @param cluster the folder id of the only cluster to examine
 * @param forgottenIn returns the snapshots to skip. The default skips none, because markers cannot be
 * verified without a key
 */
export async function* listNeededObjects(
  store: Pick<Store, 'storage'>,
  cluster: string | undefined,
  onUnreadable: OnUnreadable,
  forgottenIn: ReadForgottenIds = () => Promise.resolve(new Set()),
  signal?: AbortSignal,
): AsyncGenerator<NeededName> {
  const { storage } = store;
  const storeFileInfo = await storage.stat(STORE_FILE, { signal });
  yield { name: STORE_FILE, info: storeFileInfo, isDoubtful: undefined };
  let hasEpochKeyFiles = false;
  for await (const objectInfo of storage.list(KEYS_PREFIX, { signal })) {
    if (parseObjectName(objectInfo.name).kind === 'key')
      yield { name: objectInfo.name, info: objectInfo, isDoubtful: undefined };
    hasEpochKeyFiles ||= parseKeyFileEpoch(objectInfo.name.slice(KEYS_PREFIX.length)) !== undefined;
  }
  // The signed announcements of key epochs count as needed objects. Without them, a revoked owner could pass forged keys to the
  // other owners.
  for await (const objectInfo of hasEpochKeyFiles ? storage.list(EPOCHS_PREFIX, { signal }) : []) {
    if (parseObjectName(objectInfo.name).kind === 'epoch')
      yield { name: objectInfo.name, info: objectInfo, isDoubtful: undefined };
  }
  for (const id of cluster === undefined ? await listClustersIncludingDeleted(store, signal) : [cluster]) {
    yield* listNeededInCluster(storage, id, onUnreadable, await forgottenIn(id), signal);
  }
}

/** A folder is not listed once all of its objects are deleted, but their older versions still need locks. */
async function listClustersIncludingDeleted(
  store: Pick<Store, 'storage'>,
  signal: AbortSignal | undefined,
): Promise<Set<string>> {
  const deletedObjects = (await store.storage.versions?.removed?.(CLUSTERS_PREFIX, { signal })) ?? [];
  const deletedSnapshotRecords = deletedObjects
    .map(({ name }) => parseObjectName(name))
    .filter(({ kind }) => kind === 'snapshot');
  return new Set([...(await listClusterIds(store)), ...deletedSnapshotRecords.map(({ cluster }) => cluster)]);
}

async function* listNeededInCluster(
  storage: Storage,
  clusterId: string,
  onUnreadable: OnUnreadable,
  forgotten: ReadonlySet<string>,
  signal: AbortSignal | undefined,
): AsyncGenerator<NeededName> {
  const prefix = clusterPrefix(clusterId);
  const objectsByName = new Map<string, NeededName>();
  for await (const objectInfo of listWithinMemoryLimit(storage, prefix, { signal })) {
    objectsByName.set(objectInfo.name, { name: objectInfo.name, info: objectInfo, isDoubtful: undefined });
  }
  for (const objectInfo of (await storage.versions?.removed?.(prefix, { signal })) ?? []) {
    objectsByName.set(objectInfo.name, { name: objectInfo.name, info: objectInfo, isDoubtful: true });
  }
  const unforgottenRecordObjects: NeededName[] = [];
  let newestRootCopy: NeededName | undefined;
  for (const listedObject of objectsByName.values()) {
    const { kind, id: snapshot } = parseObjectName(listedObject.name);
    if (kind === 'config' || kind === 'replaced') yield listedObject;
    else if (kind === 'snapshot' && !forgotten.has(snapshot)) unforgottenRecordObjects.push(listedObject);
    // Only the newest copy of the root files needs a lock.
    else if (
      kind === 'roots' &&
      !(newestRootCopy !== undefined && newestRootCopy.info!.modified > listedObject.info!.modified)
    )
      newestRootCopy = listedObject;
  }
  if (newestRootCopy !== undefined) yield newestRootCopy;
  // The markers are not verified. That is safe, because they can only cause more objects to be locked.
  const replacements = await readUnverifiedReplacements(
    { store: { storage, id: '', created: '' }, id: clusterId },
    signal,
  );
  const yieldedObjectNames = new Set<string>();
  // Go oldest first, so that each object's time is compared with the first record that needs it.
  for (const recordObject of unforgottenRecordObjects.sort((a, b) => +a.info!.modified - +b.info!.modified)) {
    signal?.throwIfAborted();
    yield recordObject;
    const neededObjects = await readObjectsNeededByAnyVersion(storage, recordObject.name, signal);
    if (neededObjects === undefined) {
      onUnreadable(recordObject.name);
      continue;
    }
    const digestsNamedByRecord = new Set(neededObjects.map(({ digest }) => digest));
    for (const { kind, digest } of applyReplacementsToNeededObjects(neededObjects, replacements)
      .neededObjects) {
      const name = (kind === 'chunk' ? chunkName : tableName)(clusterId, digest);
      if (yieldedObjectNames.has(name)) continue;
      yieldedObjectNames.add(name);
      const listedChunkOrTable = objectsByName.get(name);
      // A replacement object is legitimately newer than the record.
      const isNewerThanRecord =
        digestsNamedByRecord.has(digest) &&
        listedChunkOrTable?.info !== undefined &&
        listedChunkOrTable.info.modified > recordObject.info!.modified;
      yield {
        name,
        info: listedChunkOrTable?.info,
        isDoubtful: listedChunkOrTable?.isDoubtful ?? isNewerThanRecord,
      };
    }
  }
}

/** Only this many of the oldest and newest versions are read, because an attacker can write thousands. */
const MAX_VERSIONS = 16;

/**
 * Returns the objects that any version of a record needs. Without a key, the genuine version cannot be
 * identified.
 *
 * @returns undefined if no version can be read
 */
export async function readObjectsNeededByAnyVersion(
  storage: Storage,
  recordName: string,
  signal: AbortSignal | undefined,
): Promise<NeededObject[] | undefined> {
  const versionReaders = [
    () => readUnverifiedObject({ storage }, recordName, MAX_RECORD_BYTES, signal),
    ...(await sampleOlderVersions(storage, recordName, signal)).map(
      (version) => () => storage.versions!.get(recordName, version, { maxBytes: MAX_RECORD_BYTES, signal }),
    ),
  ];
  let neededObjects: NeededObject[] | undefined;
  for (const readVersion of versionReaders) {
    const objectsNeededByVersion = await ignoreObjectError(
      readVersion().then((bytes) => parseSnapshotRecord(bytes, recordName).neededObjects),
    );
    if (objectsNeededByVersion !== undefined)
      neededObjects = [...(neededObjects ?? []), ...objectsNeededByVersion];
  }
  return neededObjects;
}

async function sampleOlderVersions(
  { versions }: Storage,
  recordName: string,
  signal: AbortSignal | undefined,
): Promise<string[]> {
  const allVersions = (versions && (await ignoreObjectError(versions.list(recordName, { signal })))) ?? [];
  const noncurrentVersionIds = allVersions
    .filter(({ isCurrent }) => !isCurrent)
    .map(({ version }) => version);
  if (noncurrentVersionIds.length <= MAX_VERSIONS) return noncurrentVersionIds;
  return [
    ...noncurrentVersionIds.slice(-MAX_VERSIONS / 2),
    ...noncurrentVersionIds.slice(0, MAX_VERSIONS / 2),
  ];
}
