import { confirmationFlag, flagOption } from '../options/option.ts';
import {
  cacheOptions,
  clusterOption,
  keyOptions,
  outputOptions,
  routineDeletionOptions,
  storeOption,
} from '../options/shared-options.ts';
import { defineCommand } from './command.ts';
import { keepOptions } from './forget.ts';
import { policyDurationOptions } from '../options/policy-options.ts';

export const policyShowOptions = {
  ...storeOption,
  ...clusterOption,
  ...cacheOptions,
  ...keyOptions,
  ...outputOptions,
} as const;

export const policyShow = defineCommand({
  name: 'policy show',
  about: 'show the policy that applies to each cluster, the source of each value, and any violations',
  details: `It includes what the variables of \`forget\` and \`status\`, and the store's address, change on this machine. The exit
code is 1 if a violation of the policy is open.`,
  arguments: [],
  options: policyShowOptions,
  examples: [{ what: 'for all clusters', line: 'policy show --store /srv/backups/etcd --key-file w.key' }],
  load: async () => (await import('../actions/policy.ts')).showPolicy,
});

export const policySettleOptions = {
  ...policyShowOptions,
  yes: confirmationFlag('carry out the plan without asking'),
} as const;

export const policySetOptions = {
  ...policySettleOptions,
  ...keepOptions,
  ...policyDurationOptions,
  ...routineDeletionOptions,
  reset: confirmationFlag('start from the defaults instead of the stored policy'),
  replica: flagOption('set the policy of this store alone, which `copy` writes to', {
    commandLineOnly: true,
  }),
  delegate: confirmationFlag(
    'with the owner key: let a maintenance key, such as that of the services, weaken the policy',
  ),
} as const;

export const policySet = defineCommand({
  name: 'policy set',
  about: "store a cluster's retention rules, recovery window and alert limits",
  details: `\`forget\`, \`prune\` and \`status\` use the stored policy unless their options say otherwise. Settings that you
leave out stay as they are, but the retention rules are replaced together. The lock period is taken from the store's
address, if that has one. The command shows what changes and how many snapshots that removes, and asks first.

Needs a maintenance key or the owner key. If the owner key signs the policy, no other key can weaken it or remove
what it keeps.`,
  arguments: [],
  options: policySetOptions,
  examples: [
    {
      what: 'hourly backups, and a year of daily snapshots',
      line: 'policy set --store /srv/backups/etcd --cluster prod --key-file identity.txt --backup-interval 1h --max-age 2h --keep-hourly 48 --keep-daily 365',
    },
  ],
  load: async () => (await import('../actions/policy.ts')).setPolicy,
});

export const policyReverse = defineCommand({
  name: 'policy reverse',
  about: "undo what other keys have done against the owner's policy",
  details: `Restores the forgotten snapshots that the policy keeps. Forgets the snapshots with a future date, and those of a
newly declared cluster. Shows a plan and asks first. Needs the owner key.`,
  arguments: [],
  options: policySettleOptions,
  examples: [
    {
      what: 'after a mistake or an intrusion',
      line: 'policy reverse --store /srv/backups/etcd --cluster prod --key-file identity.txt',
    },
  ],
  load: async () => (await import('../actions/policy.ts')).reverseViolations,
});
