/*
 * Decides from the stored policy, the stored results and the store's clock when a task is due. A task stores nothing
 * when it starts, so one that was interrupted stays due.
 */
import { isDrillReport, readNewestReports } from '@etcd-kloset/drill';
import {
  type Cluster,
  clusterPrefix,
  DEFAULT_POLICY,
  isAtLeastAsStrong,
  JOURNAL_TOLERANCE_MS,
  type JournalObject,
  type KeyRole,
  listJournal,
  parseObjectName,
  type ProtectionPolicy,
  readLastCheckReport,
  readPolicy,
  readTaskResults,
  type ClusterOverrides,
  resolveClusterPolicy,
} from '@etcd-kloset/kloset';
import { findSpreadDueTimeMs } from './spread-tasks.ts';
import { type TaskIntervals, TASKS, type MaintenanceTask } from './task-table.ts';

/** A host or a worker that runs tasks. */
export interface Executor {
  /** How often it looks for due tasks. It runs a task at the look that is closest to the due time. */
  readonly looksEveryMs: number;
  /** Whether it serves many clusters, and therefore gives each its own time within a task's interval. */
  readonly spreadsTasks?: boolean | undefined;
  /** Its strongest key. Default: the key with which the cluster was opened. */
  readonly role?: KeyRole | undefined;
  /** The intervals for a cluster without a stored policy. */
  readonly defaults?: Partial<TaskIntervals> | undefined;
  /** The services' configuration. A host's variables do not make a task due. */
  readonly overrides?: ClusterOverrides | undefined;
  /** When its settings or credentials last changed. Earlier results do not show that they work. */
  readonly configuredAtMs?: number | undefined;
  /** When its process started. It repeats the tasks that failed before, because the restart may have removed the cause. */
  readonly startedAtMs?: number | undefined;
  /** When it last extended the cluster's locks itself. */
  readonly extendedLocksAtMs?: number | undefined;
}

/**
 * A compromised host can store results without doing the work. Each executor therefore extends the locks itself this
 * often, or four times in a short lock period, whatever the journal says.
 */
const OWN_EXTENSION_DAYS = 7;

export interface TaskSchedule {
  readonly policy: ProtectionPolicy | undefined;
  readonly intervals: TaskIntervals;
  /** How long until a task is due. It is infinite if the executor's key is too weak, or the policy omits the task. @throws StorageError */
  readonly findDelayMs: (task: MaintenanceTask) => Promise<number>;
  /** How long until a task is due again, if this executor has run it just now. */
  readonly findDelayAfterRunMs: (task: MaintenanceTask, hasFailed: boolean) => number;
  /** @throws StorageError */
  readonly isDue: (task: MaintenanceTask) => Promise<boolean>;
}

/** @throws StorageError */
export async function readTaskSchedule(cluster: Cluster, executor: Executor): Promise<TaskSchedule> {
  const {
    looksEveryMs,
    role = cluster.ring.role,
    defaults,
    configuredAtMs = 0,
    extendedLocksAtMs,
  } = executor;
  const journal = await listJournal(cluster);
  const visible = await readPolicy(cluster, journal);
  // Without a policy, a host applies its own retention rules, so a hidden policy must not count as missing.
  const stored = visible.policy === undefined ? await readPolicy(cluster) : visible;
  // A writer key must not postpone, or multiply, the work that a stronger key does for its cluster.
  const policy = stored.signer === 'writer' && role !== 'writer' ? undefined : stored.policy;
  const intervals = { ...DEFAULT_POLICY, ...defaults, ...policy };
  const { hasRules } = resolveClusterPolicy(cluster, stored, executor.overrides);
  const ownExtensionMs = Math.min(OWN_EXTENSION_DAYS, (policy?.lock?.days ?? Infinity) / 4) * 86_400_000;
  const nowMs = await readClockMs(cluster);
  const findDueTimeMs = (task: MaintenanceTask, ranAtMs: number, hasFailed: boolean): number => {
    const { intervalMs, retryMs, job } = TASKS[task];
    const slotName = `${cluster.id} ${job === undefined ? task : 'prune'}`;
    return Math.min(
      executor.spreadsTasks === true
        ? findSpreadDueTimeMs(slotName, ranAtMs, intervalMs(intervals))
        : ranAtMs + intervalMs(intervals),
      hasFailed ? ranAtMs + retryMs : Infinity,
    );
  };
  const readDelayMs = async (task: MaintenanceTask): Promise<number> => {
    if (!isAtLeastAsStrong(role, TASKS[task].key)) return Infinity;
    if (task === 'retention' && policy !== undefined && !hasRules) return Infinity;
    const last = await readLastResult(cluster, journal, task);
    // A result that is dated in the future comes from a wrong clock.
    if (last === undefined || last.timeMs > nowMs + JOURNAL_TOLERANCE_MS) return -Infinity;
    const ranAtMs = task === 'locks' ? Math.max(last.timeMs, extendedLocksAtMs ?? 0) : last.timeMs;
    const policyChangedAtMs = task === 'check' || task === 'drill' ? 0 : +(stored.history.at(-1)?.time ?? 0);
    if (ranAtMs < Math.max(configuredAtMs, policyChangedAtMs)) return -Infinity;
    if (last.hasFailed && ranAtMs < (executor.startedAtMs ?? 0)) return -Infinity;
    const dueAtMs = Math.min(
      findDueTimeMs(task, ranAtMs, last.hasFailed),
      task === 'locks' ? (extendedLocksAtMs ?? configuredAtMs) + ownExtensionMs : Infinity,
    );
    return dueAtMs - nowMs;
  };
  const delaysMs: Partial<Record<MaintenanceTask, Promise<number>>> = {};
  const findDelayMs = (task: MaintenanceTask): Promise<number> => (delaysMs[task] ??= readDelayMs(task));
  const clockOffsetMs = nowMs - Date.now();
  return {
    policy,
    intervals,
    findDelayMs,
    findDelayAfterRunMs(task, hasFailed) {
      const ranAtMs = Date.now() + clockOffsetMs;
      const delayMs = findDueTimeMs(task, ranAtMs, hasFailed) - ranAtMs;
      return task === 'locks' ? Math.min(delayMs, ownExtensionMs) : delayMs;
    },
    isDue: async (task) => (await findDelayMs(task)) <= looksEveryMs / 2,
  };
}

/** A folder's clock is read by writing a file, which fails exactly when a prune is needed most. */
function readClockMs({ store }: Cluster): Promise<number> {
  return store.storage.now().then(Number, () => Date.now());
}

interface LastResult {
  readonly timeMs: number;
  readonly hasFailed: boolean;
}

/** @throws StorageError */
export async function readLastResult(
  cluster: Cluster,
  journal: readonly JournalObject[],
  task: MaintenanceTask,
): Promise<LastResult | undefined> {
  if (task === 'drill') {
    const { drill } = await readNewestReports(
      cluster,
      await listReportIds(cluster),
      ['drill'],
      isDrillReport,
    );
    return drill && { timeMs: Date.parse(drill.time), hasFailed: drill['passed'] !== true };
  }
  const entry = (await readTaskResults(cluster, journal, [task]))[task];
  const report =
    task === 'check' ? await readLastCheckReport(cluster, await listReportIds(cluster)) : undefined;
  if (report === undefined || (entry !== undefined && +entry.time > Date.parse(report.time)))
    return entry && { timeMs: +entry.time, hasFailed: entry.body.failure !== undefined };
  // A quick check reads no data, so it does not postpone the scheduled one.
  return { timeMs: +new Date(report.share?.runs[0]?.time ?? 0), hasFailed: report.problems > 0 };
}

async function listReportIds({ store, id }: Cluster): Promise<string[]> {
  const ids: string[] = [];
  for await (const { name } of store.storage.list(`${clusterPrefix(id)}reports/`))
    ids.push(parseObjectName(name).id);
  return ids;
}
