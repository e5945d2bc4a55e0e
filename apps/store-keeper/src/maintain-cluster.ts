/* Describes a job of the maintenance worker to the dispatcher, which the hosts of `setup` use too. */
import { isDeepStrictEqual } from 'node:util';
import { isKlosetError } from '@etcd-kloset/errors';
import { type ClusterTask, type ClusterTaskJob } from '@etcd-kloset/jobs/internal';
import {
  type Cluster,
  clusterById,
  type ClusterOverrides,
  type PruneRound,
  readClusterName,
  requireCurrentMaintenanceKey,
  resolveClusterPolicy,
  type SharedReads,
  type Store,
  usesObjectLocks,
  withReadMemo,
} from '@etcd-kloset/kloset';
import {
  type Boot,
  isStoreOutage,
  planRetention,
  recordConfiguredPolicy,
  type RegisteredCluster,
  releaseOldDefinitions,
  toConfiguredOverrides,
} from '@etcd-kloset/platform';
import { type ForgetPlan } from '@etcd-kloset/retention';
import {
  runDueTasks,
  type TaskRun,
  TASKS,
  type TaskSchedule,
  type MaintenanceTask,
} from '@etcd-kloset/tasks';
import { HOUR_MS } from '@etcd-kloset/timing';
import {
  FALLBACK_DELAY_MS,
  getRetryDelayMs,
  getTaskIntervalMs,
  SCHEDULE_INTERVAL_MS,
} from './task-intervals.ts';
import { withRequestListener } from './worker-slots.ts';

type Context = Pick<Boot, 'config' | 'definitionKeys' | 'log' | 'registry' | 'stores'>;

/** Covers the difference between the clocks of the worker and the store. */
const GRACE_MARGIN_MS = 5000;

export interface JobOptions {
  /** The id of the request, if the task was requested. */
  readonly request: string | undefined;
  /** Runs the task even if it is not due. */
  readonly isForced: boolean;
  readonly onRequest: () => void;
  readonly sharedReads?: SharedReads | undefined;
  readonly signal: AbortSignal;
}

export interface MaintainedCluster {
  /** The cluster's name, or its folder if the name is unknown. */
  readonly name: string;
  /** Undefined if nothing was due. */
  readonly run: TaskRun | undefined;
  /** How long until the cluster needs its next job for this task. */
  readonly nextDelayMs: number;
}

/** What the jobs of all clusters need to know about the store. It is found out again after an hour, and for each request. */
interface StoreFacts {
  readonly sinceMs: number;
  readonly request: string | undefined;
  readonly pruneRound: PruneRound;
  locks?: Promise<'all' | 'by-policy' | 'none'>;
}

/** Runs the due task of one cluster of a store. */
export class ClusterMaintainer {
  readonly #context: Context;
  readonly #store: string;
  readonly #startedAtMs = Date.now();
  /** When this process last extended the locks, by the cluster's folder. */
  readonly #locksExtendedAtMs = new Map<string, number>();
  #facts: StoreFacts | undefined;

  constructor(context: Context, store: string) {
    this.#context = context;
    this.#store = store;
  }

  /** @throws the error of an outage, and any error that prevents the task from starting */
  async maintain(job: ClusterTaskJob, options: JobOptions): Promise<MaintainedCluster> {
    const { request } = options;
    if (
      this.#facts === undefined ||
      Date.now() - this.#facts.sinceMs >= HOUR_MS ||
      (request !== undefined && request !== this.#facts.request)
    )
      this.#facts = { sinceMs: Date.now(), request, pruneRound: {} };
    const facts = this.#facts;
    try {
      return await this.#maintain(job, facts, options);
    } finally {
      // A failed lookup must be repeated, and a full store may have space again after this job.
      const { probesDeleted, isStoreFull } = facts.pruneRound;
      void Promise.all([isStoreFull, probesDeleted, facts.locks])
        .then(
          ([isFull]) => isFull === true,
          () => true,
        )
        .then((isOutdated) => {
          if (isOutdated && this.#facts === facts) this.#facts = undefined;
        });
    }
  }

  async #maintain(
    job: ClusterTaskJob,
    facts: StoreFacts,
    { isForced, onRequest, sharedReads, signal }: JobOptions,
  ): Promise<MaintainedCluster> {
    const [context, storeName] = [this.#context, this.#store];
    const { config, log, registry, stores } = context;
    const { task: jobTask, folder } = job;
    const { store, ring, config: storeConfig } = await stores.open(storeName, 'keep');
    const intervalMs = getTaskIntervalMs(storeConfig, jobTask);
    const locks = jobTask === 'locks' ? await (facts.locks ??= findLockedClusters(store, signal)) : undefined;
    if (locks === 'none') return { name: folder, run: undefined, nextDelayMs: intervalMs };
    if (jobTask === 'prune')
      await requireCurrentMaintenanceKey(store, ring, (reason) => {
        log.warn('There is a problem with the maintenance key of a store.', { store: storeName, reason });
      });
    const openCluster = (opened: Store): Cluster =>
      clusterById({ ...opened, storage: withRequestListener(opened.storage, onRequest) }, ring, folder);
    const cluster = openCluster(store);
    const reader = jobTask === 'prune' ? withReadMemo(cluster) : undefined;
    const name = await findClusterName(reader ?? cluster, job.cluster);
    // Locks must be extended even while the definitions are unavailable.
    const definition = await registry.get(name).catch((error: unknown) => {
      if (jobTask === 'prune') throw error;
      return undefined;
    });
    const overrides: ClusterOverrides = (_id, stored) =>
      toConfiguredOverrides(config, storeName, definition, stored);
    const fields = { store: storeName, cluster: name };
    const { pruneEvery, checkWithin } = storeConfig.maintenance;
    let found: { schedule: TaskSchedule; tasks: readonly MaintenanceTask[] } | undefined;
    if (reader !== undefined) await recordPolicyUnlessUnavailable(context, storeName, reader, definition);
    if (reader !== undefined) await releaseOldDefinitionsIfPossible(context, reader, definition);
    const [run] = await runDueTasks({
      executor: {
        looksEveryMs: SCHEDULE_INTERVAL_MS,
        spreadsTasks: true,
        defaults: { pruneEveryMs: pruneEvery, checkWithinMs: checkWithin },
        startedAtMs: this.#startedAtMs,
        configuredAtMs: isForced ? Infinity : jobTask === 'prune' ? this.#startedAtMs : 0,
        overrides,
        extendedLocksAtMs: this.#locksExtendedAtMs.get(folder),
      },
      settings: {
        overrides,
        temporaryFolder: config.limits.spoolFolder,
        planRetention: (opened) =>
          planConfirmedRetention(context, storeName, opened, name, definition, signal),
        pruneRound: facts.pruneRound,
        reader,
      },
      sharedReads,
      isEnabled: (task, schedule) =>
        TASKS[task].job === jobTask &&
        (locks !== 'by-policy' || schedule === undefined || schedule.policy?.lock !== undefined),
      onSchedule: (schedule, tasks) => (found = { schedule, tasks }),
      withCluster: async (task, work) =>
        work(
          task === 'locks'
            ? openCluster((await stores.openForCluster(storeName, 'keep', { id: folder })).store)
            : cluster,
        ),
      // Locks expire during an outage, so monitoring must learn of that failure at once.
      isRetried: (error) => jobTask !== 'locks' && isStoreOutage(error),
      report: {
        note: () => undefined,
        warn: (reason) => log.warn('A maintenance task reported a warning.', { ...fields, reason }),
      },
      reportFailure(task, failure) {
        log.warn('A maintenance task failed for a cluster.', { ...fields, task, reason: failure.message });
        return failure;
      },
      signal,
    });
    if (isStoreOutage(run?.error) && run?.isStored === false) throw run.error;
    if (run?.task === 'locks' && run.error === undefined) this.#locksExtendedAtMs.set(folder, Date.now());
    const retryDelayMs = getRetryDelayMs(storeConfig, jobTask);
    if (found === undefined) return { name, run, nextDelayMs: retryDelayMs };
    if (run === undefined) {
      const delayMs = Math.min(...(await Promise.all(found.tasks.map(found.schedule.findDelayMs))));
      return { name, run, nextDelayMs: findJobDelayMs(jobTask, delayMs, intervalMs) };
    }
    return {
      name,
      run,
      nextDelayMs: findDelayAfterRunMs(found.schedule, jobTask, run, intervalMs, retryDelayMs),
    };
  }
}

/** A replica receives the policy of its source, even if its own bucket has no locks. */
async function findLockedClusters(store: Store, signal: AbortSignal): NonNullable<StoreFacts['locks']> {
  const { lock } = store.storage;
  if (lock === undefined) return 'none';
  if ((lock.requestedTerms ?? (await lock.verifyEnforcement({ signal })).byDefault) !== undefined)
    return 'all';
  return (await usesObjectLocks(store)) ? 'by-policy' : 'none';
}

/**
 * Returns the folder if no name matches it. The match is checked, because Redis is not trusted, and a key that is limited to one
 * cluster's folder can write any name into it.
 */
async function findClusterName(cluster: Cluster, nameInJob: string | undefined): Promise<string> {
  const matches = (name: string | undefined): name is string =>
    name !== undefined && cluster.ring.getClusterId(name) === cluster.id;
  const name = matches(nameInJob) ? nameInJob : await readClusterName(cluster);
  return matches(name) ? name : cluster.id;
}

function findJobDelayMs(task: ClusterTask, dueInMs: number, intervalMs: number): number {
  return Math.min(intervalMs, dueInMs) + (task === 'prune' ? 0 : FALLBACK_DELAY_MS);
}

function findDelayAfterRunMs(
  schedule: TaskSchedule,
  task: ClusterTask,
  { failure, pruned }: TaskRun,
  intervalMs: number,
  retryDelayMs: number,
): number {
  const hasFailed = failure !== undefined;
  const dueInMs = schedule.findDelayAfterRunMs(task, hasFailed);
  if (hasFailed) return Math.max(Math.min(intervalMs, dueInMs), retryDelayMs);
  const delayMs = findJobDelayMs(task, dueInMs, intervalMs);
  // The grace period is a multiple of a day, so a daily prune would miss its end by the few seconds that a prune takes.
  const graceDelayMs = +(pruned?.waiting.find(({ why }) => why === 'grace')?.from ?? 0) - Date.now();
  return graceDelayMs <= delayMs + intervalMs / 24
    ? Math.max(delayMs, graceDelayMs + GRACE_MARGIN_MS)
    : delayMs;
}

async function recordPolicyUnlessUnavailable(
  ...given: Parameters<typeof recordConfiguredPolicy>
): Promise<void> {
  try {
    await recordConfiguredPolicy(...given);
  } catch (error) {
    // The definition may be in another store, whose outage must not stop the prune of this one.
    if (!isStoreOutage(error)) throw error;
  }
}

/** A full store refuses the journal entry, and must still be pruned. */
async function releaseOldDefinitionsIfPossible(
  { definitionKeys, log }: Context,
  cluster: Cluster,
  definition: RegisteredCluster | undefined,
): Promise<void> {
  try {
    await releaseOldDefinitions(cluster, definition, definitionKeys);
  } catch (error) {
    if (!isKlosetError(error)) throw error;
    log.warn('The old definitions of a cluster cannot be deleted yet.', { cluster: definition?.name, error });
  }
}

/**
 * Plans retention. Before a snapshot is forgotten, the rules are confirmed against the definition in the store, because Redis
 * may have an outdated one, whose labels select other rules.
 *
 * @returns undefined if the cluster has no rules, or a store is unavailable
 */
async function planConfirmedRetention(
  context: Context,
  store: string,
  cluster: Cluster,
  name: string,
  knownDefinition: RegisteredCluster | undefined,
  signal: AbortSignal,
): Promise<ForgetPlan | undefined> {
  const { config, log, registry } = context;
  try {
    const planned = await planRetention(context, store, cluster, knownDefinition, signal);
    if (planned === undefined || planned.plan.decisions.every(({ keep }) => keep)) return planned?.plan;
    const { plan, rules } = planned;
    const definition = await registry.getFromStore(name);
    const overrides = toConfiguredOverrides(config, store, definition, plan.stored);
    return isDeepStrictEqual(resolveClusterPolicy(cluster, plan.stored, overrides).policy.retention, rules)
      ? plan
      : (await planRetention(context, store, cluster, definition, signal))?.plan;
  } catch (error) {
    if (!isStoreOutage(error)) throw error;
    log.warn('Retention is skipped for a cluster while a store is unavailable.', {
      store,
      cluster: name,
      error,
    });
    return undefined;
  }
}
