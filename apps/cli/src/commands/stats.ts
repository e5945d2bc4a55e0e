import {
  asOfOption,
  cacheOptions,
  clusterOption,
  keyOptions,
  outputOptions,
  storeOption,
} from '../options/shared-options.ts';
import { defineCommand } from './command.ts';

export const statsOptions = {
  ...storeOption,
  ...clusterOption,
  ...asOfOption,
  ...cacheOptions,
  ...keyOptions,
  ...outputOptions,
} as const;

export const stats = defineCommand({
  name: 'stats',
  replacedBy: 'snapshots --sizes',
  about: 'show the stored size of each cluster, and the size of the same snapshots as plain files',
  arguments: [],
  options: statsOptions,
  examples: [{ what: 'all clusters', line: 'stats --store /srv/backups/etcd --key-file w.key' }],
  load: async () => (await import('../actions/stats.ts')).printStoreSizes,
});
