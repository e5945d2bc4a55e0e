import { type ClusterEvidence, listProblems, type ProblemList } from '@etcd-kloset/health';
import { type CloudEvent, keys, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { type RegisteredCluster } from '@etcd-kloset/platform';
import { describeWith, requireRedis } from '@etcd-kloset/testing';
import { computeLagThresholdSeconds, computeRpoDeadlines } from '../schedules/rpo.ts';
import { type BackupsQueueOnRedis, startBackupsQueue } from '../spec-support/backups-queue.ts';
import {
  readClusterRecords,
  recordClusterFirstSeenTimes,
  recordRegistration,
} from '../problems/cluster-records.ts';
import { DerivedEventsService } from './derived-events.service.ts';

const START = Date.parse('2026-11-26T02:00:00Z');
const HOUR_MS = 3_600_000;
const hour = (count: number): Date => new Date(START + count * HOUR_MS);
const minute = (count: number): Date => hour(count / 60);

await describeWith(requireRedis(), 'the events that follow from the problem list', (program) => {
  let started: BackupsQueueOnRedis;
  let redis: RedisHandle;
  let previous: ProblemList | undefined;
  beforeAll(async () => {
    started = await startBackupsQueue(program);
    ({ redis } = started);
  });
  afterAll(() => started.stop());

  function createService(storeIndex = new Map<string, object>()): DerivedEventsService {
    const boot = { stores: { names: [] }, config: { replication: {} } };
    return Object.assign(new DerivedEventsService(), {
      redis,
      boot,
      storeIndex,
      readings: { get: () => ({}) },
      copies: { comparisons: new Map() },
    } as object);
  }

  /** Runs a round on two replicas, and returns the new events. */
  async function emitAt(now: Date, cluster: ClusterEvidence, storeError?: string): Promise<CloudEvent[]> {
    const error = storeError === undefined ? undefined : { code: 'storage.unreachable', message: storeError };
    const list = listProblems({ clusters: [cluster], stores: [{ name: 'main', error }] }, { now, previous });
    previous = list;
    const before = await redis.client.xlen(keys.events(redis.prefix));
    const round = { list, clusters: [cluster], stores: [{ name: 'main' }] };
    await Promise.all([0, 1].map(() => createService().emitProblemChanges(round)));
    const events = await redis.client.xrange(keys.events(redis.prefix), '-', '+');
    return events.slice(before).map(([, fields]) => JSON.parse(fields[5]!) as CloudEvent);
  }

  function backedUp(name: string, time: Date): ClusterEvidence {
    const latest = {
      id: time.toISOString(),
      time: time.toISOString(),
      proof: 'proven',
      isImport: false,
      alarms: [],
    } as const;
    return {
      name,
      store: 'main',
      policy: {},
      backups: { latest, restorable: latest, incomplete: [], revoked: [] },
    };
  }

  it('report once each that the RPO is at risk, missed and met again, also while the store is down', async () => {
    const nightly = {
      name: 'nightly',
      schedule: { cron: '0 2 * * *', timeZone: 'UTC', jitterSeconds: 0, paused: false },
    };
    const typesAt = async (now: number, backup: number, storeError?: string): Promise<string[]> => {
      const { atRiskFrom } = computeRpoDeadlines(
        nightly as RegisteredCluster,
        26 * 3600,
        +hour(backup),
        undefined,
      );
      const policy = { rpoMs: 26 * HOUR_MS, warnAgeMs: atRiskFrom - +hour(backup) };
      const events = await emitAt(hour(now), { ...backedUp('nightly', hour(backup)), policy }, storeError);
      return events.map(({ type }) => type);
    };
    // The next backup is due after 24 hours, and the RPO is missed after 26.
    expect(await typesAt(24.9, 0)).toEqual([]);
    expect(await typesAt(25.1, 0)).toEqual(['cluster.due']);
    expect(await typesAt(25.2, 25.15)).toEqual(['cluster.recovered']);
    expect(await typesAt(52, 25.15, 'No answer.')).toEqual(['cluster.overdue']);
    expect(await typesAt(53, 25.15)).toEqual([]);
    expect(await typesAt(54, 53.9)).toEqual(['cluster.recovered']);
    expect(await typesAt(55, 53.9)).toEqual([]);
  });

  it('give a cluster that is registered again under its name one RPO period', async () => {
    const old = backedUp('again', new Date(Date.now() - 24 * HOUR_MS));
    expect(await emitAt(new Date(), { ...old, policy: { rpoMs: HOUR_MS } })).toMatchObject([
      { type: 'cluster.overdue' },
    ]);
    await recordRegistration(redis, 'again', old.backups!.latest!.id);
    previous = undefined;
    const policy = { rpoMs: HOUR_MS, ...(await readClusterRecords(redis, ['again'], new Date()))[0] };
    expect(await emitAt(new Date(), { ...old, policy })).toEqual([]);
    expect(await emitAt(new Date(Date.now() + 2 * HOUR_MS), { ...old, policy })).toMatchObject([
      { type: 'cluster.overdue' },
    ]);
  });

  it('report once each that continuous backup is behind and has caught up, measured from when it was enabled', async () => {
    const emitLag = async (
      now: number,
      storedUntil: number | undefined,
      followSeconds: number | null = 60,
    ) => {
      const cluster = {
        name: 'prod',
        endpoints: ['h:1'],
        followSeconds: followSeconds ?? undefined,
      } as unknown as RegisteredCluster;
      await recordClusterFirstSeenTimes(redis, [cluster], minute(now));
      const follower = {
        storedUntil: storedUntil === undefined ? undefined : minute(storedUntil).toISOString(),
        maxLagMs: computeLagThresholdSeconds(followSeconds ?? 0) * 1000,
        enabledAt: (await readClusterRecords(redis, ['prod'], minute(now)))[0]!.continuousSince,
      };
      return emitAt(minute(now), {
        ...backedUp('prod', minute(now)),
        follower: followSeconds === null ? undefined : follower,
      });
    };
    const until = minute(7).toISOString();
    expect([await emitLag(0, undefined), await emitLag(5, undefined)]).toEqual([[], []]);
    expect(await emitLag(6, undefined)).toMatchObject([
      { type: 'cluster.behind', data: { behindMs: 6 * 60_000 } },
    ]);
    expect(await emitLag(7, undefined)).toEqual([]);
    expect(await emitLag(8, 7)).toMatchObject([{ type: 'cluster.caught-up', data: { until } }]);
    expect(await emitLag(13, 7)).toMatchObject([{ type: 'cluster.behind', data: { until } }]);
    // The same lag is acceptable with an interval of ten minutes.
    expect(await emitLag(14, 7, 600)).toMatchObject([{ type: 'cluster.caught-up' }]);
    expect([await emitLag(100, 7, null), await emitLag(200, 7)]).toEqual([[], []]);
  });

  it('report harmful lifecycle rules once per set of rules', async () => {
    const counts: number[] = [];
    const before = await redis.client.xlen(keys.events(redis.prefix));
    for (const afterDays of [undefined, 90, 90, 30]) {
      const endangeredBy =
        afterDays === undefined
          ? []
          : [{ rule: 'tidy', does: 'delete', afterDays, message: `It deletes after ${afterDays} days.` }];
      const stores = [{ name: 'other', harmfulRules: endangeredBy.map(({ message }) => message) }];
      const list = listProblems({ clusters: [], stores }, { now: new Date() });
      await createService(new Map([['other', { endangeredBy }]])).emitProblemChanges({
        list,
        clusters: [],
        stores,
      });
      counts.push((await redis.client.xlen(keys.events(redis.prefix))) - before);
    }
    expect(counts).toEqual([0, 1, 1, 2]);
  });

  it('give the real lag of a follower that runs on the hosts', async () => {
    const follower = { storedUntil: minute(300).toISOString(), maxLagMs: 5 * 60_000 };
    expect(await emitAt(minute(310), { ...backedUp('hosts', minute(310)), follower })).toMatchObject([
      { type: 'cluster.behind', data: { behindMs: 10 * 60_000 } },
    ]);
  });
});
