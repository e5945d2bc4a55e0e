import { type ThawPlan } from '@etcd-kloset/restore';
import { assessColdStorage } from './cold-storage.ts';

const HOUR_MS = 3_600_000;

/** The plan for one chunk in cold storage. */
function planFor(state: 'frozen' | 'thawing' | 'thawed', until?: Date): ThawPlan {
  const count = (kind: string) => ({ objects: Number(kind === state), bytes: 0 });
  return {
    url: 's3://backups',
    made: new Date(),
    hot: count('hot'),
    hotClasses: new Map(),
    frozen: count('frozen'),
    thawing: count('thawing'),
    thawed: { ...count('thawed'), until },
    cold: [{ name: 'chunk', size: 0, storageClass: 'GLACIER', state, until }],
    absent: [],
  };
}

describe('cold storage', () => {
  it.each(['frozen', 'thawing'] as const)('blocks a restore while a chunk is %s', (state) => {
    expect(assessColdStorage(planFor(state)).isBlocked).toBe(true);
  });

  it('allows a restore from retrieved copies, and warns only if they expire soon', () => {
    const assess = (hours: number) =>
      assessColdStorage(planFor('thawed', new Date(Date.now() + hours * HOUR_MS)));
    expect(assess(48)).toEqual({ isBlocked: false, warnings: [] });
    expect(assess(1)).toEqual({ isBlocked: false, warnings: [expect.stringContaining('expire soon')] });
  });
});
