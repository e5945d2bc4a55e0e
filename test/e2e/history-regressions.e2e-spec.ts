import { generateHistory, type HistoryEvent } from '../simulation/events.ts';
import { addOperatorEvents } from '../simulation/operator-events.ts';
import { readRegressions } from '../simulation/regressions.ts';
import { runSimulation } from '../simulation/run-simulation.ts';
import { Random } from '../simulation/runtime/random.ts';

it('the stored histories have only events and fields that the simulation knows', () => {
  const describeShape = (event: HistoryEvent): string =>
    `${event.type}: ${Object.keys(event).sort().join(', ')}`;
  const generatedEvents = Array.from({ length: 50 }, (_, seed) => {
    const events = generateHistory(seed, 100);
    return [...events, ...addOperatorEvents(new Random(seed), events)];
  });
  const knownShapes = new Set(generatedEvents.flat().map(describeShape));
  expect(
    readRegressions().flatMap(({ seed, events }) =>
      events
        .map(describeShape)
        .filter((shape) => !knownShapes.has(shape))
        .map((shape) => `${seed}.json has ${shape}`),
    ),
  ).toEqual([]);
});

it('the simulation passes every stored history that once failed', async () => {
  const count = readRegressions().length;
  expect(count).toBeGreaterThan(100);
  expect(await runSimulation(['--regressions'])).toMatch(new RegExp(`^${count} histories, 0 failed`, 'm'));
}, 1_100_000);
