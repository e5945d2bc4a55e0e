import {
  apiOptions,
  asOfOption,
  cacheOptions,
  clusterOption,
  keyOptions,
  outputOptions,
  prefixOption,
  storeOption,
} from '../options/shared-options.ts';
import { valueOption } from '../options/option.ts';
import { parseRevisionNumber, pastTime } from '../options/value-parsers.ts';
import { defineCommand } from './command.ts';

export const restorePointsOptions = {
  ...storeOption,
  ...apiOptions,
  ...clusterOption,
  ...asOfOption,
  at: valueOption(
    'TIME',
    'show the restore points closest to this time, such as 2026-11-24T14:05:00Z',
    pastTime,
    {
      commandLineOnly: true,
    },
  ),
  revision: valueOption('N', 'show which snapshot contains this revision', parseRevisionNumber, {
    commandLineOnly: true,
  }),
  ...prefixOption,
  ...cacheOptions,
  ...keyOptions,
  ...outputOptions,
} as const;

export const restorePoints = defineCommand({
  name: 'restore-points',
  about: 'list the revisions and times that can be restored',
  details: `A snapshot contains every revision since etcd's last compaction, which in Kubernetes is five to
ten minutes. Continuous backup (\`follow\`) adds all later revisions. \`restore\`, \`recover\` and the
commands that inspect backups select a restore point with --revision N or --time TIME.

Each rollback starts a new timeline, in which etcd reuses revision numbers for different data.

With --at or --revision, it prints the matching restore commands. With PREFIX, it shows when and how many
keys under the prefix changed, and the revision before the largest deletion; this needs the owner key.`,
  arguments: [
    {
      name: '[PREFIX]',
      about:
        'only keys under this prefix, such as /tenant-a/, or of a kind, such as deployments (default: all)',
      completes: 'nothing',
    },
  ],
  options: restorePointsOptions,
  examples: [
    {
      what: 'a namespace was deleted at 14:05',
      line: 'restore-points --at 2026-11-24T14:05:00Z --store /srv/backups/etcd --cluster prod --key-file w.key',
    },
    {
      what: 'find out when the keys of one tenant were changed',
      line: 'restore-points /tenant-a/ --store /srv/backups/etcd --cluster prod --key-file me.key',
    },
    {
      what: 'all restore points of a cluster',
      line: 'restore-points --store /srv/backups/etcd --cluster prod --key-file w.key',
    },
  ],
  load: async () => (await import('../actions/restore-points.ts')).printRestorePoints,
});
