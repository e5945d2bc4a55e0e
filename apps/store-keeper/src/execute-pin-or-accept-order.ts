import { type Order, type OrderKind } from '@etcd-kloset/jobs/internal';
import {
  KlosetStoreError,
  acceptSnapshotAnomalies,
  clusterById,
  listClusterObjects,
  pinSnapshot,
  planForget,
  readSummary,
  requireCurrentMaintenanceKey,
  unpinSnapshot,
} from '@etcd-kloset/kloset';
import { type Boot, PlatformError, isOrderSignedAndUnexpired } from '@etcd-kloset/platform';

/**
 * Executes a pin, unpin or accept order if the API has signed it. It is idempotent.
 *
 * @throws PlatformError `order.not-authentic`; KlosetStoreError `snapshot.not-found`
 */
export async function executePinOrAcceptOrder(
  { definitionKeys, stores }: Pick<Boot, 'definitionKeys' | 'stores'>,
  storeName: string,
  task: OrderKind,
  { signature, ...order }: Order,
  signal: AbortSignal,
): Promise<void> {
  const { store, ring } = await stores.open(storeName, 'keep');
  if (!isOrderSignedAndUnexpired(definitionKeys, { ...order, store: store.id, task }, signature))
    throw unsignedOrderError(task);
  // Warnings about the key are ignored here, because every prune logs them.
  await requireCurrentMaintenanceKey(store, ring, () => undefined);
  const { folder: clusterId, snapshot, until: pinExpiresAt } = order;
  const cluster = clusterById(store, ring, clusterId);
  const now = new Date();
  if (task === 'pin') {
    await readSummary(cluster, snapshot);
    await pinSnapshot(
      cluster,
      snapshot,
      { until: pinExpiresAt === undefined ? undefined : new Date(pinExpiresAt), signal },
      now,
    );
    return;
  }
  const snapshotStoredAt = (await listClusterObjects(cluster, signal)).arrivals.get(snapshot);
  if (snapshotStoredAt === undefined) {
    throw new KlosetStoreError('snapshot.not-found', `There is no snapshot ${snapshot} any more.`, {
      advice:
        task === 'unpin'
          ? "List the cluster's snapshots again."
          : 'Get the retention preview again, and accept its newest snapshot.',
    });
  }
  if (task === 'unpin') return unpinSnapshot(cluster, snapshot);
  // Anomalies, such as a burst of backups, block retention until a user accepts them. Only those up to the snapshot
  // that the user reviewed are accepted, but the normal backup interval is computed from all snapshots.
  const { current: anomalyDetectionBaseline } = await planForget(cluster, { rules: { last: -1 }, signal });
  await acceptSnapshotAnomalies(
    cluster,
    { upTo: snapshot, arrived: snapshotStoredAt, every: anomalyDetectionBaseline?.every },
    now,
  );
}

function unsignedOrderError(task: OrderKind): PlatformError {
  return new PlatformError(
    'order.not-authentic',
    `A request to ${task} a snapshot was not signed by the API.`,
    {
      advice:
        'Set definitions.publicKeyFile of this service to the public key of the API. If it is already set, find out who adds jobs to Redis.',
    },
  );
}
