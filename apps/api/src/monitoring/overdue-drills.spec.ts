import { type LastRuns } from '@etcd-kloset/jobs/internal';
import { buildConfigurationFromObject } from '@etcd-kloset/platform';
import { readDrillOverdueSamples } from './overdue-drills.ts';

const NOW = Date.parse('2026-03-10T00:00:00Z');
const drill = (cluster: string, at: string) =>
  [cluster, { cluster, at, snapshot: 's', passed: true }] as const;
const drills = new Map([drill('recent', '2026-03-04T00:00:00Z'), drill('old', '2026-03-02T00:00:00Z')]);
const runs = { readCached: () => Promise.resolve({ drills } as unknown as LastRuns) };

async function overdue(main: object, other: object = {}): Promise<Record<string, number>> {
  const config = buildConfigurationFromObject({
    stores: { main: { url: '/main', ...main }, other: { url: '/other', ...other } },
  });
  const clusters = ['recent', 'old', 'never'].map((name) => ({ name, store: 'main' }));
  const states = await readDrillOverdueSamples(config, clusters, runs, NOW);
  return Object.fromEntries(states.map(({ labels, value }) => [labels.cluster, value]));
}

it('a drill is overdue after drillEvery, and for a cluster that never had one', async () => {
  expect(await overdue({ identityFile: '/id' })).toEqual({ recent: 0, old: 1, never: 1 });
  expect(await overdue({ maintenance: { drillEvery: '30d' } })).toEqual({ recent: 0, old: 0, never: 1 });
});

it("no drill is overdue in a paused store, or where only other stores have an owner's key", async () => {
  expect(await overdue({ identityFile: '/id', maintenance: { paused: true } })).toEqual({});
  expect(await overdue({}, { identityFile: '/id' })).toEqual({});
});
