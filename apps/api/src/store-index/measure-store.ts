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
import { type CatalogFindings, readCatalogFindings, usesObjectLocks } from '@etcd-kloset/catalog';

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
  const idHashesByFolder = new Map<string, Hash>();
  const definitionNamesHash = createHash('sha256');
  const foldersNeedingCatalog = new Set<string>();
  const hasObjectLocks = await usesObjectLocks(store);
  const clustersWithChangeLog = new Set<string>();
  // Read the records before listing, so that every object they need already existed when the listing began.
  const neededObjects = await listNeededObjects(openedStore, snapshots, signal);
  const prefix = ring.clusterOnly === undefined ? '' : clusterPrefix(ring.clusterOnly.id);
  for await (const { name, size } of store.storage.list(prefix, { signal })) {
    const { cluster, kind, id } = parseObjectName(name);
    const folderTotals = sizesByFolder.get(cluster) ?? { objects: 0, kept: 0 };
    sizesByFolder.set(cluster, folderTotals);
    requireMemoryForNames(sizesByFolder.size, store.storage.url);
    folderTotals.objects++;
    folderTotals.kept += size;
    if (neededObjects.get(name)?.size === size) neededObjects.delete(name);
    if (kind === 'config') definitionNamesHash.update(name);
    if (kind === 'followed') clustersWithChangeLog.add(cluster);
    if (kind === 'followed' || kind === 'forgotten' || kind === 'incomplete')
      foldersNeedingCatalog.add(cluster);
    if (kind !== 'snapshot') continue;
    if (hasObjectLocks) foldersNeedingCatalog.add(cluster);
    const idsHasher = idHashesByFolder.get(cluster) ?? createHash('sha256');
    idHashesByFolder.set(cluster, idsHasher.update(id));
  }
  await excludeRepairedObjects(store, neededObjects);
  const incompleteSnapshots = [...new Set([...neededObjects.values()].map(({ neededBy }) => neededBy))];
  const findings = await mapConcurrently(foldersNeedingCatalog, READS_AT_ONCE, async (folder) => {
    signal.throwIfAborted();
    return [
      folder,
      await readCatalogFindings(clusterById(store, ring, folder), clustersWithChangeLog.has(folder)),
    ] as const;
  });
  return {
    findings: Object.fromEntries(findings),
    at: new Date(),
    folders: sizesByFolder,
    ids: new Map([...idHashesByFolder].map(([folder, digest]) => [folder, digest.digest('base64url')])),
    configurations: definitionNamesHash.digest('base64url'),
    incomplete: incompleteSnapshots,
  };
}

/** Removes the missing objects for which `etcd-kloset repair` has written a replacement object. */
async function excludeRepairedObjects(
  store: OpenedStore['store'],
  neededObjects: Map<string, NeededObject>,
): Promise<void> {
  for (const folder of new Set([...neededObjects.values()].map(({ neededBy }) => neededBy.folder))) {
    const neededDigests = [...neededObjects.keys()].map((name) => ({ digest: parseObjectName(name).id }));
    const replacements = await readUnverifiedReplacements({ store, id: folder }, undefined, {
      needs: neededDigests,
    });
    for (const digest of replacements.keys()) {
      neededObjects.delete(chunkName(folder, digest));
      neededObjects.delete(tableName(folder, digest));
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
      const { needs: referencedObjects } = await readRecordWithoutDecrypting(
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
