import { randomUUID } from 'node:crypto';
import { type Worker } from 'bullmq';
import { type BackupResult } from '../backup/backup-job.ts';
import { type JobsError } from '../errors.ts';
import { emitEvent, emitOnce, emitOutcome } from '../events/emit-event.ts';
import { type JobQueue, openQueue } from '../queues/open-queue.ts';
import { drainWorker, openWorker } from '../queues/open-worker.ts';
import { backupsQueue, REQUESTS_QUEUE } from '../queues/queue-names.ts';
import { type RedisHandle } from '../redis/connect-redis.ts';
import { writeRequestState } from '../requests/request-state.ts';
import { RESULT } from './sample-events.ts';

export interface FakeServiceOptions {
  /** Produces the result of a backup, or throws. Default: a verified snapshot. */
  readonly backup?: (cluster: string) => Promise<BackupResult> | BackupResult;
  /** Whether the service emits events. Default: true. */
  readonly emitsEvents?: boolean;
}

const STORE = 'main';

/**
 * A fake of the services as another team sees them. It turns requests into backup jobs, joins running
 * backups, refuses clusters whose names start with `no-`, and emits the events. It reads no etcd and writes
 * no store.
 */
export class FakeService {
  readonly #redis: RedisHandle;
  readonly #emitsEvents: boolean;
  readonly #backups: JobQueue<`backups.${string}`>;
  readonly #workers: Worker[];
  readonly #running = new Map<string, string>();
  /** For each backup, a promise that resolves once `backup.requested` has been emitted. */
  readonly #accepting = new Map<string, Promise<undefined>>();
  readonly #make: (cluster: string) => Promise<BackupResult> | BackupResult;

  constructor(redis: RedisHandle, options: FakeServiceOptions = {}) {
    this.#redis = redis;
    this.#emitsEvents = options.emitsEvents ?? true;
    this.#make = options.backup ?? ((cluster) => ({ ...RESULT, cluster }));
    this.#backups = openQueue(redis, backupsQueue(STORE));
    this.#workers = [
      openWorker(redis, REQUESTS_QUEUE, ({ data }) => this.#dispatch(data.request, data.cluster)),
      openWorker(redis, backupsQueue(STORE), ({ data }) => this.#backUp(data.backup, data.cluster)),
    ];
  }

  async close(): Promise<void> {
    await Promise.all(this.#workers.map((worker) => drainWorker(worker, 1000)));
    await this.#backups.close();
  }

  async #dispatch(request: string, cluster: string): Promise<object | 'refused'> {
    const at = new Date().toISOString();
    if (cluster.startsWith('no-')) {
      const error = { code: 'cluster.unknown', message: `Nobody knows ${cluster}.`, advice: 'Register it.' };
      await writeRequestState(this.#redis, { state: 'refused', request, cluster, at, error });
      if (this.#emitsEvents) await emitOnce(this.#redis, 'request.refused', { request, cluster, error });
      return 'refused';
    }
    const trigger = 'queue';
    const backup = this.#running.get(cluster) ?? request;
    const joined = backup !== request;
    this.#running.set(cluster, backup);
    const reported = Promise.withResolvers<undefined>();
    if (!joined) {
      const job = {
        version: 1,
        backup,
        cluster,
        store: STORE,
        trigger,
        requestedAt: at,
        step: 'read',
      } as const;
      this.#accepting.set(backup, reported.promise);
      // Like the real services, add the job first, so that it exists by the time the request is accepted.
      await this.#backups.add('backup', job, { jobId: backup, attempts: 1 });
    }
    const accepted = { request, cluster, at, backup, store: STORE, joined } as const;
    try {
      await writeRequestState(this.#redis, { state: 'accepted', ...accepted });
      if (this.#emitsEvents) {
        const data = { backup, cluster, store: STORE, trigger, request, joined } as const;
        await emitOnce(this.#redis, 'backup.requested', data);
      }
    } finally {
      reported.resolve(undefined);
    }
    return { backup, store: STORE, joined };
  }

  async #backUp(backup: string, cluster: string): Promise<BackupResult> {
    await this.#accepting.get(backup);
    const of = { backup, cluster, store: STORE };
    const progress = {
      stage: 'stream',
      streamBytes: 1,
      chunks: { cut: 0, stored: 0 },
      storedBytes: 0,
    } as const;
    if (this.#emitsEvents) {
      await emitEvent(this.#redis, 'backup.started', { ...of, attempt: randomUUID() });
      await emitEvent(this.#redis, 'backup.progress', { ...of, progress });
    }
    try {
      const result = await this.#make(cluster);
      if (this.#emitsEvents) await emitOutcome(this.#redis, backup, result);
      return result;
    } catch (error) {
      const { code, message, advice } = error as JobsError;
      if (this.#emitsEvents)
        await emitOnce(this.#redis, 'backup.failed', { ...of, error: { code, message, advice } });
      throw error;
    } finally {
      this.#running.delete(cluster);
    }
  }
}
