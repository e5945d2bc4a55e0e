/* Released names of exports that have since been renamed. They must keep working. */

export {
  /** @deprecated Only the services need this. They call it `toRedisError`. */
  toRedisError as redisErrorOf,
} from './redis/redis-errors.ts';
export {
  /** @deprecated Only the services need this. They call it `maintenanceQueue`. */
  maintenanceQueue as keepingQueue,
  /** @deprecated Only the services need this. They call it `MaintenanceQueue`. */
  type MaintenanceQueue as KeepingQueue,
} from './queues/queue-names.ts';
export {
  /** @deprecated Only the services need this. They call it `toJobFailure`. */
  toJobFailure as failureFrom,
  /** @deprecated Only the services need this. They call it `parseJobFailure`. */
  parseJobFailure as jobErrorOf,
  /** @deprecated Only the services need this. They call it `isUnfinished`. */
  isUnfinished as isUnderWay,
} from './queues/job-state.ts';
export {
  /** @deprecated Only the services need this. They call it `addUniqueJob`. */
  addUniqueJob as addAgain,
} from './queues/unique-jobs.ts';
export {
  /** @deprecated Only the services need this. They call it `failureToError`. */
  failureToError as failureError,
  /** @deprecated Only the services need this. They call it `readJobFailure`. */
  readJobFailure as failureOf,
  /** @deprecated Only the services need this. They call it `readChildFailure`. */
  readChildFailure as failureOfChild,
  /** @deprecated Only the services need this. They call it `deleteChildResults`. */
  deleteChildResults as forgetChildren,
} from './queues/child-jobs.ts';
export {
  /** @deprecated Only the services need this. They call it `ReportedChunk`. */
  type ReportedChunk as ToldChunk,
} from './backup/chunk-job.ts';
export {
  /** @deprecated Only the services need this. They call it `maintenanceJobSchema`. */
  maintenanceJobSchema as keepingJobSchema,
  /** @deprecated Only the services need this. They call it `MaintenanceJob`. */
  type MaintenanceJob as KeepingJob,
} from './stores/store-jobs.ts';
export {
  /** @deprecated Only the services need this. They call it `findForgottenSnapshots`. */
  findForgottenSnapshots as forgottenAmong,
  /** @deprecated Only the services need this. They call it `recordForgottenSnapshots`. */
  recordForgottenSnapshots as noteForgotten,
  /** @deprecated Only the services need this. They call it `deleteFollowerPosition`. */
  deleteFollowerPosition as forgetFollowed,
  /** @deprecated Only the services need this. They call it `recordDrill`. */
  recordDrill as noteDrill,
  /** @deprecated Only the services need this. They call it `recordFailedBackup`. */
  recordFailedBackup as noteFailedBackup,
  /** @deprecated Only the services need this. They call it `recordFailedRun`. */
  recordFailedRun as noteFailedRun,
  /** @deprecated Only the services need this. They call it `recordFollowerPosition`. */
  recordFollowerPosition as noteFollowed,
  /** @deprecated Only the services need this. They call it `recordRun`. */
  recordRun as noteRun,
} from './stores/last-runs.ts';
export {
  /** @deprecated Only the services need this. They call it `recordDailySizes`. */
  recordDailySizes as noteSizes,
} from './stores/daily-sizes.ts';
export {
  /** @deprecated Only the services need this. They call it `recordArrival`. */
  recordArrival as noteArrival,
} from './backup/recently-stored-snapshots.ts';
export {
  /** @deprecated Only the services need this. They call it `NumberedChunk`. */
  type NumberedChunk as StoredChunkOf,
} from './staging/watch-stored-chunks.ts';
export {
  /** @deprecated Only the services need this. They call it `countStoredChunks`. */
  countStoredChunks as storedSoFar,
} from './staging/staging.ts';
export {
  /** @deprecated Only the services need this. They call it `deriveEventId`. */
  deriveEventId as eventIdOf,
} from './events/cloud-event.ts';
export {
  /** @deprecated Only the services need this. They call it `wasCommitEmitted`. */
  wasCommitEmitted as isToldStored,
} from './events/emit-event.ts';
