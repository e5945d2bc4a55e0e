import {
  apiOptions,
  asOfOption,
  cacheOptions,
  clusterOption,
  keyOptions,
  outputOptions,
  storeOption,
} from '../options/shared-options.ts';
import { flagOption, listOption } from '../options/option.ts';
import { parseLabel } from '../options/value-parsers.ts';
import { defineCommand } from './command.ts';

export const snapshotsOptions = {
  ...storeOption,
  ...apiOptions,
  ...clusterOption,
  ...asOfOption,
  label: listOption('KEY=VALUE', 'only snapshots with this label', parseLabel),
  forgotten: flagOption('list the forgotten snapshots that `prune` has not deleted yet'),
  sizes: flagOption(
    'show the stored size of each cluster, and the size of the same snapshots as plain files',
  ),
  ...cacheOptions,
  ...keyOptions,
  ...outputOptions,
} as const;

export const snapshots = defineCommand({
  name: 'snapshots',
  about: 'list snapshots, the newest last',
  details: 'If a snapshot record cannot be read, it is reported and the exit code is 1.',
  arguments: [],
  options: snapshotsOptions,
  examples: [
    {
      what: 'the snapshots of one cluster',
      line: 'snapshots --store /srv/backups/etcd --cluster prod --key-file w.key',
    },
    {
      what: 'the storage used by each cluster',
      line: 'snapshots --sizes --store /srv/backups/etcd --key-file w.key',
    },
  ],
  load: async () => (await import('../actions/snapshots.ts')).printSnapshotList,
});
