import { isCanonicalRelativePath } from '@etcd-kloset/platform/api-key';
import { outputOptions } from '../options/shared-options.ts';
import {
  confirmationFlag,
  listOption,
  createChoiceParser,
  asRequired,
  valueOption,
} from '../options/option.ts';
import { parseLabel } from '../options/value-parsers.ts';
import { defineCommand } from './command.ts';

const ROLES = ['viewer', 'requester', 'reader', 'operator', 'admin', 'join'] as const;

/** Accepts the same names as the configuration of the services. */
function parseApiKeyName(text: string): string {
  if (!/^[A-Za-z0-9]([A-Za-z0-9._-]{0,62}[A-Za-z0-9])?$/.test(text)) {
    throw new Error(
      'is not a valid name: use up to 64 letters, digits, dots, dashes and underscores, with a letter or a digit at both ends',
    );
  }
  return text;
}

function parseRelativeFolderPath(text: string): string {
  if (!isCanonicalRelativePath(text)) throw new Error('is not a relative path without ".."');
  return text;
}

function parseKeyPrefix(text: string): string {
  if (text === '' || /\p{Cc}/u.test(text)) throw new Error('is not a valid key prefix');
  return text;
}

export const apiKeyOptions = {
  name: asRequired(
    valueOption('NAME', 'name that identifies the caller in logs and records', parseApiKeyName),
  ),
  role: asRequired(
    listOption(
      'ROLE',
      'viewer lists clusters and backups; requester can also request backups; reader can also read keys in snapshots; operator is a viewer that can also back up and download; admin can also change clusters; join only lets kubeadm clusters register themselves',
      createChoiceParser(ROLES),
      { completes: ROLES, commas: true },
    ),
  ),
  label: listOption('KEY=VALUE', 'limit the key to clusters that have all of these labels', parseLabel),
  secretsFolder: valueOption(
    'FOLDER',
    'for an admin: the subfolder of the secrets folder whose files its clusters may use; with --label, default: none',
    parseRelativeFolderPath,
  ),
  keyPrefix: listOption(
    'PREFIX',
    'for a reader: limit access to etcd keys with this prefix, such as /registry/configmaps/shop/',
    parseKeyPrefix,
  ),
  showSecrets: confirmationFlag('for a reader: allow access to the values of Secrets'),
  ...outputOptions,
} as const;

export const apiKey = defineCommand({
  name: 'services api-key',
  about: 'create an API key and print its entry for the configuration',
  details: `The key is printed once and is not saved anywhere. The configuration contains only its hash.
This command needs neither a store nor running services.`,
  arguments: [],
  options: apiKeyOptions,
  examples: [
    { what: 'for an administrator', line: 'services api-key --name admin --role admin' },
    { what: 'for clusters that join with the manifest', line: 'services api-key --name fleet --role join' },
    {
      what: 'for an on-call engineer who takes backups and restores objects',
      line: 'services api-key --name on-call --role operator --role reader --show-secrets',
    },
    {
      what: 'for the clusters of one team',
      line: 'services api-key --name ci --role requester --label team=payments',
    },
    {
      what: 'for reading the backups of one namespace',
      line: 'services api-key --name shop --role reader --key-prefix /registry/configmaps/shop/ --key-prefix /registry/deployments/shop/',
    },
    {
      what: 'for registering the clusters of one team',
      line: 'services api-key --name payments --role admin --label team=payments --secrets-folder payments',
    },
  ],
  load: async () => (await import('../actions/api-key.ts')).runApiKeyCommand,
});
