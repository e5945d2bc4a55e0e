import { runSimulation } from '../simulation/run-simulation.ts';

it('a simulated week raises no false alarm and never stops retention, and every injected loss is reported', async () => {
  const workloads = ['Kubernetes', 'Patroni', 'APISIX', 'Vault', 'Milvus'];
  expect((await runSimulation(workloads, 'simulate-weeks.ts')).trim().split('\n')).toEqual(
    workloads.flatMap((name) => [`${name} without compaction: passed`, `${name} with compaction: passed`]),
  );
}, 300_000);
