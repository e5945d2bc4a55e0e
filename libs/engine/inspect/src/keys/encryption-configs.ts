import { decodeText } from '@etcd-kloset/errors';
import {
  hasHostFiles,
  isObjectError,
  type SnapshotSummary,
  listClusterObjects,
  readSnapshotWithRepairs,
  readSummary,
} from '@etcd-kloset/kloset';
import { findEncryptionConfigs, type ValueDecryptor, createDecryptor } from '@etcd-kloset/kubernetes';
import { readAttachments } from '@etcd-kloset/restore';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';

/** How many earlier snapshots are searched for attachments: one day of hourly backups. */
const MAX_EARLIER_SNAPSHOTS = 24;

/**
 * Creates a decryptor for values that Kubernetes encrypted at rest. It uses the given configurations, or else
 * those attached to each snapshot. For a snapshot without attachments, such as a manual backup, it uses the
 * nearest earlier snapshot that has some.
 *
 * @param givenConfigTexts contents of EncryptionConfiguration files
 * @throws KubernetesError `encryption-config.bad`; the errors of `readAttachments`
 */
export async function createValueDecryptor(
  snapshots: OpenedSnapshot | readonly OpenedSnapshot[],
  givenConfigTexts: readonly string[] = [],
  signal?: AbortSignal,
): Promise<ValueDecryptor> {
  const encryptionConfigTexts = [...givenConfigTexts];
  for (const snapshot of givenConfigTexts.length > 0 ? [] : [snapshots].flat()) {
    const { kubernetes: kubernetesSummary } = snapshot.summary;
    if ((kubernetesSummary?.encrypted.length ?? 0) === 0) continue;
    const snapshotWithAttachments = mayHaveEncryptionConfig(snapshot.summary)
      ? snapshot
      : await findEarlierSnapshotWithAttachments(snapshot, signal);
    if (snapshotWithAttachments === undefined) continue;
    const files = await readAttachments(snapshotWithAttachments, signal);
    encryptionConfigTexts.push(
      ...files.flatMap(({ bytes }) => findEncryptionConfigs(decodeText(bytes) ?? '')),
    );
  }
  return createDecryptor(encryptionConfigTexts);
}

/** The preset of a host that runs only etcd never includes an EncryptionConfiguration. */
function mayHaveEncryptionConfig(summary: SnapshotSummary): boolean {
  return hasHostFiles(summary) || summary.attachments.some(({ wholePath }) => wholePath !== true);
}

async function findEarlierSnapshotWithAttachments(
  { cluster, summary: { id: snapshotId } }: OpenedSnapshot,
  signal: AbortSignal | undefined,
): Promise<OpenedSnapshot | undefined> {
  const { snapshots: snapshotIds, markers } = await listClusterObjects(cluster, signal);
  const earlierIds = snapshotIds.filter((id) => id < snapshotId).sort();
  for (const id of earlierIds.slice(-MAX_EARLIER_SNAPSHOTS).reverse()) {
    signal?.throwIfAborted();
    try {
      if (mayHaveEncryptionConfig(await readSummary(cluster, id)))
        return { cluster, ...(await readSnapshotWithRepairs({ cluster, id, markers }, true)) };
    } catch (error) {
      if (!isObjectError(error)) throw error;
    }
  }
  return undefined;
}
