import { runSimulation } from '../simulation/run-simulation.ts';

describe('the simulation of histories', () => {
  it('finds no fault in the first 30 histories', async () => {
    expect(await runSimulation(['--seed', '1', '--histories', '30', '--shrink', '1'])).toMatch(
      /^30 histories, 0 failed/m,
    );
  });

  it('finds no fault in 20 histories with short intervals', async () => {
    expect(await runSimulation(['--seed', '5000000', '--histories', '20', '--shrink', '1'])).toMatch(
      /^20 histories, 0 failed/m,
    );
  });

  it('finds no fault in 10 histories without locks, where a prune can delete at once', async () => {
    expect(
      await runSimulation(['--seed', '4999995', '--histories', '10', '--shrink', '1', '--unlocked']),
    ).toMatch(/^10 histories, 0 failed/m);
  });

  it("mixes no histories if a paused follower's undone segments share a row with a later snapshot", async () => {
    expect(await runSimulation(['--seed', '1748111998', '--histories', '1', '--shrink', '0'])).toMatch(
      /^1 histories, 0 failed/m,
    );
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
