import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { isKubernetesSnapshot } from '@etcd-kloset/snapshot-io';

/** The distributions, each with its own restore procedure. `etcd` is a standalone cluster. */
export const DISTRIBUTIONS = ['kubeadm', 'k3s', 'rke2', 'openshift', 'talos', 'etcd'] as const;
export type RecoveredDistribution = (typeof DISTRIBUTIONS)[number];

/**
 * Detects the distribution from a snapshot. `isCertain` is false if the result is only the most likely one.
 */
export function detectDistribution(summary: Pick<SnapshotSummary, 'attachments' | 'etcd' | 'kubernetes'>): {
  readonly distribution: RecoveredDistribution;
  readonly isCertain: boolean;
} {
  const hasAttachmentMatching = (pattern: RegExp): boolean =>
    summary.attachments.some(({ name }) => pattern.test(name));
  const toCertainResult = (distribution: RecoveredDistribution) => ({ distribution, isCertain: true });
  if (hasAttachmentMatching(/^etc\/kubernetes\/static-pod-resources\//)) return toCertainResult('openshift');
  if (hasAttachmentMatching(/^var\/lib\/rancher\/k3s\/|^etc\/rancher\/k3s\//)) return toCertainResult('k3s');
  if (hasAttachmentMatching(/^var\/lib\/rancher\/rke2\/|^etc\/rancher\/rke2\//))
    return toCertainResult('rke2');
  if (hasAttachmentMatching(/^etc\/kubernetes\//)) return toCertainResult('kubeadm');
  if (hasAttachmentMatching(/^controlplane\.yaml$/)) return toCertainResult('talos');
  const { prefixes: kubernetesKeyPrefixes = [] } = summary.kubernetes ?? {};
  if (kubernetesKeyPrefixes.some((prefix) => /^\/(kubernetes|openshift)\.io/.test(prefix)))
    return toCertainResult('openshift');
  if (!isKubernetesSnapshot(summary)) return toCertainResult('etcd');
  // K3s and RKE2 append eight random hexadecimal digits to member names.
  const { members } = summary.etcd;
  const hasRancherMemberNames = members.length > 0 && members.every(({ name }) => /-[0-9a-f]{8}$/.test(name));
  return { distribution: hasRancherMemberNames ? 'k3s' : 'kubeadm', isCertain: false };
}
