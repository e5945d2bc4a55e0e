import { rename } from 'node:fs/promises';
import { itemsOf } from '@etcd-kloset/client';
import { describeWith, requireEtcd, requireRedis } from '@etcd-kloset/testing';
import { Installation, MINUTE_MS, WORKERS } from '../e2e/support/monitoring/installation.ts';
import { CHANNELS, formatTitle } from '../e2e/support/monitoring/receivers.ts';
import { runStep } from '../e2e/support/monitoring/run-step.ts';
import { clientOf } from '../e2e/support/services/api-calls.ts';

const NAMES = Array.from({ length: 300 }, (_, index) => `cluster-${index}`);
const RPO_MINUTES = 30;
const STEP_MINUTES = 4.5;
const TIMEOUT_MS = 20 * MINUTE_MS;

interface Outage {
  readonly title: string;
  readonly begin: (site: Installation) => Promise<unknown>;
  readonly end: (site: Installation) => Promise<unknown>;
}

const OUTAGES: readonly Outage[] = [
  {
    title: 'Store unavailable',
    begin: ({ store }) => rename(store.folder, `${store.folder}-away`),
    end: ({ store }) => rename(`${store.folder}-away`, store.folder),
  },
  {
    title: 'Redis is unavailable',
    begin: ({ system }) => system.redisServer.kill(),
    end: ({ system }) => system.redisServer.restart(),
  },
];

/** Starts the services with clusters that are all due every 20 minutes, and waits for their first backups. */
async function startFleet(site: Installation): Promise<void> {
  await site.start();
  const settings = { schedule: { cron: '*/20 * * * *' }, rpo: `${RPO_MINUTES}m` };
  site.configure((configuration) => {
    const cluster = { ...configuration.clusters['prod']!, ...settings };
    configuration.clusters = Object.fromEntries(NAMES.map((name) => [name, structuredClone(cluster)]));
  });
  await site.jump(21 * MINUTE_MS - (site.clock.now() % (20 * MINUTE_MS)));
  await site.run(['api', ...WORKERS]);
  for (const name of NAMES) await site.call('POST', `/v1/clusters/${name}/backups`);
  const isBackedUp = (): boolean => site.listObjects('snapshots').length >= NAMES.length;
  await site.until('the first backups', isBackedUp, (TIMEOUT_MS * 3) / 4);
  // If the store failed before the API had read a first backup, that backup would count as missing instead of too old.
  await site.until('the API knows every backup', async () => {
    const clusters = itemsOf((cursor) =>
      clientOf(site.system).GET('/v1/clusters', { params: { query: { limit: 200, cursor } } }),
    );
    for await (const { status } of clusters) if (status.newestProven === undefined) return false;
    return true;
  });
  await site.awaitRound();
}

/** Lets time pass until every cluster has missed its RPO. */
async function outlastRpo(site: Installation): Promise<void> {
  const { receivers } = site;
  for (let minutes = 0; minutes <= RPO_MINUTES; minutes += STEP_MINUTES) {
    await site.jump(STEP_MINUTES * MINUTE_MS);
    // The heartbeat shows that the API has had a round, also without Redis.
    const { length } = receivers.pings;
    await site.until('the next heartbeat', () => receivers.pings.length > length);
    expect(receivers.pings.at(-1)).toBe('fail');
  }
  const [outage, ...consequences] = await site.listProblems();
  expect(outage!.clusters).toHaveLength(NAMES.length);
  expect(consequences.filter(({ causedBy }) => causedBy !== outage!.id)).toEqual([]);
  expect(consequences.filter(({ code }) => code === 'backup.too-old')).toHaveLength(NAMES.length);
}

await describeWith(Promise.all([requireEtcd(), requireRedis()]), '300 clusters', () => {
  const site = new Installation();
  beforeAll(() => runStep('The first backups', () => startFleet(site)), TIMEOUT_MS);
  afterAll(() => site.stop());

  it.each(OUTAGES.map((outage, index) => ({ ...outage, earlier: OUTAGES.slice(0, index) })))(
    'give each channel one incident and one resolution for an outage that outlasts the RPO: $title',
    async (outage) => {
      const { title, begin, end, earlier } = outage;
      const { receivers } = site;
      const expected = [...earlier, outage].flatMap((each) => [
        formatTitle('critical', each.title),
        formatTitle('resolved', each.title),
      ]);
      const awaitMessages = (count: number, timeoutMs?: number): Promise<void> =>
        site.until(
          `message ${count} reaches every channel`,
          () => CHANNELS.every((name) => receivers.listTitles(name).length >= count),
          timeoutMs,
        );
      const snapshots = site.listObjects('snapshots').length;
      await runStep(`${title}, the outage`, async () => {
        await begin(site);
        try {
          await awaitMessages(expected.length - 1);
          expect(receivers.listBodies('slack').at(-1)).toContain('300 clusters');
          await outlastRpo(site);
        } finally {
          await end(site);
        }
      });
      await runStep(`${title}, catching up`, async () => {
        await awaitMessages(expected.length, (TIMEOUT_MS * 3) / 4);
        await site.awaitRound();
        for (const name of CHANNELS) expect([name, receivers.listTitles(name)]).toEqual([name, expected]);
        expect(site.listObjects('snapshots').length).toBeGreaterThanOrEqual(snapshots + NAMES.length);
        expect(receivers.pings.at(-1)).toBe('success');
      });
    },
    TIMEOUT_MS,
  );
});
