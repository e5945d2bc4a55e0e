import {
  appendJournalEntry,
  type Cluster,
  clusterByName,
  createCredentialRing,
  DEFAULT_POLICY,
  issueWriterCredential,
  listClusterObjects,
  listJournal,
  markerName,
  newTimestampedId,
  putReport,
  recordAccess,
  recordPolicy,
  recordTaskResult,
  snapshotRecordName,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { createMemoryStorage, newStore, putRecord } from '@etcd-kloset/kloset/testing';
import * as z from 'zod';
import { UsageError } from '@etcd-kloset/errors';
import { applyForgetPlan, planForget, prune } from '@etcd-kloset/retention';
import { clusterAuditSchema } from './audit-schema.ts';
import { formatAuditAsCsv } from './csv.ts';
import { recordIncidentChanges } from './incidents.ts';
import { resolveReportPeriod } from './periods.ts';
import { readClusterAudit } from './read-cluster-audit.ts';

const HOUR = 3600;
const atHour = (hour: number): Date => new Date(Date.parse('2026-03-01') + hour * HOUR * 1000);

/** A cluster with an RPO of two hours, in a bucket that locks each object for a day. */
async function createCluster() {
  const clock = { now: atHour(0) };
  const storage = createMemoryStorage({ clock, lockDays: 1 });
  const { store, ring, bundle } = await newStore(storage);
  const cluster = clusterByName(store, ring, 'prod');
  const writer: Cluster = { ...cluster, ring: createCredentialRing(issueWriterCredential(bundle, 'prod')) };
  const setRpo = (hours: number) =>
    recordPolicy(
      cluster,
      { ...DEFAULT_POLICY, managedBy: 'setup', rpoMs: hours * HOUR * 1000, retention: { hourly: 24 } },
      { actor: 'ann', isDelegated: true },
    );
  await setRpo(2);
  let parent: string | undefined;
  const backUp = async (hour: number, changes: Partial<SnapshotSummary> = {}): Promise<string> => {
    clock.now = atHour(hour);
    const id = newTimestampedId(clock.now);
    await putRecord(writer, { id, cluster: 'prod', time: clock.now.toISOString(), parent, ...changes });
    return (parent = id);
  };
  const readAudit = async (from = '2026-03-01', to = from) =>
    clusterAuditSchema.parse(
      await readClusterAudit(writer, 'prod', resolveReportPeriod({ from, to }, atHour(999)), atHour(999)),
    );
  return { clock, storage, cluster, writer, setRpo, backUp, readAudit };
}

describe('the audit report', () => {
  it('reads only the newest actions if their number is limited, and says from when it is complete', async () => {
    const { clock, writer } = await createCluster();
    for (let hour = 1; hour <= 5; hour++) {
      clock.now = atHour(hour);
      await recordAccess(
        writer,
        { action: 'read', detail: String(hour).repeat(5000) },
        { warn: () => undefined },
      );
    }
    const period = resolveReportPeriod({ from: '2026-03-01', to: '2026-03-01' }, atHour(999));
    const audit = await readClusterAudit(writer, 'prod', period, atHour(999), undefined, 2);
    expect(audit).toMatchObject({
      omittedAccess: 3,
      accessRecordedSince: new Date(+atHour(3) + 1).toISOString(),
    });
    expect(audit.access.filter(({ action }) => action === 'read').map(({ detail }) => detail)).toEqual([
      '4'.repeat(2000),
      '5'.repeat(2000),
    ]);
  });

  it('stays the same after prune has deleted the snapshots and the reports are gone', async () => {
    const { clock, storage, cluster, backUp, readAudit } = await createCluster();
    let beforePrune;
    for (let hour = 0; hour < 5 * 24; hour++) {
      if (hour > 8 && hour < 15) continue;
      const request = { job: 'job', trigger: 'api', requesters: ['ci', 'bob'] };
      const snapshot = await backUp(hour, hour === 5 ? { request } : {});
      if (hour === 3)
        await putReport(
          cluster,
          { type: 'drill', method: 'rehearsal', snapshot, passed: true, recoveryMs: 42_000 },
          clock.now,
        );
      if (hour === 24) beforePrune = await readAudit();
      if (hour % 6 !== 0) continue;
      await applyForgetPlan(
        await planForget(cluster, { overrides: { option: { retention: { hourly: 24 } } } }),
        clock.now,
      );
      await prune(cluster.store, cluster.ring, { now: () => clock.now });
    }
    const { snapshots, markers } = await listClusterObjects(cluster);
    expect(snapshots[0]).not.toMatch(/^20260301/);
    for (const id of markers.report) storage.lose(markerName(cluster.id, 'report', id));

    expect(await readAudit()).toEqual(beforePrune);
    expect((await readAudit()).access.filter(({ action }) => action === 'backup')).toMatchObject(
      ['ci', 'bob'].map((actor) => ({ actor, time: atHour(5).toISOString() })),
    );
    expect(beforePrune).toMatchObject({
      rpo: { metSeconds: 19 * HOUR, missedSeconds: 5 * HOUR, unknownSeconds: 0 },
      longestGap: { from: atHour(8).toISOString(), seconds: 7 * HOUR, isExact: true },
      testRestores: [{ method: 'rehearsal', result: 'passed', recoverySeconds: 42 }],
    });
    expect((await readAudit('2026-03-03', '2026-03-06')).days.map(({ rpo }) => rpo)).toEqual([
      'met',
      'met',
      'met',
      'missed',
    ]);
    expect((await listJournal(cluster)).filter(({ type }) => type === 'evidence').length).toBeLessThanOrEqual(
      4,
    );
  });

  it('calls a period unknown if its snapshots were removed without evidence, and ignores the evidence of a writer key', async () => {
    const { storage, cluster, writer, backUp, readAudit } = await createCluster();
    await backUp(0);
    for (const hour of [2, 4, 6]) storage.lose(snapshotRecordName(cluster.id, await backUp(hour)));
    await backUp(22);
    const time = atHour(12).toISOString();
    const forged = {
      listedAt: time,
      snapshots: [{ id: 'x', time, countsTowardsRpo: true }],
      testRestores: [],
    };
    await appendJournalEntry(writer, { name: 'evidence', schema: z.unknown() }, forged);
    expect(await readAudit()).toMatchObject({
      rpo: { metSeconds: 4 * HOUR, unknownSeconds: 6 * HOUR, missedSeconds: 14 * HOUR, metPercent: 22.22 },
      longestGap: { seconds: 22 * HOUR, isExact: false },
      unreadable: 1,
    });
  });

  it.each([
    [1, { countedFrom: atHour(1).toISOString(), rpo: { metPercent: 100 }, days: [{ rpo: 'met' }] }],
    [
      6,
      {
        countedFrom: atHour(0).toISOString(),
        rpo: { metSeconds: 18 * HOUR, missedSeconds: 4 * HOUR, metPercent: 81.81 },
        days: [{ rpo: 'missed' }],
      },
    ],
  ])(
    'counts a new cluster from its first backup after %d hours only if that was on time',
    async (first, expected) => {
      const { backUp, readAudit } = await createCluster();
      for (let hour = first; hour < 24; hour++) await backUp(hour);
      expect(await readAudit('2026-02-01', '2026-03-01')).toMatchObject(expected);
    },
  );

  it('counts the time before the oldest evidence if that names an earlier snapshot', async () => {
    const { backUp, readAudit } = await createCluster();
    await backUp(0, { parent: newTimestampedId(atHour(-1)) });
    expect((await readAudit('2026-02-28')).days).toMatchObject([{ unknownSeconds: 24 * HOUR }]);
  });

  it('does not count the time before the cluster was added', async () => {
    const { readAudit } = await createCluster();
    expect(await readAudit('2026-02-28')).toMatchObject({
      days: [],
      rpo: { metPercent: null, unknownSeconds: 0 },
      longestGap: null,
      locks: { lockedSeconds: 0, protectedUntil: null },
      incidentsRecordedSince: null,
      accessRecordedSince: null,
    });
  });

  it('applies the RPO of each time, and counts no snapshot that is unverified or follows a data loss', async () => {
    const { cluster, clock, backUp, setRpo, readAudit } = await createCluster();
    const lastUnambiguousId = await backUp(0);
    await backUp(2, { proof: 'unproven' });
    const snapshot = await backUp(4, { lastUnambiguousId });
    await putReport(cluster, { type: 'drill', snapshot, passed: true, afterDataLoss: true }, clock.now);
    await backUp(6);
    await setRpo(24);
    expect(await readAudit()).toMatchObject({
      rpo: { metSeconds: 20 * HOUR, missedSeconds: 4 * HOUR, objectivesSeconds: [2 * HOUR, 24 * HOUR] },
      testRestores: [{ result: 'after-data-loss' }],
      access: [
        { action: 'policy' },
        { actor: 'ann', key: 'owner', detail: 'changed RPO from "2 hours" to "1 day"' },
      ],
    });
  });

  it.each([
    [
      13,
      { metSeconds: 15 * HOUR, suspendedSeconds: 9 * HOUR, missedSeconds: 0, metPercent: 100 },
      'suspended',
    ],
    [
      15,
      { metSeconds: 13 * HOUR, suspendedSeconds: 10 * HOUR, missedSeconds: HOUR, metPercent: 92.85 },
      'missed',
    ],
  ])(
    'allows one RPO after a suspension from 4 to 12 o’clock, with the next backup at %d',
    async (next, rpo, day) => {
      const { cluster, clock, backUp, setRpo, readAudit } = await createCluster();
      for (const hour of [0, 2, 3]) await backUp(hour);
      clock.now = atHour(4);
      await recordPolicy(
        cluster,
        { ...DEFAULT_POLICY, managedBy: 'setup', suspended: true },
        { actor: 'ann', isDelegated: true },
      );
      clock.now = atHour(12);
      await setRpo(2);
      for (let hour = next; hour < 24; hour++) await backUp(hour);
      const audit = await readAudit();
      expect(audit).toMatchObject({ rpo: { ...rpo, unknownSeconds: 0 }, days: [{ rpo: day }] });
      expect(formatAuditAsCsv(audit).join()).toContain(`,suspended,${rpo.suspendedSeconds},`);
    },
  );

  it('counts locks only until the time that an extension confirmed', async () => {
    const { clock, cluster, readAudit } = await createCluster();
    await recordTaskResult(cluster, 'locks', { protectedUntil: atHour(30).toISOString() });
    clock.now = atHour(25);
    await recordTaskResult(cluster, 'locks', { failure: { code: 'storage.denied', message: 'Denied.' } });
    expect((await readAudit('2026-03-02')).locks).toMatchObject({
      lockedSeconds: 6 * HOUR,
      unknownSeconds: 18 * HOUR,
      failedExtensions: 1,
    });
  });

  it('lists an incident once although the hosts and the services recorded it, and keeps separate incidents apart', async () => {
    const { writer, readAudit } = await createCluster();
    const record = (actor: string, problem: string, hour: number, isResolution: boolean) => {
      const data = {
        problem,
        code: 'etcd.mass-deletion',
        title: '',
        severity: 'error',
        cause: '',
        since: atHour(hour).toISOString(),
        clusters: ['prod'],
      };
      const monitor = { actor, openCluster: () => Promise.resolve(writer), warn: jest.fn() };
      return recordIncidentChanges([{ data, isResolution, time: atHour(5).toISOString() }], monitor);
    };
    await record('the hosts', 'first', 1, false);
    await record('the services', 'first in main', 1.1, false);
    await record('the hosts', 'second', 2, false);
    await record('the hosts', 'first', 1, true);
    expect((await readAudit()).incidents.map(({ endedAt }) => endedAt)).toEqual([
      atHour(5).toISOString(),
      null,
    ]);
  });

  it('shows an access whose entry was hidden, and gives a spreadsheet no formula', async () => {
    const { storage, cluster, readAudit } = await createCluster();
    const id = await recordAccess(
      cluster,
      { action: 'download', detail: 'all' },
      { actor: '=SUM(1,"2")', warn: jest.fn() },
    );
    storage.hide(`journal/${cluster.id}/${id!}`);
    expect(formatAuditAsCsv(await readAudit()).at(-1)).toContain(
      `,download,,"'=SUM(1,""2"")",,all (owner key)`,
    );
  });

  it.each([{ from: '2026-02-30' }, { to: 'monday' }, { from: '2026-03-02' }, { from: '2024-01-01' }])(
    'rejects the period %j',
    (days) => {
      expect(() => resolveReportPeriod(days, atHour(1))).toThrow(UsageError);
    },
  );
});
