import {
  ACCESS_ENTRY,
  type Cluster,
  describeRole,
  formatPolicyChanges,
  getTaskResultType,
  type JournalEntry,
  listClusterObjects,
  listJournal,
  listPolicyChanges,
  readBackupEvidence,
  readJournalEntries,
  readPolicy,
  type StoredPolicy,
  type TaskResult,
  AGREEMENT_ENTRY,
  JOURNAL_RETENTION_MS,
  OVERRIDE_ENTRY,
  readRetirementTime,
} from '@etcd-kloset/kloset';
import { type ClusterAudit } from './audit-schema.ts';
import { INCIDENT_ENTRY, joinIncidentEntries } from './incidents.ts';
import { measureWithin, type Period, toTimestamp } from './periods.ts';
import { assessRpo } from './rpo-history.ts';

/** The lock extensions before a period that are read, because one of them covers its beginning. */
const EARLIER_LOCK_RESULTS = 10;

/** Reads the audit report of one cluster. It needs no owner key, and writes nothing. @throws StorageError */
export async function readClusterAudit(
  cluster: Cluster,
  name: string,
  period: Period,
  now: Date,
): Promise<ClusterAudit> {
  const listing = await listClusterObjects(cluster);
  // The journal is listed second, because a prune stores the evidence before it deletes the records.
  const journal = await listJournal(cluster, { includeHidden: true });
  const isInPeriod = ({ time }: { readonly time: Date | string }): boolean =>
    +new Date(time) >= period.start && +new Date(time) < period.end;
  const earlierLockResults = journal.filter(({ type, time }) => type === 'locks' && +time < period.start);
  const [evidence, policy, access, overrides, agreements, incidents, locks] = await Promise.all([
    readBackupEvidence(cluster, listing, journal, new Date(period.start)),
    readPolicy(cluster, journal),
    readJournalEntries(cluster, ACCESS_ENTRY, journal.filter(isInPeriod)),
    readJournalEntries(cluster, OVERRIDE_ENTRY, journal.filter(isInPeriod)),
    readJournalEntries(cluster, AGREEMENT_ENTRY, journal.filter(isInPeriod)),
    readJournalEntries(cluster, INCIDENT_ENTRY, journal),
    readJournalEntries(cluster, getTaskResultType('locks'), [
      ...earlierLockResults.slice(-EARLIER_LOCK_RESULTS),
      ...journal.filter(isInPeriod),
    ]),
  ]);
  const { snapshots } = evidence;
  const { history } = policy;
  const knownSinceMs = findEarliest([listing.createdAt, history[0]?.time, snapshots[0]?.time]);
  const retiredAtMs = findEarliest([
    await readRetirementTime(cluster, history.length > 0, snapshots.at(-1)?.time),
  ]);
  const firstMonitoredPolicy = history.find((entry) => (entry.policy?.managedBy ?? 'cli') !== 'cli');
  const findRecordingStart = (times: readonly (Date | undefined)[]): string | null => {
    const startMs = Math.max(findEarliest(times), +now - JOURNAL_RETENTION_MS, period.start);
    return startMs < period.end ? toTimestamp(startMs) : null;
  };
  return {
    cluster: name,
    from: toTimestamp(period.start),
    to: toTimestamp(period.end),
    ...assessRpo({ snapshots, rpoPeriods: listRpoPeriods(history), knownSinceMs, retiredAtMs }, period),
    locks: assessLocks(locks.entries, period),
    testRestores: evidence.testRestores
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
    accessRecordedSince: findRecordingStart([journal[0]?.time]),
    access: [
      ...access.entries,
      ...describePolicyEntries(history).filter(isInPeriod),
      ...overrides.entries.map((entry) =>
        toPolicyAccess(entry, `departed from the policy: ${entry.body.kind}`),
      ),
      ...agreements.entries.map((entry) => toPolicyAccess(entry, 'settled the violations of the policy')),
    ]
      .sort((a, b) => +a.time - +b.time)
      .map(({ time, actor, signer, body }) => ({
        time: time.toISOString(),
        actor,
        key: describeRole(signer),
        snapshot: null,
        revision: null,
        ...body,
      })),
    unreadable: [policy, access, overrides, agreements, incidents, locks].reduce(
      (sum, { rejected }) => sum + rejected.length,
      evidence.unreadableCount,
    ),
  };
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

type PolicyAccess = JournalEntry<{ action: 'policy'; detail: string }>;

function toPolicyAccess(entry: JournalEntry<unknown>, detail: string): PolicyAccess {
  return { ...entry, body: { action: 'policy', detail } };
}

function describePolicyEntries(history: StoredPolicy['history']): PolicyAccess[] {
  return history.map((entry, index) => {
    const before = history[index - 1]?.policy;
    const changes = before && entry.policy && formatPolicyChanges(listPolicyChanges(before, entry.policy));
    const detail =
      changes === undefined
        ? 'recorded the first policy'
        : changes === ''
          ? 'recorded a policy that changed no setting'
          : `changed ${changes}`;
    return toPolicyAccess(entry, detail);
  });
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
