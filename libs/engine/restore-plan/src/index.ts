export { assessColdStorage, requireRetrievedFromColdStorage } from './cold-storage.ts';
export { openNamedSnapshot } from './open-named-snapshot.ts';
export { describeNewerWrites, describeRevisionAtTime, formatRestorePoint } from './describe-restore-point.ts';
export { planRestore, previewRestoreNotices, type RestorePlan } from './plan-restore.ts';
export { type LeaseChoices, planLeases } from './plan-leases.ts';
export { planRevisionBump, planUndoBump, type RevisionBumpChoices } from './plan-revision-bump.ts';
export { previewRestorePoint } from './preview-restore-point.ts';
export { type RestoreRequest, type SelectedPoint, selectRestorePoint } from './select-restore-point.ts';
export { describeLaterCopy, withStateBeforePoint } from './state-before-point.ts';
