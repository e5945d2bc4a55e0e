import { type Probe } from '@etcd-kloset/errors';
import { detectStorageKind } from '@etcd-kloset/storage/backends';
import { type SetupCheck } from './check-hosts.ts';
import { type Plan } from './plan.ts';
import { probeWritesOutsideCluster } from './probe-permissions.ts';
import { mayHostsPrune } from './protection.ts';
import { isSharedStore } from './shared-store.ts';

const NAME = 'isolation';
const RISK = "the hosts' credentials can change the backups of the store's other clusters";

/** Tests whether the storage lets the hosts write outside their cluster's folders. Undefined for a store other than S3. */
export async function probeIsolation(
  { address, hosts }: Plan,
  signal: AbortSignal,
): Promise<Probe | undefined> {
  if (detectStorageKind(address) !== 's3') return undefined;
  return probeWritesOutsideCluster(
    address,
    hosts.map(({ access }) => access),
    signal,
  );
}

/**
 * Whether the hosts' credentials may allow more than the policy of the plan. Credentials that cannot be tested count
 * only when they are new.
 */
export function mayExceedPolicy({ hosts, protection, cluster }: Plan, writesOutside: Probe): boolean {
  if (protection.canDelete.answer === 'yes' && !mayHostsPrune(protection)) return true;
  if (writesOutside.answer === 'unknown' || cluster === undefined)
    return hosts.some(({ access }) => access.origin !== 'kept');
  return writesOutside.answer === 'yes';
}

/** A store without other clusters needs no such check. */
export function checkIsolation({ survey, cluster }: Plan, probe: Probe | undefined): SetupCheck[] {
  if (!isSharedStore(survey, cluster)) return [];
  if (probe === undefined) {
    const remedy =
      'Only S3 has an IAM policy for one cluster. Elsewhere, give each cluster a store of its own.';
    return [{ name: NAME, status: 'warning', detail: `it is not tested whether ${RISK}`, remedy }];
  }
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
      remedy:
        'Give the hosts credentials of their own, with the IAM policy that `setup --print-policy` prints for this cluster.',
    },
  ];
}
