/* Decides whether the store has the keys with which Kubernetes has encrypted a cluster's values. It reads no attached file. */
import { hasHostFiles, type SnapshotSummary } from '@etcd-kloset/kloset';
import { type Finding, formatTruncatedList } from './problem.ts';

type Summary = Pick<SnapshotSummary, 'attachments' | 'hasEncryptionConfig' | 'kubernetes'>;

const CERTIFICATE_OR_KEY = /\.(crt|key|pem|pub)$/;

/**
 * If the backup has not examined its files, their names decide. A preset attaches the file that the API server's flags
 * name, and a file that was attached by hand may have any name.
 */
export function attachesEncryptionConfig(summary: Summary): boolean {
  if (summary.hasEncryptionConfig !== undefined) return summary.hasEncryptionConfig;
  return (
    hasHostFiles(summary) ||
    summary.attachments.some(({ name, wholePath }) => wholePath !== true && !CERTIFICATE_OR_KEY.test(name))
  );
}

/**
 * Lists the keys of the newest snapshot that were not in use in any snapshot with an EncryptionConfiguration.
 *
 * @param snapshots oldest first
 */
export function listMissingEncryptionKeys(snapshots: readonly Summary[]): string[] {
  const storedKeys = new Set(snapshots.filter(attachesEncryptionConfig).flatMap(listEncryptionKeys));
  return snapshots
    .slice(-1)
    .flatMap(listEncryptionKeys)
    .filter((key) => !storedKeys.has(key));
}

function listEncryptionKeys({ kubernetes }: Summary): string[] {
  return kubernetes?.encrypted.map(({ provider, key }) => `${key} (${provider})`) ?? [];
}

/** The confirmation names no key, so that it still applies after a rotation. */
export function buildEncryptionKeysFinding(keys: readonly string[]): Finding {
  return {
    code: 'encryption-key.missing',
    cause: `Kubernetes has encrypted values with ${formatTruncatedList(keys)}, and no backup has that EncryptionConfiguration. A restored cluster cannot read these values without it.`,
    remedy:
      'Take a backup on a control-plane host with `--attach-preset kubeadm` (or `k3s`, `rke2`, `openshift`), or attach the file with `--attach`. If you keep it elsewhere on purpose, or use a KMS that you can configure again, confirm that.',
    action: 'acknowledge',
    acknowledgement: 'encryption-keys/external',
  };
}
