export {
  isRestorable,
  selectSharedHostFiles,
  compareAttachmentsWithHost,
  restoreHostFiles,
  type RestoredHostFile,
  removeRestoredHostFiles,
} from './attachments/restore-host-files.ts';
export { type AttachedFile, readAttachments } from './attachments/read-attachments.ts';
export { buildStaticPodArchive } from './attachments/static-pod-archive.ts';
export { requireAttachmentPathsFree, writeAttachments } from './attachments/write-attachments.ts';
export { buildBumpedRow, requireNotOpaqueForBump } from './bump-revision.ts';
export { OWN_PREFIX } from './data-dir/target-folder.ts';
export {
  computeClusterId,
  type InitialCluster,
  formatInitialCluster,
  newClusterToken,
  parseInitialCluster,
} from './data-dir/initial-cluster.ts';
export {
  checkDataDirOptions,
  type DataDirPlan,
  type FileRestorePlan,
  planDataDirRestore,
  planFileRestore,
  requireCompatibleTool,
  resolveRestoreOptions,
  resolveRevisionBump,
} from './data-dir/plan-data-dir.ts';
export {
  type DatabaseFile,
  buildEtcdutlRestoreArguments,
  restoreFileToDataDir,
  restoreToDataDir,
} from './data-dir/restore-to-data-dir.ts';
export {
  compareMinors,
  findProgram,
  findRestoreTool,
  parseMinorVersion,
  formatMinorVersion,
  type RestoreTool,
  runTool,
} from './data-dir/find-and-run-etcdutl.ts';
export { findReleasePrograms, readClusterVersion } from './data-dir/release-programs.ts';
export {
  correctMembersFromRaft,
  type KnownMember,
  parseMembers,
  parseAlarm,
  type StoredAlarm,
  parseLeaseTtls,
  readStoredLeaseTtls,
  readSnapshotMembers,
  type StoredState,
  isAlarmRestored,
  readAlarmsAndAuthState,
  decodeUtf8,
} from './data-dir/read-members-and-alarms.ts';
export {
  type AuthState,
  findAuthSetting,
  matchesLiveAuthRevision,
  isAuthOrPermissionError,
  type LiveAuthState,
  readFileAuthState,
  readLiveAuthState,
  listAuthDifferences,
  withAuthFromSnapshot,
} from './authentication/auth-state.ts';
export {
  type AuthenticationPlan,
  type AuthenticationRequest,
  planAuthentication,
  type UsersChoice,
} from './authentication/plan-authentication.ts';
export { buildGenericEtcdutlCommand, buildEtcdutlCommands } from './etcdutl-commands.ts';
export { chownContents, withOpenFolder, removeTree, syncFolder } from './symlink-safe-folders.ts';
export { detectDistribution, RECOVERED_DISTRIBUTIONS } from './instructions/detect-distribution.ts';
export { listRecoveryProcedures } from './instructions/recovery-procedures.ts';
export { describeStore } from './instructions/describe-store.ts';
export { describeHowToProtectNewHosts, nameCredentialsFile } from './instructions/protect-new-hosts.ts';
export { formatRecoverySheet, type SheetFacts } from './instructions/recovery-sheet.ts';
export {
  type RestorePointChoice,
  buildRestorePointArguments,
  buildStoreAndKeyArguments,
  type StoreDescription,
} from './instructions/command-arguments.ts';
export { ENDED_LEASE_SECONDS, type GuessedLease, LEASE_SECONDS, buildLeaseRow } from './lease-rows.ts';
export {
  deriveSnapshotAtRevision,
  findAmbiguousLatestWarning,
  openSnapshot,
  describeSnapshotOrigin,
  extendToRevision,
  requireUnambiguousLatest,
  requireRevisionInSnapshot,
  type RevisionRange,
  getRevisionRange,
} from './opened-snapshot.ts';
export { findLaterCompactRevision, verifyAndPrepareRowsAndLeases } from './rows-for-revision-or-prefix.ts';
export {
  describeVerification,
  determineVerificationStatus,
  formatLeaseWarning,
  listRestorePointNotes,
  listEncryptionKeyNotes,
  listAttachmentNotes,
  listRestoreWarnings,
  listAlarmAndAuthWarnings,
} from './restore-notices.ts';
export { requireOutputDoesNotExist, type RestoredTo, restoreToFile } from './restore-to-file.ts';
export { planRestoredFile } from './generate-restored-file.ts';
export { computeExpectedHashKV } from './restored-hash-kv.ts';
export {
  type BumpChoices,
  computeSafeBump,
  findRevisionToExceed,
  KUBERNETES_BUMP,
  listBumpWarnings,
} from './compute-revision-bump.ts';
export { streamThroughSpool } from './stream-through-spool.ts';
export {
  type SnapshotStream,
  streamOpenedSnapshot,
  type StreamOptions,
  streamSnapshot,
} from './stream-snapshot.ts';
export {
  AWS_LIST,
  describeRetrievalWait,
  estimateThaw,
  formatRetrievalTime,
  getDefaultPriceList,
  parsePriceList,
  type PriceList,
  THAW_TIERS,
  type ThawEstimate,
} from './thaw/estimate.ts';
export {
  type Amount,
  listChunksNeededByRecord,
  listSnapshotChunks,
  listChunksToRead,
  type ColdChunk,
  staysReadableDuringRestore,
  mergePlans,
  planThaw,
  type ThawPlan,
  type WantedChunks,
} from './thaw/thaw-plan.ts';
export { type AskedThaw, requireThawable, requestThawForPlan, waitUntilThawed } from './thaw/thaw.ts';
export {
  createPlaintextFolder,
  removeAbandonedTemporaryFiles,
  removeAbandonedPlaintextFolders,
  withPlaintextFolder,
} from './temporary-plaintext.ts';
export { hashBumpedDatabase } from './data-dir/hash-bumped-database.ts';
export { endLeasesInDatabase, readDatabaseLeases } from './leases/database-leases.ts';
export {
  computeAgeSeconds,
  formatLeasedKeys,
  type LeaseReport,
  describeEndedLeases,
  listRevivedLeaseWarnings,
} from './leases/lease-expiry.ts';
export { findExpiredLeases } from './leases/snapshot-leases.ts';
