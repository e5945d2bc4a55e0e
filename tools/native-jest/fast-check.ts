/**
 * Replaces `fast-check` in tests. `npm test` uses a fixed seed, so a new failure always comes from a code
 * change. `npm run test:fuzz` uses random seeds and more runs (see `randomTimes` in jest.config.js).
 */
import * as fastCheck from 'fast-check';

export * from 'fast-check';

export const assert: typeof fastCheck.assert = (property, parameters = {}) => {
  const { randomTimes } = globalThis as { randomTimes?: number };
  const numRuns = (parameters.numRuns ?? 100) * (randomTimes ?? 1);
  return fastCheck.assert(property, {
    ...(randomTimes === undefined && { seed: 1 }),
    ...parameters,
    numRuns,
  });
};
