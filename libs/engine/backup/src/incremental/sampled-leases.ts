import { getResourceKind } from '@etcd-kloset/change-log';
import { type EtcdClient } from '@etcd-kloset/etcd';
import { KeyMap } from '@etcd-kloset/mvcc';
import { type SampledKey } from '../4-store/key-sample.ts';

/** From version 3.7 on, a listing of keys omits their leases (etcd issue 22209). */
export function listsKeysWithLeases(version = ''): boolean {
  return /^3\.[0-6]\./.test(version);
}

/** Reads which sampled keys have a lease. Kubernetes keys are skipped, because it gives leases only to routinely deleted kinds. */
export async function readSampledLeases(
  client: Pick<EtcdClient, 'readIndividualKeys'>,
  sample: readonly SampledKey[],
  revision: number,
  kubernetesPrefixes: readonly string[],
): Promise<SampledKey[]> {
  const unknownKeys = sample.flatMap(({ key, isLeased }) =>
    isLeased || getResourceKind(key, kubernetesPrefixes) !== '' ? [] : [key],
  );
  const leasedKeys = new KeyMap<true>();
  for await (const keys of client.readIndividualKeys(unknownKeys, BigInt(revision)))
    for (const { key, lease } of keys) if (lease !== 0n) leasedKeys.set(key, true);
  return sample.map((each) => ({ ...each, isLeased: each.isLeased || leasedKeys.has(each.key) }));
}
