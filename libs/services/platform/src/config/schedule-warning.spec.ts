import { formatDuration } from '@etcd-kloset/timing';
import { type ClusterDefinition } from './cluster-definition.ts';
import { findScheduleMissesRpoWarning, listScheduleWarnings } from './schedule-warning.ts';

it.each([
  ['*/15 * * * 1-5', 48 * 60 + 15],
  ['* 8-17 * * *', 14 * 60 + 1],
  ['*/5 * * * *', 5],
])('the longest interval of the schedule %s is %d minutes, whenever it is computed', (cron, minutes) => {
  const schedule = { cron, timeZone: 'Europe/Berlin' } as ClusterDefinition['schedule'];
  for (const now of ['2026-06-01T07:00:00Z', '2026-06-05T15:30:00Z', '2026-06-06T01:00:00Z'])
    expect(findScheduleMissesRpoWarning({ schedule, objectiveSeconds: 60 }, new Date(now))).toContain(
      `up to ${formatDuration(minutes * 60_000)} between`,
    );
});

it.each([
  ['* */5 * * *', [expect.stringContaining('give a minute: "0 */5 * * *"') as string]],
  ['* 3 * * 0', [expect.stringContaining('60 backups') as string]],
  ['* * * * *', []],
  ['0 */5 * * *', []],
])('the schedule %s gets a warning only if it selects hours but no minute', (cron, warnings) => {
  const schedule = { cron, timeZone: 'UTC' } as ClusterDefinition['schedule'];
  expect(listScheduleWarnings({ schedule })).toEqual(warnings);
});
