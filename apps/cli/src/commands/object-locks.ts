import { keyOptions, outputOptions, storeOption } from '../options/shared-options.ts';
import { withHelpGroup, confirmationFlag, valueOption } from '../options/option.ts';
import { parseClusterName, parsePositiveInteger } from '../options/value-parsers.ts';
import { defineCommand } from './command.ts';

const clusterNameOrIdOption = withHelpGroup('Store', {
  cluster: valueOption(
    'NAME',
    "a cluster's name, which needs a key, or the 32 hex digits of its folder (default: all)",
    parseClusterName,
  ),
});

export const locksListOptions = {
  ...storeOption,
  ...clusterNameOrIdOption,
  ...keyOptions,
  ...outputOptions,
} as const;

export const locksList = defineCommand({
  name: 'locks list',
  about: 'show when the object locks that protect the snapshots expire',
  details: `With a key, it accepts a cluster's name and skips forgotten snapshots, as \`locks extend\` does.
Needs the permissions s3:ListBucket, s3:GetObject, s3:GetObjectRetention, s3:GetObjectLegalHold,
s3:GetBucketObjectLockConfiguration and s3:GetBucketVersioning.
The exit code is 1 if an object that a snapshot needs is unlocked or missing.`,
  arguments: [],
  options: locksListOptions,
  examples: [
    {
      what: 'for one cluster',
      line: 'locks list --store s3://backups/etcd --cluster prod --key-file maintenance.key',
    },
  ],
  load: async () => (await import('../actions/object-locks.ts')).locksList,
});

export const locksExtendOptions = {
  ...storeOption,
  ...clusterNameOrIdOption,
  days: valueOption(
    'DAYS',
    'the lock period in days, to which a margin of up to 9 days is added (default: the period in the policy, in the store URL or of the bucket)',
    parsePositiveInteger,
  ),
  yes: confirmationFlag("lock for longer than the policy's period without asking"),
  ...keyOptions,
  ...outputOptions,
} as const;

export const locksExtend = defineCommand({
  name: 'locks extend',
  about: 'extend the locks on the objects that snapshots still need',
  details: `Keeps every snapshot locked for the whole lock period from now, and the change log of the recovery
window for at least half of it. Run it daily. It is safe to run at any time. With a maintenance key, the locks of forgotten snapshots are left to
expire. Without a key, their locks are extended too.

Needs the permissions of \`locks list\`, and s3:PutObjectRetention, s3:ListBucketVersions and
s3:GetObjectVersion. The exit code is 1 if an object could not be locked or is missing.`,
  arguments: [],
  options: locksExtendOptions,
  examples: [
    {
      what: 'once a day',
      line: 'locks extend --store s3://backups/etcd?lock=compliance:30d --key-file maintenance.key',
    },
    {
      what: 'for a year',
      line: 'locks extend --store s3://backups/etcd --days 365 --key-file maintenance.key',
    },
  ],
  load: async () => (await import('../actions/object-locks.ts')).locksExtend,
});
