import { ATTACH_PRESETS } from '@etcd-kloset/hosts/distributions';
import {
  apiOptions,
  clusterOption,
  etcdOptions,
  cacheOptions,
  keyOptions,
  outputOptions,
  spoolOption,
  storeOption,
} from '../options/shared-options.ts';
import { choiceOption, flagOption, listOption, valueOption, withDefault } from '../options/option.ts';
import { parseDurationOrZero, parseLabel, parsePositiveDuration } from '../options/value-parsers.ts';
import { defineCommand } from './command.ts';

export const labelAndAttachOptions = {
  label: listOption('KEY=VALUE', 'add a label to the snapshot', parseLabel),
  attach: listOption(
    'FILE',
    'store a file or folder encrypted with the snapshot, such as an EncryptionConfiguration',
    undefined,
    { completes: 'file' },
  ),
  attachPreset: choiceOption(
    'DISTRIBUTION',
    'attach the files that a new control-plane host needs: keys, tokens, EncryptionConfiguration, manifests',
    ATTACH_PRESETS,
  ),
  attachRoot: valueOption(
    'DIR',
    "with --attach-preset: where the host's root file system is mounted (default: /)",
    undefined,
    { completes: 'folder' },
  ),
} as const;

export const backupOptions = {
  ...storeOption,
  ...apiOptions,
  ...clusterOption,
  ...etcdOptions,
  ...labelAndAttachOptions,
  proof: withDefault(
    choiceOption(
      'SCOPE',
      "which members verify the snapshot's hash: all voters, the source member, or none to accept it unverified",
      ['all', 'source', 'none'],
    ),
    'all',
  ),
  fullEvery: valueOption(
    'TIME',
    'take a full snapshot this often, such as 24h, and incremental snapshots in between (default: always full)',
    parseFullSnapshotInterval,
  ),
  verifyChangeLog: flagOption(
    "compare the recent change log with etcd's history (default: if the cluster has a change log)",
  ),
  requireProof: flagOption('fail if the snapshot could not be verified, which is the default'),
  keepFor: valueOption(
    'TIME',
    'keep this snapshot for so long, regardless of the retention rules (default: 7d on a host of `setup`)',
    parseDurationOrZero,
  ),
  scheduled: flagOption(
    'on a host of `setup`: apply the retention rules to this snapshot instead of --keep-for',
  ),
  ...spoolOption,
  ...cacheOptions,
  ...keyOptions,
  ...outputOptions,
} as const;

function parseFullSnapshotInterval(text: string): number {
  const intervalMs = parsePositiveDuration(text);
  if (intervalMs < 3_600_000 || intervalMs > 604_800_000)
    throw new Error('is not a duration between 1h and 7d');
  return intervalMs;
}

export const backup = defineCommand({
  name: 'backup',
  about: 'take a snapshot of a cluster and verify it against the members',
  details: `Reads a consistent snapshot from one member, stores the new data, and compares the snapshot's
hash with the hashes that the members report. A writer key is sufficient. The connection options and
ETCDCTL_* variables are those of etcdctl. Without them, --attach-preset also supplies the endpoint and the
certificates of this host's member.

With --api, it requests a backup from the services instead, and waits for the result.

Exit code 3 means that the snapshot is stored, but it is not verified, follows an unconfirmed loss of data, or
differs from the change log.`,
  arguments: [],
  options: backupOptions,
  examples: [
    {
      what: 'a cluster without TLS',
      line: 'backup --store /srv/backups/etcd --cluster test --key-file w.key',
    },
    {
      what: 'a kubeadm control plane',
      line: 'backup --store /srv/backups/etcd --cluster prod --key-file w.key --attach-preset kubeadm',
    },
  ],
  load: async () => (await import('../actions/backup.ts')).backup,
});
