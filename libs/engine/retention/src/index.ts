export { isAwaited } from './awaited-copies.ts';
export { haveBackupsExpired, type KeepReason } from './decide-needed.ts';
export { listDueCopies, readSnapshotsNeededBy } from './due-copies.ts';
export {
  applyForgetPlan,
  type ForgetOptions,
  type ForgetPlan,
  planForget,
  reviveNeededSnapshots,
} from './forget.ts';
export { findExpiryTime } from './history.ts';
export { type Incident, type Hold } from './incident.ts';
export { type ConfirmationEffect, getConfirmationEffect } from './incidents.ts';
export { extendLocks, summarizeObjectLocks } from './locks.ts';
export {
  findUncopiedPins,
  forgetSnapshot,
  pinSnapshot,
  requireForgettable,
  unforget,
} from './pin-or-forget-one.ts';
export { formatLostPeriods, type LostPeriod } from './lost-periods.ts';
export { formatRetentionPreview, previewRetention, type RetentionPreview } from './preview.ts';
export { prune } from './prune.ts';
export { listUndoableSnapshots } from './release-snapshots.ts';
export { type HistoryReview, type RetentionAnomaly, reviewHistory } from './review.ts';
export { isDeletionConfirmedAsKeyLoss, type KeyLossSpan } from './same-incident.ts';
export { applySettlement, planSettlement, type Settlement } from './settle-violations.ts';
export { KEY_NAMES, VIOLATION_ADVICE } from './violations.ts';
export { OVERRIDE_ENTRY } from './overrides.ts';
export { findChangeLogStartByIds } from './base-snapshots.ts';
