import {
  type BackupJob,
  type BackupResult,
  type CHUNKS_QUEUE,
  type JobQueue,
  type Staging,
} from '@etcd-kloset/jobs/internal';
import { type Boot, type CopyQueues, type Logger } from '@etcd-kloset/platform';
import { type Job } from 'bullmq';
import { type BackupSlots } from './backup-slots.ts';

/** The dependencies of a backup job. */
export interface BackupContext extends Pick<
  Boot,
  'config' | 'log' | 'metrics' | 'redis' | 'registry' | 'stores' | 'telemetry'
> {
  /** The slots of the worker that serves the job's store. */
  readonly slots: BackupSlots;
  readonly staging: Staging;
  readonly copies: Pick<CopyQueues, 'enqueueReplication'>;
  readonly chunks: JobQueue<typeof CHUNKS_QUEUE>;
}

/** One execution of a backup job. */
export interface BackupRun extends BackupContext {
  readonly job: Job<BackupJob, BackupResult>;
  readonly token: string;
  readonly log: Logger;
}
