import {
  clusterOption,
  etcdOptions,
  cacheOptions,
  keyOptions,
  outputOptions,
  spoolOption,
  storeOption,
} from '../options/groups.ts';
import { agreement, choice, flag, list, value, withDefault } from '../options/option.ts';
import { label, span } from '../options/values.ts';
import { defineCommand } from './command.ts';

export const storedOptions = {
  label: list('KEY=VALUE', 'a note to keep with the snapshot', label),
  attach: list(
    'FILE',
    'a file or a folder to keep sealed with the snapshot, such as an EncryptionConfiguration',
    undefined,
    { completes: 'file' },
  ),
  attachPreset: choice(
    'DISTRIBUTION',
    'keep what a new control-plane host needs besides etcd: keys, tokens, EncryptionConfiguration, manifests',
    ['kubeadm', 'k3s', 'rke2', 'openshift'],
  ),
  attachRoot: value(
    'DIR',
    'with --attach-preset: where the root of the host is mounted (default: /)',
    undefined,
    { completes: 'folder' },
  ),
} as const;

export const backupOptions = {
  ...storeOption,
  ...clusterOption,
  ...etcdOptions,
  ...storedOptions,
  proof: withDefault(
    choice('SCOPE', 'whose hash the snapshot is held against: all voters, the source alone, none', [
      'all',
      'source',
      'none',
    ]),
    'all',
  ),
  fullEvery: value(
    'TIME',
    'read the whole database so often, such as 24h; in between only what was written (default: each time)',
    timeBetweenFull,
  ),
  followed: flag(
    '`follow` runs for this cluster: compare what that has stored of late with what etcd still has',
  ),
  requireProof: flag('fail unless the snapshot is proven (it is stored all the same)'),
  newCluster: agreement(
    'the name means this cluster from now on, although another one had it: after it was rebuilt from nothing',
  ),
  ...spoolOption,
  ...cacheOptions,
  ...keyOptions,
  ...outputOptions,
} as const;

function timeBetweenFull(text: string): number {
  const ms = span(text);
  if (ms < 3_600_000 || ms > 604_800_000) throw new Error('is not a time from 1h to 7d');
  return ms;
}

export const backup = defineCommand({
  name: 'backup',
  about: 'back up a cluster, and prove the snapshot against it',
  details: `Reads a consistent snapshot from one member, stores what is new, and compares the hash of its rows with what the
members answer. Exit code 3: the snapshot is stored, but the members of the cluster do not hold the same data,
or what was followed is not what they hold.
A writer key suffices. Endpoints, TLS and users are given as to etcdctl, ETCDCTL_* variables included.`,
  arguments: [],
  options: backupOptions,
  examples: [
    {
      what: 'a cluster without TLS',
      line: 'backup --store /srv/backups/etcd --cluster test --key-file w.key',
    },
    {
      what: 'a control plane made by kubeadm',
      line:
        'backup --store /srv/backups/etcd --cluster prod --key-file w.key --endpoints https://127.0.0.1:2379 ' +
        '--cacert /etc/kubernetes/pki/etcd/ca.crt --cert /etc/kubernetes/pki/etcd/server.crt ' +
        '--key /etc/kubernetes/pki/etcd/server.key --attach-preset kubeadm',
    },
  ],
  load: async () => (await import('../actions/backup.ts')).backup,
});
