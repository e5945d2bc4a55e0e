/* The results of recurring tasks. Completed checks and drills store `report` markers instead. */
import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';
import { type Cluster } from '../cluster/cluster-folder.ts';
import {
  appendJournalEntry,
  type JournalEntry,
  type JournalEntryType,
  type JournalObject,
  listJournal,
  readJournalEntries,
} from './journal.ts';

const resultSchema = z.object({
  /** Why the task stopped or left work undone. Absent after a success. */
  failure: z.object({ code: z.string(), message: z.string(), advice: z.string().optional() }).optional(),
  /** After retention: the snapshots that it has forgotten. */
  forgotten: z.array(z.string()).optional(),
  /** After a prune: when the last complete prune started, and the digest of the folder's listing at that time. */
  examined: z.object({ at: z.iso.datetime(), listing: z.string() }).optional(),
  /** After a lock extension: every object that the cluster's restore points need is locked until this time. */
  protectedUntil: z.iso.datetime().optional(),
  /** After replication by the services: a target may lack these snapshots, and all that are not older than `since`. */
  awaited: z.object({ since: z.iso.datetime(), snapshots: z.array(z.string()) }).optional(),
  /** The copy to which `failure` refers. */
  failedCopy: z.object({ target: z.string(), snapshot: z.string() }).optional(),
});

export type TaskResult = z.infer<typeof resultSchema>;

/**
 * The entry types. A `check` entry stands for a check that stored no report. Each entry describes only the store
 * to which it was written, so a copy must omit these types. `replication` is the result of the hosts' replication and
 * `copies` that of the services. They have different targets, so neither result may replace the other.
 */
export const RECORDED_TASKS = ['locks', 'retention', 'prune', 'check', 'replication', 'copies'] as const;

export type RecordedTask = (typeof RECORDED_TASKS)[number];

export type TaskResults = Partial<Record<RecordedTask, JournalEntry<TaskResult>>>;

/** An unchanged result is stored again only after this time, so that hourly tasks do not fill the journal. */
const REPEAT_AFTER_MS = 12 * 3_600_000;

/** Limits the requests that a flood of invalid entries can cause. */
const MAX_ENTRIES_SEARCHED = 20;

export function getTaskResultType(task: RecordedTask): JournalEntryType<TaskResult> {
  return { name: task, schema: resultSchema };
}

/** Reads the newest valid result of each task, normally with one request for each. @throws StorageError */
export async function readTaskResults(
  cluster: Cluster,
  journal: readonly JournalObject[],
  tasks: readonly RecordedTask[] = RECORDED_TASKS,
): Promise<TaskResults> {
  const results: TaskResults = {};
  for (const task of tasks) {
    const candidates = journal.filter(({ type }) => type === task).slice(-MAX_ENTRIES_SEARCHED);
    for (const object of candidates.reverse()) {
      const [entry] = (await readJournalEntries(cluster, getTaskResultType(task), [object])).entries;
      // A writer key can neither forget nor prune.
      if (entry === undefined || (entry.signer === 'writer' && ['retention', 'prune'].includes(task)))
        continue;
      results[task] = entry;
      break;
    }
  }
  return results;
}

/** Stores a task's result, unless a recent entry already states it. @throws StorageError */
export async function recordTaskResult(
  cluster: Cluster,
  task: RecordedTask,
  result: TaskResult,
): Promise<void> {
  const since = new Date(+(await cluster.store.storage.now()) - REPEAT_AFTER_MS);
  const previous = (await readTaskResults(cluster, await listJournal(cluster, { since }), [task]))[task];
  const isUnchanged =
    previous !== undefined &&
    result.forgotten === undefined &&
    previous.body.failure?.code === result.failure?.code &&
    (['protectedUntil', 'awaited', 'failedCopy'] as const).every((field) =>
      isDeepStrictEqual(previous.body[field], result[field]),
    );
  // A check's report may have ended the previous failure.
  if (!isUnchanged || task === 'check') await appendJournalEntry(cluster, getTaskResultType(task), result);
}
