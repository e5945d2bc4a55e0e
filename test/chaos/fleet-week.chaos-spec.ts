import { type components } from '@etcd-kloset/client';
import { type ServiceName } from '@etcd-kloset/platform';
import { describeWith, needs, requireEtcd, requireRedis, TcpProxy } from '@etcd-kloset/testing';
import { DAY_MS } from '@etcd-kloset/timing';
import { buildEarlierRelease, PREVIOUS_RELEASE } from '../compat/support/earlier-release.ts';
import { Installation, MINUTE_MS, WORKERS } from '../e2e/support/monitoring/installation.ts';
import { CHANNELS, formatTitle } from '../e2e/support/monitoring/receivers.ts';
import { ServiceKeys } from '../e2e/support/monitoring/service-keys.ts';

const release = await buildEarlierRelease(PREVIOUS_RELEASE);
const SERVICES: readonly ServiceName[] = ['api', ...WORKERS, 'follower', 'store-keeper'];
const [FAILED, RECOVERED] = [
  formatTitle('critical', 'Backup failed'),
  formatTitle('resolved', 'Backup failed'),
];
const [FAILED_WITH_REASON, RECOVERED_WITH_REASON] = [
  `${FAILED}: etcd does not answer`,
  `${RECOVERED}: etcd does not answer`,
];
const [ROTATING, ROTATED] = [
  formatTitle('warning', 'Old key still in use'),
  formatTitle('resolved', 'Old key still in use'),
];

const site = new Installation();
const clusters = new Set<string>();
/** The links of the clusters that fail during the week. */
const links = new Map<string, TcpProxy>();
const failing = new Set<string>();
let keys: ServiceKeys;

async function addCluster(name: string, settings: object = {}): Promise<void> {
  const link = links.get(name);
  await site.call('PUT', `/v1/clusters/${name}`, {
    store: 'main',
    endpoints: link === undefined ? site.etcd.endpoints : [`127.0.0.1:${link.port}`],
    onlyEndpoints: true,
    labels: { environment: 'production' },
    schedule: { cron: '0 0 * * *' },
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

/** What happens before each night's backups, and the messages that follow from it. */
const DAYS: readonly { readonly work: () => Promise<void> | void; readonly messages: readonly string[] }[] = [
  // Version 0.5.0 reports a failure, and the next version its end.
  { work: () => disconnect('north'), messages: [FAILED] },
  {
    async work() {
      await keys.run(['api', 'chunk-worker']);
      await reconnect('north');
    },
    messages: [RECOVERED],
  },
  {
    async work() {
      await keys.run(['snapshot-worker', 'storage-writer', 'follower', 'store-keeper']);
      await addCluster('new');
      await removeCluster('old');
      disconnect('south');
      // An API that has never reached this etcd leaves the report to the backup.
      await keys.run(['api']);
    },
    messages: [FAILED_WITH_REASON],
  },
  {
    async work() {
      await keys.run(['api']);
      await site.awaitRound();
      await reconnect('south');
    },
    messages: [RECOVERED_WITH_REASON],
  },
  {
    async work() {
      await site.command(['keys', 'rotate', '--overlap', '3d']);
      await keys.issue();
      keys.deliver(['snapshot-worker', 'follower']);
    },
    messages: [ROTATING],
  },
  {
    async work() {
      keys.deliver(['api', 'chunk-worker', 'store-keeper']);
      await addCluster('newer');
      await keys.run(SERVICES.toReversed());
    },
    messages: [ROTATED],
  },
  // The old key is retired during this day.
  { work: () => site.end('api', 'kill').then(() => keys.run(['api'])), messages: [] },
];

async function awaitNightlyBackups(): Promise<void> {
  await site.jump(DAY_MS - (site.clock.now() % DAY_MS), ['prod']);
  const due = site.clock.now() - (site.clock.now() % DAY_MS);
  // The scheduler's timer runs in real time. A change of a cluster wakes it.
  await site.call('PATCH', '/v1/clusters/steady', { labels: { environment: 'production', due: `${due}` } });
  for (const name of clusters)
    await site.until(`the backup of ${name}`, async () => {
      const { items } = await site.call<{ items: components['schemas']['Job'][] }>(
        'GET',
        `/v1/jobs?cluster=${name}`,
      );
      const state = failing.has(name) ? 'failed' : 'committed';
      return items.some((job) => Date.parse(job.requestedAt) >= due && job.state === state);
    });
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
    await site.stop();
  });

  needs({ description: 'the full Git history', isMet: release !== undefined }).it(
    'notifies each channel of the real failures and of the key rotation, and of nothing else',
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

      const expected: string[] = [];
      // PagerDuty gets no warnings.
      const listExpected = (channel: string): string[] =>
        expected.filter((title) => channel !== 'pager' || ![ROTATING, ROTATED].includes(title));
      for (const [index, { work, messages }] of DAYS.entries()) {
        await work();
        await site.client.put('/k/0', `day ${index + 1}`);
        await awaitNightlyBackups();
        await runNightlyMaintenance();
        expected.push(...messages);
        await site.until(`the messages of day ${index + 1}`, () =>
          CHANNELS.every((name) => site.receivers.listTitles(name).length >= listExpected(name).length),
        );
        await site.awaitRound();
        process.stderr.write(`${index + 1} of ${DAYS.length} days have passed.\n`);
        // The titles do not say which consequences made a problem severe enough for a message.
        for (const body of site.receivers.listBodies('events').slice(expected.length - messages.length))
          process.stderr.write(`${body}\n`);
        for (const name of CHANNELS)
          expect([index + 1, name, site.receivers.listTitles(name)]).toEqual([
            index + 1,
            name,
            listExpected(name),
          ]);
      }

      // The API takes each jump of the clock for an interruption, of which no channel is notified.
      expect((await site.listProblems()).filter(({ code }) => code !== 'api.interrupted')).toEqual([]);
      const { items } = await site.call<{ items: components['schemas']['Job'][] }>(
        'GET',
        '/v1/jobs?state=failed',
      );
      expect(items.map(({ cluster }) => cluster).sort()).toEqual(['north', 'south']);
      await site.command(['check', '--read-data']);
    },
    20 * MINUTE_MS,
  );
});
