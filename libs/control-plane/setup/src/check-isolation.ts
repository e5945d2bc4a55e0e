import { detectStorageKind } from '@etcd-kloset/storage/backends';
import { type SetupCheck } from './check-hosts.ts';
import { type Plan } from './plan.ts';
import { probeWritesOutsideCluster } from './probe-permissions.ts';
import { isSharedStore } from './shared-store.ts';

const NAME = 'isolation';
const RISK = "the hosts' credentials can change the backups of the store's other clusters";

/** Tests that the storage confines the hosts to their cluster. A store without other clusters needs no such check. */
export async function checkIsolation(
  { address, survey, cluster, hosts }: Plan,
  signal: AbortSignal,
): Promise<SetupCheck[]> {
  if (!isSharedStore(survey, cluster)) return [];
  if (detectStorageKind(address) !== 's3') {
    const remedy = 'Only S3 has a policy for one cluster. Elsewhere, give each cluster a store of its own.';
    return [{ name: NAME, status: 'warning', detail: `it is not tested whether ${RISK}`, remedy }];
  }
  const probe = await probeWritesOutsideCluster(
    address,
    hosts.map(({ access }) => access),
    signal,
  );
  if (probe.answer === 'no')
    return [
      { name: NAME, status: 'passed', detail: "the bucket refused a write outside this cluster's folders" },
    ];
  const detail = probe.answer === 'unknown' ? `it is unknown whether ${RISK}: ${probe.reason}` : RISK;
  return [
    {
      name: NAME,
      status: 'warning',
      detail,
      remedy: 'Give the hosts credentials of their own, with the policy below.',
    },
  ];
}
