import { asOfOption, prefixOption } from '../options/shared-options.ts';
import { flagOption } from '../options/option.ts';
import { defineCommand } from './command.ts';
import { objectOptions } from './get.ts';
import { inspectOptions } from './inspect-options.ts';
import { prefixArgument } from './ls.ts';
import { snapshotArgument } from './show.ts';

const { encryptionConfig } = objectOptions;

export const findOptions = {
  values: flagOption('search the values too; this reads all chunks of the snapshot'),
  ignoreCase: flagOption('ignore upper and lower case', { letter: 'i' }),
  encryptionConfig,
  ...prefixOption,
  ...inspectOptions,
  ...asOfOption,
} as const;

export const find = defineCommand({
  name: 'find',
  about: 'search a snapshot for keys or values that contain a text',
  details: `The data of Secrets is searched in decoded form, not as base64. The exit code is 5 if --values
could not decrypt some values.`,
  arguments: [
    snapshotArgument,
    { name: 'TEXT', about: 'the text to search for', completes: 'nothing' },
    prefixArgument,
  ],
  options: findOptions,
  examples: [
    {
      what: 'find the objects that mention a host name',
      line: 'find latest db.example.com --values --store /srv/backups/etcd --key-file me.key',
    },
  ],
  load: async () => (await import('../actions/find.ts')).find,
});
