import {
  clusterOption,
  outputOptions,
  ownerKeyOptions,
  storeIdOption,
  storeOption,
} from '../options/shared-options.ts';
import { flagOption, listOption, asRequired, valueOption } from '../options/option.ts';
import { parseClusterName, parseDurationOrZero } from '../options/value-parsers.ts';
import { defineCommand } from './command.ts';

export const keysListOptions = {
  ...storeOption,
  ...storeIdOption,
  credential: listOption(
    'FILE',
    'also show the age of this writer or maintenance key, and whether a rotation has replaced it',
    undefined,
    {
      completes: 'file',
      commandLineOnly: true,
    },
  ),
  ...outputOptions,
} as const;

export const keysList = defineCommand({
  name: 'keys list',
  about: 'list the key files of a store: one per owner and one per key rotation',
  details: 'Needs no key.',
  arguments: [],
  options: keysListOptions,
  examples: [
    { what: 'who can decrypt the store', line: 'keys list --store /srv/backups/etcd' },
    {
      what: 'whether a writer key is still valid',
      line: 'keys list --store /srv/backups/etcd --credential prod-writer.key',
    },
  ],
  load: async () => (await import('../actions/keys.ts')).keysList,
});

const newOwnerOptions = {
  recipient: listOption('[LABEL=]AGE1…', 'add this age recipient (public key) as an owner'),
  newPassphraseFile: listOption(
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
} as const;

export const keysAddOptions = {
  ...storeOption,
  ...newOwnerOptions,
  ...ownerKeyOptions,
  ...outputOptions,
} as const;

export const keysAdd = defineCommand({
  name: 'keys add',
  about: 'add an owner to the store',
  details:
    'Needs the key of an existing owner. It stores a copy of the master keys that is encrypted for the new owner.',
  arguments: [],
  options: keysAddOptions,
  examples: [
    {
      what: 'another person',
      line: 'keys add --store /srv/backups/etcd --key-file me.key --recipient carol=age1pq1…',
    },
  ],
  load: async () => (await import('../actions/keys.ts')).keysAdd,
});

export const keysRemoveOptions = {
  ...storeOption,
  overlap: valueOption(
    'TIME',
    'how long the old writer and maintenance keys stay valid; give 0 if a key was stolen (default: 7d)',
    parseDurationOrZero,
  ),
  recipient: { ...newOwnerOptions.recipient, about: 'the public key of another owner who stays' },
  newPassphraseFile: {
    ...newOwnerOptions.newPassphraseFile,
    about: 'the passphrase of another owner who stays',
  },
  ...ownerKeyOptions,
  ...outputOptions,
} as const;

export const keysRemove = defineCommand({
  name: 'keys remove',
  about: 'remove an owner, and rotate the keys to protect later backups',
  details: `Needs the key of another owner, so that the store always keeps at least one. The remaining owners get new key
files, so give the public key or the passphrase of each except yourself. Then renew the writer and maintenance keys, as
after \`keys rotate\`. The removed owner can decrypt the backups that are made with an old writer key.`,
  arguments: [
    { name: 'KEYFILE', about: 'the name that `keys list` shows, or a prefix of it', completes: 'nothing' },
  ],
  options: keysRemoveOptions,
  examples: [
    {
      what: 'after an owner has left',
      line: 'keys remove carol --store /srv/backups/etcd --key-file me.key',
    },
    {
      what: 'bob stays too',
      line: 'keys remove carol --store /srv/backups/etcd --key-file me.key --recipient bob=age1pq1…',
    },
  ],
  load: async () => (await import('../actions/keys-remove.ts')).keysRemove,
});

export const keysRotateOptions = {
  ...storeOption,
  overlap: valueOption(
    'TIME',
    'how long the old writer and maintenance keys stay valid, such as 12h or 7d (default: they expire immediately)',
    parseDurationOrZero,
  ),
  revoke: listOption(
    'KEYFILE',
    "revoke this owner's access; you must also list every other owner who keeps access, except yourself",
    undefined,
    { commandLineOnly: true },
  ),
  ...newOwnerOptions,
  ...ownerKeyOptions,
  ...outputOptions,
} as const;

export const keysRotate = defineCommand({
  name: 'keys rotate',
  about: 'replace the keys of the store, and invalidate the old writer and maintenance keys',
  details: `After a rotation, backups need new writer keys. The first backup with a new key stores all
of the cluster's data again. Owners decrypt old and new backups with their existing keys. A revoked owner cannot read the
backups of the new keys, but can still read older ones if they can get a copy of them.`,
  arguments: [],
  options: keysRotateOptions,
  examples: [
    {
      what: 'after a writer key was stolen',
      line: 'keys rotate --store /srv/backups/etcd --key-file me.key',
    },
    {
      what: 'allow a week to distribute the new writer keys',
      line: 'keys rotate --store /srv/backups/etcd --key-file me.key --overlap 7d',
    },
    {
      what: "after carol's key was stolen; bob stays",
      line: 'keys rotate --store /srv/backups/etcd --key-file me.key --revoke carol --recipient bob=age1pq1…',
    },
  ],
  load: async () => (await import('../actions/keys-rotate.ts')).keysRotate,
});

const credentialOptions = {
  output: asRequired(
    valueOption('FILE', 'the new file to write the key to', undefined, { completes: 'file', letter: 'o' }),
  ),
  ...ownerKeyOptions,
  ...outputOptions,
} as const;

export const keysWriterOptions = { ...storeOption, ...clusterOption, ...credentialOptions } as const;

export const keysWriter = defineCommand({
  name: 'keys writer',
  about: 'create a writer key, which can back up and list but cannot decrypt or delete',
  details:
    'Install it on the machine that takes the backups. With --cluster, it is valid only for that cluster.',
  arguments: [],
  options: keysWriterOptions,
  examples: [
    {
      what: 'for one cluster',
      line: 'keys writer --store /srv/backups/etcd --cluster prod --key-file me.key --output prod-writer.key',
    },
  ],
  load: async () => (await import('../actions/keys-writer-and-maintenance.ts')).createWriterKey,
});

export const keysMaintenanceOptions = {
  ...storeOption,
  cluster: valueOption('NAME', 'make the key valid only for this cluster', parseClusterName, {
    commandLineOnly: true,
  }),
  ...credentialOptions,
} as const;

export const keysMaintenance = defineCommand({
  name: 'keys maintenance',
  about: 'create a maintenance key, which can list, forget and prune but cannot decrypt or back up',
  details: 'Install it on the machine that applies retention, preferably not one that takes backups.',
  arguments: [],
  options: keysMaintenanceOptions,
  examples: [
    {
      what: 'for the machine that prunes',
      line: 'keys maintenance --store /srv/backups/etcd --key-file me.key --output maintenance.key',
    },
  ],
  load: async () => (await import('../actions/keys-writer-and-maintenance.ts')).createMaintenanceKey,
});
