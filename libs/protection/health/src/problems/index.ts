export {
  buildAccessOptions,
  type CommandAccess,
  completeCommands,
  formatAdvice,
  formatRecoveryInstructions,
  formatRollbackCommand,
} from './advice.ts';
export { buildRevokedKeyFinding } from './backup-findings.ts';
export * from './evidence.ts';
export {
  API_REPORTER,
  FAILURE_CONFIRMATION_MS,
  hasWorkedSince,
  isConfirmedObstacle,
  isFailureOfEtcd,
  isStateUnknown,
  QUORUM_CONFIRMATION_MS,
} from './etcd-outage.ts';
export {
  assessHealth,
  getRpoState,
  hasProblem,
  HEALTH_STATUSES,
  isAwaitingFirstBackup,
  isOngoingCriticalProblem,
  hasNoRestoreBlockingProblem,
  listProblemMetricSamples,
  filterProblemsByCluster,
  toHealthDocument,
} from './health.ts';
export { type Incident, listIncidents } from './link-causes.ts';
export { listProblems } from './list-problems.ts';
export {
  PROBLEM_CODES,
  PROBLEM_KINDS,
  type ProblemCode,
  SEVERITIES,
  type Severity,
} from './problem-kinds.ts';
export {
  formatTruncatedList,
  formatProblemTitle,
  type Problem,
  PROBLEM_ACTIONS,
  type ProblemAction,
  type ProblemList,
  type SharedCause,
} from './problem.ts';
export { groupClustersByScope } from './shared-causes.ts';
export { concernsPlatformTeam, PLATFORM_TEAM_REMEDY, toTeamProblems, toTeamTexts } from './team-problems.ts';
export { isUndoneByWriteBack } from './undone-deletion.ts';
export { listTopFolders } from './top-folders.ts';
