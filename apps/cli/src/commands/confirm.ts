import { confirmationFlag, flagOption } from '../options/option.ts';
import {
  apiOptions,
  cacheOptions,
  clusterOption,
  keyOptions,
  outputOptions,
  storeOption,
} from '../options/shared-options.ts';
import { defineCommand } from './command.ts';

export const confirmOptions = {
  ...storeOption,
  ...apiOptions,
  ...clusterOption,
  yes: confirmationFlag('confirm the named incidents without asking'),
  dryRun: flagOption('only show the incidents and the plan', { letter: 'n' }),
  ...cacheOptions,
  ...keyOptions,
  ...outputOptions,
} as const;

export const confirm = defineCommand({
  name: 'confirm',
  about: 'confirm that a mass deletion or another incident was intended',
  details: `Lists a cluster's open incidents, says what this key would release, and asks. A confirmation covers only the
incidents that it lists. Restore what you need first, because retention can then remove the earlier restore points.

Any key can end the alarm of an ordinary incident. Only a key that may weaken the policy releases the restore points
that the incident holds, and only the owner key can confirm a violation of the policy.`,
  arguments: [
    { name: '[ID...]', about: 'the incidents to confirm (default: all open ones)', completes: 'nothing' },
  ],
  options: confirmOptions,
  examples: [
    {
      what: 'review the open incidents',
      line: 'confirm --store /srv/backups/etcd --cluster prod --key-file identity.txt',
    },
  ],
  load: async () => (await import('../actions/confirm.ts')).confirm,
});
