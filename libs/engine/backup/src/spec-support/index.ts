export { readParent, selectReusableParentChunks } from '../4-store/parent-snapshot.ts';
export { commitSnapshotRecord } from '../5-commit/commit.ts';
export { encodeWrites, readStoredRows, storeWrites } from './row-store.ts';
export { SimulatedCluster } from './simulated-cluster.ts';
