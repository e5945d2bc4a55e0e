import { randomUUID } from 'node:crypto';
import {
  type BackupJob,
  backupProgressSchema,
  type BackupProgress,
  type BackupResult,
  backupsQueue,
  readJobFailure,
  type JobQueue,
  openQueue,
} from '@etcd-kloset/jobs/internal';
import { pollUntil } from '@etcd-kloset/timing';
import { type Job } from 'bullmq';
import { type TestSystem } from './test-system.ts';

const LOOK_EACH_MS = 25;
/** A final state does not change, so it can be polled less often. */
const LOOK_FOR_END_EACH_MS = 100;

/** A backup job, queued directly in the same way as by the API's dispatcher. */
export class QueuedBackup {
  readonly id = randomUUID();
  readonly #system: TestSystem;
  readonly #store: string;
  readonly #queue: JobQueue<ReturnType<typeof backupsQueue>>;

  private constructor(system: TestSystem, store: string) {
    this.#system = system;
    this.#store = store;
    this.#queue = openQueue(system.redis, backupsQueue(store));
  }

  static async add(system: TestSystem, cluster: string, store: string): Promise<QueuedBackup> {
    const backup = new QueuedBackup(system, store);
    const data: BackupJob = {
      version: 1,
      backup: backup.id,
      cluster,
      store,
      trigger: 'api',
      requestedAt: new Date().toISOString(),
      step: 'read',
    };
    await backup.#queue.add('backup', data, { jobId: backup.id });
    return backup;
  }

  async job(): Promise<Job<BackupJob, BackupResult>> {
    return (await this.#queue.getJob(this.id)) as Job<BackupJob, BackupResult>;
  }

  /** Waits for the job's result. Rejects with the job's error if it fails. */
  async result(): Promise<BackupResult> {
    return pollUntil(
      async () => {
        const state = await this.#queue.getJobState(this.id);
        if (state === 'completed') return (await this.job()).returnvalue;
        if (state === 'failed') {
          const { code, message } = (await readJobFailure(this.#system.redis, await this.job()))!;
          throw new Error(`the backup ${this.id} into ${this.#store} failed: [${code}] ${message}`);
        }
        return undefined;
      },
      { intervalMs: LOOK_FOR_END_EACH_MS },
    );
  }

  /** Waits until the job satisfies the predicate. Rejects if the job finishes first. */
  async waitUntil(fits: (job: Job<BackupJob>, state: string) => boolean | Promise<boolean>): Promise<void> {
    await pollUntil(
      async () => {
        const job = await this.job();
        const state = await job.getState();
        if (await fits(job, state)) return true;
        if (state === 'completed' || state === 'failed') {
          throw new Error(`the backup has ${state} too early: ${job.failedReason}`);
        }
        return false;
      },
      { intervalMs: LOOK_EACH_MS },
    );
  }

  async progress(): Promise<BackupProgress | undefined> {
    return backupProgressSchema.safeParse((await this.job()).progress).data;
  }

  async close(): Promise<void> {
    await this.#queue.close();
  }
}
