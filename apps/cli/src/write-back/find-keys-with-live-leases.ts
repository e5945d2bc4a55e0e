import { connectEtcd, type EtcdConnection } from '@etcd-kloset/etcd';
import { type KeyPair } from '@etcd-kloset/inspect';
import { mapConcurrently } from '@etcd-kloset/timing';

const REQUESTS_AT_ONCE = 16;

/**
 * Selects the deleted keys whose lease still exists. They would not have expired by now, and a client that keeps its
 * lease alive does not create its key again.
 *
 * @throws EtcdError
 */
export async function findKeysWithLiveLeases(
  connection: EtcdConnection,
  leasedPairs: readonly KeyPair[],
  signal: AbortSignal,
): Promise<KeyPair[]> {
  if (leasedPairs.length === 0) return [];
  const client = await connectEtcd({ ...connection, signal });
  try {
    const pairsByLease = Map.groupBy(leasedPairs, ({ backupEntry }) => backupEntry!.lease);
    const livePairs = await mapConcurrently(pairsByLease, REQUESTS_AT_ONCE, async ([lease, pairs]) =>
      (await client.leaseTimeToLive(lease)) === undefined ? [] : pairs,
    );
    return livePairs.flat();
  } finally {
    client.close();
  }
}
