import { formatCountWithNoun } from '@etcd-kloset/errors';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { planForget } from './forget.ts';
import { listPolicyChanges, type PolicyChange } from '../policy/compare-policies.ts';
import { type ProtectionPolicy } from '../policy/protection-policy.ts';

export interface PolicyPreview {
  /** It is empty for a cluster's first policy. */
  readonly changes: readonly PolicyChange[];
  readonly snapshots: number;
  /** How many snapshots the new retention rules would forget now, although the earlier ones keep them. */
  readonly removes: number;
}

/** @throws StorageError */
export async function previewPolicy(
  cluster: Cluster,
  before: ProtectionPolicy | undefined,
  after: ProtectionPolicy,
): Promise<PolicyPreview> {
  const listKeptIds = async (policy: ProtectionPolicy | undefined): Promise<Set<string>> => {
    const { decisions } = await planForget(cluster, {
      rules: policy?.retention ?? { last: -1 },
      wantedElsewhere: new Set(),
    });
    // The reason `policy` refers to the stored policy, which is about to be replaced.
    return new Set(
      decisions
        .filter(({ reasons }) => reasons.some((each) => each !== 'policy'))
        .map(({ snapshot }) => snapshot.id),
    );
  };
  const [keptBefore, keptAfter] = [await listKeptIds(before), await listKeptIds(after)];
  return {
    changes: before === undefined ? [] : listPolicyChanges(before, after),
    snapshots: keptBefore.size,
    removes: [...keptBefore].filter((id) => !keptAfter.has(id)).length,
  };
}

export function formatPolicyPreview({ changes, snapshots, removes }: PolicyPreview): string[] {
  return [
    ...changes.map(({ setting, from, to }) => `${setting}: ${from} -> ${to}`),
    removes === 0
      ? 'this removes no snapshot'
      : `THIS REMOVES ${removes} of ${formatCountWithNoun(snapshots, 'snapshot')} when retention runs next`,
  ];
}
