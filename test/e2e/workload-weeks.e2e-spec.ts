import { runSimulation } from '../simulation/run-simulation.ts';

it.each(['Kubernetes', 'Patroni', 'APISIX', 'Vault', 'Milvus'])(
  'a simulated week of %s raises no false alarm and never stops retention, and every injected loss is reported',
  async (name) => {
    expect((await runSimulation([name], 'simulate-weeks.ts')).trim().split('\n')).toEqual([
      `${name} without compaction: passed`,
      `${name} with compaction: passed`,
    ]);
  },
);
