import { setImmediate as nextTurn } from 'node:timers/promises';
import { mock } from 'node:test';
import { API_REPORTER } from '@etcd-kloset/health';
import { type RegisteredCluster } from '@etcd-kloset/platform';
import { EtcdProbesService } from './etcd-probes.service.ts';

/** Runs the notifier's rounds for 20 minutes. The last cluster has a stored finding. @returns the tested clusters of each round */
async function runRounds(clusterCount: number): Promise<string[][]> {
  const clusters = Array.from({ length: clusterCount }, (_, index) => ({
    name: `c${index}`,
    store: 'main',
    endpoints: ['127.0.0.1:1'],
    schedule: { paused: false },
  })) as unknown as RegisteredCluster[];
  const rounds: string[][] = [];
  const getReading = ({ name }: RegisteredCluster): object => {
    const hasFinding = name === clusters.at(-1)!.name && rounds[0]?.includes(name) !== true;
    return {
      reading: {
        stored: { newest: {}, readiness: { obstacles: hasFinding ? [{ host: API_REPORTER }] : [] } },
      },
    };
  };
  // A test begins with the definition, and ends at once without one.
  const registry = { getFromStore: (name: string) => Promise.resolve(void rounds.at(-1)!.push(name)) };
  const probes = Object.assign(new EtcdProbesService(), {
    boot: { registry, log: { debug: () => undefined } } as never,
    readings: { get: getReading } as never,
  }) as unknown as EtcdProbesService;
  while (rounds.length < 120) {
    rounds.push([]);
    probes.startDueProbes(
      clusters,
      { isReported: () => false, onFinding: () => undefined },
      new AbortController().signal,
    );
    await nextTurn();
    mock.timers.tick(10_000);
  }
  return rounds;
}

describe('the tests of etcd', () => {
  beforeEach(() => mock.timers.enable({ apis: ['Date'], now: Date.now() }));
  afterEach(() => mock.timers.reset());

  it('reach each cluster of a small fleet about once a minute', async () => {
    expect((await runRounds(3)).flat().filter((name) => name === 'c0')).toHaveLength(24);
  });

  it('reach each cluster of a large fleet at a steady pace, and one with a stored finding first', async () => {
    const rounds = await runRounds(3000);
    expect(rounds[0]).toEqual(['c0', 'c2999']);
    expect(Math.max(...rounds.map(({ length }) => length))).toBeLessThanOrEqual(101);
    expect(new Set(rounds.flat()).size).toBe(3000);
  });
});
