import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { createLocalSink } from './4-store/chunk-sink.ts';
import { commitDraft } from './5-commit/commit-draft.ts';
import { draftSnapshotAndRun, type BackupOptions } from './draft-snapshot.ts';

/**
 * Backs up a live cluster. It reads one member's snapshot stream, encrypts and stores the new rows, verifies
 * them against the members' hashes, and returns once the store lists every object.
 * A snapshot with `proof: 'mismatch'` or `'unproven'` is stored too. The caller decides whether that is a
 * failure.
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

/** @throws SnapshotOperationError `backup.not-proven` unless the snapshot is verified. */
export function requireProof(summary: SnapshotSummary): void {
  if (summary.proof === 'proven') return;
  throw new SnapshotOperationError(
    'backup.not-proven',
    `snapshot ${summary.id} is stored, but its proof is "${summary.proof}": ${summary.proofReason ?? 'no reason is known'}`,
    {
      advice: 'Without --require-proof, this backup would count as successful.',
      context: { snapshot: summary.id, proof: summary.proof },
    },
  );
}
