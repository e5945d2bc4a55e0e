export {
  buildBboltFile,
  type Buckets,
  buildEtcdFile,
  OTHER_BUCKETS,
  type Row,
  encodeRow,
  readAllBucketsAndRows,
  type Write,
} from './etcd-file.ts';
export { Crash, createCrashingStorage, withStorage } from './faulty-storage.ts';
export { listOpenFiles } from './open-files.ts';
export { compressLzw, createZip } from './archive-fixtures.ts';
export { CONFIG, putSnapshotWithRandomChunks, type PutSnapshot } from './put-snapshot.ts';
export { RandomWrites, createSeededRandom } from './random-writes.ts';
export { sampleSummary } from './sample-summary.ts';
export { ID_KEY, listScannedRows, scanInSlices, ScratchFolder } from './scanned-file.ts';
export { bindStorageMethods, makeTestStore, type TestStore } from './test-store.ts';
