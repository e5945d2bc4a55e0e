import { forEachConcurrently, mapConcurrently } from '@etcd-kloset/timing';
import { isObjectError, KlosetStoreError, ignoreObjectError } from '../errors.ts';
import { clusterPrefix, parseObjectName } from '../format/object-names.ts';
import { type KeyRing } from '../keys/key-ring.ts';
import { type SnapshotMap } from '../format/snapshot-map.ts';
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import {
  type Cluster,
  clusterById,
  clusterByName,
  type ClusterListing,
  listClusterObjects,
  readSnapshot,
  readSummary,
  type SnapshotContent,
} from '../cluster/cluster-folder.ts';
import { resolveClusterName, listClusters, listAccessibleClusterIds } from '../cluster/cluster-config.ts';
import {
  arrivedAfterEpochEnd,
  classifyRetiredKeyWrite,
  type LateArrival,
  dropTrailingRetiredKeySnapshots,
} from '../keys/late-writes-with-retired-keys.ts';
import { type Latest, chooseLatestSnapshot } from './latest.ts';
import {
  type Loss,
  parseIncompleteMarker,
  describeLoss,
  measureLoss,
  readIncompleteMarker,
  withoutChunks,
} from '../damage/snapshot-losses.ts';
import { readValidMarkers } from '../markers/markers.ts';
import {
  applyReplacementsToMap,
  readActiveReplacements,
  findStillLostChunks,
} from '../damage/replaced-object-markers.ts';
import { withSummaryCache } from './summary-cache.ts';
import { type Store } from '../store/store.ts';
import { readSnapshotDecisions } from '../markers/snapshot-decisions.ts';

/** A record that exists but cannot be read. Callers must report it. */
export interface UnreadableSnapshot {
  readonly cluster: Cluster;
  readonly id: string;
  readonly error: unknown;
}

export interface ListedSnapshot {
  readonly cluster: Cluster;
  readonly summary: SnapshotSummary;
  /** Set if the snapshot was written with keys whose epoch had already ended. */
  readonly late?: LateArrival | undefined;
  readonly isPinned: boolean;
  /** Whether a repair has recorded that the snapshot permanently lost data. */
  readonly isIncomplete: boolean;
}

interface SnapshotList {
  /** Oldest first. */
  readonly snapshots: readonly ListedSnapshot[];
  readonly unreadable: readonly UnreadableSnapshot[];
}

/**
 * Returns the named cluster, or else all clusters that the key can access, even those whose name is
 * unreadable.
 */
export async function selectClusters(store: Store, ring: KeyRing, name?: string): Promise<Cluster[]> {
  if (name !== undefined) return [clusterByName(store, ring, await resolveClusterName(store, ring, name))];
  return (await listAccessibleClusterIds(store, ring)).map((id) => clusterById(store, ring, id));
}

/** Records are small, so latency dominates the time to read them. */
const READ_CONCURRENCY = 16;

/**
 * Lists the snapshots of the given clusters, oldest first.
 *
 * @param selection `forgotten` lists the snapshots that are forgotten but not pruned yet. Default: `kept`
 */
export async function listSnapshots(
  clusters: readonly Cluster[],
  selection: 'kept' | 'forgotten' = 'kept',
  knownListing?: ClusterListing,
): Promise<SnapshotList> {
  const snapshots: ListedSnapshot[] = [];
  const unreadableSnapshots: UnreadableSnapshot[] = [];
  for (const cluster of clusters) {
    const listing = knownListing ?? (await listClusterObjects(cluster));
    const { forgottenIds, pins } = await readSnapshotDecisions(cluster, listing);
    const ids = listing.snapshots.filter((id) => forgottenIds.has(id) === (selection === 'forgotten'));
    const incompleteIds = await readIncompleteIds(cluster, listing.markers);
    await withSummaryCache(cluster, listing, (loadSummary) =>
      forEachConcurrently(ids, { atOnce: READ_CONCURRENCY }, async (id) => {
        try {
          const { summary, epoch } = await loadSummary(id);
          const retiredKeyWriteKind = classifyRetiredKeyWrite(
            cluster.ring,
            epoch,
            id,
            listing.arrivals.get(id),
          );
          snapshots.push({
            cluster,
            summary,
            ...(retiredKeyWriteKind !== undefined && { late: retiredKeyWriteKind }),
            isPinned: pins.has(id),
            isIncomplete: incompleteIds.has(id),
          });
        } catch (error) {
          if (!isObjectError(error)) throw error;
          unreadableSnapshots.push({ cluster, id, error });
        }
      }),
    );
  }
  unreadableSnapshots.sort((a, b) => (a.id < b.id ? -1 : 1));
  snapshots.sort((a, b) => (a.summary.id < b.summary.id ? -1 : 1));
  return { snapshots, unreadable: unreadableSnapshots };
}

/** Returns the ids of the existing snapshots that are forgotten. */
async function readForgottenIds(
  cluster: Cluster,
  listing: Pick<ClusterListing, 'markers' | 'snapshots' | 'arrivals'>,
): Promise<ReadonlySet<string>> {
  if (listing.markers.forgotten.length === 0) return new Set();
  return (await readSnapshotDecisions(cluster, listing)).forgottenIds;
}

/** The latest snapshot of a cluster. `content` is set if its record was read during the search. */
export interface LatestOfCluster extends Latest {
  readonly content?: SnapshotContent | undefined;
}

/**
 * Finds the latest snapshot of a cluster with {@link chooseLatestSnapshot}. It usually reads only the record that
 * the caller needs anyway. Snapshots written with the keys of an ended epoch are not eligible.
 *
 * @param ids all snapshot ids of the cluster, sorted
 * @param recordWriteTimesById when each record was written, by the store's clock
 * @returns undefined if no snapshot is eligible
 */
export async function findLatestSnapshot(
  cluster: Cluster,
  ids: readonly string[],
  recordWriteTimesById: ReadonlyMap<string, Date>,
): Promise<LatestOfCluster | undefined> {
  const { ring } = cluster;
  const contentCacheById = new Map<string, SnapshotContent>();
  const loadContent = async (id: string): Promise<SnapshotContent | undefined> => {
    const content = contentCacheById.get(id) ?? (await ignoreObjectError(readSnapshot(cluster, id)));
    if (content !== undefined) contentCacheById.set(id, content);
    return content;
  };
  const classifyRetiredKeyUse = async (id: string): Promise<LateArrival | undefined> => {
    const arrivedAt = recordWriteTimesById.get(id);
    // A record that was written before any epoch ended cannot be late, so it is not read here.
    const mayUseRetiredKey =
      arrivedAt !== undefined && arrivedAfterEpochEnd(ring, ring.epochs[0]!.epoch, arrivedAt);
    const content = mayUseRetiredKey ? await loadContent(id) : undefined;
    return content && classifyRetiredKeyWrite(ring, content.record.epoch, id, arrivedAt);
  };
  const retiredKeyFilterResult = await dropTrailingRetiredKeySnapshots(ids, classifyRetiredKeyUse);
  const latestSnapshot = await chooseLatestSnapshot({
    ids: retiredKeyFilterResult.ids,
    readSnapshot: async (id) =>
      retiredKeyFilterResult.isEligibleAsLatest(await classifyRetiredKeyUse(id))
        ? (await loadContent(id))?.summary
        : undefined,
    // Some backends need write permission to read their clock, so fall back to the local clock.
    readStoreClock: () => cluster.store.storage.now().catch(() => new Date()),
  });
  return (
    latestSnapshot && {
      ...latestSnapshot,
      doubt: latestSnapshot.doubt ?? retiredKeyFilterResult.doubt,
      content: contentCacheById.get(latestSnapshot.id),
    }
  );
}

interface FoundSnapshot extends LatestOfCluster {
  readonly cluster: Cluster;
  /** The markers in the cluster's listing, which show losses and replacement objects. */
  readonly markers?: ClusterListing['markers'] | undefined;
}

/** A snapshot as it can be read now, with replacement objects and losses taken into account. */
export interface ResolvedSnapshot {
  readonly summary: SnapshotSummary;
  /**
   * Refers to replacement objects where the originals are lost, and omits chunks that are permanently lost.
   */
  readonly snapshotMap: SnapshotMap;
  /** The data that is permanently lost. Undefined if the snapshot is complete. */
  readonly loss?: Loss | undefined;
}

/**
 * Reads the snapshot that {@link findSnapshot} returned, and applies replacement objects.
 *
 * @param isLossAllowed whether to accept a snapshot that has permanently lost data. Default: false
 * @throws `snapshot.incomplete`, and the errors of `readSnapshot`
 */
export async function readSnapshotWithRepairs(
  { cluster, id, content, markers }: FoundSnapshot,
  isLossAllowed = false,
): Promise<ResolvedSnapshot> {
  const snapshot = await applyRepairs(cluster, id, content ?? (await readSnapshot(cluster, id)), markers);
  if (snapshot.loss !== undefined && !isLossAllowed) throw incompleteSnapshotError(id, snapshot.loss);
  return snapshot;
}

type LossMarkers = Pick<ClusterListing['markers'], 'incomplete' | 'replaced'>;

/** Applies replacement objects and recomputes the loss, because objects recorded as lost may exist again. */
async function applyRepairs(
  cluster: Cluster,
  id: string,
  { record, summary, snapshotMap }: SnapshotContent,
  markers: LossMarkers | undefined,
): Promise<ResolvedSnapshot> {
  const replacements = await readActiveReplacements(cluster, markers?.replaced ?? [], {
    needs: record.neededObjects,
  });
  const repairedMap = applyReplacementsToMap(snapshotMap, replacements);
  const recordedLoss =
    markers?.incomplete.includes(id) === true ? await readIncompleteMarker(cluster, id) : undefined;
  if (replacements.size === 0 && recordedLoss === undefined) return { summary, snapshotMap };
  const lostChunkDigests = await findStillLostChunks(
    cluster,
    markers?.replaced ?? [],
    recordedLoss?.objects ?? [],
  );
  const loss = measureLoss(summary, repairedMap, lostChunkDigests);
  if (loss === undefined) return { summary, snapshotMap: repairedMap };
  return {
    summary,
    snapshotMap: withoutChunks(repairedMap, lostChunkDigests),
    loss: { ...loss, keys: recordedLoss?.keys ?? 0, names: recordedLoss?.names },
  };
}

/**
 * Returns the ids of the snapshots that have an `incomplete` marker and still lack data.
 *
 * @param markers from the cluster's listing
 */
export async function readIncompleteIds(
  cluster: Cluster,
  markers: LossMarkers,
): Promise<ReadonlySet<string>> {
  const incompleteMarkers = await readValidMarkers(cluster, 'incomplete', markers.incomplete);
  const stillIncompleteIds = await mapConcurrently(
    incompleteMarkers,
    READ_CONCURRENCY,
    async ([id, marker]) => {
      // A newer version wrote this marker in a form that we cannot interpret, so assume that the loss remains.
      if (parseIncompleteMarker(marker) === undefined) return [id];
      try {
        const { loss } = await applyRepairs(cluster, id, await readSnapshot(cluster, id), markers);
        return loss === undefined ? [] : [id];
      } catch (error) {
        if (!isObjectError(error)) throw error;
        return [id];
      }
    },
  );
  return new Set(stillIncompleteIds.flat());
}

function incompleteSnapshotError(id: string, loss: Loss): KlosetStoreError {
  return new KlosetStoreError(
    'snapshot.incomplete',
    `snapshot ${id} has permanently lost ${describeLoss(loss)}`,
    {
      advice:
        'Use another snapshot if you can. Otherwise `etcd-kloset restore --allow-incomplete` restores what is left: keys may have an older value, ' +
        'be missing, or reappear although they were deleted.',
      context: { snapshot: id },
    },
  );
}

/**
 * Resolves `latest`, a snapshot id or an id prefix to a snapshot.
 *
 * @throws `snapshot.none`, `snapshot.not-found`, `snapshot.ambiguous`
 */
export async function findSnapshot(
  store: Store,
  ring: KeyRing,
  reference: string,
  clusterName?: string,
): Promise<FoundSnapshot> {
  const clusters = await selectClusters(store, ring, clusterName);
  const candidates: { cluster: Cluster; id: string }[] = [];
  const listingsByClusterId = new Map<string, ClusterListing>();
  for (const cluster of clusters) {
    const listing = await listClusterObjects(cluster);
    listingsByClusterId.set(cluster.id, listing);
    // A forgotten snapshot can still be used by id until it is pruned.
    const forgottenIds = reference === 'latest' ? await readForgottenIds(cluster, listing) : new Set();
    for (const id of listing.snapshots) if (!forgottenIds.has(id)) candidates.push({ cluster, id });
  }
  const deletedSnapshot = await findDeletedSnapshot(store, clusters, reference, candidates);
  if (deletedSnapshot !== undefined) return deletedSnapshot;
  const locationPhrase =
    clusterName === undefined ? `the store ${store.storage.url}` : `cluster ${JSON.stringify(clusterName)}`;
  if (candidates.length === 0) {
    throw new KlosetStoreError('snapshot.none', `there is no snapshot in ${locationPhrase}`, {
      advice: 'Run `etcd-kloset snapshots` to list all snapshots. Cluster names are case-sensitive.',
    });
  }
  if (reference === 'latest') {
    const clusterIds = new Set(candidates.map(({ cluster }) => cluster.id));
    if (clusterIds.size > 1) {
      throw new KlosetStoreError(
        'snapshot.ambiguous',
        `${locationPhrase} holds snapshots of ${clusterIds.size} clusters, so "latest" is ambiguous`,
        {
          advice: `Name the cluster with --cluster: ${await readClusterNamesAsText(store, ring, clusterIds)}.`,
        },
      );
    }
    const { cluster } = candidates[0]!;
    const latestSnapshot = await findLatestCompleteSnapshot(
      cluster,
      candidates.map(({ id }) => id),
      listingsByClusterId.get(cluster.id)!,
    );
    if (latestSnapshot !== undefined)
      return { ...latestSnapshot, cluster, markers: listingsByClusterId.get(cluster.id)?.markers };
    throw new KlosetStoreError('snapshot.none', `no snapshot in ${locationPhrase} can be used as "latest"`, {
      advice:
        'The existing snapshots were imported from damaged files or have permanently lost data. Specify one by its id.',
    });
  }
  const exactMatches = candidates.filter(({ id }) => id === reference.toLowerCase());
  const matches =
    exactMatches.length > 0
      ? exactMatches
      : candidates.filter(({ id }) => id.startsWith(reference.toLowerCase()));
  if (matches.length === 0) {
    throw new KlosetStoreError(
      'snapshot.not-found',
      `no snapshot in ${locationPhrase} has an id that begins with ${JSON.stringify(reference)}`,
      {
        advice: 'See `etcd-kloset snapshots` for the ids.',
      },
    );
  }
  if (matches.length > 1) {
    const ambiguousIds = [...new Set(matches.map(({ id }) => id))].sort();
    throw new KlosetStoreError(
      'snapshot.ambiguous',
      `${matches.length} snapshots begin with ${JSON.stringify(reference)}: ${
        ambiguousIds.slice(0, 5).join(', ') + (ambiguousIds.length > 5 ? ', …' : '')
      }`,
      {
        advice: 'Use a longer prefix of the id.',
      },
    );
  }
  const [match] = matches as [(typeof matches)[0]];
  return { ...match, markers: listingsByClusterId.get(match.cluster.id)?.markers };
}

/**
 * Returns the snapshot that `latest` means for a cluster: the newest one that is not forgotten, not incomplete, and not written with
 * a revoked key.
 */
export async function findLatestEligibleSnapshot(
  cluster: Cluster,
  listing: ClusterListing,
): Promise<LatestOfCluster | undefined> {
  const forgottenIds = await readForgottenIds(cluster, listing);
  return findLatestCompleteSnapshot(
    cluster,
    listing.snapshots.filter((id) => !forgottenIds.has(id)),
    listing,
  );
}

/** Finds the latest snapshot that has not lost any data. */
async function findLatestCompleteSnapshot(
  cluster: Cluster,
  ids: readonly string[],
  { markers, arrivals }: Pick<ClusterListing, 'markers' | 'arrivals'>,
): Promise<LatestOfCluster | undefined> {
  let remainingIds = ids;
  let skippedReason: string | undefined;
  for (;;) {
    const latestSnapshot = await findLatestSnapshot(cluster, remainingIds, arrivals);
    const loss =
      latestSnapshot !== undefined && markers.incomplete.includes(latestSnapshot.id)
        ? (await ignoreObjectError(readSnapshotWithRepairs({ ...latestSnapshot, cluster, markers }, true)))
            ?.loss
        : undefined;
    if (latestSnapshot === undefined || loss === undefined) {
      if (latestSnapshot === undefined || skippedReason === undefined) return latestSnapshot;
      return {
        ...latestSnapshot,
        doubt: `${skippedReason}: the latest complete snapshot is ${latestSnapshot.id}`,
      };
    }
    skippedReason ??= `snapshot ${latestSnapshot.id} has permanently lost ${describeLoss(loss)}`;
    remainingIds = remainingIds.filter((id) => id !== latestSnapshot.id);
  }
}

/**
 * Listings do not show a deleted record, but given its full id a versioned bucket may still have an older
 * version.
 */
async function findDeletedSnapshot(
  store: Store,
  clusters: readonly Cluster[],
  reference: string,
  listedSnapshots: readonly { readonly id: string }[],
): Promise<{ cluster: Cluster; id: string } | undefined> {
  const id = reference.toLowerCase();
  const shouldSearchOlderVersions =
    store.onRecovered !== undefined &&
    parseObjectName(`${clusterPrefix('0'.repeat(32))}snapshots/${id}`).kind === 'snapshot' &&
    !listedSnapshots.some((each) => each.id === id);
  if (!shouldSearchOlderVersions) return undefined;
  for (const cluster of clusters) {
    try {
      // Bypass the cache, because a cached record does not prove that the store has it.
      const uncachedCluster = { ...cluster, store: { ...store, cache: undefined } };
      await readSummary(uncachedCluster, id);
      return { cluster, id };
    } catch (error) {
      if (!(error instanceof KlosetStoreError) || error.code !== 'object.missing') throw error;
    }
  }
  return undefined;
}

async function readClusterNamesAsText(
  store: Store,
  ring: KeyRing,
  ids: ReadonlySet<string>,
): Promise<string> {
  const namedClusters = (await listClusters(store, ring)).filter(({ cluster }) => ids.has(cluster.id));
  return namedClusters.map(({ name }) => name).join(', ');
}
