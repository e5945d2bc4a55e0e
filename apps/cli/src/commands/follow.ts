import {
  cacheOptions,
  clusterOption,
  etcdOptions,
  keyOptions,
  outputOptions,
  spoolOption,
  storeOption,
} from '../options/shared-options.ts';
import { valueOption, withDefault } from '../options/option.ts';
import { duration, parseTimeout } from '../options/value-parsers.ts';
import { backupOptions, labelAndAttachOptions } from './backup.ts';
import { defineCommand } from './command.ts';

export const followOptions = {
  ...storeOption,
  ...clusterOption,
  ...etcdOptions,
  interval: withDefault(
    valueOption('TIME', 'how often to store the new changes, at least 1s (default: 1m)', parseInterval),
    60_000,
  ),
  hashInterval: valueOption(
    'TIME',
    'how often to request a hash from etcd if no compaction provides one, at least 10s (default: 1h)',
    (text) => parseInterval(text, 10),
  ),
  ...labelAndAttachOptions,
  proof: backupOptions.proof,
  ...spoolOption,
  ...cacheOptions,
  ...keyOptions,
  quiet: outputOptions.quiet,
} as const;

export function parseInterval(text: string, minSeconds = 1): number {
  if (duration(text) < minSeconds * 1000) throw new Error(`is less than ${minSeconds}s`);
  return parseTimeout(text);
}

export const follow = defineCommand({
  name: 'follow',
  about: 'back up continuously, for point-in-time recovery',
  details: `Watches the cluster and stores its changes in the change log, resuming from the last stored
revision. If there is no usable base snapshot, it first takes a full snapshot as \`backup\` does. Keep
running \`backup\` every hour, because every restore starts from a snapshot.

A writer key is sufficient. On SIGINT or SIGTERM it stores the buffered changes and exits with 0,
or fails at once if the store is unavailable.`,
  arguments: [],
  options: followOptions,
  examples: [
    {
      what: 'a cluster without TLS',
      line: 'follow --store /srv/backups/etcd --cluster test --key-file w.key',
    },
  ],
  load: async () => (await import('../actions/follow.ts')).follow,
});
