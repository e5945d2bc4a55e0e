import { type LockState, type Storage } from '@etcd-kloset/storage';
import {
  chunkName,
  CLUSTERS_PREFIX,
  EPOCHS_PREFIX,
  KEYS_PREFIX,
  parseObjectName,
  STORE_FILE,
  tableName,
  markerName,
  snapshotRecordName,
} from '../format/object-names.ts';
import { parseKeyFileEpoch } from '../keys/key-file.ts';
import { listClusterIds } from '../cluster/cluster-config.ts';
import { readUnverifiedObject } from '../store/read-object.ts';
import {
  applyReplacementsToNeededObjects,
  readUnverifiedReplacements,
  findRestoredOriginals,
  isMissingOrCorrupt,
} from '../damage/replaced-object-markers.ts';
import { type NeededObject } from '../format/snapshot-map.ts';
import { parseSnapshotRecord } from '../objects/snapshot-record.ts';
import { MAX_RECORD_BYTES } from '../cluster/cluster-folder.ts';
import { ignoreObjectError } from '../errors.ts';
import { type Store } from '../store/store.ts';
import { findEntriesToLock } from '../journal/entry-lifetimes.ts';
import { type LockShare } from './lock-schedule.ts';
import { type ClusterLockPlan } from './plan-cluster-locks.ts';
import { listVersionedObjects, type VersionedObject } from './stored-versions.ts';

/** An object that at least one restore point needs. */
export interface NeededName {
  readonly name: string;
  /** Undefined if no version exists. */
  readonly info: VersionedObject | undefined;
  /** Default: `whole`. */
  readonly share?: LockShare;
  /** The object's lock, if it has been read already. */
  readonly lock?: LockState | undefined;
  /** Set if the object is newer than its snapshot, and was not written again with its original bytes. */
  readonly isOverwritten?: boolean;
  /** Set for a record without any readable version, whose needed objects are therefore unknown. */
  readonly isUnreadable?: boolean;
}

/**
 * Lists `kloset.json`, the key files and the announcements of key epochs. Without the announcements, a revoked owner
 * could pass forged keys to the other owners.
 */
export async function listNeededRootFiles(
  storage: Storage,
  signal: AbortSignal | undefined,
): Promise<NeededName[]> {
  const files = new Map<string, VersionedObject | undefined>([[STORE_FILE, undefined]]);
  for (const prefix of [STORE_FILE, KEYS_PREFIX, EPOCHS_PREFIX]) {
    const wasRotated = [...files.keys()].some(
      (name) => parseKeyFileEpoch(name.slice(KEYS_PREFIX.length)) !== undefined,
    );
    if (prefix === EPOCHS_PREFIX && !wasRotated) continue;
    for (const info of await listVersionedObjects(storage, prefix, { signal }))
      if (parseObjectName(info.name).kind !== 'unknown') files.set(info.name, info);
  }
  return Array.from(files, ([name, info]) => ({ name, info }));
}

/** A folder is not listed once all of its objects are deleted, but their older versions still need locks. */
export async function listClustersIncludingDeleted(
  store: Pick<Store, 'storage'>,
  signal: AbortSignal | undefined,
): Promise<Set<string>> {
  const deletedObjects = (await store.storage.versions?.removed?.(CLUSTERS_PREFIX, { signal })) ?? [];
  const deletedSnapshotRecords = deletedObjects
    .map(({ name }) => parseObjectName(name))
    .filter(({ kind }) => kind === 'snapshot');
  return new Set([...(await listClusterIds(store)), ...deletedSnapshotRecords.map(({ cluster }) => cluster)]);
}

/**
 * Yields each object of a cluster's folder and journal that its kept snapshots need, once. All versions of an overwritten
 * or deleted record count, or an attacker could make the locks of its objects expire.
 */
export async function* listNeededInCluster(
  plan: ClusterLockPlan,
  now: Date,
  signal: AbortSignal | undefined,
): AsyncGenerator<NeededName> {
  const { store, id: clusterId, objects, listing } = plan;
  const { releasedIds } = plan.decision;
  const records = [...objects.values()].filter(({ name }) => {
    const { kind, id } = parseObjectName(name);
    return kind === 'snapshot' && !releasedIds.has(id);
  });
  for (const info of selectNeededMetadata(plan, now)) yield { name: info.name, info };
  // The markers are not verified. That is safe, because they can only cause more objects to be locked.
  const replacements = await readUnverifiedReplacements(plan, signal, { replaced: listing.markers.replaced });
  const intactAgainDigests = await findRestoredOriginals(plan, listing.markers.replaced);
  const yieldedNames = new Set<string>();
  // Go oldest first, so that each object's time is compared with the first record that needs it.
  for (const record of records.sort((a, b) => +a.modified - +b.modified)) {
    signal?.throwIfAborted();
    const namedObjects = await readObjectsNeededByAnyVersion(
      store.storage,
      record.name,
      signal,
      record.hasOtherVersions,
    );
    yield { name: record.name, info: record, isUnreadable: namedObjects === undefined };
    const namedDigests = new Set(namedObjects?.map(({ digest }) => digest));
    const { neededObjects, replaced } = applyReplacementsToNeededObjects(namedObjects ?? [], replacements);
    for (const { kind, digest } of [...neededObjects, ...replaced]) {
      const name = (kind === 'chunk' ? chunkName : tableName)(clusterId, digest);
      if (yieldedNames.has(name)) continue;
      yieldedNames.add(name);
      const info = objects.get(name);
      const marker = objects.get(markerName(clusterId, 'replaced', digest));
      if (marker !== undefined && !intactAgainDigests.has(digest)) yield { name: marker.name, info: marker };
      // A repair has recorded this loss.
      if (marker !== undefined && info === undefined) continue;
      // A replacement object is legitimately newer than the record.
      yield {
        name,
        info,
        isOverwritten:
          namedDigests.has(digest) &&
          info?.hasOtherVersions === true &&
          info.modified > record.modified &&
          (await isMissingOrCorrupt(plan, { kind, digest }, signal)) !== false,
      };
    }
  }
}

/** Selects the configurations, the decisions that still apply, and the newest copy of the root files. */
function selectNeededMetadata(
  {
    id: clusterId,
    objects,
    journal,
    decision: { releasedIds, expiredConfigNames = [] },
    discardedNames,
  }: ClusterLockPlan,
  now: Date,
): VersionedObject[] {
  const entries = new Set(findEntriesToLock(journal, now));
  const needed: VersionedObject[] = journal.filter((each) => entries.has(each));
  const newestByKind = new Map<string, VersionedObject>();
  for (const object of objects.values()) {
    const { kind, id } = parseObjectName(object.name);
    if (discardedNames.has(object.name) || expiredConfigNames.includes(object.name)) continue;
    if (kind === 'config' || kind === 'epoch' || kind === 'fence') needed.push(object);
    else if (kind === 'pinned' || kind === 'incomplete') {
      if (objects.has(snapshotRecordName(clusterId, id)) && !releasedIds.has(id)) needed.push(object);
    } else if (
      (kind === 'roots' || kind === 'accepted') &&
      +object.modified >= +(newestByKind.get(kind)?.modified ?? 0)
    )
      newestByKind.set(kind, object);
  }
  return [...needed, ...newestByKind.values()];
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
  mayHaveOtherVersions = true,
): Promise<NeededObject[] | undefined> {
  const versionReaders = [
    () => readUnverifiedObject({ storage }, recordName, MAX_RECORD_BYTES, signal),
    ...(mayHaveOtherVersions ? await sampleOlderVersions(storage, recordName, signal) : []).map(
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
