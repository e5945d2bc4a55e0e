import { MAX_REPLAY_MS, newBackdatedId, recordForgetting, recordUndoOfForgetting } from '@etcd-kloset/kloset';
import { lacksNearBase, readExpiredBases, withExpiredBases } from './expired-bases.ts';
import { at, IMPORTED, snapshot } from './spec-support/outlines.ts';
import { StoredCluster } from './spec-support/stored-cluster.ts';

const DAY = 86_400;

let prod: StoredCluster;
beforeEach(async () => {
  prod = await StoredCluster.create();
});

const toIds = (names: string): string[] => Array.from(names, (name) => prod.snapshots[name]!.id);
const forget = (names: string, cause: 'retention' | 'operator' = 'retention'): Promise<void> =>
  recordForgetting(prod.cluster, toIds(names), cause, prod.clock.now);
const list = async (...seconds: number[]): Promise<string> =>
  prod.shorten((await readExpiredBases(prod.cluster, seconds.map(at))).map(({ id }) => id).join(''));

describe('the forgotten snapshots on which a restore may fall back', () => {
  it('are among the last three up to each time', async () => {
    for (const [index, name] of ['A', 'B', 'C', 'D', 'E', 'F'].entries()) await prod.backUp(name, 10, index);
    await prod.backUp('Z', 10, 9, { id: newBackdatedId(at(0)) });
    expect(await list(3)).toBe('');
    await forget('ZABDE');
    expect([await list(3), await list(0, 0, 2.9), await list(-1)]).toEqual(['BD', 'AB', '']);
  });

  it("are those that retention forgot last, and never an operator's", async () => {
    for (const [index, name] of ['A', 'B', 'C'].entries()) await prod.backUp(name, 10, index);
    await forget('AB', 'operator');
    await recordUndoOfForgetting(prod.cluster, toIds('B'));
    await forget('B');
    expect(await list(9)).toBe('B');
  });

  it('are neither imported, nor possibly from another cluster, nor from a revoked key', async () => {
    await prod.backUp('B', 10, 1, { lastUnambiguousId: await prod.backUp('A', 10, 0, IMPORTED) });
    await prod.backUp('C', 10, 9000);
    prod.rotateKeys(10);
    await forget('ABC');
    expect(await list(9000)).toBe('');
  });

  it('are inserted by their ids, but never after the latest snapshot', () => {
    const inserted = withExpiredBases(
      [snapshot(2, 0), snapshot(4, 0)],
      [1, 3, 5].map((revision) => snapshot(revision, 0)),
    );
    expect(inserted.map(({ revision }) => revision)).toEqual([1, 2, 3, 4]);
  });
});

it('a base is near if the replay covers at most 25 hours', () => {
  expect([0, 1].map((ms) => lacksNearBase(snapshot(1, 0), new Date(+at(0) + MAX_REPLAY_MS + ms)))).toEqual([
    false,
    true,
  ]);
});

describe('a restore point with a forgotten snapshot before it', () => {
  /** The revisions 11 to 14 are written on the first day and the third, each just after the snapshot of that name. */
  beforeEach(async () => {
    for (const [index, second] of [0, 1000, 2 * DAY, 2 * DAY + 1000].entries()) {
      await prod.backUp('ABCD'[index]!, 10 + index, second);
      await prod.follow(10 + index, [second + 10]);
    }
    await prod.idle(14, 3 * DAY);
    await prod.backUp('E', 20, 4 * DAY);
  });

  const resolveBoth = async (revision: number, second: number): Promise<string[]> => [
    (await prod.resolve({ revision }))[0]!,
    (await prod.resolve({ second }))[0]!,
  ];

  it('uses a listed base if that is near, and otherwise the forgotten one', async () => {
    await forget('BCD');
    expect([await resolveBoth(12, 1500), await resolveBoth(14, 2 * DAY + 1500)]).toEqual([
      ['A 12', 'A 12'],
      ['D 14', 'D 14'],
    ]);
    expect((await prod.resolve({ second: 2 * DAY + 1500, name: 'A' }))[0]).toBe('A 14');
  });

  it('uses the forgotten one if no listed base leads to it, and is refused in a gap', async () => {
    await forget('ABCD');
    expect(await resolveBoth(14, 2 * DAY + 1500)).toEqual(['D 14', 'D 14']);
    expect((await prod.resolve({ second: 3.5 * DAY }))[0]).toBe('moment.no-times');
  });
});
