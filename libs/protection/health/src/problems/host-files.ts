/* Decides whether the store has the files that a new control-plane host needs besides etcd's data. */
import { isIP } from 'node:net';
import { hasHostFilePart, hasHostFiles, type SnapshotSummary } from '@etcd-kloset/kloset';
import { isKubernetesSnapshot } from '@etcd-kloset/snapshot-io';
import { type Finding } from './problem.ts';

type Summary = Pick<SnapshotSummary, 'attachments' | 'etcd' | 'kubernetes'>;

/** `outdated`: the data is encrypted with a key that was not in use when the files were attached. */
export type HostFilesProblem = 'missing' | 'outdated';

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

/** @param snapshotWithHostFiles the newest snapshot that has host files */
export function findHostFilesProblem(
  latest: Summary | undefined,
  snapshotWithHostFiles: Pick<Summary, 'kubernetes'> | undefined,
): HostFilesProblem | undefined {
  if (latest === undefined || !lacksRequiredHostFiles(latest)) return undefined;
  if (snapshotWithHostFiles === undefined) return 'missing';
  const keyNamesInHostFiles = listEncryptionKeyNames(snapshotWithHostFiles);
  return listEncryptionKeyNames(latest).every((key) => keyNamesInHostFiles.includes(key))
    ? undefined
    : 'outdated';
}

function listEncryptionKeyNames({ kubernetes }: Pick<Summary, 'kubernetes'>): string[] {
  return kubernetes?.encrypted.map(({ provider, key }) => `${provider} ${key}`) ?? [];
}

export function buildHostFilesFinding(problem: HostFilesProblem, isInstalledBySetup: boolean): Finding {
  return {
    code: 'host-files.missing',
    cause:
      problem === 'missing'
        ? 'No backup has the certificate authorities and the configuration of a control-plane host, so lost hosts cannot be replaced.'
        : 'The cluster encrypts data with a key that may be newer than the last backup of its host files, so new hosts may be unable to read that data.',
    remedy:
      'Take a backup on a control-plane host with `--attach-preset kubeadm` (or `k3s`, `rke2`, `openshift`). ' +
      (isInstalledBySetup
        ? 'If etcd has hosts of its own, also name the hosts of the API servers in `setup --ssh`.'
        : 'If this cluster runs the join job or the Helm chart, the log of the container join or host-files names the cause.'),
  };
}
