/* Reads the decisions that say what must stay locked in a cluster, and for how long. */
import {
  type Cluster,
  clusterById,
  type ClusterListing,
  createListingBuilder,
} from '../cluster/cluster-folder.ts';
import { clusterPrefix, journalPrefix, parseObjectName } from '../format/object-names.ts';
import { type JournalObject, toJournalObject } from '../journal/journal.ts';
import { type KeyRing } from '../keys/key-ring.ts';
import { readDiscardedObjects } from '../pending-deletion/discarded-objects.ts';
import { type NeededChangeLog } from '../change-log/needed-change-log.ts';
import { type Store } from '../store/store.ts';
import { listVersionedObjects, type VersionedObject } from './stored-versions.ts';
import { tolerateDeniedJournal } from '../journal/prune-fence.ts';
import { type EffectivePolicy } from '../policy/effective-policy.ts';

export interface ClusterLockPlan extends Pick<Cluster, 'store' | 'id'> {
  /** Undefined without a key for this cluster. No decision can be verified then, so everything is kept. */
  readonly cluster: Cluster | undefined;
  readonly objects: ReadonlyMap<string, VersionedObject>;
  readonly listing: ClusterListing;
  readonly journal: readonly (JournalObject & VersionedObject)[];
  readonly discardedNames: ReadonlySet<string>;
  readonly decision: LockDecision;
}

/** Lock extension only finds the objects of what its caller wants to keep. */
interface LockDecision {
  /** The snapshots whose locks may expire. */
  readonly releasedIds: ReadonlySet<string>;
  /** The result of `listObsoleteConfigNames`. */
  readonly expiredConfigNames?: readonly string[];
  readonly changeLog: Pick<NeededChangeLog, 'sinceMs' | 'gaps'>;
  /** Future restore points build on the segments from this time on. */
  readonly openSinceMs: number;
  readonly effective: EffectivePolicy;
}

export type DecideLocks = (
  contents: Pick<ClusterLockPlan, 'cluster' | 'listing' | 'journal'>,
) => Promise<LockDecision>;

/** @throws StorageError */
export async function planClusterLocks(
  { storage }: Pick<Store, 'storage'>,
  id: string,
  ring: KeyRing | undefined,
  decide: DecideLocks,
  signal: AbortSignal | undefined,
): Promise<ClusterLockPlan> {
  const store = { storage, id: ring?.store ?? '', created: '' };
  const objects = await listVersionedObjects(storage, clusterPrefix(id), { signal });
  const { add, buildListing } = createListingBuilder();
  for (const object of objects) if (!object.isHidden) add(object, parseObjectName(object.name));
  const listing = buildListing();
  const pendingJournal = listVersionedObjects(storage, journalPrefix(id), { signal });
  const journal = (await tolerateDeniedJournal({ store, id }, pendingJournal)).flatMap((object) => {
    const entry = toJournalObject(object, object.isHidden);
    return entry === undefined ? [] : [{ ...object, ...entry }];
  });
  const cluster =
    ring !== undefined && (ring.clusterOnly?.id ?? id) === id ? clusterById(store, ring, id) : undefined;
  return {
    store,
    id,
    cluster,
    listing,
    journal,
    objects: new Map(objects.map((object) => [object.name, object])),
    discardedNames: cluster === undefined ? new Set() : await readDiscardedObjects(cluster, journal),
    decision: await decide({ cluster, listing, journal }),
  };
}
