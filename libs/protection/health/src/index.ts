export {
  type ClusterState,
  listProblemsOfUnavailableStore,
  readClusterStates,
  readStoreStatus,
  type StatusOptions,
  type StoreStatus,
} from './cluster-state.ts';
export { type CatalogFindings, readCatalogFindings, findDataLossBySnapshotId } from './stored-evidence.ts';
export { usesObjectLocks } from './expiring-locks.ts';
export * from './problems/index.ts';
