import { type ServiceName } from '@etcd-kloset/platform';
import { describeWith, needs, requireEtcd, requireRedis } from '@etcd-kloset/testing';
import { buildEarlierRelease, PREVIOUS_RELEASE } from '../compat/support/earlier-release.ts';
import { HOUR_MS, Installation, MINUTE_MS, WORKERS } from '../e2e/support/monitoring/installation.ts';
import { CHANNELS } from '../e2e/support/monitoring/receivers.ts';

const release = await buildEarlierRelease(PREVIOUS_RELEASE);
const SERVICES: readonly ServiceName[] = ['api', ...WORKERS, 'follower', 'store-keeper', 'drill-worker'];
const INTERVAL_HOURS = 2;

const site = new Installation();

/** Changes the event that a program subscribes to. The running services reload the configuration. */
function subscribeProgram(event: 'cluster.overdue' | 'problem.opened'): void {
  site.configure(({ webhooks }) => (webhooks.find(({ name }) => name === 'events')!.events = [event]));
}

/** What operators and machines do to a healthy installation, by the hour of the day. */
const ROUTINES: Readonly<Record<number, () => Promise<unknown>>> = {
  2: async () => {
    await site.run(SERVICES.toReversed());
    subscribeProgram('problem.opened');
  },
  6: () => site.run(['api']),
  8: async () => {
    await site.etcd.members[0]!.stop();
    await site.etcd.members[0]!.start();
  },
  10: async () => {
    await site.system.redisServer.kill();
    await site.system.redisServer.restart();
  },
  14: () => site.run([...WORKERS, 'follower']),
  16: () => site.system.redis.client.flushall(),
  20: () => site.run(SERVICES),
};

/** Updates, a compaction, and as many expired leases as would be a mass deletion of other keys. */
async function writeAsUsual(hour: number): Promise<void> {
  const { client } = site;
  await client.compact(await client.put('/k/0', `${hour}`), true);
  const lease = await client.grantLease(2);
  await client.txn(Array.from({ length: 100 }, (_, id) => ({ key: `/sessions/${id}`, value: 'x', lease })));
  await site.until('the lease expires', async () => (await client.range('/sessions/0')).count === 0);
}

async function awaitScheduledBackup(): Promise<void> {
  const interval = INTERVAL_HOURS * HOUR_MS;
  await site.jump(interval - (site.clock.now() % interval), ['prod']);
  const due = site.clock.now() - (site.clock.now() % interval);
  // The scheduler's timer runs in real time. A change of the cluster wakes it.
  await site.call('PATCH', '/v1/clusters/prod', { labels: { environment: 'production', due: `${due}` } });
  await site.until('the scheduled backup', async () => {
    const { newestProven } = (await site.readCluster()).status;
    return Date.parse(newestProven?.time ?? '') >= due;
  });
}

await describeWith(Promise.all([requireEtcd(), requireRedis()]), 'a day of normal operation', () => {
  afterAll(() => site.stop());

  needs({ description: 'the full Git history', isMet: release !== undefined }).it(
    'sends nothing, despite an upgrade and restarts of the services, of etcd and of Redis',
    async () => {
      await site.start();
      const { etcd, etcdutl } = site.etcd.tools;
      site.configure((configuration) => {
        configuration.clusters = {};
        configuration.workers = { drill: { etcd, etcdutl } };
      });
      subscribeProgram('cluster.overdue');
      await site.jump(HOUR_MS * INTERVAL_HOURS - (site.clock.now() % (HOUR_MS * INTERVAL_HOURS)) + MINUTE_MS);
      await site.run(SERVICES, { release: release! });
      await site.call('PUT', '/v1/clusters/prod', {
        store: 'main',
        endpoints: site.etcd.endpoints,
        labels: { environment: 'production' },
        schedule: { cron: `0 */${INTERVAL_HOURS} * * *` },
        followSeconds: 10,
      });
      await site.awaitFollower();
      // Only the heartbeats after the upgrade count.
      let earlierPings = 0;

      for (let hour = INTERVAL_HOURS; hour <= 24; hour += INTERVAL_HOURS) {
        await ROUTINES[hour]?.();
        if (hour === INTERVAL_HOURS) earlierPings = site.receivers.pings.length;
        await writeAsUsual(hour);
        await awaitScheduledBackup();
        await site.awaitRound();
        process.stderr.write(`${hour} of 24 hours have passed.\n`);
        for (const name of CHANNELS)
          expect([hour, name, site.receivers.listBodies(name)]).toEqual([hour, name, []]);
      }

      expect([...new Set(site.receivers.pings.slice(earlierPings))]).toEqual(['success']);
      expect((await site.readCluster()).status).toMatchObject({
        health: { status: 'healthy', warnings: [] },
        drill: { passed: true },
      });
    },
    20 * MINUTE_MS,
  );
});
