import { type Order, type OrderKind } from '@etcd-kloset/jobs/internal';
import {
  KlosetStoreError,
  clusterById,
  listClusterObjects,
  readSummary,
  requireCurrentMaintenanceKey,
  unpinSnapshot,
  confirmIncidents,
} from '@etcd-kloset/kloset';
import { type Boot, PlatformError, isOrderSignedAndUnexpired } from '@etcd-kloset/platform';
import { pinSnapshot } from '@etcd-kloset/retention';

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
  actor?: string,
): Promise<void> {
  const { store, ring } = await stores.open(storeName, 'keep');
  if (!isOrderSignedAndUnexpired(definitionKeys, { ...order, store: store.id, task }, signature))
    throw unsignedOrderError(task);
  // Warnings about the key are ignored here, because every prune logs them.
  await requireCurrentMaintenanceKey(store, ring, () => undefined);
  const { folder: clusterId, snapshot, until: pinExpiresAt } = order;
  const cluster = { ...clusterById(store, ring, clusterId), actor };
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
  if (task === 'accept') return confirmIncidents(cluster, order.incidents!);
  if (!(await listClusterObjects(cluster, signal)).snapshots.includes(snapshot)) {
    throw new KlosetStoreError('snapshot.not-found', `There is no snapshot ${snapshot} any more.`, {
      advice: "List the cluster's snapshots again.",
    });
  }
  await unpinSnapshot(cluster, snapshot);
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
