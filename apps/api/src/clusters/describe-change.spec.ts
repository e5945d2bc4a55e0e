import { buildConfigurationFromObject, type ClusterDefinition } from '@etcd-kloset/platform';
import { describeDefinitionChange, findStateChange } from './describe-change.ts';

const before = buildConfigurationFromObject({
  stores: { main: { url: '/srv/backups', writerKeyFile: '/srv/writer.key' } },
  clusters: {
    prod: { store: 'main', endpoints: ['a:2379'], rpo: '2h', schedule: { cron: '0 * * * *' } },
  },
}).clusters['prod']!;
const schedule = before.schedule!;

it.each<[Partial<ClusterDefinition>, string, string | undefined]>([
  [{ suspended: true }, 'suspended the cluster', 'suspended'],
  [{ schedule: { ...schedule, paused: true } }, 'paused the schedule', 'schedule-paused'],
  [
    { labels: { team: 'qa', env: 'test' } },
    'changed the labels from none to "team=qa", "env=test"',
    undefined,
  ],
  [
    { schedule: { ...schedule, timeZone: 'Asia/Tokyo' }, onlyEndpoints: true },
    'changed the only endpoints from off to on; the schedule time zone from "UTC" to "Asia/Tokyo"',
    undefined,
  ],
  [
    { suspended: true, objectiveSeconds: undefined },
    'suspended the cluster, and changed the RPO from 2h to none',
    'suspended',
  ],
])('the audit trail describes the change %j in words', (change, text, stateChange) => {
  const after = { ...before, ...change };
  expect([describeDefinitionChange(before, after), findStateChange(before, after)]).toEqual([
    text,
    stateChange,
  ]);
});

it('tells a resumed cluster from a resumed schedule', () => {
  expect(findStateChange({ ...before, suspended: true }, before)).toBe('resumed');
  expect(findStateChange({ ...before, schedule: { ...schedule, paused: true } }, before)).toBe(
    'schedule-resumed',
  );
});
