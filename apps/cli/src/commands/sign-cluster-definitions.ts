import { keyOptions, outputOptions, storeOption } from '../options/shared-options.ts';
import { confirmationFlag, asRequired, valueOption } from '../options/option.ts';
import { defineCommand } from './command.ts';

export const definitionsKeyOptions = {
  output: asRequired(
    valueOption('FILE', 'new file for the private key; the public key is written to FILE.pub', undefined, {
      completes: 'file',
      letter: 'o',
    }),
  ),
  ...outputOptions,
} as const;

export const definitionsKey = defineCommand({
  name: 'services signing-key',
  about: 'create the key pair with which the API signs cluster definitions',
  details: `Give the private key only to the API (definitions.signingKeyFile). Give the public key to the
API and the snapshot workers (definitions.publicKeyFile), which then reject unsigned cluster definitions.
This command needs neither a store nor running services.`,
  arguments: [],
  options: definitionsKeyOptions,
  examples: [{ what: 'once for all services', line: 'services signing-key --output signing.key' }],
  load: async () => (await import('../actions/sign-cluster-definitions.ts')).generateDefinitionsKey,
});

export const definitionsSignOptions = {
  ...storeOption,
  signingKeyFile: asRequired(
    valueOption('FILE', 'the private key from `services signing-key`', undefined, { completes: 'file' }),
  ),
  yes: confirmationFlag('sign all definitions without asking'),
  ...keyOptions,
  ...outputOptions,
} as const;

export const definitionsSign = defineCommand({
  name: 'services sign',
  about: 'review and sign the cluster definitions that the API has not signed',
  details: `Use it for clusters that were registered before the API had its current signing key. For each
cluster, it shows where the password is sent and which files are used. It signs exactly the definitions that
it showed. Needs a writer key or the owner key. The exit code is 1 if the definitions remain unsigned.`,
  arguments: [],
  options: definitionsSignOptions,
  examples: [
    {
      what: 'before the services start to require signatures',
      line: 'services sign --store /srv/backups/etcd --key-file writer.key --signing-key-file signing.key',
    },
  ],
  load: async () => (await import('../actions/sign-cluster-definitions.ts')).signDefinitions,
});
