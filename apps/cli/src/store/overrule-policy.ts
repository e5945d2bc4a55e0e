/* Asks before `forget` or `prune` removes what a stored policy keeps. */
import { formatNameList } from '@etcd-kloset/errors';
import {
  formatPolicyDuration,
  type KeyRing,
  readPolicy,
  resolveClusterPolicy,
  type Store,
} from '@etcd-kloset/kloset';
import { formatLostPeriods, type LostPeriod } from '@etcd-kloset/retention';
import { ClusterNotNamedError } from '../cli-error.ts';
import { type Invocation } from '../commands/command.ts';
import { type pruneOptions } from '../commands/forget.ts';
import { requireUserConfirmation } from '../output/confirmation.ts';
import { formatCountWithNoun } from '../output/format.ts';
import { findClusters } from './named-clusters.ts';

type OverrulingInvocation = Pick<Invocation<typeof pruneOptions>, 'options' | 'report' | 'ask'>;

/** A part of the plan for one cluster. */
export interface Overruling {
  readonly cluster: string;
  readonly lines: readonly string[];
}

const MAX_LISTED_SNAPSHOTS = 10;

export function describeOverruledSnapshots(
  cluster: string,
  ids: readonly string[],
  { isViolation, lostPeriods = [] }: { isViolation: boolean; lostPeriods?: readonly LostPeriod[] },
): Overruling {
  const omittedCount = ids.length - MAX_LISTED_SNAPSHOTS;
  const lines = [
    `THIS REMOVES ${formatCountWithNoun(ids.length, 'snapshot')} that the policy keeps:`,
    ...ids.slice(0, MAX_LISTED_SNAPSHOTS).map((id) => `  ${id}`),
    ...(omittedCount > 0 ? [`  and ${omittedCount} more, up to ${ids.at(-1)!}`] : []),
    ...formatLostPeriods(lostPeriods),
    isViolation
      ? "without the owner key, this violates the owner's policy"
      : 'prune deletes nothing of this for 48 hours, unless the store is full',
  ];
  return { cluster, lines };
}

/** Finds the clusters whose stored recovery window is longer than `--keep-change-log`. */
export async function findOverruledWindows(
  store: Store,
  ring: KeyRing,
  { keepChangeLog, cluster: clusterName }: Pick<OverrulingInvocation['options'], 'keepChangeLog' | 'cluster'>,
): Promise<Overruling[]> {
  if (keepChangeLog === undefined) return [];
  const overrulings: Overruling[] = [];
  for (const { cluster, name } of await findClusters(store, ring, clusterName)) {
    const { overruledWindowMs, promised } = resolveClusterPolicy(cluster, await readPolicy(cluster), {
      option: { recoveryWindowMs: keepChangeLog },
    });
    if (overruledWindowMs === undefined) continue;
    const [from, to] = [overruledWindowMs, promised.recoveryWindowMs].map(formatPolicyDuration);
    const lines = [
      `THIS SHORTENS the recovery window from ${from!} to ${to!} at once, but only if the store is full`,
      'in a store that has space, use `etcd-kloset policy set`',
    ];
    overrulings.push({ cluster: name, lines });
  }
  return overrulings;
}

/** @throws UsageError without `--cluster`; CliError `policy.not-agreed` */
export async function requireConsentToOverrule(
  invocation: OverrulingInvocation,
  overrulings: readonly Overruling[],
): Promise<void> {
  if (overrulings.length === 0 || invocation.options.dryRun === true) return;
  const clusters = [...new Set(overrulings.map(({ cluster }) => cluster))];
  const names = formatNameList(clusters);
  if (invocation.options.cluster === undefined)
    throw new ClusterNotNamedError(
      `This would remove backups that the stored policy of ${names} keeps.`,
      clusters,
    );
  const plan = [
    `Plan for ${names}:`,
    ...overrulings.flatMap(({ lines }) => lines.map((line) => `  ${line}`)),
  ];
  await requireUserConfirmation(invocation, plan.join('\n'), 'policy.not-agreed');
}
