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
