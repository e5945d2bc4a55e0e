/* A property of `revert` in a cluster in which several teams work at random. ETCD_KLOSET_SEED repeats a run. */
import { isDeepStrictEqual } from 'node:util';
import { findCommands } from '@etcd-kloset/cli/testing';
import { type BurstDocument } from '@etcd-kloset/revert';
import { describeWith } from '@etcd-kloset/testing';
import * as fc from 'fast-check';
import { type ClusterState, requireRevertTools, RevertBed } from './support/revert-bed.ts';
import { ACTIONS, createTeams, type Team } from './support/revert-teams.ts';

const SEED = Number(process.env['ETCD_KLOSET_SEED'] ?? 1);
const ROUNDS = Number(process.env['ETCD_KLOSET_ROUNDS'] ?? 15);
const TEAM_COUNT = 5;

/** How the round gets into the backup: through the follower, at once or late, through a snapshot, or only in part. */
const LAGS = ['none', 'late', 'snapshot', 'half'] as const;

const rounds = await fc.sample(
  fc.record({
    actions: fc.array(fc.noBias(fc.constantFrom(...ACTIONS)), {
      minLength: TEAM_COUNT,
      maxLength: TEAM_COUNT,
    }),
    victim: fc.noBias(fc.nat(TEAM_COUNT - 1)),
    lag: fc.noBias(fc.constantFrom(...LAGS)),
  }),
  { seed: SEED, numRuns: ROUNDS },
);

await describeWith(requireRevertTools(), `revert among several teams, with the seed ${SEED},`, (tools) => {
  let bed: RevertBed;
  let teams: Team[];
  /** The state at the start of each round so far. */
  const starts: { revision: number; state: ClusterState }[] = [];

  beforeAll(async () => {
    bed = await RevertBed.start(tools);
    teams = await createTeams(bed);
    await bed.startBackups();
  });
  afterAll(() => bed.stop());

  it.each(
    rounds.map(
      (round, index) => [index, round.actions[round.victim]!, round.victim, round.lag, round] as const,
    ),
  )(
    'reverses in round %i the action %s of team %i, with the lag %s, and nothing else',
    async (index, _action, _victim, lag, { actions, victim }) => {
      const team = teams[victim]!;
      const start = { revision: await bed.readRevision(), state: await bed.readState() };
      starts.push(start);
      const [[firstStep, ...laterSteps], ...others] = [team, ...teams.filter((each) => each !== team)].map(
        (each) => each.planAction(actions[teams.indexOf(each)]!, index + 1, start.state),
      ) as [ReturnType<Team['planAction']>, ...ReturnType<Team['planAction']>[]];
      const runSteps = async (steps: readonly (() => Promise<unknown>)[]): Promise<void> => {
        for (const step of steps) await step();
      };
      await bed.waitUntilStored();
      if (lag === 'late' || lag === 'snapshot') bed.signalFollower('SIGSTOP');
      const pauseFollower = async (): Promise<void> => {
        await bed.waitUntilStored();
        bed.signalFollower('SIGSTOP');
      };
      await Promise.all(
        [[firstStep!, ...(lag === 'half' ? [pauseFollower] : []), ...laterSteps], ...others].map(runSteps),
      );
      if (lag === 'late') bed.signalFollower('SIGCONT');
      if (lag === 'snapshot') await bed.backUp();
      else if (lag !== 'half') await bed.waitUntilStored();

      try {
        const { bursts } = JSON.parse((await bed.run('revert', '--json')).stdout) as {
          bursts: BurstDocument[];
        };
        const entry = bursts.findLast(({ scope }) => scope === team.scope)!;
        expect(entry.to).toBeGreaterThan(start.revision);
        // Two actions of one team that follow each other closely, and write different objects, are one entry.
        const { state: earlier } = starts.findLast(({ revision }) => revision <= entry.from)!;
        const damaged = await bed.readState();
        const result = await bed.run(...findCommands(entry.command)[0]!.words, '--yes', '--json');
        await bed.waitForGarbageCollector();
        const state = await bed.readState();

        const listDifferences = (expected: ClusterState, isOwn: boolean): string[] =>
          Object.keys({ ...state, ...expected }).filter(
            (name) => team.owns(name) === isOwn && !isDeepStrictEqual(state[name], expected[name]),
          );
        expect(listDifferences(damaged, false)).toEqual([]);
        const { remaining } = JSON.parse(result.stdout) as { remaining: { object: string }[] };
        expect(remaining.map(({ object }) => object).sort()).toEqual(listDifferences(earlier, true).sort());
        expect(result.code).toBe(remaining.length === 0 ? 0 : 5);
        // Only a missing part of the action, or an object that had a predecessor, may stop the printed command.
        const hasExcuse = (name: string): boolean =>
          lag === 'half' || (!(name in earlier) && starts.some((each) => name in each.state));
        expect(remaining.length === 0 || remaining.some(({ object }) => hasExcuse(object))).toBe(true);
      } finally {
        bed.signalFollower('SIGCONT');
      }
    },
  );
});
