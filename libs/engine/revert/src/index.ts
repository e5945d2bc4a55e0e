export { type KubeApi } from './cluster/kube-api.ts';
export { type History, withHistory, type WithSource } from './incident/history.ts';
export { type BurstDocument, listBursts } from './incident/list-bursts.ts';
export {
  type DeletionList,
  type DeletionSearch,
  listAlertDeletions,
  listRecentDeletions,
  readAlertChanges,
} from './deleted/list-deletions.ts';
export { type IncidentChanges, readObjectChanges } from './incident/object-changes.ts';
export { mayOutlastBackup, type Period, resolveDeletionIncident, resolvePeriod } from './incident/period.ts';
export { findScopeNamespace } from './incident/scopes.ts';
export { buildUndoCommand } from './incident/undo-command.ts';
export { formatObjectName } from './objects/object-fields.ts';
export { compareStep } from './plan/compare-step.ts';
export { readLiveRevision } from './plan/live-revision.ts';
export { describeStep, hasWrites, planRevert, type RevertPlan } from './plan/plan-revert.ts';
export { isWrite, type Step } from './plan/plan-step.ts';
export { findClusterPrefixes } from './plan/same-cluster.ts';
export { type ScopeSelection, selectAlertEntries, selectScopes } from './plan/select-scopes.ts';
export { RevertError, type RevertErrorCode } from './revert-error.ts';
export { type RevertOutcome, writePlan } from './write/write-plan.ts';
