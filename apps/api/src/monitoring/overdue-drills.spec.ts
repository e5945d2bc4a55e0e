import { buildConfigurationFromObject } from '@etcd-kloset/platform';
import { readDrillOverdueSamples } from './overdue-drills.ts';
import { type StoredCluster } from './register-gauges.ts';

const NOW = Date.parse('2026-03-10T00:00:00Z');
const DRILL_TIMES = { recent: '2026-03-04T00:00:00Z', old: '2026-03-02T00:00:00Z', never: undefined };

function overdue(main: object, other: object = {}): Record<string, number> {
  const config = buildConfigurationFromObject({
    stores: { main: { url: '/main', ...main }, other: { url: '/other', ...other } },
  });
  const clusters = Object.entries(DRILL_TIMES).map(
    ([name, time]) =>
      ({ name, store: 'main', stored: { newest: {}, lastDrill: time && { time } } }) as StoredCluster,
  );
  const states = readDrillOverdueSamples(config, clusters, NOW);
  return Object.fromEntries(states.map(({ labels, value }) => [labels.cluster, value]));
}

it('a drill is overdue after drillEvery, and for a cluster that never had one', () => {
  expect(overdue({ identityFile: '/id' })).toEqual({ recent: 0, old: 1, never: 1 });
  expect(overdue({ maintenance: { drillEvery: '30d' } })).toEqual({ recent: 0, old: 0, never: 1 });
});

it("no drill is overdue in a paused store, or where only other stores have an owner's key", () => {
  expect(overdue({ identityFile: '/id', maintenance: { paused: true } })).toEqual({});
  expect(overdue({}, { identityFile: '/id' })).toEqual({});
});
