import {
  type BulkJobOptions,
  type Job,
  type JobsOptions,
  Queue,
  type QueueOptions,
  type Telemetry,
} from 'bullmq';
import { type RedisHandle } from '../redis/connect-redis.ts';
import { toRedisError } from '../redis/redis-errors.ts';
import { checkJobData, type JobData, MAX_JOB_BYTES } from '../job-data.ts';
import { type KindOf, kindOfQueue, type QueueKind, type QueueName } from './queue-names.ts';
import { QUEUE_POLICIES } from './queue-policies.ts';

export interface OpenQueueOptions {
  readonly telemetry?: Telemetry;
  /** Called with connection errors, for logging. */
  readonly onError?: (error: Error) => void;
}

export type JobQueue<Name extends QueueName = QueueName> = Queue<JobData[KindOf<Name>], unknown>;

/** The name of the back-off strategy that `openWorker` implements from the queue's policy. */
const POLICY_BACK_OFF = 'policy';

/**
 * Opens a queue that applies its policy (attempts, back-off, retention) and validates every job. Close it
 * after the workers.
 * With a `failFast` handle, `add` rejects with an ioredis error while Redis is unavailable. `orRedisError`
 * converts that to `redis.unreachable`.
 */
export function openQueue<Name extends QueueName>(
  redis: RedisHandle,
  name: Name,
  options: OpenQueueOptions = {},
): JobQueue<Name> {
  const kind = kindOfQueue(name);
  const queue = new CheckedQueue(kind, name, {
    connection: redis.client,
    prefix: redis.prefix,
    defaultJobOptions: buildDefaultJobOptions(kind),
    ...(options.telemetry === undefined ? {} : { telemetry: options.telemetry }),
    // Skip the ready and version checks for a `failFast` handle, because they would block while Redis is unavailable.
    ...(redis.failFast ? { skipWaitingForReady: true, skipVersionCheck: true } : {}),
  });
  queue.on('error', (error) => options.onError?.(toRedisError(error) ?? error));
  return queue as unknown as JobQueue<Name>;
}

function buildDefaultJobOptions(kind: QueueKind): JobsOptions {
  const { attempts, keepCompleted, keepFailed } = QUEUE_POLICIES[kind];
  return {
    attempts,
    backoff: { type: POLICY_BACK_OFF },
    removeOnComplete: { count: keepCompleted.count, age: keepCompleted.ageSeconds },
    removeOnFail: { count: keepFailed.count, age: keepFailed.ageSeconds },
    sizeLimit: MAX_JOB_BYTES,
    stackTraceLimit: 3,
  };
}

/** A queue that validates job data before adding it. */
class CheckedQueue extends Queue<object, unknown> {
  readonly #kind: QueueKind;

  constructor(kind: QueueKind, name: string, options: QueueOptions) {
    super(name, options);
    this.#kind = kind;
  }

  override async add(name: string, data: object, options?: JobsOptions): Promise<Job<object, unknown>> {
    return await super.add(name, checkJobData(this.#kind, data), options);
  }

  override async addBulk(
    jobs: { name: string; data: object; opts?: BulkJobOptions }[],
  ): Promise<Job<object, unknown>[]> {
    return await super.addBulk(jobs.map((job) => ({ ...job, data: checkJobData(this.#kind, job.data) })));
  }
}
