import { decodeText } from '@etcd-kloset/errors';
import {
  hasHostFiles,
  ignoreObjectError,
  type SnapshotSummary,
  listClusterObjects,
  readSnapshotWithRepairs,
  readSummary,
} from '@etcd-kloset/kloset';
import { findEncryptionConfigs, type ValueDecryptor, createDecryptor } from '@etcd-kloset/kubernetes';
import { readAttachments } from '@etcd-kloset/restore';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { mapConcurrently } from '@etcd-kloset/timing';

/** How many earlier snapshots are searched for attachments: one day of hourly backups. */
const MAX_EARLIER_SNAPSHOTS = 24;
const SUMMARIES_AT_ONCE = 8;

/**
 * Creates a decryptor for values that Kubernetes encrypted at rest. It uses the given configurations, or else those
 * attached to each snapshot and to the snapshots before it, because a value may be older than a key rotation.
 *
 * @param givenConfigTexts contents of EncryptionConfiguration files
 * @throws KubernetesError `encryption-config.bad`; the errors of `readAttachments`
 */
export async function createValueDecryptor(
  snapshots: OpenedSnapshot | readonly OpenedSnapshot[],
  givenConfigTexts: readonly string[] = [],
  signal?: AbortSignal,
): Promise<ValueDecryptor> {
  if (givenConfigTexts.length > 0) return createDecryptor(givenConfigTexts);
  const configTexts = new Set<string>();
  const readDigests = new Set<string>();
  const hasUnreadFiles = (summary: SnapshotSummary): boolean =>
    mayHaveEncryptionConfig(summary) && summary.attachments.some(({ sha256 }) => !readDigests.has(sha256));
  const addConfigs = async (snapshot: OpenedSnapshot): Promise<void> => {
    for (const { bytes } of await readAttachments(snapshot, signal))
      for (const text of findEncryptionConfigs(decodeText(bytes))) configTexts.add(text);
    for (const { sha256 } of snapshot.summary.attachments) readDigests.add(sha256);
  };
  const searchedIds = new Set<string>();
  for (const snapshot of [snapshots].flat()) {
    const { cluster, summary } = snapshot;
    if (summary.kubernetes === undefined) continue;
    // The change log can add the first encrypted value, but then an unreadable attachment must not fail the command.
    const isEncrypted = summary.kubernetes.encrypted.length > 0;
    if (hasUnreadFiles(summary))
      await (isEncrypted ? addConfigs(snapshot) : ignoreObjectError(addConfigs(snapshot), signal));
    if (!isEncrypted) continue;
    const { snapshots: ids, markers } = await listClusterObjects(cluster, signal);
    const earlierIds = ids
      .filter((id) => id < summary.id)
      .sort()
      .slice(-MAX_EARLIER_SNAPSHOTS)
      .filter((id) => !searchedIds.has(id));
    for (const id of earlierIds) searchedIds.add(id);
    const earlierSummaries = await mapConcurrently(earlierIds, SUMMARIES_AT_ONCE, (id) =>
      ignoreObjectError(readSummary(cluster, id), signal),
    );
    for (const earlier of earlierSummaries.toReversed()) {
      if (earlier === undefined || !hasUnreadFiles(earlier)) continue;
      await ignoreObjectError(
        readSnapshotWithRepairs({ cluster, id: earlier.id, markers }, true).then((record) =>
          addConfigs({ cluster, ...record }),
        ),
        signal,
      );
    }
  }
  return createDecryptor([...configTexts]);
}

/** The preset of a host that runs only etcd never includes an EncryptionConfiguration. */
function mayHaveEncryptionConfig(summary: SnapshotSummary): boolean {
  return hasHostFiles(summary) || summary.attachments.some(({ wholePath }) => wholePath !== true);
}
