/* The Kubernetes controller. It registers BackupTargets as clusters in the API, executes BackupRuns and RestoreRuns, and writes their status. */

export { type Controller, openController } from './open-controller.ts';
export { buildTargetStatus } from './targets/target-status.ts';
