export {
  type ClusterState,
  listProblemsOfUnavailableStore,
  NOTHING_STORED,
  readStoreStatus,
  type StatusOptions,
  type StoreStatus,
} from './cluster-state.ts';
export { recordBackupFailure } from './backup-failures.ts';
export { type HostProbe, recordReadiness, withdrawReadiness } from './readiness.ts';
export { type MemberFault } from './problems/evidence.ts';
export { REJECTED_WRITES } from './rejected-writes.ts';
export { toClusterEvidence, toMaintenanceEvidence } from './cluster-evidence.ts';
export { type ClusterReading, updateReading } from './update-reading.ts';
export * from './problems/index.ts';
export { type KeptSnapshot, type KeptSnapshots, toKeptSnapshot } from './kept-snapshots.ts';
export { type StoredResult } from './stored-results.ts';
export { decryptReading, encryptReading } from './encrypt-reading.ts';
export { type MonitoredStatus, readStatusOnHost } from './host-monitor.ts';
export { resolveEvidencePolicy } from './stored-evidence.ts';
export {
  classifyIncidentId,
  isSameIncident,
  type OpenIncident,
  readOpenIncidents,
} from './open-incidents.ts';
export { offerPointBeforeDeletion } from './deletion-before-point.ts';
