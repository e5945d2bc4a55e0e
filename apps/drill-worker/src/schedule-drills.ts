import {
  addUniqueJob,
  ClusterSchedule,
  type DrillJob,
  type DrillsQueue,
  type JobQueue,
} from '@etcd-kloset/jobs/internal';
import { clusterById } from '@etcd-kloset/kloset';
import { type Boot, type ClusterNames, surveyClusters } from '@etcd-kloset/platform';
import { readTaskSchedule, TASKS } from '@etcd-kloset/tasks';
import { DAY_MS, HOUR_MS, MINUTE_MS, withTimeout } from '@etcd-kloset/timing';

export const SCHEDULE_INTERVAL_MS = MINUTE_MS;
const SURVEY_INTERVAL_MS = 10 * MINUTE_MS;
/** A cluster's policy and reports are read again after this time at the latest. */
const MAX_LOOK_DELAY_MS = DAY_MS;
/** After queuing a drill, the schedule looks for its report this much later, or sooner if the interval is short. */
const REPORT_DELAY_MS = HOUR_MS;
/** A cluster that does not answer within this time is examined again later, so that the other drills can start. */
const LOOK_TIMEOUT_MS = 10_000;
/** Each job that starts makes room for another, so a short queue keeps any number of workers busy. */
const MAX_WAITING_JOBS = 2;

type Context = Pick<Boot, 'log' | 'redis' | 'registry' | 'stores'>;

/** Queues a job for each cluster of a store whose drill may be due. */
export class DrillScheduler {
  readonly #context: Context;
  readonly #store: string;
  readonly #queue: JobQueue<DrillsQueue>;
  readonly #schedule: ClusterSchedule;
  #clusterNames: ClusterNames | undefined;
  #surveyedAtMs = -Infinity;

  constructor(context: Context, store: string, queue: JobQueue<DrillsQueue>) {
    this.#context = context;
    this.#store = store;
    this.#queue = queue;
    this.#schedule = new ClusterSchedule(context.redis, store, 'drill');
  }

  /** @param canDrill is asked as often as the store's clusters are listed */
  async queueDueClusters(canDrill: () => Promise<boolean>): Promise<void> {
    const isSurveyDue = Date.now() - this.#surveyedAtMs >= SURVEY_INTERVAL_MS;
    if (isSurveyDue) {
      this.#clusterNames = (await canDrill())
        ? await surveyClusters(this.#context, this.#store, 'decrypt')
        : undefined;
      this.#surveyedAtMs = Date.now();
    }
    const names = this.#clusterNames;
    if (names === undefined) return;
    if (isSurveyDue || (await this.#schedule.isEmpty())) {
      await this.#schedule.setClusters(new Set(names.keys()));
      await this.#schedule.limitDelays(2 * this.#getLookIntervalMs());
    }
    if ((await this.#queue.getWaitingCount()) >= MAX_WAITING_JOBS) return;
    await this.#schedule.queueDue(MAX_WAITING_JOBS, (folder) =>
      addUniqueJob(this.#queue, `due-${folder}`, {
        version: 1,
        store: this.#store,
        cluster: names.get(folder) ?? folder,
        folder,
        onlyDue: true,
      }),
    );
  }

  /** Queues the cluster's drill if the store says that it is due. The drill has its own job, which a request can join. */
  async queueDrillIfDue({ store, cluster, folder }: DrillJob): Promise<void> {
    let delayMs: number;
    try {
      const createError = (ms: number): Error => new Error(`The store did not answer within ${ms} ms.`);
      delayMs = await withTimeout(this.#readDelayMs(folder), LOOK_TIMEOUT_MS, createError);
    } catch (error) {
      // The schedule repeats this job when its lease ends.
      this.#context.log.warn('Could not find out whether a drill is due.', { store, cluster, error });
      return;
    }
    const lookIntervalMs = this.#getLookIntervalMs();
    if (delayMs > SCHEDULE_INTERVAL_MS / 2)
      return this.#schedule.setDelay(folder, Math.min(delayMs, lookIntervalMs));
    // A job that failed could not run its drill, and has stored no report.
    await addUniqueJob(
      this.#queue,
      folder,
      { version: 1, store, cluster, folder },
      ({ finishedOn = 0 }, state) => state === 'failed' && Date.now() - finishedOn < TASKS.drill.retryMs,
    );
    await this.#schedule.setDelay(folder, Math.min(REPORT_DELAY_MS, lookIntervalMs / 2));
  }

  async #readDelayMs(folder: string): Promise<number> {
    const { store, ring, config } = await this.#context.stores.open(this.#store, 'decrypt');
    const schedule = await readTaskSchedule(clusterById(store, ring, folder), {
      looksEveryMs: SCHEDULE_INTERVAL_MS,
      spreadsTasks: true,
      defaults: { drillEveryMs: config.maintenance.drillEvery },
    });
    return schedule.findDelayMs('drill');
  }

  #getLookIntervalMs(): number {
    return Math.min(MAX_LOOK_DELAY_MS, this.#context.stores.config(this.#store).maintenance.drillEvery);
  }
}
