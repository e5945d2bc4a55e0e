import {
  apiOptions,
  asOfOption,
  cacheOptions,
  clusterOption,
  etcdOptions,
  keyOptions,
  outputOptions,
  prefixOption,
  spoolOption,
  optionalStoreOption,
} from '../options/shared-options.ts';
import { flagOption, valueOption } from '../options/option.ts';
import { thawOptions } from '../options/thaw-options.ts';
import { pastTime, parseWholeNumber } from '../options/value-parsers.ts';
import { defineCommand } from './command.ts';
import { objectOptions } from './get.ts';

export const diffOptions = {
  summary: flagOption('only count the changed objects, by kind and namespace'),
  includeNoise: flagOption('include what changes constantly: events, leases and heartbeats'),
  showSecrets: flagOption(
    'show Secrets, variables and passwords (default: a mask that only shows whether they changed)',
  ),
  revision: valueOption('N', 'use A as it was at this etcd revision; the same as A@N', parseWholeNumber),
  time: valueOption(
    'TIME',
    'use A as it was at this time, such as 2026-11-24T14:05:00Z or "10m ago"',
    pastTime,
    {
      commandLineOnly: true,
    },
  ),
  ...objectOptions,
  namespace: { ...objectOptions.namespace, about: 'only objects in this Kubernetes namespace' },
  ...prefixOption,
  ...optionalStoreOption,
  ...apiOptions,
  ...clusterOption,
  ...asOfOption,
  ...etcdOptions,
  ...spoolOption,
  ...thawOptions,
  ...cacheOptions,
  ...keyOptions,
  ...outputOptions,
} as const;

const sideDescription =
  '`latest` for the newest stored write, a snapshot id or id prefix, `live`, a snapshot file, or an etcd data directory';

export const diff = defineCommand({
  name: 'diff',
  about: 'compare two snapshots, or a snapshot with the live cluster',
  details: `Prints a summary by kind and namespace, then the changes of each object. It compares values
only, not revisions or leases. For \`live\` it connects to the cluster as \`backup\` does. A@N and B@N
select the state at etcd revision N.

The exit code is 0 if nothing differs, 1 if something differs, and 2 on failure. It is 5 if a snapshot has
lost rows, or a file does not match its checksum.`,
  arguments: [
    { name: 'A', about: `the old state: ${sideDescription}`, completes: 'file' },
    { name: 'B', about: 'the new state, in any of the same forms', completes: 'file' },
    {
      name: '[PREFIX]',
      about:
        'only keys under this prefix, such as /registry/secrets, or a kubectl name such as deployment/web',
      completes: 'nothing',
    },
  ],
  options: diffOptions,
  examples: [
    {
      what: 'what changed since the latest snapshot',
      line: 'diff latest live --store /srv/backups/etcd --key-file me.key --endpoints 10.0.0.1:2379',
    },
    {
      what: 'what changed in the last ten minutes (needs continuous backup)',
      line: "diff latest live --time '10m ago' --store /srv/backups/etcd --key-file me.key --endpoints 10.0.0.1:2379",
    },
    {
      what: 'what a restore reverted: compare the old data directory with the snapshot',
      line: 'diff /var/lib/etcd-before latest --store /srv/backups/etcd --key-file me.key',
    },
  ],
  failureExitCode: 2,
  load: async () => (await import('../actions/diff.ts')).diff,
});
