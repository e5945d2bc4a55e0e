import { type BackupResult } from '@etcd-kloset/jobs/internal';
import { listOutvotedMembers, type SnapshotSummary } from '@etcd-kloset/kloset';

/** The job's result. It contains no keys or values from etcd. */
export function toBackupResult(summary: SnapshotSummary, store: string): BackupResult {
  const { id, cluster, revision, proof, proofReason, rows, bytes, chunks, warnings, durationMs } = summary;
  const corruptMembers = listOutvotedMembers(summary);
  return {
    snapshot: id,
    cluster,
    store,
    revision,
    proof,
    ...(proofReason === undefined ? {} : { proofReason }),
    ...(summary.lastUnambiguousId !== undefined && { afterDataLoss: true }),
    ...(corruptMembers.length > 0 && { corruptMembers }),
    rows,
    bytes: { stream: bytes.stream, added: bytes.added },
    chunks,
    warnings: [...warnings],
    durationMs,
  };
}
