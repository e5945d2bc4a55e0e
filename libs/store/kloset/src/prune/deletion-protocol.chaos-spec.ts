import { searchForLoss } from './testing/deletion-model.ts';
import { ALL_SAFEGUARDS, type Scenario } from './testing/deletion-model-state.ts';

const HOUR_MS = 3_600_000;

/** The largest sets of actors that can be searched exhaustively. They cover both object reuse and markers. */
const SCENARIOS: readonly Scenario[] = [
  { prunes: 2, copy: true, forget: true, backups: 1 },
  { prunes: 2, forget: true, undo: true, pin: true },
  { prunes: 1, copy: true, forget: true, backups: 2 },
  { prunes: 1, copy: true, forget: true, undo: true, pin: true, backups: 1 },
];

describe('the deletion protocol', () => {
  it.each(SCENARIOS)(
    'loses nothing in any order of steps, with many actors: %j',
    (cast) => {
      const { loss, states } = searchForLoss(ALL_SAFEGUARDS, cast);
      expect(loss).toBeUndefined();
      expect(states).toBeGreaterThan(1_000_000);
    },
    HOUR_MS,
  );
});
