import { type ObjectInfo } from '@etcd-kloset/storage';
import { clusterPrefix, type MarkerKind, parseObjectName } from '../format/object-names.ts';
import { type Cluster, type ClusterListing, createEmptyMarkerIds } from '../cluster/cluster-folder.ts';
import { listWithinMemoryLimit } from '../store/read-object.ts';

/** A cluster's listing with the size, time and storage class of each object, as prune needs it. */
export interface PruneListing extends Pick<ClusterListing, 'snapshots' | 'arrivals' | 'markers' | 'roots'> {
  readonly chunk: ReadonlyMap<string, ObjectInfo>;
  readonly table: ReadonlyMap<string, ObjectInfo>;
  readonly record: ReadonlyMap<string, ObjectInfo>;
  readonly deletionLists: ReadonlyMap<string, ObjectInfo>;
  readonly notes: readonly string[];
  /** Names that this version does not know. */
  readonly unknown: readonly string[];
}

export async function listForPrune(
  { store, id }: Pick<Cluster, 'store' | 'id'>,
  signal: AbortSignal | undefined,
): Promise<PruneListing> {
  const chunk = new Map<string, ObjectInfo>();
  const table = new Map<string, ObjectInfo>();
  const deletionLists = new Map<string, ObjectInfo>();
  const record = new Map<string, ObjectInfo>();
  const roots = new Map<string, Date>();
  const markers = createEmptyMarkerIds();
  const notes: string[] = [];
  const unknownNames: string[] = [];
  for await (const info of listWithinMemoryLimit(store.storage, clusterPrefix(id), { signal })) {
    const name = parseObjectName(info.name);
    if (name.kind === 'chunk') chunk.set(name.id, info);
    else if (name.kind === 'table') table.set(name.id, info);
    else if (name.kind === 'snapshot') record.set(name.id, info);
    else if (name.kind === 'doomed') deletionLists.set(name.id, info);
    else if (name.kind === 'roots') roots.set(name.id, info.modified);
    else if (name.kind in markers) markers[name.kind as MarkerKind].push(name.id);
    else if (name.kind === 'note') notes.push(name.id);
    else if (name.kind === 'unknown') unknownNames.push(info.name);
  }
  const arrivals = new Map([...record].map(([snapshot, { modified }]) => [snapshot, modified]));
  return {
    chunk,
    table,
    record,
    deletionLists,
    notes,
    markers,
    roots,
    unknown: unknownNames,
    arrivals,
    snapshots: [...record.keys()].sort(),
  };
}
