export {
  abortableCluster,
  abortableStore,
  preferAbortReason,
  createEventLoopYielder,
  runWithYields,
} from './abortable.ts';
export { summarizeEntryNames } from './archives/archive-attachments.ts';
export { inspectDatabaseHead, HEAD_BYTES } from './archives/database-head.ts';
export {
  badFileError,
  truncatedFileError,
  corruptFileError,
  notADatabaseError,
  openPackedFile,
  type PackedFile,
} from './archives/open-compressed-file.ts';
export { readFirstBytesAndClose, type Packing, consumeFirstBytes } from './archives/decompress.ts';
export { writeTar } from './archives/write-tar.ts';
export {
  type AttachmentFile,
  badAttachmentError,
  MAX_ATTACHED_BYTES,
  suspiciousAttachmentWarning,
  containsAgeIdentity,
  requireNoAgeIdentity,
  requireNotDataDirOrStore,
  requireWithinSizeLimit,
} from './attachments/validate-attachments.ts';
export { API_SERVER_PODS, compareVersions, findControlPlaneVersion } from './kubernetes-version.ts';
export { includesEncryptionConfig } from './attachments/encryption-config.ts';
export { isSafeAttachmentName } from './attachments/safe-name.ts';
export { SnapshotOperationError, type SnapshotOperationErrorCode, corruptSpoolError } from './errors.ts';
export { type Observer, type Progress, throttleProgress, timeStage, type TimedStage } from './progress.ts';
export {
  createChunkOpener,
  createChunkReader,
  type ChunkWork,
  RowChunks,
  withHashingThread,
  mainThreadWork,
} from './read/chunk-opener.ts';
export { forEachKeyRow } from './read/key-rows.ts';
export {
  type EarlierSources,
  type KeyRowVisitor,
  type OpenedSnapshot,
  type Verification,
} from './read/opened-snapshot.ts';
export { summarizeKubernetesData } from './scan/summarize-kubernetes-data.ts';
export {
  isKubernetesSnapshot,
  KNOWN_PREFIXES,
  KubernetesRows,
  listKubernetesKeyPrefixes,
  inferApiServerPrefix,
  startsWith,
} from './scan/classify-kubernetes-rows.ts';
export { RowDigester } from './scan/page-scanner.ts';
export {
  type DecodedFile,
  type KubernetesFindings,
  type ScanResult,
  SLAB_BYTES,
  SLABS,
  TRAILER_BYTES,
} from './scan/scan-result.ts';
export { readCompactRevision } from './scan/stream-scan.ts';
export { formatShellCommand } from '@etcd-kloset/errors';
export {
  MAX_CLOCK_SKEW_MS,
  estimateStoreClockOffsetMs,
  requireClockInSyncWithStore,
} from './check-clock-skew.ts';
export { decryptAndDecompressChunk } from './threads/decrypt-chunk-job.ts';
export { type DigestedStream, WorkerThreads, MIN_BYTES_FOR_HASH_THREAD } from './threads/worker-threads.ts';
export {
  decryptStaged,
  encryptStaged,
  STAGED_OVERHEAD,
  buildStagingAad,
  deriveStagingKey,
  type StagingPlace,
} from './threads/staging-encryption.ts';
export {
  type ChunkJob,
  type FromThread,
  type MadeChunk,
  type OpenedChunk,
  type EncryptionTarget,
  type StreamSetup,
  type ToThread,
} from './threads/thread-messages.ts';
export { version } from './version.ts';
export { crc32c, type KeyDifferences, openAnonymousTempFile, readFully, writeFully } from '@etcd-kloset/mvcc';
export { tuneGcForStreaming } from './tune-gc-for-streaming.ts';
export { NOHUP_VARIABLE, getNohupSpawnOptions } from './survive-hangup.ts';
