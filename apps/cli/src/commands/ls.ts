import { asOfOption, prefixOption } from '../options/shared-options.ts';
import { flagOption } from '../options/option.ts';
import { defineCommand, type Argument } from './command.ts';
import { inspectOptions } from './inspect-options.ts';
import { snapshotArgument } from './show.ts';

export const prefixArgument: Argument = {
  name: '[PREFIX]',
  about: 'only keys under this prefix, such as /registry/pods',
  completes: 'nothing',
};

export const lsOptions = {
  recursive: flagOption('list every key, not only the next level', { letter: 'R' }),
  long: flagOption('show the revision, version, size and lease of each key', { letter: 'l' }),
  ...prefixOption,
  ...inspectOptions,
  ...asOfOption,
} as const;

export const ls = defineCommand({
  name: 'ls',
  about: 'list the keys of a snapshot as a folder tree',
  details: `Shows the number and size of the keys under each entry, without reading any values. Unprintable
bytes in a key are shown as \\xNN, and other commands accept the same notation.`,
  arguments: [snapshotArgument, prefixArgument],
  options: lsOptions,
  examples: [
    {
      what: 'the secrets of a namespace',
      line: 'ls latest /registry/secrets/shop --store /srv/backups/etcd --key-file me.key',
    },
  ],
  load: async () => (await import('../actions/ls.ts')).ls,
});
