import {
  addUniqueJob,
  CLUSTER_TASKS,
  type ClusterTask,
  type ClusterTasksQueue,
  type JobQueue,
  type MaintenanceQueue,
  MaintenanceRound,
  toJobFailure,
  toRedisError,
} from '@etcd-kloset/jobs/internal';
import {
  type Boot,
  type ClusterNames,
  FullStores,
  isStoreOutage,
  type StoreConfig,
  surveyClusters,
} from '@etcd-kloset/platform';
import { STORAGE_BACKENDS } from '@etcd-kloset/storage/backends';
import { HOUR_MS, MINUTE_MS } from '@etcd-kloset/timing';
import { recordTotals } from './record-totals.ts';
import { getTaskIntervalMs, isTaskPaused } from './task-intervals.ts';

/** A full store is pruned this often, because its backups wait for the space. */
const FULL_STORE_PRUNE_MS = 15 * MINUTE_MS;
/** Each job that starts makes room for another, so a short queue keeps any number of workers busy. */
const MAX_WAITING_JOBS = 8;
/** A round that lasts this many of its intervals is reported as a failure. */
const MAX_ROUND_INTERVALS = 1.5;

interface Queues {
  readonly requests: JobQueue<MaintenanceQueue>;
  readonly tasks: JobQueue<ClusterTasksQueue>;
}

/** Queues a job for each cluster of a store whose task may be due, and records the totals of each round. */
export class MaintenanceScheduler {
  readonly #boot: Boot;
  readonly #store: string;
  readonly #queues: Queues;
  readonly #startedAtMs = Date.now();
  #clusterNames: ClusterNames | undefined;
  #surveyedAtMs = -Infinity;
  #surveyFailsSinceMs: number | undefined;
  #hasWarnedOfMissingKey = false;

  constructor(boot: Boot, store: string, queues: Queues) {
    this.#boot = boot;
    this.#store = store;
    this.#queues = queues;
  }

  /** Any number of replicas may call this at any time. */
  async advance(): Promise<void> {
    if (!this.#hasKey()) return;
    const config = this.#boot.stores.config(this.#store);
    if (Date.now() - this.#surveyedAtMs >= Math.min(HOUR_MS, config.maintenance.pruneEvery))
      await this.survey().catch((error: unknown) => this.#recordSurveyFailure(config, error));
    const names = this.#clusterNames;
    if (names === undefined || (await this.#queues.tasks.getWaitingCount()) >= MAX_WAITING_JOBS) return;
    if (!config.maintenance.paused) await this.#requestPruneIfFull();
    for (const task of listTasks(config)) {
      const round = this.#getRound(task);
      // Redis has lost its data.
      if (names.size > 0 && (await round.schedule.isEmpty())) await round.setClusters(new Set(names.keys()));
      if (!isTaskPaused(config, task)) {
        const intervalMs = getTaskIntervalMs(config, task);
        await this.#closeRoundIfEnded(task, intervalMs);
        await round.openIfDue(intervalMs);
        // No job will end the round of a store without clusters.
        if (names.size === 0) await this.#closeRoundIfEnded(task, intervalMs);
      }
      await round.schedule.queueDue(MAX_WAITING_JOBS, (folder) =>
        addUniqueJob(this.#queues.tasks, `${task}-${folder}`, {
          version: 1,
          store: this.#store,
          task,
          folder,
          cluster: names.get(folder),
        }),
      );
    }
  }

  /** Updates the schedules with the clusters that the store has now. @throws the store's error */
  async survey(): Promise<void> {
    const config = this.#boot.stores.config(this.#store);
    const names = await surveyClusters(this.#boot, this.#store, 'keep');
    for (const task of listTasks(config)) {
      const round = this.#getRound(task);
      await round.setClusters(new Set(names.keys()));
      await round.setFailure('', undefined);
      if (!isTaskPaused(config, task)) await round.schedule.limitDelays(2 * getTaskIntervalMs(config, task));
    }
    [this.#clusterNames, this.#surveyedAtMs, this.#surveyFailsSinceMs] = [names, Date.now(), undefined];
  }

  async #closeRoundIfEnded(task: ClusterTask, intervalMs: number): Promise<void> {
    const expiredUntilMs = Date.now() - MAX_ROUND_INTERVALS * intervalMs;
    // The time in which no worker ran does not count.
    const closed = await this.#getRound(task).close(expiredUntilMs > this.#startedAtMs ? expiredUntilMs : 0);
    if (closed !== undefined) await recordTotals(this.#boot, this.#store, task, closed);
  }

  /** Like a job, the survey waits for the end of an outage before it counts as failed. */
  async #recordSurveyFailure(config: StoreConfig, error: unknown): Promise<never> {
    const sinceMs = (this.#surveyFailsSinceMs ??= Date.now());
    const isTemporary = isStoreOutage(error) && Date.now() - sinceMs < this.#boot.config.limits.storeOutage;
    if (isTemporary || toRedisError(error) !== undefined) throw error;
    const times = { startedAt: new Date(sinceMs).toISOString(), finishedAt: new Date().toISOString() };
    for (const task of listTasks(config).filter((each) => !isTaskPaused(config, each)))
      await this.#getRound(task).setFailure('', { ...times, error: toJobFailure(error) });
    throw error;
  }

  async #requestPruneIfFull(): Promise<void> {
    if ((await new FullStores(this.#boot.redis).get(this.#store)) === undefined) return;
    await addUniqueJob(
      this.#queues.requests,
      'prune',
      { version: 1, store: this.#store, task: 'prune' },
      ({ finishedOn = 0 }) => Date.now() - finishedOn < FULL_STORE_PRUNE_MS,
    );
  }

  #hasKey(): boolean {
    const hasKey = this.#boot.stores.hasKeyFor(this.#store, 'keep');
    if (!hasKey && !this.#hasWarnedOfMissingKey)
      this.#boot.log.warn('A store is neither pruned nor checked, because its key file is missing.', {
        store: this.#store,
        advice: `Mount the file that stores.${this.#store}.maintenanceKeyFile names.`,
      });
    this.#hasWarnedOfMissingKey = !hasKey;
    return hasKey;
  }

  #getRound(task: ClusterTask): MaintenanceRound {
    return new MaintenanceRound(this.#boot.redis, this.#store, task);
  }
}

function listTasks({ kind }: StoreConfig): ClusterTask[] {
  return CLUSTER_TASKS.filter((task) => task !== 'locks' || STORAGE_BACKENDS[kind].isBucket);
}
