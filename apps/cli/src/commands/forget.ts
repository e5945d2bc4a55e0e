import { cacheOptions, clusterOption, keyOptions, outputOptions, storeOption } from '../options/groups.ts';
import { agreement, flag, list, value } from '../options/option.ts';
import { duration, futureTime, keepCount, label, timeout } from '../options/values.ts';
import { defineCommand } from './command.ts';

const common = { ...cacheOptions, ...keyOptions, ...outputOptions } as const;

const keep = (what: string) => value('N', `keep the last one of each of the last N ${what}`, keepCount);

const followedOption = {
  keepFollowed: value(
    'TIME',
    'for how long `prune` keeps what was followed; 0 removes all (default: 7d)',
    (text) => (text === '0' ? 0 : duration(text)),
  ),
} as const;

export const forgetOptions = {
  ...storeOption,
  ...clusterOption,
  label: list('KEY=VALUE', 'look at snapshots with this label only', label),
  keepLast: value('N', 'keep the last N snapshots; -1 keeps all, here and below', keepCount),
  keepHourly: keep('hours that have snapshots'),
  keepDaily: keep('days'),
  keepWeekly: keep('weeks'),
  keepMonthly: keep('months'),
  keepYearly: keep('years'),
  keepWithin: value('TIME', 'keep all that were taken so long before the newest, such as 2y5m7d3h'),
  timeZone: value('ZONE', 'where days begin, such as Europe/Berlin (default: UTC)'),
  every: value('TIME', 'how far apart backups are made (default: as they were before)', timeout),
  dryRun: flag('only show what would be forgotten, and why the others stay', { letter: 'n' }),
  prune: flag('go on with `prune`'),
  ...followedOption,
  undo: flag('take back that the snapshots named were forgotten'),
  accept: flag('go on where forgetting was stopped: somebody has looked at what seemed wrong', {
    onlyTyped: true,
  }),
  ...common,
} as const;

export const forget = defineCommand({
  name: 'forget',
  about: 'choose which snapshots are to go, by rules or by id',
  details: `It shows for each snapshot why it stays or goes. What is forgotten is left out of lists; it can be taken back with --undo until
the next \`prune\`. The newest snapshot of a cluster always stays, so do the newest proven one and what is pinned. When a cluster has lost
most of its keys, or more snapshots come than are scheduled, nothing of it is forgotten, and the exit code is 1. Needs the keeper's key.`,
  arguments: [
    {
      name: '[SNAPSHOT...]',
      about: 'snapshots to forget, by id; without any, rules are needed',
      completes: 'nothing',
    },
  ],
  options: forgetOptions,
  examples: [
    {
      what: 'what a month of hourly backups would become',
      line: 'forget --store /srv/backups/etcd --key-file keeper.key --keep-hourly 48 --keep-daily 14 --keep-monthly 12 --dry-run',
    },
    {
      what: 'once a day',
      line: 'forget --store /srv/backups/etcd --key-file keeper.key --keep-hourly 48 --keep-daily 14 --keep-monthly 12 --prune',
    },
  ],
  load: async () => (await import('../actions/forget.ts')).forget,
});

export const pruneOptions = {
  ...storeOption,
  ...clusterOption,
  ...followedOption,
  dryRun: flag('only show what would be removed', { letter: 'n' }),
  ...common,
} as const;

export const prune = defineCommand({
  name: 'prune',
  about: 'remove forgotten snapshots, and what no snapshot needs any more',
  details: `It may run at any time, beside backups, copies and other prunes. First the records of forgotten snapshots go. Their data follows
when nobody has needed it for 48 hours: run \`prune\` regularly. What was followed goes when no moment of the last week needs it, and when no snapshot leads to it. Exit code 1 when something in the store keeps it from removing more. Needs
the keeper's key.`,
  arguments: [],
  options: pruneOptions,
  examples: [{ what: 'once a day', line: 'prune --store /srv/backups/etcd --key-file keeper.key' }],
  load: async () => (await import('../actions/forget.ts')).prune,
});

export const pinOptions = {
  ...storeOption,
  ...clusterOption,
  until: value('TIME', 'keep it until then, such as 2028-01-31 (default: for ever)', futureTime),
  undo: agreement('leave a pinned snapshot to the rules of `forget` again'),
  ...common,
} as const;

export const pin = defineCommand({
  name: 'pin',
  about: 'keep a snapshot, whatever the rules of `forget` say',
  arguments: [{ name: 'SNAPSHOT', about: '`latest`, an id, or the beginning of one', completes: ['latest'] }],
  options: pinOptions,
  examples: [
    {
      what: 'the state before an upgrade',
      line: 'pin latest --store /srv/backups/etcd --cluster prod --key-file keeper.key --until 2028-01-31',
    },
    {
      what: 'when it may go',
      line: 'pin 20260601t02 --undo --store /srv/backups/etcd --key-file keeper.key',
    },
  ],
  load: async () => (await import('../actions/forget.ts')).pin,
});

export const unpinOptions = { ...storeOption, ...clusterOption, ...common } as const;

export const unpin = defineCommand({
  name: 'unpin',
  about: 'leave a pinned snapshot to the rules of `forget` again',
  arguments: [{ name: 'SNAPSHOT', about: 'an id, or the beginning of one', completes: 'nothing' }],
  options: unpinOptions,
  examples: [
    { what: 'by its id', line: 'unpin 20260601t02 --store /srv/backups/etcd --key-file keeper.key' },
  ],
  load: async () => (await import('../actions/forget.ts')).unpin,
});
