import { type components } from '@etcd-kloset/client';
import { backupsQueue } from '@etcd-kloset/jobs/internal';
import { type ServiceName } from '@etcd-kloset/platform';
import { describeWith, needs, requireEtcd, requireRedis, TcpProxy } from '@etcd-kloset/testing';
import { DAY_MS } from '@etcd-kloset/timing';
import { buildEarlierRelease, PREVIOUS_RELEASE } from '../compat/support/earlier-release.ts';
import { HOUR_MS, Installation, MINUTE_MS, WORKERS } from '../e2e/support/monitoring/installation.ts';
import { formatTitle } from '../e2e/support/monitoring/receivers.ts';
import { ServiceKeys } from '../e2e/support/monitoring/service-keys.ts';
import { ExpectedMessages } from './support/expected-messages.ts';
import { TeamQueues } from './support/team-queues.ts';
import { ClusterFailures, type Disruption, NIGHTLY, OUTAGES, UNAVAILABLE } from './support/week-failures.ts';

const release = await buildEarlierRelease(PREVIOUS_RELEASE);
const SERVICES: readonly ServiceName[] = ['api', ...WORKERS, 'follower', 'store-keeper'];
const [FAILED, RECOVERED] = [formatTitle('critical', UNAVAILABLE), formatTitle('resolved', UNAVAILABLE)];
const [ROTATING, ROTATED] = [
  formatTitle('warning', 'Old key still in use'),
  formatTitle('resolved', 'Old key still in use'),
];

/** The failures of a night begin this long before its backups are due. */
const LEAD_MS = 8000;

const site = new Installation();
const clusters = new Set<string>();
/** The links of the clusters that fail during the week. */
const links = new Map<string, TcpProxy>();
const failing = new Set<string>();
const messages = new ExpectedMessages(site);
const teamQueues = new TeamQueues(site);
const clusterFailures = new ClusterFailures(site);
let keys: ServiceKeys;

async function addCluster(name: string, settings: object = {}): Promise<void> {
  const link = links.get(name);
  await site.call('PUT', `/v1/clusters/${name}`, {
    store: 'main',
    endpoints: link === undefined ? site.etcd.endpoints : [`127.0.0.1:${link.port}`],
    onlyEndpoints: true,
    labels: { environment: 'production' },
    schedule: NIGHTLY,
    // A cluster that has missed one night stays within its RPO.
    objectiveSeconds: (3 * DAY_MS) / 1000,
    ...settings,
  });
  clusters.add(name);
}

async function removeCluster(name: string): Promise<void> {
  await site.call('DELETE', `/v1/clusters/${name}`);
  clusters.delete(name);
}

function disconnect(name: string): void {
  links.get(name)!.interruptNetwork('refuse');
  failing.add(name);
}

async function reconnect(name: string): Promise<void> {
  await links.get(name)!.endNetworkInterruption();
  failing.delete(name);
}

const restart: Disruption = () => Promise.resolve(() => keys.run(['api']));
const failover: Disruption = async (how) => {
  const replace = await site.startStandby(keys.getEnvironment('api'));
  return () => replace(how);
};
const changeOfConfiguration: Disruption = () => Promise.resolve(() => teamQueues.add());

interface Day {
  /** Each kind of failure begins just before this disruption: the outages in the morning, and the others at midnight. */
  readonly disruption?: Disruption;
  /** What happens before the night's backups. */
  readonly work: () => Promise<void> | void;
  /** The messages that follow from the work. */
  readonly messages: readonly string[];
}

const DAYS: readonly Day[] = [
  // The previous release reports a failure, and this version its end.
  { work: () => disconnect('north'), messages: [FAILED] },
  {
    async work() {
      await keys.run(['api', 'chunk-worker']);
      const reconnectedAt = site.clock.now();
      await reconnect('north');
      await awaitRepetition('north', reconnectedAt);
    },
    messages: [RECOVERED],
  },
  {
    async work() {
      await keys.run(['snapshot-worker', 'storage-writer', 'follower', 'store-keeper']);
      await addCluster('new');
      await removeCluster('old');
      await teamQueues.add();
      disconnect('south');
      // This replica has never reached that etcd.
      await keys.run(['api']);
    },
    messages: [FAILED],
  },
  {
    async work() {
      await keys.run(['api']);
      // The finding in the store expires meanwhile.
      await site.jump(2 * HOUR_MS, ['prod']);
      await site.awaitRound();
      const reconnectedAt = site.clock.now();
      await reconnect('south');
      await clusterFailures.start();
      await awaitRepetition('south', reconnectedAt);
    },
    messages: [RECOVERED],
  },
  {
    disruption: restart,
    async work() {
      await site.command(['keys', 'rotate', '--overlap', '3d']);
      await keys.issue();
      keys.deliver(['snapshot-worker', 'follower']);
    },
    messages: [ROTATING],
  },
  {
    disruption: failover,
    async work() {
      keys.deliver(['api', 'chunk-worker', 'store-keeper']);
      await addCluster('newer');
      await keys.run(SERVICES.toReversed());
    },
    messages: [ROTATED],
  },
  // The old key is retired during this day.
  {
    disruption: changeOfConfiguration,
    work: () => site.end('api', 'kill').then(() => keys.run(['api'])),
    messages: [],
  },
];

/** The scheduler's timer runs in real time. A change of a cluster wakes it. */
async function wakeScheduler(): Promise<void> {
  const labels = { environment: 'production', woken: `${site.clock.now()}` };
  await site.call('PATCH', '/v1/clusters/steady', { labels });
}

/** The worker sleeps in real time, so it would miss a job that a jump of the clock makes due. Writing BullMQ's marker key wakes it. */
async function wakeSnapshotWorker(): Promise<void> {
  const { client, prefix } = site.system.redis;
  await client.zadd(`${prefix}:${backupsQueue('main')}:marker`, 0, '0');
}

async function passMinute(): Promise<void> {
  await site.awaitRound();
  await site.jump(MINUTE_MS);
  await Promise.all([wakeScheduler(), wakeSnapshotWorker()]);
}

/**
 * Waits until the repetition of a failed backup has succeeded. The jump to midnight would otherwise start it while the
 * API's clock is still a day behind, so that its snapshot would seem to be dated in the future.
 */
async function awaitRepetition(name: string, sinceMs: number): Promise<void> {
  await site.until('the repetition of the backup', async () => {
    const { status } = await site.call<components['schemas']['Cluster']>('GET', `/v1/clusters/${name}`);
    if (Date.parse(status.newestProven!.time) >= sinceMs) return true;
    await passMinute();
    return false;
  });
}

async function passOutages(disruption: Disruption): Promise<void> {
  for (const { titles, begin, end } of OUTAGES) {
    const disrupt = await disruption('stop');
    const whileDisrupted = await begin(site);
    // The API does not finish its start while Redis is unavailable.
    const disrupted = disrupt().then(whileDisrupted);
    disrupted.catch(() => undefined);
    await messages.receive(titles.map((title) => formatTitle('critical', title)));
    await end(site, keys);
    await disrupted;
    await messages.receive(titles.map((title) => formatTitle('resolved', title)));
  }
}

async function passNight(disruption: Disruption | undefined): Promise<void> {
  const disrupt = await disruption?.('kill');
  const due = site.clock.now() - (site.clock.now() % DAY_MS) + DAY_MS;
  await site.jump(due - site.clock.now() - LEAD_MS, ['prod', ...clusterFailures.followed]);
  if (disrupt !== undefined) await clusterFailures.begin();
  await disrupt?.();
  await site.until('midnight', () => site.clock.now() > due + 1000);
  await wakeScheduler();
  if (disrupt !== undefined) await clusterFailures.endRestart(due);
  for (const name of clusters) await site.awaitJob(name, failing.has(name) ? 'failed' : 'committed', due);
  if (disrupt === undefined) return;
  await messages.receive(
    ClusterFailures.TITLES.map((title) => formatTitle('critical', title)),
    passMinute,
  );
  // Other channels report these clusters, so the heartbeat can still report that the services are dead.
  await site.until('a heartbeat', () => site.receivers.lastPingText.includes('another channel reports: 4.'));
  await clusterFailures.end();
  await messages.receive(
    ClusterFailures.TITLES.map((title) => formatTitle('resolved', title)),
    passMinute,
  );
  // No failure has cost a backup.
  for (const name of ClusterFailures.FAILING) await site.awaitJob(name, 'committed', due);
}

/** The store keeper's timer runs in real time too. Without these requests, maintenance could look three days late. */
async function runNightlyMaintenance(): Promise<void> {
  const route = '/v1/stores/main/maintenance';
  for (const task of ['prune', 'check'] as const) {
    await site.call('POST', `${route}/${task}`);
    await site.until(`the ${task}`, async () => {
      const status = await site.call<components['schemas']['Maintenance']>('GET', route);
      return status[task].state === 'idle';
    });
  }
}

await describeWith(Promise.all([requireEtcd(), requireRedis()]), 'an ordinary week of a fleet', () => {
  afterAll(async () => {
    await Promise.all([...links.values()].map((link) => link.close()));
    await teamQueues.close();
    await site.stop();
  });

  needs({ description: 'the full Git history', isMet: release !== undefined }).it(
    'notifies each channel of the real failures and of the key rotation, and of nothing else, and gives each team all its events',
    async () => {
      await site.start();
      site.configure((configuration) => (configuration.clusters = {}));
      keys = new ServiceKeys(site);
      await site.jump(DAY_MS - (site.clock.now() % DAY_MS) + 10 * MINUTE_MS);
      await keys.issue();
      await keys.run(SERVICES, release);
      for (const name of ['north', 'south'])
        links.set(name, await TcpProxy.start(Number(new URL(site.etcd.endpoints[0]!).port)));
      await addCluster('prod', { followSeconds: 5 });
      for (const name of ['steady', 'old', ...links.keys()]) {
        await addCluster(name);
        await site.call('POST', `/v1/clusters/${name}/backups`);
      }
      await site.awaitFollower();
      await site.until('the first backups', () => site.listObjects('snapshots').length >= clusters.size);

      const startedAt = performance.now();
      for (const [index, day] of DAYS.entries()) {
        if (day.disruption !== undefined) await passOutages(day.disruption);
        await day.work();
        await site.client.put('/k/0', `day ${index + 1}`);
        // Otherwise the order of these messages and of the night's would be open.
        if (day.disruption !== undefined) await messages.receive(day.messages);
        await passNight(day.disruption);
        await runNightlyMaintenance();
        if (day.disruption === undefined) await messages.receive(day.messages, passMinute);
        await site.awaitRound();
        await messages.receive([]);
        await teamQueues.expectAllEvents();
        const seconds = Math.round((performance.now() - startedAt) / 1000);
        process.stderr.write(`${index + 1} of ${DAYS.length} days have passed after ${seconds} s.\n`);
      }

      // The API takes each jump of the clock for an interruption, of which no channel is notified.
      expect((await site.listProblems()).filter(({ code }) => code !== 'api.interrupted')).toEqual([]);
      const { items } = await site.call<{ items: components['schemas']['Job'][] }>(
        'GET',
        '/v1/jobs?state=failed&limit=200',
      );
      expect(new Set(items.map(({ cluster }) => cluster))).toEqual(
        new Set(['north', 'south', ...ClusterFailures.FAILING]),
      );
      await site.command(['check', '--read-data']);
    },
    // The week takes less than 20 minutes on an idle machine.
    40 * MINUTE_MS,
  );
});
