import { formatFields } from '@etcd-kloset/errors';
import { describePolicy, type ProtectionPolicy } from '@etcd-kloset/kloset';
import { type Settlement } from '@etcd-kloset/retention';

export function formatSettings(policy: ProtectionPolicy): string {
  return formatFields(
    describePolicy(policy).map(([label, text]) => [label, text === 'none' ? undefined : text]),
  );
}

/** Returns the lines of a plan for what the owner's decision does to snapshots and to the policy. */
export function formatSettlementSteps(settlement: Settlement): string[] {
  const listSteps = (verb: string, ids: readonly string[]): string[] => ids.map((id) => `  ${verb} ${id}`);
  return [
    ...listSteps('restore', settlement.unforget),
    ...listSteps('unpin', settlement.unpin),
    ...listSteps('release for deletion', settlement.forget),
    '  release the held restore points',
    ...describeFallbackPolicy(settlement),
  ];
}

/** A settlement gives up the unreadable policy entries, which may have kept more than the last readable one. */
function describeFallbackPolicy({ stored, signsPolicy }: Settlement): string[] {
  if (stored.rejected.length === 0 || !signsPolicy) return [];
  const policy = stored.layers.owner ?? stored.policy;
  if (policy === undefined) return ['No readable policy remains. Store one with `etcd-kloset policy set`.'];
  return [
    'The last readable policy will apply. If it is outdated, run `etcd-kloset policy set` instead.',
    formatSettings(policy),
  ];
}
