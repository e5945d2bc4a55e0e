import { extendedCases } from '@etcd-kloset/testing';
import { runSimulation } from '../simulation/run-simulation.ts';

it.each([
  'Kubernetes with compaction',
  'Vault without compaction',
  // deletion-verdicts.spec.ts in libs/engine/change-log tests the routine deletions of each application.
  ...extendedCases([
    'Kubernetes without compaction',
    'Vault with compaction',
    ...['Patroni', 'APISIX', 'Milvus'].flatMap((name) => [
      `${name} with compaction`,
      `${name} without compaction`,
    ]),
  ]),
])(
  'a simulated week of %s raises no false alarm and never stops retention, and every injected loss is reported',
  async (week) => {
    expect(await runSimulation([week], 'simulate-weeks.ts')).toBe(`${week}: passed\n`);
  },
);
