export { describeRevokedKey } from './backup-findings.ts';
export {
  buildFollowerToken,
  isAcknowledged,
  MASS_DELETION_OPEN_MS,
  buildMassDeletionToken,
} from './cluster-findings.ts';
export * from './evidence.ts';
export {
  assessHealth,
  getRpoState,
  hasProblem,
  HEALTH_STATUSES,
  isAwaitingFirstBackup,
  isFailure,
  isRestorable,
  listProblemSamples,
  selectProblems,
  toHealthDocument,
} from './health.ts';
export { searchHostFiles } from './host-files.ts';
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
  formatList,
  describeRecoveryCommand,
  formatRecoveryCommand,
  type Problem,
  PROBLEM_ACTIONS,
  type ProblemAction,
  type ProblemList,
} from './problem.ts';
