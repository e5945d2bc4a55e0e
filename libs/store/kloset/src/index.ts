/**
 * The backup store: its format, encryption and keys, and the operations on it (check, repair, retention and
 * prune). README.md describes the folders, and docs/reference/store-format.md specifies the format.
 */

export { decryptMetadataObject, encryptMetadataObject } from './objects/metadata-object.ts';
export { SMALL_FOLDER_OBJECTS } from './journal/change-notices.ts';
export { readHeadersOfObject } from './change-log/object-headers.ts';
export {
  type ChunkUse,
  createEmptyLiveRowTrackers,
  isRowLive,
  markRowLive,
  withLiveMap,
} from './rows/live-map.ts';
export { iterateLiveRows } from './rows/live-rows.ts';
export { type LoadTable, createSectionLoader, createTableLoader } from './rows/table-loader.ts';
export { matchRowsAgainstParent } from './rows/match-rows.ts';
export {
  chooseChunksToRewrite,
  DEFAULT_REWRITE,
  chooseIndexesForSizeTieredMerge,
} from './rows/choose-chunks-to-rewrite.ts';
export { computeRowColumns, buildTableSection } from './rows/build-table-section.ts';
export {
  type IndexedChunk,
  type KeyBounds,
  type KeyRow,
  iterateRowsByKey,
  iterateRowsOfKey,
} from './rows/rows-by-key.ts';
export {
  ACCESS_ENTRY,
  BRIEF_ACCESS_ENTRY,
  readUidsDeletedByReverts,
  readUndoneEtcdClusters,
  recordAccess,
  recordKeyChange,
  withAccessRecord,
} from './audit/access-records.ts';
export { appendWithDeadline } from './audit/append-with-deadline.ts';
export {
  EVIDENCE_ENTRY,
  isIntactDecodedImport,
  readBackupEvidence,
  type SnapshotFact,
} from './audit/backup-evidence.ts';
export { ByteReader, ByteWriter } from './format/byte-reader-writer.ts';
export {
  compress,
  decompress,
  prependUncompressedBytesToFrame,
  releaseBuffer,
  splitUncompressedBytesFromFrame,
} from './format/compress.ts';
export {
  chunkName,
  clusterPrefix,
  listClusterPrefixes,
  CLUSTERS_PREFIX,
  clusterConfigObjectName,
  epochAnnouncementName,
  EPOCHS_PREFIX,
  changeLogObjectName,
  getIdHourPrefix,
  isMergedObjectId,
  getLastSegmentId,
  getSegmentId,
  generateIdBetween,
  isBackdatedId,
  journalPrefix,
  KEYS_PREFIX,
  markerName,
  newBackdatedId,
  newTimestampedId,
  damageNoteName,
  parseObjectName,
  snapshotRecordName,
  getIdMillisecondPrefix,
  STORE_FILE,
  tableName,
  parseIdTime,
} from './format/object-names.ts';
export { type DecodedRows, decodeRowsPayload, rowMismatchError } from './format/rows-payload-reader.ts';
export { encodeRowsPayload, type PayloadSections } from './format/rows-payload.ts';
export {
  ATTACHMENT_BLOCK_SIZE,
  BLOCK_SIZE,
  decodeBlocksPayload,
  decodeBucketsPayload,
  encodeBlocksPayload,
  encodeBucketsPayload,
  type PlainBucket,
  type PlainBucketRow,
} from './format/bucket-and-block-payloads.ts';
export { type NeededObject, type RowChunk, type SnapshotMap } from './format/snapshot-map.ts';
export {
  decodeSummary,
  encodeSummary,
  type HashAnswer,
  type SnapshotSummary,
  type DatabaseUsage,
  isNearQuota,
  lowestCompactRevision,
  CLOCK_MARGIN_MS,
} from './format/snapshot-summary.ts';
export {
  encodeColumns,
  newRowColumns,
  type RowColumns,
  type TableSection,
} from './format/row-index-table.ts';
export { createRowHasher, ROW_HASH_BYTES } from './crypto/digests.ts';
export {
  type ChunkKind,
  type PrecompressedSections,
  type DecryptionKey,
  deriveChunkSectionKeys,
  fetchChunkKey,
  openChunk,
  type OpenChunk,
  encryptChunk,
  findChunkTooLargeError,
} from './objects/chunk-object.ts';
export {
  decryptOwnerOnlyAttachment,
  decryptEtcdCredentials,
  encryptOwnerOnlyAttachment,
  type OwnerPublicKey,
  readOwnerOnlyAttachmentSize,
  encryptEtcdCredentials,
} from './objects/encrypt-cluster-secrets.ts';
export { type PlainRecord, parseSnapshotRecord, encryptRecord } from './objects/snapshot-record.ts';
export {
  type PruneWaitOptions,
  waitForPrunesAndListObjects,
  type ListAfterCommitOptions,
  listReusableObjects,
  protectFromPrune,
  requireSnapshotSurvivesPrune,
} from './pending-deletion/concurrent-prune.ts';
export {
  createMonitoringRecordPoller,
  readMonitoringRecord,
  updateMonitoringRecord,
  writeMonitoringRecord,
} from './cluster/monitoring-records.ts';
export {
  type HarmfulRule,
  findHarmfulRules,
  requireNoFatalLifecycleRules,
} from './store/harmful-lifecycle-rules.ts';
export {
  listClusterIds,
  resolveClusterName,
  describeCorruptDefinition,
  ensureClusterConfigObject,
  listClusters,
  listClusterConfigNumbers,
  MAX_CONFIG_BYTES,
  readRetirementTime,
  readClusterDefinition,
  requireIntactClusterConfigObject,
  type StoredDefinition,
  writeClusterDefinition,
  listAccessibleClusterIds,
  readClusterName,
} from './cluster/cluster-config.ts';
export { listObsoleteConfigNames, recordObsoleteConfigs } from './prune/obsolete-configs.ts';
export { hasAnyClusterObject } from './cluster/has-cluster-objects.ts';
export { concernsOnlyCluster, isRefusedObjectError, mapReadableClusters } from './cluster/refused-objects.ts';
export { readExpiryStart } from './cluster/expiry-start.ts';
export {
  type Cluster,
  clusterById,
  clusterByName,
  type ClusterListing,
  readAndVerifyDigest,
  listClusterObjects,
  decryptRecordMap,
  MAX_RECORD_BYTES,
  readEncryptedChunk,
  readSummaryAndEpoch,
  readRecordWithoutDecrypting,
  readSnapshot,
  readSummary,
  readTable,
  RECORD_BYTES,
  requireMatchingDigest,
  joinPartsAndComputeDigest,
  type EncryptedObject,
  encryptTable,
  type SnapshotContent,
  withoutCacheOrOlderVersions,
  decryptRecordSummary,
} from './cluster/cluster-folder.ts';
export { arrivedAfterEpochEnd, classifyRetiredKeyWrite } from './keys/late-writes-with-retired-keys.ts';
export { readEpochStartTimes } from './key-management/epoch-announcements.ts';
export { withWritingEpoch } from './keys/overlap.ts';
export {
  readEpochEnd,
  requireCurrentEpoch,
  requireCurrentMaintenanceKey,
  requireNewestEpoch,
  requireNextEpochNotStarted,
  recheckEpochBeforeCommit,
} from './key-management/epoch-checks.ts';
export { rotateKeys } from './key-management/key-rotation.ts';
export {
  type Segment,
  type StoredSegment,
  hashOfRow,
  decodeAndVerifySegment,
  putSegment,
  putRetraction,
} from './change-log/segment.ts';
export {
  type ListedSegment,
  listHeaderIndexes,
  listSegmentObjects,
  listSegmentsReplacedByRollUps,
  listChangeLog,
  listOrdinaryObjects,
} from './change-log/list-change-log.ts';
export { isIndexId, isRecentSegmentId } from './format/change-log-names.ts';
export { withoutSupersededIndexes } from './change-log/header-index.ts';
export { indexAllPeriods } from './change-log/update-header-indexes.ts';
export { SegmentWriter } from './change-log/segment-writer.ts';
export { chooseAndConfirmRestorePoint, LEASE_LOOKBACK_MS } from './readers/confirm-restore-point.ts';
export { withReadMemo } from './readers/reader-handles.ts';
export { listForBackup, withNeededObjects } from './cluster/partial-listings.ts';

export { announceChange } from './journal/change-notices.ts';
export { findHighestRevision } from './change-log/highest-revision.ts';
export { readChangeLogLosses } from './check/read-change-log-losses.ts';
export { readHeadersByObject, readSegmentHeaders } from './change-log/segment-headers.ts';
export {
  hasChangeLog,
  listClustersWithChangeLog,
  listSegments,
  readEncryptedChangeLogObject,
  wouldBeIgnoredForRevokedKey,
  listSegmentsInObject,
} from './change-log/segment-objects.ts';
export {
  type RecordedHash,
  type SegmentActivity,
  type SegmentDescription,
} from './change-log/segment-schema.ts';
export {
  readSegmentOutlines,
  type SegmentOutline,
  SKEW_MS,
  toSegmentOutline,
} from './change-log/segment-header-summaries.ts';
export { createReplayPlanner, planReplay, type ReplayPlan } from './change-log/replay-plan.ts';
export { isChangeLogNeededAt, type NeededChangeLog } from './change-log/needed-change-log.ts';
export {
  findHoles,
  formatRevisionSpan,
  getSnapshotRevisionSpan,
  isExpiryRecord,
} from './change-log/change-log-holes.ts';
export {
  type Checkpoint,
  type Checkpoints,
  checkpointsMatch,
  compareCheckpoints,
  createCheckpoint,
  mergeCheckpoints,
} from './change-log/checkpoints.ts';
export {
  compareByObservationTime,
  findEndCheckpoint,
  type HistoryPiece,
  recordsEtcdHistory,
  isSegment,
  getLastRevision,
  getLastWriteTime,
  listCheckpoints,
  getObservationTimeMs,
  getWriteTimeUpperBoundMs,
} from './change-log/history-evidence.ts';
export { readLastSegmentHeader, readNewestSegments } from './change-log/newest-segments.ts';
export { type SkippedObject } from './change-log/segment-headers.ts';
export { readCheckpoints, readFirstRowChecksums } from './change-log/row-checksums.ts';
export {
  readSegmentsAfterSnapshot,
  readTimelines,
  readTimelinesAndAllSegments,
  type StoredHistory,
  type Timeline,
} from './change-log/timelines.ts';
export {
  findMisdatedSnapshots,
  getLatestStatedTimeMs,
  isDatedInFuture,
  isSupersededBy,
} from './change-log/misdated-pieces.ts';
export {
  decodeWriteTimes,
  encodeWriteTimes,
  keepLastPerInterval,
  type WriteTime,
} from './change-log/write-times.ts';
export { readSegment, readSegmentChunk, readChunksOfSegments } from './change-log/segment-rows.ts';
export { renewRootCopyAndIdleFlags, renewRootCopyIfDue, removeKeyFiles } from './open/root-file-copies.ts';
export { findNewestSnapshot } from './snapshots/find-newest-snapshot.ts';
export {
  DoubtfulBackupError,
  isContradicted,
  isVerifiedOrWaived,
  judgeBackup,
  listOutvotedMembers,
  PROOF_WAIVED_REASON,
} from './snapshots/judge-backup.ts';
export {
  hasHostFilePart,
  hasHostFiles,
  type HostFilePart,
  listHostFileParts,
  selectSnapshotsForHostFiles,
} from './snapshots/host-files.ts';
export { cacheKeyList, readCachedKeyList, readChunkIndexSection } from './snapshots/key-list-cache.ts';
export { sortByCreation, chooseLatestSnapshot } from './snapshots/latest.ts';
export { countDeletedNewerBackups } from './readers/deleted-backups.ts';
export { type Loss, describeLoss, readIncompleteMarker } from './damage/snapshot-losses.ts';
export {
  type Marker,
  MAX_MARKER_BYTES,
  putMarkerUnlessValidExists,
  putReport,
  readMarker,
  readValidMarkers,
  requireIntactMarker,
} from './markers/markers.ts';
export { allHaveOlderVersions, isSnapshotDamaged, listMissingObjects } from './snapshots/missing-objects.ts';
export { MAX_NOTED_OBJECTS, readDamagedDigests, putDamageNote } from './damage/damage-notes.ts';
export { findLostEnd, listWitnessedLosses, putLossWitness } from './check/lost-objects.ts';
export { readBack } from './damage/read-back.ts';
export {
  type StoredKeyFile,
  openCredentialFile,
  decryptMasterKeysAsOwner,
  readCredentialRing,
  readKeyFiles,
  readOwnerSecrets,
  requireKeyBelongsToStore,
} from './key-management/open-keys.ts';
export {
  createStoreWithSameKeys,
  createStore,
  type KeyFile,
  openStore,
  type OpenStoreOptions,
} from './open/open-store.ts';
export {
  readUnverifiedObject,
  listWithinMemoryLimit,
  putObject,
  readObject,
  requireMemoryForNames,
} from './store/read-object.ts';
export { buildUnknownClusterAdvice, requireKnownClusterName } from './cluster/require-cluster.ts';
export {
  findSnapshot,
  findLatestEligibleSnapshot,
  findLatestSnapshot,
  type LatestOfCluster,
  type ListedSnapshot,
  listSnapshots,
  type ResolvedSnapshot,
  readSnapshotWithRepairs,
  selectClusters,
  type UnreadableSnapshot,
} from './snapshots/snapshots.ts';
export { hashForCensus, type KeyCensus } from './format/key-census.ts';
export {
  countLossOfMostKeys,
  isLossOfMostKeys,
  findKeyLosses,
  type KeyLoss,
} from './change-log/key-losses.ts';
export {
  isMissingOrCorrupt,
  applyReplacementsToMap,
  applyReplacementsToNeededObjects,
  readUnverifiedReplacements,
  readActiveReplacements,
  type Replacement,
  findStillLostChunks,
} from './damage/replaced-object-markers.ts';
export { type DeletionTimings, getDeletionTimings, type RecoveredObject, type Store } from './store/store.ts';
export { createDiskCache, type DiskCacheOptions, type ObjectCache } from './cache/disk-cache.ts';
export { type CheckReport, readLastCheckReport, readCheckReport } from './check/check-reports.ts';
export { checkStore, resolveClusterFolder } from './check/check-store.ts';
export {
  type CheckOptions,
  type CheckProblem,
  type CheckReads,
  type CheckResult,
} from './check/check-types.ts';
export {
  TAMPERING_ADVICE,
  isObjectError,
  KlosetStoreError,
  type StoreErrorCode,
  ignoreObjectError,
} from './errors.ts';
export { requireValidRecipient, isPostQuantum } from './keys/age.ts';
export {
  encodeCredential,
  parseCredential,
  readCredentialFile,
  detectKeyFileRole,
  writeCredentialFile,
} from './keys/credential-file.ts';
export {
  type Credential,
  createCredentialRing,
  issueMaintenanceCredential,
  issueWriterCredential,
  limitCredentialToCluster,
} from './keys/credential.ts';
export {
  requireKeyFileMatchesDigest,
  parseKeyFileEpoch,
  KEY_FOLDER,
  type KeyFileFor,
  type KeyFileKind,
  readRecipientKinds,
  keyFileName,
  parseKeyFileLabel,
  type NamedKeyFile,
  decryptMasterKeys,
  unlockNewestMasterKeys,
  type OwnerSecrets,
  encryptMasterKeys,
} from './keys/key-file.ts';
export {
  describeRole,
  isSameMac,
  type KeyRing,
  type KeyRole,
  computeMac,
  needsOwnerError,
  type EpochStart,
  canDecryptChunks,
  requireChunkDecryption,
} from './keys/key-ring.ts';
export { createDelegatedRing, deriveDelegatedKeys } from './keys/delegated-ring.ts';
export { type ClusterObjects, viewClusterObjects } from './cluster/view-cluster-objects.ts';
export { addEpoch, createMasterBundle, type MasterBundle, createOwnerRing } from './keys/master-bundle.ts';
export { parseRemovedKeyFileDigest, withoutRemovedKeyFiles } from './keys/key-removal-marker.ts';
export {
  generateIdentity,
  registerInMemorySecret,
  readIdentityFile,
  readPassphraseFile,
  readSecretFile,
  deriveRecipient,
  writeIdentityFile,
  writePublicFile,
  writeSecretFile,
} from './keys/secret-file.ts';
export {
  type ExtendedLocks,
  type ExtendOptions,
  lockNeededObjects,
  type LockOptions,
  type LockSurvey,
  type CountedNames,
  requireLockSupport,
  requireRequestedLocksEnforced,
  surveyLocks,
  testLockEnforcement,
} from './locks/object-locks.ts';
export { type PrunedCluster } from './prune/prune-run.ts';
export { withMarkersBufferedIfFull, isStoreFull } from './markers/deferred-markers.ts';
export { withSimulatedWrites } from './store/simulated-writes.ts';
export { joinSegmentsSince } from './prune/join-segments.ts';
export { withSharedChangeLogReads } from './prune/shared-change-log.ts';
export { type DeferredDeletions } from './prune/object-deleter.ts';
export { planRepair } from './repair/plan-repair.ts';
export { type RecordedLoss, type RepairPlan, type RepairStep } from './repair/repair-types.ts';
export { repair } from './repair/repair.ts';
export { usesObjectLocks } from './locks/lock-schedule.ts';
export { replaceObject } from './store/replace-object.ts';
export {
  unpinSnapshot,
  recordForgetting,
  recordPin,
  recordUndoOfForgetting,
} from './markers/record-decisions.ts';
export { type RetentionRules, PERIODS, type Period } from './policy/policy-settings.ts';
export {
  keepsNothing,
  validateRetentionRules,
  formatRetentionRules,
  mergeRulesKeepingMost,
  type PeriodKeys,
  createPeriodClassifier,
  keepsAtLeastAsMuch,
  subtractDuration,
} from './policy/retention-rules.ts';
export { findUnrequestedLabels, withoutMarkerLabels } from './format/snapshot-labels.ts';
export {
  EXTRA_BASE_FULL_EVERY_MS,
  EXTRA_BASE_LABELS,
  computeMaxReplayCost,
  MAX_REPLAY_MS,
  isExtraBaseSnapshot,
  estimateReplayCost,
  MIN_REPLAY_LIMIT_BYTES,
} from './change-log/replay-limit.ts';
export {
  type ClusterOverrides,
  type EffectivePolicy,
  KEEP_ALL,
  type PolicyOverrides,
  type PolicySource,
  resolveClusterPolicy,
  resolvePolicy,
  type RetentionValues,
} from './policy/effective-policy.ts';
export { recordPolicy, signPolicyAgain, recordStoreRules } from './policy/record-policy.ts';
export {
  readPolicy,
  type StoredPolicy,
  getDeletionPolicy,
  listJournalForPolicy,
  foldLayers,
  resolveLayers,
  REPLICA_POLICY_ENTRY,
  withStoreRules,
} from './policy/read-policy.ts';
export {
  ensurePruneFence,
  listWitnessedPolicyIds,
  putPolicyWitness,
  selectWitnessedPolicyIds,
  tolerateDeniedJournal,
} from './journal/prune-fence.ts';
export {
  describePolicy,
  formatPolicyChanges,
  listPolicyChanges,
  type PolicyChange,
  formatPolicyDuration,
} from './policy/compare-policies.ts';
export {
  DEFAULT_POLICY,
  DEFAULT_SETUP_POLICY,
  type ProtectionPolicy,
  type PolicyValues,
  withPolicyValues,
  DEFAULT_MAX_KEEP_FOR_MS,
  DEFAULT_KEEP_FOR_MS,
} from './policy/protection-policy.ts';
export { buildMassDeletionId } from './change-log/mass-deletion-id.ts';
export {
  DEFAULT_MASS_DELETION_THRESHOLDS,
  findMassDeletions,
  findMassDeletionsInActivity,
  MASS_DELETION_HISTORY_MS,
  OTHER_KEYS,
  MASS_DELETION_LOOKBACK_MS,
  type MassDeletion,
  type MassDeletionPolicy,
  readMassDeletions,
} from './change-log/mass-deletions.ts';
export { collectActivityCounts } from './change-log/activity-counts.ts';
export {
  decodeKeyGroups,
  encodeKeyGroups,
  getKeyFolder,
  mergeFolders,
  type KeyGroup,
} from './change-log/key-groups.ts';
export {
  hasFolders,
  isPrefixPattern,
  isGarbageCollectedFolder,
  isIgnoredNamespace,
  isRoutinelyDeletedKind,
  LEASED_KEYS,
  PREFIX_PATTERN_RULE,
  type RoutineDeletions,
} from './change-log/routine-deletions.ts';
export {
  getTaskResultType,
  readTaskResults,
  RECORDED_TASKS,
  type RecordedTask,
  recordTaskResult,
  type TaskResult,
  type TaskResults,
} from './journal/task-results.ts';
export { hasNamespaceDeletion } from './change-log/namespace-deletions.ts';
export {
  appendJournalEntry,
  isAtLeastAsStrong,
  JOURNAL_TOLERANCE_MS,
  type JournalEntry,
  type JournalEntryType,
  type JournalObject,
  listJournal,
  readJournalEntries,
  isPostdated,
  readEncryptedJournalEntry,
  type JournalEntries,
} from './journal/journal.ts';
export {
  findExpiredEntries,
  isCopiedEntry,
  isDecisionEntry,
  JOURNAL_RETENTION_MS,
} from './journal/entry-lifetimes.ts';
export { probeWrite, probeWriteAsMonitor } from './store/probe-write.ts';
export { describeTampering } from './tampering/tampered-objects.ts';
export { isRolledBackTo } from './change-log/rolled-back.ts';
export { describeTamperedBackups, rethrowWithTampering } from './tampering/explain-missing-backups.ts';
export {
  areFindingsFlooded,
  findTampering,
  listObjectsNewerThanRecord,
  recordTampering,
  sampleForTampering,
} from './tampering/watch-for-tampering.ts';
export { listIds } from './store/list-ids.ts';
export {
  readSnapshotDecisions,
  type SnapshotDecisions,
  isAboutPin,
  parsePinExpiry,
  DECISION_ENTRY,
  PIN_ENTRY,
} from './markers/snapshot-decisions.ts';
export { type PruneOptions, type PruneReport, type PruneRound, pruneStore } from './prune/prune.ts';
export { type FolderState, readFolderState } from './prune/unchanged-folder.ts';
export { type AccessRecord } from './format/access-record.ts';
export { SharedReads } from './store/shared-reads.ts';
export { withMemoryCache } from './store/memory-cache.ts';
export { type DecidePrune } from './prune/prune-decision.ts';
export { type DecideLocks } from './locks/plan-cluster-locks.ts';
export { readSnapshotHistory, type SnapshotHistory } from './snapshots/snapshot-history.ts';
export {
  buildNewClusterIncidentId,
  isNewClusterConfirmed,
  type Confirmation,
  CONFIRMATION_ENTRY,
  confirmIncidents,
  readConfirmations,
  AGREEMENT_ENTRY,
  readRejectedSnapshotIds,
} from './policy/confirmations.ts';
export { type ReadSummary, withSummaryCache } from './snapshots/summary-cache.ts';
export { applyPolicyLock, choosePolicyLock, describeLongerLock } from './locks/policy-lock.ts';
export { readCopyTimes, withCopyTimes } from './key-management/copy-times.ts';
export { listDeletedClusters } from './journal/deleted-clusters.ts';
export { isSameVersion } from './store/listing-mirror.ts';
