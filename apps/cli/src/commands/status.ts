import {
  apiOptions,
  cacheOptions,
  clusterOption,
  keyOptions,
  outputOptions,
  routineDeletionOptions,
  storeOption,
} from '../options/shared-options.ts';
import { flagOption, valueOption } from '../options/option.ts';
import { defineCommand } from './command.ts';
import { limitOptions } from '../options/policy-options.ts';

const retryTimeout: typeof storeOption.retryTimeout = {
  ...storeOption.retryTimeout,
  about: 'how long to retry temporary storage errors (default: 20s)',
};

export const statusOptions = {
  ...storeOption,
  ...apiOptions,
  retryTimeout,
  ...clusterOption,
  ...limitOptions,
  ...routineDeletionOptions,
  compact: flagOption('use the narrow layout of a terminal without one, as over ssh'),
  textfile: valueOption(
    'FILE',
    'also write metrics to this file, for the textfile collector of node_exporter',
    undefined,
    {
      completes: 'file',
    },
  ),
  ...cacheOptions,
  ...keyOptions,
  ...outputOptions,
} as const;

export const status = defineCommand({
  name: 'status',
  about: 'list the open problems, and fail if a cluster is unhealthy',
  details: `The exit code is 1 if a critical problem is open, such as a backup that is too old or missing, a
follower that has stopped, damage, a failed drill, an etcd alarm or a loss of data. Other problems are printed as
warnings. Use \`check\` to find corrupt objects.

--require-drill counts only drill reports that were signed with the owner key or a maintenance key.
--max-lag also fails for a cluster without continuous backup.`,
  arguments: [],
  options: statusOptions,
  examples: [
    {
      what: 'for monitoring',
      line: 'status --store /srv/backups/etcd --cluster prod --key-file w.key --max-age 2h',
    },
    {
      what: 'every five minutes, for Prometheus',
      line:
        'status --store /srv/backups/etcd --key-file w.key --max-age 2h --require-drill 30d ' +
        '--textfile /var/lib/prometheus/node-exporter/etcd-kloset.prom',
    },
  ],
  load: async () => (await import('../actions/status.ts')).printStoreStatus,
});
