export { batchEntriesByChunk } from './keys/batch-entries-by-chunk.ts';
export {
  type Change,
  iterateChangesBetween,
  type ChangesOptions,
  type Content,
  decryptAndDecodeValue,
  listEntriesToThawForChanges,
  type ReadValue,
} from './keys/changes.ts';
export { buildApplyCommands } from './keys/apply-commands.ts';
export { createValueDecryptor } from './keys/encryption-configs.ts';
export { type ExportedFile, exportObjects, type ExportResult } from './keys/export-objects.ts';
export { ChangeLogVersions } from './keys/change-log-versions.ts';
export {
  listChunksForHistory,
  type KeyEvent,
  readKeyHistory,
  readSnapshotRecords,
  type Snapshots,
} from './keys/key-history.ts';
export {
  toTextOrBase64Field,
  toKeyDocument,
  parseKey,
  formatKey,
  formatLeaseId,
  toListingItemDocument,
} from './keys/key-text.ts';
export {
  toKeyBounds,
  findFirstKeyWithPrefix,
  type KeyEntry,
  type KeyRange,
  type KeyVersion,
  type KeyView,
  decodeLatin1,
} from './keys/key-view.ts';
export { type ListingItem, listFolder } from './keys/folder-listing.ts';
export {
  type BeforeDeletion,
  findRevisionBeforeDeletion,
  formatNamespaceSuffix,
} from './keys/missing-key-errors.ts';
export {
  readCustomResourceTypes,
  listEntriesWithPrefix,
  listEntriesToThawForNameLookup,
  findEntry,
  createKindKeyFilter,
  createNamespaceKeyFilter,
  isInKeyRange,
  findEntriesByName,
  findVersionsByName,
  listCandidateKeysForName,
  resolveKeyRange,
  requireOneKubernetesCluster,
  readApiServicesAndCrds,
  expandKindAndNames,
} from './keys/resolve-names.ts';
export { type ClusterView, viewCluster } from './keys/view-cluster.ts';
export { viewDataDir, viewFile } from './keys/view-file.ts';
export { listChunksForEntries, type SnapshotKeyView, viewSnapshot } from './keys/view-snapshot.ts';
export { buildInspectCommands } from './inspect-commands.ts';
export { isWriteAheadLogIntact } from './summary/check-write-ahead-log.ts';
export { countKeysByPrefix, type KeyCounts } from './summary/key-counts.ts';
export { narrowToPrefix } from './keys/narrow-to-prefix.ts';
export {
  containsAnyRowFingerprint,
  hashMemberRows,
  type MemberData,
  readKnownMembers,
  readMemberData,
} from './summary/read-member-data-dir.ts';
export { type Sizes, measureStoreSizes } from './summary/store-sizes.ts';
export {
  type KeyChoice,
  type KeyPair,
  findSelectedKeysInBothViews,
  planWriteBack,
  skipChangedKeys,
  type WriteBackPlan,
} from './write-back/plan-write-back.ts';
export {
  countChanges,
  countPrefixChanges,
  type PrefixChanges,
  replaceLiveKeysUnderPrefix,
} from './write-back/replace-prefix.ts';
export {
  getLeaseTtl,
  withShortTtlsForMissingLeases,
  writeBack,
  type WriteOutcome,
} from './write-back/write-back.ts';
export { listSecretReadProblems } from './keys/unreadable-secrets.ts';
export { listNamespaces } from './keys/namespace-listing.ts';
export { buildWriteBackCommands } from './write-back-commands.ts';
