import { searchForLoss } from './testing/deletion-model.ts';
import { ALL_SAFEGUARDS, type Scenario } from './testing/deletion-model-state.ts';

/** Each of these can be searched exhaustively in a second. The chaos test covers larger combinations. */
const SCENARIOS: readonly Scenario[] = [
  { prunes: 1, copy: true },
  { prunes: 1, undo: true, forget: true },
  { prunes: 1, pin: true, forget: true },
  { prunes: 1, copy: true, forget: true, backups: 1 },
  { prunes: 2, copy: true },
  { prunes: 1, full: true, copy: true },
  { prunes: 1, full: true, undo: true, forget: true },
  { prunes: 1, full: true, pin: true, forget: true },
  { prunes: 1, full: true, forget: true, backups: 1 },
];

describe('the deletion protocol', () => {
  it.each(SCENARIOS)('loses nothing in any order of steps: %j', (cast) => {
    const { loss, states } = searchForLoss(ALL_SAFEGUARDS, cast);
    expect(loss).toBeUndefined();
    expect(states).toBeGreaterThan(500);
  });

  const FOR_FULL_STORES = ['recordFlag', 'dataFlag', 'newFlagCounts', 'settledParent', 'noOldList'];
  it.each(Object.keys(ALL_SAFEGUARDS))('loses data without its %s safeguard', (part) => {
    const scenarios = SCENARIOS.filter(({ full = false }) => full === FOR_FULL_STORES.includes(part));
    expect(
      scenarios.some((cast) => searchForLoss({ ...ALL_SAFEGUARDS, [part]: false }, cast).loss !== undefined),
    ).toBe(true);
  });
});
