import { createHash, hash, type Hash } from 'node:crypto';
import { clusterPrefix, parseObjectName, requireMemoryForNames } from '@etcd-kloset/kloset';
import { type OpenedStore } from '@etcd-kloset/platform';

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
}

/** Counts the objects and bytes in a store. */
export async function measureStore(openedStore: OpenedStore, signal: AbortSignal): Promise<StoreMeasures> {
  const { store, ring } = openedStore;
  const sizesByFolder = new Map<string, { objects: number; kept: number }>();
  const snapshotIdHasherByFolder = new Map<string, Hash>();
  const definitionNamesHasher = createHash('sha256');
  const listingPrefix = ring.clusterOnly === undefined ? '' : clusterPrefix(ring.clusterOnly.id);
  for await (const { name, size } of store.storage.list(listingPrefix, { signal })) {
    const { cluster: clusterFolder, kind, id } = parseObjectName(name);
    const folderTotals = sizesByFolder.get(clusterFolder) ?? { objects: 0, kept: 0 };
    sizesByFolder.set(clusterFolder, folderTotals);
    requireMemoryForNames(sizesByFolder.size, store.storage.url);
    folderTotals.objects++;
    folderTotals.kept += size;
    if (kind === 'config') definitionNamesHasher.update(name);
    if (kind !== 'snapshot') continue;
    const idsHasher = snapshotIdHasherByFolder.get(clusterFolder) ?? createHash('sha256');
    snapshotIdHasherByFolder.set(clusterFolder, idsHasher.update(id));
  }
  return {
    at: new Date(),
    folders: sizesByFolder,
    ids: new Map(
      [...snapshotIdHasherByFolder].map(([folder, digest]) => [folder, digest.digest('base64url')]),
    ),
    configurations: definitionNamesHasher.digest('base64url'),
  };
}

/** The digest that `measureStore` computes for the same ids. */
export function digestOfIds(ids: readonly string[]): string {
  const digest = digests.get(ids) ?? hash('sha256', ids.join(''), 'base64url');
  digests.set(ids, digest);
  return digest;
}

/** An array of ids keeps its identity until a snapshot is added or removed, so it works as a cache key. */
const digests = new WeakMap<readonly string[], string>();
