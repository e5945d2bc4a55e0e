export { type Intake, requireUsableSpool, StreamIntake } from './1-take/stream-intake.ts';
export { type Verdict } from './3-prove/compare-hashes.ts';
export { type ChunkSink, createLocalSink, buildEncryptionTarget } from './4-store/chunk-sink.ts';
export { type SnapshotDraft } from './4-store/snapshot-draft.ts';
export { commitDraft } from './5-commit/commit-draft.ts';
export { confirmExistingSnapshot, requireRecordAndObjectsStored } from './5-commit/commit.ts';
export { decodeDraft, encodeDraft } from './5-commit/draft-codec.ts';
export { collectHostFiles } from './attachments/collected-host-files.ts';
export {
  type EncryptedHostFiles,
  encryptedHostFilesSchema,
  MAX_JOINED_HOST_FILES_BYTES,
  parseJoinedHostFiles,
} from './attachments/encrypted-host-files.ts';
export { backupCluster } from './backup.ts';
export { type BackupOptions, createBackupThreads, draftSnapshot, type MakeSink } from './draft-snapshot.ts';
export {
  type ImportedFile,
  type ImportFlaws,
  importFile,
  type ImportOptions,
  importSnapshot,
} from './import/import-file.ts';
export { describeNameTimeZone, type SnapshotTime } from './import/snapshot-time.ts';
export { type FileOutcome, importFolder } from './import/import-folder.ts';
export { storeChunksAndDraftRecord } from './stream-to-draft.ts';
export { findTunnelFailure } from './probe/find-tunnel-failure.ts';
export { type ClusterProbe, probeCluster } from './probe/probe-cluster.ts';
export { probeForBackup } from './probe/probe-for-backup.ts';
export { probeProofAndWatch } from './probe/probe-proof-and-watch.ts';
export { verifyChunkMac, computeChunkMac } from './staging/chunk-mac.ts';
export { readAttachedFiles } from './attachments/read-attachments.ts';
