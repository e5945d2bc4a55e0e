import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { createLocalSink } from './4-store/chunk-sink.ts';
import { commitDraft } from './5-commit/commit-draft.ts';
import { draftSnapshotAndRun, type BackupOptions } from './draft-snapshot.ts';

/**
 * Backs up a live cluster. It reads one member's snapshot stream, encrypts and stores the new rows, verifies
 * them against the members' hashes, and returns once the store lists every object.
 * A doubtful snapshot is stored too. `judgeBackup` says whether the backup has succeeded.
 * @throws EtcdError, SnapshotOperationError, KlosetStoreError, StorageError; the signal's reason
 */
export async function backupCluster(options: BackupOptions): Promise<SnapshotSummary> {
  return draftSnapshotAndRun(
    options,
    (threads, cluster) => createLocalSink(cluster, threads),
    ({ cluster, draft, sink, loadTable }) =>
      commitDraft(cluster, draft, (sequence) => sink.findStoredChunk(sequence), {
        ...options,
        loadTable,
        isNew: true,
      }),
  );
}
