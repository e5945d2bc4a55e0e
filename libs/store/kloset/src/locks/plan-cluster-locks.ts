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
import { readSnapshotDecisions } from '../markers/snapshot-decisions.ts';
import { readDiscardedObjects } from '../pending-deletion/discarded-objects.ts';
import { DEFAULT_POLICY, type ProtectionPolicy } from '../policy/protection-policy.ts';
import { reviewHistory } from '../retention/review-history.ts';
import { type Store } from '../store/store.ts';
import { listVersionedObjects, type VersionedObject } from './stored-versions.ts';
import { tolerateDeniedJournal } from '../journal/prune-fence.ts';

export interface ClusterLockPlan extends Pick<Cluster, 'store' | 'id'> {
  /** Undefined without a key for this cluster. No decision can be verified then, so everything is kept. */
  readonly cluster: Cluster | undefined;
  readonly objects: ReadonlyMap<string, VersionedObject>;
  readonly listing: ClusterListing;
  readonly journal: readonly (JournalObject & VersionedObject)[];
  readonly releasedIds: ReadonlySet<string>;
  readonly discardedNames: ReadonlySet<string>;
  readonly policy: ProtectionPolicy;
  /** The lock period in the stored policy. */
  readonly policyDays: number | undefined;
  /** Whether a violation of the owner's policy keeps the whole change log. */
  readonly isSuspended: boolean;
}

/** @throws StorageError */
export async function planClusterLocks(
  { storage }: Pick<Store, 'storage'>,
  id: string,
  ring: KeyRing | undefined,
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
  const planWithoutKey: ClusterLockPlan = {
    store,
    id,
    cluster: undefined,
    listing,
    journal,
    objects: new Map(objects.map((object) => [object.name, object])),
    releasedIds: new Set(),
    discardedNames: new Set(),
    policy: DEFAULT_POLICY,
    policyDays: undefined,
    isSuspended: false,
  };
  if (ring === undefined || (ring.clusterOnly !== undefined && ring.clusterOnly.id !== id))
    return planWithoutKey;
  const cluster = clusterById(store, ring, id);
  const { releasedIds } = await readSnapshotDecisions(cluster, listing, { journal, isForRemoval: true });
  const { stored, isReleased, isSuspended } = await reviewHistory(cluster, {
    listing,
    journal,
    isForRemoval: true,
  });
  return {
    ...planWithoutKey,
    cluster,
    releasedIds: new Set([...releasedIds].filter(isReleased)),
    discardedNames: await readDiscardedObjects(cluster, journal),
    policy: stored.policy ?? DEFAULT_POLICY,
    // Nobody can shorten a compliance lock, so a weaker key must not lengthen the owner's period.
    policyDays: (stored.layers.owner ?? stored.policy)?.lock?.days,
    isSuspended,
  };
}
