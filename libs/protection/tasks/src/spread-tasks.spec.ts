import { DAY_MS, HOUR_MS, MINUTE_MS } from '@etcd-kloset/timing';
import { findSpreadDueTimeMs } from './spread-tasks.ts';

const START_MS = Date.parse('2027-01-04T05:00:00Z');
const NAMES = Array.from({ length: 2400 }, (_, index) => `cluster-${index} prune`);

/** Returns the due times of a task that first ran at the start, and whose runs end `lateMs` after they are due. */
function listDueTimes(name: string, intervalMs: number, lateMs: number): number[] {
  const timesMs = [START_MS];
  while (timesMs.length < 6) timesMs.push(findSpreadDueTimeMs(name, timesMs.at(-1)! + lateMs, intervalMs));
  return timesMs;
}

it.each([10 * MINUTE_MS, DAY_MS, 7 * DAY_MS])(
  'a task with an interval of %d ms is due after at least half of it, and at most all of it',
  (intervalMs) => {
    const gapsMs = NAMES.flatMap((name) =>
      listDueTimes(name, intervalMs, 0).flatMap((timeMs, index, all) =>
        index === 0 ? [] : timeMs - all[index - 1]!,
      ),
    );
    expect(Math.min(...gapsMs)).toBeGreaterThanOrEqual(intervalMs / 2);
    expect(Math.max(...gapsMs)).toBeLessThanOrEqual(intervalMs);
  },
);

it('tasks that first ran together spread evenly over the day within two runs', () => {
  const namesByHour = Map.groupBy(NAMES, (name) =>
    Math.floor((listDueTimes(name, DAY_MS, 0)[2]! % DAY_MS) / HOUR_MS),
  );
  const counts = [...namesByHour.values()].map(({ length }) => length);
  expect(counts).toHaveLength(24);
  expect(Math.max(...counts)).toBeLessThan(140);
});

it.each([-20_000, HOUR_MS])('a task stays daily if its runs end %d ms after they are due', (lateMs) => {
  for (const name of NAMES.slice(0, 100)) {
    const [fourth, fifth] = listDueTimes(name, DAY_MS, lateMs).slice(-2);
    expect(fifth! - fourth!).toBeGreaterThanOrEqual(DAY_MS + Math.min(0, lateMs));
  }
});
