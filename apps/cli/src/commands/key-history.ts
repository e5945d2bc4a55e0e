import {
  apiOptions,
  asOfOption,
  cacheOptions,
  clusterOption,
  keyOptions,
  outputOptions,
  spoolOption,
  storeOption,
} from '../options/shared-options.ts';
import { thawOptions } from '../options/thaw-options.ts';
import { defineCommand } from './command.ts';
import { diffOptions } from './diff.ts';
import { objectOptions } from './get.ts';

const { includeNoise, showSecrets } = diffOptions;

export const logOptions = {
  includeNoise,
  showSecrets,
  ...objectOptions,
  ...storeOption,
  ...apiOptions,
  ...clusterOption,
  ...asOfOption,
  ...spoolOption,
  ...thawOptions,
  ...cacheOptions,
  ...keyOptions,
  ...outputOptions,
} as const;

export const log = defineCommand({
  name: 'log',
  about: 'show the history of a key across all snapshots',
  details: `Lists each version with its changes, the newest last. A snapshot also contains the versions
written since etcd's last compaction. With continuous backup, all versions are listed with their write
times; otherwise each is dated by the snapshots before and after it. The exit code is 5 if a snapshot is
opaque, contradicted or incomplete, or if a part of the change log cannot be read.`,
  arguments: [
    {
      name: 'KEY',
      about: 'an etcd key such as /registry/deployments/shop/web, or a kubectl name such as deployment/web',
      completes: 'nothing',
    },
  ],
  options: logOptions,
  examples: [
    {
      what: 'the history of a deployment',
      line: 'log deployment/web -n shop --store /srv/backups/etcd --cluster prod --key-file me.key',
    },
  ],
  load: async () => (await import('../actions/key-history.ts')).showKeyHistory,
});
