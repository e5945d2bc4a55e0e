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
  /** The names of the objects with which a worker tested its write access. */
  readonly probes: readonly string[];
  readonly objects: readonly ObjectInfo[];
  /** Names that this version does not know. */
  readonly unknown: readonly string[];
}

export async function listForPrune(
  { store, id }: Pick<Cluster, 'store' | 'id'>,
  signal: AbortSignal | undefined,
): Promise<PruneListing> {
  const chunksByDigest = new Map<string, ObjectInfo>();
  const tablesByDigest = new Map<string, ObjectInfo>();
  const deletionListInfosById = new Map<string, ObjectInfo>();
  const recordsById = new Map<string, ObjectInfo>();
  const rootCopyTimes = new Map<string, Date>();
  const markerIdsByKind = createEmptyMarkerIds();
  const damageNoteIds: string[] = [];
  const probes: string[] = [];
  const unknownNames: string[] = [];
  const objects: ObjectInfo[] = [];
  for await (const info of listWithinMemoryLimit(store.storage, clusterPrefix(id), { signal })) {
    objects.push(info);
    const parsedName = parseObjectName(info.name);
    if (parsedName.kind === 'chunk') chunksByDigest.set(parsedName.id, info);
    else if (parsedName.kind === 'table') tablesByDigest.set(parsedName.id, info);
    else if (parsedName.kind === 'snapshot') recordsById.set(parsedName.id, info);
    else if (parsedName.kind === 'doomed') deletionListInfosById.set(parsedName.id, info);
    else if (parsedName.kind === 'roots') rootCopyTimes.set(parsedName.id, info.modified);
    else if (parsedName.kind in markerIdsByKind)
      markerIdsByKind[parsedName.kind as MarkerKind].push(parsedName.id);
    else if (parsedName.kind === 'note') damageNoteIds.push(parsedName.id);
    else if (parsedName.kind === 'probe') probes.push(info.name);
    else if (parsedName.kind === 'unknown') unknownNames.push(info.name);
  }
  const recordWriteTimes = new Map([...recordsById].map(([snapshot, { modified }]) => [snapshot, modified]));
  return {
    chunk: chunksByDigest,
    table: tablesByDigest,
    record: recordsById,
    deletionLists: deletionListInfosById,
    notes: damageNoteIds,
    markers: markerIdsByKind,
    roots: rootCopyTimes,
    probes,
    objects,
    unknown: unknownNames,
    arrivals: recordWriteTimes,
    snapshots: [...recordsById.keys()].sort(),
  };
}
