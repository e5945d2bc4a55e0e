import { type StatusOptions } from '@etcd-kloset/health';
import { type PolicyOverrides } from '@etcd-kloset/kloset';

const DRILL_REMEDY =
  'Only a test restore reveals a lost owner key. With that key, run ' +
  '`etcd-kloset drill` or `etcd-kloset recover --rehearse --ssh SPARE`.';

export function toStatusPolicy(
  cluster: string | undefined,
  overrides: PolicyOverrides,
  now: Date,
): StatusOptions {
  return { cluster, now, overrides, drillRemedy: DRILL_REMEDY };
}
