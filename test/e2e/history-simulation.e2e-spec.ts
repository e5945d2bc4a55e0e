import { isExtendedRun } from '@etcd-kloset/testing';
import { runSimulation } from '../simulation/run-simulation.ts';

describe('the simulation of histories', () => {
  it.each([
    { kind: 'the first histories', seed: 1, count: 30, options: [] },
    { kind: 'histories with short intervals', seed: 5_000_000, count: 20, options: [] },
    {
      kind: 'histories without locks, where a prune can delete at once',
      seed: 4_999_995,
      count: 10,
      options: ['--unlocked'],
    },
  ])('finds no fault in $kind', async ({ seed, count, options }) => {
    // history-regressions.e2e-spec.ts runs the same events and the same oracle on a hundred shorter histories.
    const histories = isExtendedRun() ? count : count / 5;
    expect(
      await runSimulation([
        '--seed',
        String(seed),
        '--histories',
        String(histories),
        '--shrink',
        '1',
        ...options,
      ]),
    ).toMatch(new RegExp(`^${histories} histories, 0 failed`, 'm'));
  });

  it('repeats a history exactly from its seed, whatever ran before it', async () => {
    const readLastLog = async (seed: number, histories: number): Promise<string | undefined> => {
      const output = await runSimulation(['--seed', String(seed), '--histories', String(histories), '--log']);
      // OpenSSL encrypts with its own random numbers, so the digests of objects differ.
      return /^seed 3\n(.*)\n\d+ histories/ms.exec(output.replaceAll(/[0-9a-f]{64}/g, 'DIGEST'))?.[1];
    };
    const alone = await readLastLog(3, 1);
    expect(alone).toContain('stored segment');
    expect(await readLastLog(2, 2)).toBe(alone);
  });
});
