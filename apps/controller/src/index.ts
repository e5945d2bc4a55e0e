/* The Kubernetes controller. It registers BackupTargets as clusters in the API, executes BackupRuns and RestoreRuns, and writes their status. */

export { buildTargetStatus } from './targets/target-status.ts';
