import {
  type Cluster,
  describeRole,
  getTaskResultType,
  isRefusedObjectError,
  type JournalEntry,
  type JournalObject,
  listClusterObjects,
  listJournal,
  readBackupEvidence,
  readJournalEntries,
  readPolicy,
  type SnapshotFact,
  type StoredPolicy,
  type TaskResult,
  JOURNAL_RETENTION_MS,
  readRetirementTime,
} from '@etcd-kloset/kloset';
import { type ClusterAudit } from './audit-schema.ts';
import { INCIDENT_ENTRY, joinIncidentEntries } from './incidents.ts';
import { measureWithin, type Period, toTimestamp } from './periods.ts';
import { assessRpo, findCountedPeriod } from './rpo-history.ts';
import { describePolicyEntries, readActions, splitNewestActions } from './read-actions.ts';
import { isKlosetError } from '@etcd-kloset/errors';

/** The lock extensions before a period that are read, because one of them covers its beginning. */
const EARLIER_LOCK_RESULTS = 10;

/**
 * Reads the audit report of one cluster. It needs no owner key, and writes nothing.
 *
 * @param copies opens the cluster in each further store that has it, by the store's name
 * @param maxActions how many of the newest actions are read from each store
 * @throws StorageError of the cluster's own store
 */
export async function readClusterAudit(
  cluster: Cluster,
  name: string,
  period: Period,
  now: Date,
  copies: ReadonlyMap<string, () => Promise<Cluster>> = new Map(),
  maxActions = Infinity,
): Promise<ClusterAudit> {
  const listing = await listClusterObjects(cluster);
  // The journal is listed second, because a prune stores the evidence before it deletes the records.
  const journal = await listJournal(cluster, { includeHidden: true });
  const isInPeriod = ({ time }: { readonly time: Date | string }): boolean =>
    +new Date(time) >= period.start && +new Date(time) < period.end;
  const earlierLockResults = journal.filter(({ type, time }) => type === 'locks' && +time < period.start);
  const omitted = { count: 0, untilMs: -Infinity };
  const readNewestActions = (
    from: Cluster,
    objects: readonly JournalObject[],
  ): ReturnType<typeof readActions> => {
    const { newest, older } = splitNewestActions(objects.filter(isInPeriod), maxActions);
    omitted.count += older.length;
    omitted.untilMs = Math.max(omitted.untilMs, +(older.at(-1)?.time ?? -Infinity) + 1);
    return readActions(from, newest);
  };
  const [evidence, policy, actions, incidents, locks] = await Promise.all([
    readBackupEvidence(cluster, listing, journal, new Date(period.start)),
    readPolicy(cluster, journal),
    readNewestActions(cluster, journal),
    readJournalEntries(cluster, INCIDENT_ENTRY, journal),
    readJournalEntries(cluster, getTaskResultType('locks'), [
      ...earlierLockResults.slice(-EARLIER_LOCK_RESULTS),
      ...journal.filter(isInPeriod),
    ]),
  ]);
  const testRestores = new Map(evidence.testRestores.map((each) => [each.id, each]));
  const seenIds = new Set(journal.map(({ id }) => id));
  const unreadStores: string[] = [];
  for (const [store, open] of copies)
    try {
      const copy = await open();
      const copyJournal = await listJournal(copy, { includeHidden: true });
      const own = copyJournal.filter(({ id }) => !seenIds.has(id));
      const { entries, rejected } = await readNewestActions(copy, own);
      actions.entries.push(...entries);
      actions.rejected.push(...rejected);
      const reports = { ...(await listClusterObjects(copy)), snapshots: [] };
      for (const each of (await readBackupEvidence(copy, reports, own, new Date(period.start))).testRestores)
        testRestores.set(each.id, each);
      for (const { id } of own) seenIds.add(id);
    } catch (error) {
      if (!isKlosetError(error)) throw error;
      unreadStores.push(store);
    }
  const { snapshots } = evidence;
  const { history } = policy;
  const knownSinceMs = findEarliest([listing.createdAt, history[0]?.time, snapshots[0]?.time]);
  const retirement = await readRetirementTime(cluster, history.length > 0, snapshots.at(-1)?.time).then(
    (time) => ({ time, rejected: [] }),
    (error: unknown) => {
      if (!isRefusedObjectError(error)) throw error;
      return { time: undefined, rejected: [error] };
    },
  );
  const retiredAtMs = findEarliest([retirement.time]);
  const firstMonitoredPolicy = history.find((entry) => (entry.policy?.managedBy ?? 'cli') !== 'cli');
  const findRecordingStart = (
    times: readonly (Date | undefined)[],
    notBeforeMs = -Infinity,
  ): string | null => {
    const startMs = Math.max(findEarliest(times), +now - JOURNAL_RETENTION_MS, period.start, notBeforeMs);
    return startMs < period.end ? toTimestamp(startMs) : null;
  };
  const rpoEvidence = {
    snapshots,
    rpoPeriods: listRpoPeriods(history),
    suspensions: listSuspensions(history),
    knownSinceMs,
    retiredAtMs,
  };
  const counted = findCountedPeriod(rpoEvidence, period);
  return {
    cluster: name,
    from: toTimestamp(period.start),
    to: toTimestamp(period.end),
    countedFrom: toTimestamp(counted.start),
    ...assessRpo(rpoEvidence, counted),
    locks: assessLocks(locks.entries, counted),
    testRestores: [...testRestores.values()]
      .sort((a, b) => Date.parse(a.time) - Date.parse(b.time))
      .filter(isInPeriod)
      .map(({ time, method, snapshot, passed, afterDataLoss, code, recoveryMs }) => ({
        time,
        method,
        snapshot,
        result: !passed ? 'failed' : afterDataLoss === true ? 'after-data-loss' : 'passed',
        code: code ?? null,
        recoverySeconds: recoveryMs === undefined ? null : recoveryMs / 1000,
      })),
    incidentsRecordedSince: findRecordingStart([firstMonitoredPolicy?.time, incidents.entries[0]?.time]),
    incidents: joinIncidentEntries(incidents.entries).filter(
      ({ since, endedAt }) =>
        Date.parse(since) < period.end && (endedAt === null || Date.parse(endedAt) >= period.start),
    ),
    accessRecordedSince: findRecordingStart([journal[0]?.time], omitted.untilMs),
    ...(omitted.count > 0 && { omittedAccess: omitted.count }),
    access: [
      ...[...actions.entries, ...describePolicyEntries(history).filter(isInPeriod)].map(
        ({ time, actor, signer, body }) => ({
          time: time.toISOString(),
          actor,
          key: describeRole(signer),
          snapshot: null,
          revision: null,
          ...body,
        }),
      ),
      ...snapshots.filter(isInPeriod).flatMap(describeBackupRequests),
    ].sort((a, b) => Date.parse(a.time) - Date.parse(b.time)),
    unreadable: [policy, actions, incidents, locks, retirement].reduce(
      (sum, { rejected }) => sum + rejected.length,
      evidence.unreadableCount,
    ),
    ...(unreadStores.length > 0 && { unreadStores }),
  };
}

function describeBackupRequests({ id, time, requesters = [] }: SnapshotFact): ClusterAudit['access'] {
  return requesters.map((actor) => ({
    time,
    actor,
    key: describeRole('writer'),
    action: 'backup',
    detail: 'requested a backup',
    snapshot: id,
    revision: null,
  }));
}

function findEarliest(times: readonly (Date | string | undefined)[]): number {
  return Math.min(...times.map((time) => (time === undefined ? Infinity : +new Date(time))));
}

function listRpoPeriods(history: StoredPolicy['history']): (Period & { readonly rpoMs: number })[] {
  return history.flatMap(({ time, policy }, index) =>
    policy?.rpoMs === undefined
      ? []
      : {
          start: +time,
          end: history[index + 1]?.time.getTime() ?? Infinity,
          rpoMs: Math.round(policy.rpoMs),
        },
  );
}

/** An RPO in the owner's policy overrules a suspension. */
function listSuspensions(history: StoredPolicy['history']): Period[] {
  return history.flatMap(({ time, policy }, index) =>
    policy?.suspended === true && policy.rpoMs === undefined
      ? { start: +time, end: history[index + 1]?.time.getTime() ?? Infinity }
      : [],
  );
}

function assessLocks(results: readonly JournalEntry<TaskResult>[], period: Period): ClusterAudit['locks'] {
  const locked = results.flatMap(({ time, body: { failure, protectedUntil } }) =>
    failure !== undefined || protectedUntil === undefined
      ? []
      : { start: +time, end: Date.parse(protectedUntil) },
  );
  const lockedMs = measureWithin(locked, period);
  return {
    lockedSeconds: lockedMs / 1000,
    unknownSeconds: (period.end - period.start - lockedMs) / 1000,
    protectedUntil: locked.length === 0 ? null : toTimestamp(locked.at(-1)!.end),
    failedExtensions: results.filter(({ time, body }) => +time >= period.start && body.failure !== undefined)
      .length,
  };
}
