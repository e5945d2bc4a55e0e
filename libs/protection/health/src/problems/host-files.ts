/* Decides whether the store has the files that a new control-plane host needs besides etcd's data. */
import { isIP } from 'node:net';
import { hasHostFilePart, hasHostFiles, type SnapshotSummary } from '@etcd-kloset/kloset';
import { isKubernetesSnapshot } from '@etcd-kloset/snapshot-io';
import { type Finding } from './problem.ts';

type Summary = Pick<SnapshotSummary, 'attachments' | 'etcd' | 'kubernetes'>;

/** A certificate authority or Talos' machine configuration that the operator attached without a preset. */
const OWN_CHOICE = /(^|\/)(ca\.key|controlplane\.yaml)$/;

/**
 * Whether a snapshot comes from control-plane hosts, but has none of their files. The members of a hosted control plane,
 * which has no hosts to replace, are known by DNS names instead of the hosts' addresses.
 */
export function lacksRequiredHostFiles(summary: Summary): boolean {
  return (
    isKubernetesSnapshot(summary) &&
    (hasHostFilePart(summary, 'etcd') ||
      summary.etcd.members.some(({ peerUrls }) => peerUrls.some(isPeerUrlWithHostIp))) &&
    !hasHostFiles(summary) &&
    !summary.attachments.some(({ name, wholePath }) => wholePath !== true && OWN_CHOICE.test(name))
  );
}

function isPeerUrlWithHostIp(url: string): boolean {
  return isIP(/^https:\/\/\[?([^\]]+)\]?:2380$/.exec(url)?.[1] ?? '') !== 0;
}

export function buildHostFilesFinding(isInstalledBySetup: boolean): Finding {
  return {
    code: 'host-files.missing',
    cause:
      'No backup has the certificate authorities and the configuration of a control-plane host, so lost hosts cannot be replaced.',
    remedy:
      'Take a backup on a control-plane host with `--attach-preset kubeadm` (or `k3s`, `rke2`, `openshift`). ' +
      (isInstalledBySetup
        ? 'If etcd has hosts of its own, also name the hosts of the API servers in `setup --ssh`.'
        : 'If this cluster has joined, the log of its join job names the cause.'),
  };
}
