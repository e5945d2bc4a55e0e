/*
 * Decides what a copy leaves out. A locked source holds snapshots long after retention has forgotten them, and a target that
 * can delete would otherwise receive and delete them again with every copy.
 *
 * Invariant: a snapshot that the source lists reaches the target at least once, because the target may keep more than its
 * stored policy says.
 */
import {
  type Cluster,
  clusterById,
  type ClusterOverrides,
  ignoreObjectError,
  type KeyRing,
  listClusterObjects,
  listIds,
  listJournalForPolicy,
  readPolicy,
  resolveClusterPolicy,
  snapshotRecordName,
  parseIdTime,
} from '@etcd-kloset/kloset';
import { readSnapshotsNeededBy } from '@etcd-kloset/retention';
import { haveSameKeys } from './key-files.ts';

/** A cluster's folder in a store, with the key that was given for the store. */
export type Place = Pick<Cluster, 'store' | 'id'> & { readonly ring: KeyRing | undefined };

interface CopyNeeds {
  /** The snapshots of the source that the target neither has nor needs. */
  readonly unneededIds: ReadonlySet<string>;
  /** Undefined without a key. */
  readonly recoveryWindowMs?: number | undefined;
}

interface CopyNeedsOptions {
  /** They apply to the source's policy. */
  readonly overrides?: ClusterOverrides | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** If an object or a permission is missing for the decision, nothing is left out. @throws StorageError if a whole storage fails */
export async function readCopyNeeds(
  source: Place,
  target: Place,
  options: CopyNeedsOptions = {},
): Promise<CopyNeeds> {
  return (
    (await ignoreObjectError(decide(source, target, options), options.signal)) ?? { unneededIds: new Set() }
  );
}

async function decide(
  source: Place,
  target: Place,
  { overrides, signal }: CopyNeedsOptions,
): Promise<CopyNeeds> {
  const listing = await listClusterObjects(source, signal);
  const targetIds = new Set(await listIds(target.store, snapshotRecordName(target.id, ''), signal));
  const missingIds = listing.snapshots.filter((id) => !targetIds.has(id));
  const now = await target.store.storage.now().catch(() => new Date());
  // Copies go from the oldest snapshot to the newest. One with a future date would make all later ones look passed.
  const newestCopiedId =
    listing.snapshots.findLast((id) => targetIds.has(id) && parseIdTime(id) <= now) ?? '';
  const markedIds = new Set(listing.markers.forgotten);
  const [from, to] = [source, target].map(({ store, id, ring }) =>
    ring !== undefined && (ring.clusterOnly?.id ?? id) === id ? clusterById(store, ring, id) : undefined,
  );
  // Without a key, a marker may be forged or undone, so it only keeps a snapshot from being copied again.
  if (from === undefined || to === undefined)
    return { unneededIds: new Set(missingIds.filter((id) => markedIds.has(id) && id < newestCopiedId)) };

  const targetJournal = await listJournalForPolicy(to);
  const targetPolicy = await readPolicy(to, targetJournal);
  const hasOwnPolicy =
    targetPolicy.isReplica || (targetPolicy.policy !== undefined && !haveSameKeys(from.store, to.store));
  const policy = (
    hasOwnPolicy
      ? resolveClusterPolicy(to, targetPolicy)
      : resolveClusterPolicy(from, await readPolicy(from), overrides)
  ).findProtected(now);
  const { recoveryWindowMs } = policy;
  const appliesRetention = targetJournal.some(({ type }) => type === 'retention');
  const wasRemovedByTarget = (id: string): boolean => appliesRetention && id < newestCopiedId;
  if (
    targetPolicy.rejected.length > 0 ||
    !missingIds.some((id) => markedIds.has(id) || wasRemovedByTarget(id))
  )
    return { unneededIds: new Set(), recoveryWindowMs };
  const { neededIds, listedIds } = await readSnapshotsNeededBy(from, policy, now, { listing, signal });
  const isDue = (id: string): boolean => neededIds.has(id) || (listedIds.has(id) && !wasRemovedByTarget(id));
  return { unneededIds: new Set(missingIds.filter((id) => !isDue(id))), recoveryWindowMs };
}
