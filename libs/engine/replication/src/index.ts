export { copyChangeLog } from './copy-change-log.ts';
export { copyPlannedSnapshots } from './copy-planned-snapshots.ts';
export { copySnapshot } from './copy-snapshot.ts';
export { copyKeyFiles, createStoreWithCopiedKeys, haveSameKeys, type StoreLike } from './key-files.ts';
export { type CopyPlan, type FailedCopy, planCopy, rethrowUnlessSnapshotError } from './plan-copy.ts';
export { reencryptChangeLog } from './reencrypt-change-log.ts';
export { reencryptSnapshot } from './reencrypt-snapshot.ts';
export { copyJournal, copyPolicyToOtherKeys } from './copy-journal.ts';
export { readCopyNeeds } from './copy-needs.ts';
