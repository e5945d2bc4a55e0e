import { ADDRESS_FORMS } from '@etcd-kloset/storage/backends';
import { asOfOption, outputOptions, storeOption } from '../options/shared-options.ts';
import { flagOption, listOption, valueOption, withHelpGroup } from '../options/option.ts';
import { defineCommand } from './command.ts';

const retryTimeout: typeof storeOption.retryTimeout = {
  ...storeOption.retryTimeout,
  about: 'how long to retry temporary storage errors (default: 5s)',
};

export const initOptions = {
  recipient: listOption('[LABEL=]AGE1…', 'add this age recipient (public key) as an owner'),
  passphraseFile: listOption(
    'FILE',
    'add an owner that uses the passphrase in the first line of this file',
    undefined,
    {
      completes: 'file',
    },
  ),
  generateIdentity: listOption(
    'FILE',
    'generate an age identity, write it to this new file, and add it as an owner',
    undefined,
    {
      completes: 'file',
    },
  ),
  classic: flagOption('generate a classic (X25519) identity instead of a post-quantum one'),
  copyKeysFrom: valueOption(
    'STORE',
    'use the keys of this existing store, so that snapshots can be copied between the two without a key',
    undefined,
    {
      completes: 'folder',
    },
  ),
  ...withHelpGroup('Store', {
    store: valueOption('STORE', 'an alternative to the STORE argument', undefined, { completes: 'folder' }),
    retryTimeout,
  }),
  asOf: asOfOption.asOf,
  ...outputOptions,
} as const;

export const init = defineCommand({
  name: 'init',
  about: 'create a new store',
  details: `An owner is an age identity or a passphrase that can decrypt the store. Give at least one owner,
and preferably two whose keys are kept in different places. \`keys add\` adds more later.

With --copy-keys-from, the new store gets the key files and therefore the owners of an existing store. This
needs no key, and creates a destination for \`copy\`.`,
  arguments: [{ name: '[STORE]', about: ADDRESS_FORMS, completes: 'folder' }],
  options: initOptions,
  examples: [
    { what: 'with a new identity', line: 'init /srv/backups/etcd --generate-identity ~/etcd-backups.key' },
    {
      what: 'for two people and a passphrase in a safe',
      line: 'init /srv/backups/etcd --recipient alice=age1pq1… --recipient bob=age1pq1… --passphrase-file ./passphrase',
    },
    {
      what: 'as a destination for copies of another store',
      line: 'init s3://etcd-backups/prod --copy-keys-from /srv/backups/etcd',
    },
  ],
  load: async () => (await import('../actions/init.ts')).init,
});
