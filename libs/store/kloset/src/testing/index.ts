/** Test helpers for the packages that use a store. */
export { type NewStore, newStore } from './new-store.ts';
export { withTestClock, type TestClock } from './clocked-storage.ts';
export { sampleSummary } from '../spec-support/sample-summary.ts';
export { joinSegmentsNow } from './join-segments-now.ts';
export {
  createMemoryStorage,
  type MemoryStorage,
  type MemoryStorageOptions,
  type MemoryVersion,
} from './memory-storage.ts';
export { forgeIndexes } from './forge-index.ts';
export { putRecord } from '../spec-support/forged-objects.ts';
export { putIncompleteMarker } from '../damage/snapshot-losses.ts';
export { SyntheticCluster } from './synthetic-cluster.ts';
export { putMarkerUnlessValidExists } from '../markers/markers.ts';
export { forgeCheckpoint } from './forge-checkpoint.ts';
export { encodeRawRows, sampleRows } from '../check/testing/plain-rows.ts';
export { putChunk, putSnapshot, type SnapshotParts } from '../check/testing/put-snapshot.ts';
export { makeTestStore, type TestStore } from '../check/testing/test-store.ts';
export { SPACE_PROBE, deletionListName } from '../format/object-names.ts';
export { DECISION_ENTRY } from '../markers/snapshot-decisions.ts';
export { discardObjects } from '../pending-deletion/discarded-objects.ts';
export { captureErrorCode } from '../spec-support/malformed-bytes.ts';
export { POLICY_ENTRY } from '../policy/read-policy.ts';
export {
  FLAG_BASELINE,
  IDLE_FLAGS,
  findLastFlagDeletionTime,
  isIdleFlagId,
  writeMissingIdleFlags,
} from '../pending-deletion/idle-flags.ts';
export { putDeletionList } from '../pending-deletion/deletion-lists.ts';
export { RECENT_FOLDER } from '../format/change-log-names.ts';
export { damageObject, flipBit } from '../check/testing/damage.ts';
