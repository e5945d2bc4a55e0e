export {
  type ClusterState,
  listProblemsOfUnavailableStore,
  NOTHING_STORED,
  readClusterStates,
  readStoreStatus,
  type StatusOptions,
  type StoreStatus,
} from './cluster-state.ts';
export { recordBackupFailure } from './backup-failures.ts';
export { isAbandoned, toClusterEvidence, toMaintenanceEvidence } from './cluster-evidence.ts';
export { type ClusterReading, updateReading } from './update-reading.ts';
export * from './problems/index.ts';
