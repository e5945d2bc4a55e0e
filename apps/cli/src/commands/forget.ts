import {
  cacheOptions,
  clusterOption,
  keyOptions,
  outputOptions,
  routineDeletionOptions,
  storeOption,
} from '../options/shared-options.ts';
import { confirmationFlag, flagOption, listOption, valueOption } from '../options/option.ts';
import {
  futureTime,
  parseDurationOrZero,
  parseKeepCount,
  parseLabel,
  parseTimeout,
} from '../options/value-parsers.ts';
import { defineCommand } from './command.ts';
import { keepPeriodOptions } from '../options/policy-options.ts';

const sharedOptions = {
  ...cacheOptions,
  ...keyOptions,
  ...outputOptions,
} as const;

const yesOption = {
  yes: confirmationFlag('overrule the stored policy of --cluster without asking'),
} as const;

const keepChangeLogOption = {
  keepChangeLog: valueOption(
    'TIME',
    'how long `prune` keeps the change log for point-in-time recovery; 0 deletes all of it (default: the stored policy, or 7d)',
    parseDurationOrZero,
  ),
} as const;

export const keepOptions = {
  keepLast: valueOption(
    'N',
    'keep the last N snapshots; -1 means unlimited, in all --keep options that take N',
    parseKeepCount,
  ),
  ...keepPeriodOptions,
  keepWithin: valueOption(
    'TIME',
    'keep all snapshots from this period, counted back from the newest snapshot, such as 2y5m7d3h',
  ),
  timeZone: valueOption(
    'ZONE',
    'time zone for hours, days, weeks, months and years, such as Europe/Berlin (default: UTC)',
  ),
} as const;

const backupIntervalOption = {
  backupInterval: valueOption(
    'TIME',
    'the time between scheduled backups; further snapshots in that time displace no older ones (default: the stored policy)',
    parseTimeout,
  ),
} as const;

/** The options that override what the stored policy keeps. */
export const retentionOptions = {
  ...keepOptions,
  ...backupIntervalOption,
  ...routineDeletionOptions,
  ...keepChangeLogOption,
} as const;

export const forgetOptions = {
  ...storeOption,
  ...clusterOption,
  label: listOption('KEY=VALUE', 'only consider snapshots with this label', parseLabel),
  ...keepOptions,
  ...backupIntervalOption,
  ...routineDeletionOptions,
  dryRun: flagOption('only show what would be forgotten, and why the other snapshots are kept', {
    letter: 'n',
  }),
  prune: flagOption('run `prune` afterwards'),
  ...keepChangeLogOption,
  undo: flagOption(
    'list the given snapshots again, or without ids those of --cluster that were forgotten against its policy',
  ),
  ...yesOption,
  ...sharedOptions,
} as const;

export const forget = defineCommand({
  name: 'forget',
  about: 'mark snapshots for deletion, by retention rules or by id',
  details: `Shows for each snapshot why it is kept or forgotten. Forgotten snapshots are hidden from
listings, and --undo restores them until \`prune\` deletes them. The newest snapshot of a cluster, the newest
verified one and pinned snapshots are always kept.

Forgetting snapshots that a stored policy keeps needs --cluster and a confirmation. \`prune\` keeps those for
48 hours, unless the store is full.

After an incident, such as the loss of most keys, the earlier snapshots are held until it is confirmed. The exit
code is then 1. Needs a maintenance key or the owner key.`,
  arguments: [
    {
      name: '[SNAPSHOT...]',
      about:
        'ids of the snapshots to forget; without ids, the --keep options or else the stored policy apply',
      completes: 'nothing',
    },
  ],
  options: forgetOptions,
  examples: [
    {
      what: 'preview a retention policy for hourly backups',
      line: 'forget --store /srv/backups/etcd --key-file maintenance.key --keep-hourly 48 --keep-daily 14 --keep-monthly 12 --dry-run',
    },
    {
      what: 'once a day',
      line: 'forget --store /srv/backups/etcd --key-file maintenance.key --keep-hourly 48 --keep-daily 14 --keep-monthly 12 --prune',
    },
  ],
  load: async () => (await import('../actions/forget.ts')).forget,
});

export const pruneOptions = {
  ...storeOption,
  ...clusterOption,
  ...keepChangeLogOption,
  ...routineDeletionOptions,
  dryRun: flagOption('only show what would be deleted', { letter: 'n' }),
  ...yesOption,
  ...sharedOptions,
} as const;

export const prune = defineCommand({
  name: 'prune',
  about: 'delete forgotten snapshots and the data that is no longer needed',
  details: `It is safe to run at any time, also during backups, copies and other prunes. It first deletes
the records of forgotten snapshots. Their data is deleted by a later run, after no snapshot has needed it
for 48 hours, so run \`prune\` regularly.

Change-log segments are deleted when they are older than --keep-change-log or have no base snapshot. The
exit code is 1 if a problem in the store prevents further deletion. Needs a maintenance key or the owner
key.`,
  arguments: [],
  options: pruneOptions,
  examples: [{ what: 'once a day', line: 'prune --store /srv/backups/etcd --key-file maintenance.key' }],
  load: async () => (await import('../actions/prune.ts')).prune,
});

export const pinOptions = {
  ...storeOption,
  ...clusterOption,
  until: valueOption(
    'TIME',
    'keep the snapshot until this time, such as 2028-01-31 (default: forever)',
    futureTime,
  ),
  undo: confirmationFlag('remove the pin, so that the retention rules apply again'),
  ...sharedOptions,
} as const;

export const pin = defineCommand({
  name: 'pin',
  about: 'protect a snapshot from the retention rules of `forget`',
  arguments: [{ name: 'SNAPSHOT', about: '`latest`, a snapshot id or an id prefix', completes: ['latest'] }],
  options: pinOptions,
  examples: [
    {
      what: 'keep the state before an upgrade',
      line: 'pin latest --store /srv/backups/etcd --cluster prod --key-file maintenance.key --until 2028-01-31',
    },
    {
      what: 'remove the pin',
      line: 'pin 20260601t02 --undo --store /srv/backups/etcd --key-file maintenance.key',
    },
  ],
  load: async () => (await import('../actions/pin.ts')).pin,
});
