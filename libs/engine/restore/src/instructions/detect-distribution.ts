import {
  type Distribution,
  DISTRIBUTION_NAMES,
  type DistributionName,
  DISTRIBUTIONS,
} from '@etcd-kloset/hosts';
import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { isKubernetesSnapshot } from '@etcd-kloset/snapshot-io';

/** A snapshot does not show what starts a standalone cluster, so the API calls it `etcd` instead of `systemd`. */
export type RecoveredDistribution = Exclude<DistributionName, 'systemd'> | 'etcd';

export const RECOVERED_DISTRIBUTIONS: readonly RecoveredDistribution[] = [
  ...DISTRIBUTION_NAMES.filter((name) => name !== 'systemd'),
  'etcd',
];

export function getDistribution(name: RecoveredDistribution): Distribution {
  return DISTRIBUTIONS[name === 'etcd' ? 'systemd' : name];
}

/**
 * Detects the distribution from a snapshot. `isCertain` is false if the result is only the most likely one.
 */
export function detectDistribution(summary: Pick<SnapshotSummary, 'attachments' | 'etcd' | 'kubernetes'>): {
  readonly distribution: RecoveredDistribution;
  readonly isCertain: boolean;
} {
  const { members } = summary.etcd;
  const findBySign = (
    matches: (signs: Distribution['snapshotSigns']) => boolean,
  ): RecoveredDistribution | undefined => {
    const names = RECOVERED_DISTRIBUTIONS.filter((name) => matches(getDistribution(name).snapshotSigns));
    // Other distributions use kubeadm's folders too.
    return names.find((name) => name !== 'kubeadm') ?? names[0];
  };
  const certainDistribution =
    findBySign(({ attachment }) => summary.attachments.some(({ name }) => attachment?.test(name) === true)) ??
    findBySign(({ keyPrefix }) =>
      (summary.kubernetes?.prefixes ?? []).some((prefix) => keyPrefix?.test(prefix) === true),
    ) ??
    (isKubernetesSnapshot(summary) ? undefined : 'etcd');
  if (certainDistribution !== undefined) return { distribution: certainDistribution, isCertain: true };
  const likelyDistribution = findBySign(
    ({ memberName }) => members.length > 0 && members.every(({ name }) => memberName?.test(name) === true),
  );
  return { distribution: likelyDistribution ?? 'kubeadm', isCertain: false };
}
