import { createHash, hash, type Hash } from 'node:crypto';
import {
  chunkName,
  clusterById,
  clusterPrefix,
  KlosetStoreError,
  parseObjectName,
  readRecordWithoutDecrypting,
  readUnverifiedReplacements,
  requireMemoryForNames,
  tableName,
} from '@etcd-kloset/kloset';
import { type OpenedStore } from '@etcd-kloset/platform';
import { mapConcurrently } from '@etcd-kloset/timing';
import { type CatalogFindings, readCatalogFindings, usesObjectLocks } from '@etcd-kloset/health';

interface Measures {
  readonly objects: number;
  readonly kept: number;
}

export interface StoreMeasures {
  readonly at: Date;
  /** Sizes by cluster folder. The key '' holds the objects outside of any cluster folder. */
  readonly folders: ReadonlyMap<string, Measures>;
  /** A digest of the snapshot ids in each cluster folder. */
  readonly ids: ReadonlyMap<string, string>;
  /** A digest of the names of all stored cluster definitions. It changes when a definition is written. */
  readonly configurations: string;
  /** The checked snapshots that need an object that is missing or has the wrong size. */
  readonly incomplete: readonly SnapshotLocation[];
  /**
   * The catalog's findings by folder, for the clusters that have object locks, a change log, or forgotten or incomplete
   * snapshots.
   */
  readonly findings: Readonly<Record<string, CatalogFindings>>;
}

/** A snapshot, and the folder of its cluster. */
export interface SnapshotLocation {
  readonly folder: string;
  readonly id: string;
}

const READS_AT_ONCE = 8;

/**
 * Counts the objects and bytes in a store, and checks that the given snapshots have all their objects. It
 * does not detect corruption, which is the job of `check`.
 */
export async function measureStore(
  openedStore: OpenedStore,
  snapshots: readonly SnapshotLocation[],
  signal: AbortSignal,
): Promise<StoreMeasures> {
  const { store, ring } = openedStore;
  const sizesByFolder = new Map<string, { objects: number; kept: number }>();
  const snapshotIdHasherByFolder = new Map<string, Hash>();
  const definitionNamesHasher = createHash('sha256');
  const foldersNeedingCatalog = new Set<string>();
  const hasObjectLocks = await usesObjectLocks(store);
  const foldersWithChangeLog = new Set<string>();
  // Read the records before listing, so that every object they need already existed when the listing began.
  const unseenNeededObjects = await listNeededObjects(openedStore, snapshots, signal);
  const listingPrefix = ring.clusterOnly === undefined ? '' : clusterPrefix(ring.clusterOnly.id);
  for await (const { name, size } of store.storage.list(listingPrefix, { signal })) {
    const { cluster: clusterFolder, kind, id } = parseObjectName(name);
    const folderTotals = sizesByFolder.get(clusterFolder) ?? { objects: 0, kept: 0 };
    sizesByFolder.set(clusterFolder, folderTotals);
    requireMemoryForNames(sizesByFolder.size, store.storage.url);
    folderTotals.objects++;
    folderTotals.kept += size;
    if (unseenNeededObjects.get(name)?.size === size) unseenNeededObjects.delete(name);
    if (kind === 'config') definitionNamesHasher.update(name);
    if (kind === 'followed') foldersWithChangeLog.add(clusterFolder);
    if (kind === 'followed' || kind === 'forgotten' || kind === 'incomplete')
      foldersNeedingCatalog.add(clusterFolder);
    if (kind !== 'snapshot') continue;
    if (hasObjectLocks) foldersNeedingCatalog.add(clusterFolder);
    const idsHasher = snapshotIdHasherByFolder.get(clusterFolder) ?? createHash('sha256');
    snapshotIdHasherByFolder.set(clusterFolder, idsHasher.update(id));
  }
  await excludeRepairedObjects(store, unseenNeededObjects);
  const incompleteSnapshots = [...new Set([...unseenNeededObjects.values()].map(({ neededBy }) => neededBy))];
  const catalogFindingEntries = await mapConcurrently(
    foldersNeedingCatalog,
    READS_AT_ONCE,
    async (folder) => {
      signal.throwIfAborted();
      return [
        folder,
        await readCatalogFindings(clusterById(store, ring, folder), foldersWithChangeLog.has(folder)),
      ] as const;
    },
  );
  return {
    findings: Object.fromEntries(catalogFindingEntries),
    at: new Date(),
    folders: sizesByFolder,
    ids: new Map(
      [...snapshotIdHasherByFolder].map(([folder, digest]) => [folder, digest.digest('base64url')]),
    ),
    configurations: definitionNamesHasher.digest('base64url'),
    incomplete: incompleteSnapshots,
  };
}

/** Removes the missing objects for which `etcd-kloset repair` has written a replacement object. */
async function excludeRepairedObjects(
  store: OpenedStore['store'],
  missingObjects: Map<string, NeededObject>,
): Promise<void> {
  for (const folder of new Set([...missingObjects.values()].map(({ neededBy }) => neededBy.folder))) {
    const missingObjectDigests = [...missingObjects.keys()].map((name) => ({
      digest: parseObjectName(name).id,
    }));
    const replacementsByDigest = await readUnverifiedReplacements({ store, id: folder }, undefined, {
      needs: missingObjectDigests,
    });
    for (const digest of replacementsByDigest.keys()) {
      missingObjects.delete(chunkName(folder, digest));
      missingObjects.delete(tableName(folder, digest));
    }
  }
}

/** The digest that `measureStore` computes for the same ids. */
export function digestOfIds(ids: readonly string[]): string {
  const digest = digests.get(ids) ?? hash('sha256', ids.join(''), 'base64url');
  digests.set(ids, digest);
  return digest;
}

/** An array of ids keeps its identity until a snapshot is added or removed, so it works as a cache key. */
const digests = new WeakMap<readonly string[], string>();

interface NeededObject {
  readonly size: number;
  readonly neededBy: SnapshotLocation;
}

/** The objects that the snapshots need, by name. Different clusters share no objects. */
async function listNeededObjects(
  { store, ring }: OpenedStore,
  snapshots: readonly SnapshotLocation[],
  signal: AbortSignal,
): Promise<Map<string, NeededObject>> {
  const neededObjects = new Map<string, NeededObject>();
  await mapConcurrently(snapshots, READS_AT_ONCE, async (location) => {
    signal.throwIfAborted();
    try {
      const { neededObjects: referencedObjects } = await readRecordWithoutDecrypting(
        clusterById(store, ring, location.folder),
        location.id,
      );
      for (const { kind, digest, size } of referencedObjects) {
        neededObjects.set((kind === 'chunk' ? chunkName : tableName)(location.folder, digest), {
          size,
          neededBy: location,
        });
      }
    } catch (error) {
      // The record was removed or is unreadable, which the next scan reports.
      if (!(error instanceof KlosetStoreError)) throw error;
    }
  });
  return neededObjects;
}
