import {
  apiOptions,
  asOfOption,
  cacheOptions,
  clusterOption,
  keyOptions,
  outputOptions,
  storeOption,
} from '../options/shared-options.ts';
import { defineCommand, type Argument } from './command.ts';

export const snapshotArgument: Argument = {
  name: 'SNAPSHOT',
  about: 'a snapshot id, an id prefix, or `latest` for the newest stored write',
  completes: 'nothing',
};

export const showOptions = {
  ...storeOption,
  ...apiOptions,
  ...clusterOption,
  ...asOfOption,
  ...cacheOptions,
  ...keyOptions,
  ...outputOptions,
} as const;

export const show = defineCommand({
  name: 'show',
  about: 'show the details of a snapshot',
  details: `With the owner key, it also counts the keys, rows and bytes under each prefix, such as
/registry/pods. It decrypts no values.`,
  arguments: [
    {
      ...snapshotArgument,
      about: 'a snapshot id, an id prefix, or `latest` for the last snapshot, verified or not',
    },
  ],
  options: showOptions,
  examples: [
    {
      what: 'the newest snapshot',
      line: 'show latest --store /srv/backups/etcd --cluster prod --key-file me.key',
    },
  ],
  load: async () => (await import('../actions/show.ts')).showSnapshot,
});
