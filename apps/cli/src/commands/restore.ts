import {
  apiOptions,
  asOfOption,
  cacheOptions,
  clusterOption,
  keyOptions,
  outputOptions,
  prefixOption,
  revisionOption,
  storeOption,
} from '../options/shared-options.ts';
import { confirmationFlag, flagOption, valueOption } from '../options/option.ts';
import { thawOptions } from '../options/thaw-options.ts';
import { parseWholeNumber } from '../options/value-parsers.ts';
import { defineCommand } from './command.ts';
import { snapshotArgument } from './show.ts';

export const restoreOptions = {
  ...storeOption,
  ...apiOptions,
  ...clusterOption,
  ...asOfOption,
  ...revisionOption,
  ...prefixOption,
  output: valueOption('FILE', 'write a snapshot file for `etcdutl snapshot restore`', undefined, {
    completes: 'file',
    letter: 'o',
  }),
  dataDir: valueOption('DIR', 'create a data directory for etcd, using etcdutl', undefined, {
    completes: 'folder',
  }),
  walDir: valueOption(
    'DIR',
    'with --data-dir: the WAL directory, for an etcd that runs with --wal-dir',
    undefined,
    {
      completes: 'folder',
    },
  ),
  attachments: valueOption('DIR', "write the snapshot's attached files to this folder", undefined, {
    completes: 'folder',
  }),
  name: valueOption('NAME', 'with --data-dir: the name of this member (default: as in the snapshot)'),
  initialCluster: valueOption(
    'NAME=URL,…',
    'with --data-dir: all members of the new cluster with their peer URLs',
  ),
  initialClusterToken: valueOption(
    'TOKEN',
    'with --data-dir: the cluster token, which must be the same on all members (default: a new one)',
  ),
  initialAdvertisePeerUrls: valueOption(
    'URL,…',
    'with --data-dir: the peer URLs of this member (default: as in --initial-cluster or the snapshot)',
  ),
  bumpRevision: valueOption(
    'N',
    'amount to add to the revision (default: with --data-dir, enough billions to exceed every stored revision; otherwise 0)',
    parseWholeNumber,
  ),
  markCompacted: flagOption('mark all earlier revisions as compacted (default: if the revision is bumped)'),
  keepLeases: flagOption(
    'with --data-dir: also restore the leases that would have expired since the restore point, and their keys',
  ),
  allowIncomplete: confirmationFlag(
    'restore the remaining data of a snapshot that has permanently lost rows (see `repair`)',
  ),
  etcdutl: valueOption(
    'PATH',
    'with --data-dir: the etcdutl to use, or etcdctl 3.4 (default: the one on PATH)',
    undefined,
    {
      completes: 'file',
    },
  ),
  ...cacheOptions,
  ...thawOptions,
  ...keyOptions,
  ...outputOptions,
} as const;

export const restore = defineCommand({
  name: 'restore',
  about: 'restore a backup to a snapshot file or a data directory',
  details: `Needs the owner key. It never overwrites existing files. It verifies the output against the
backup, and removes the output if verification fails. Restore every member of a new cluster from the same
snapshot.

If chunks are in cold storage, it shows the time and cost of each retrieval tier and exits with 4. --thaw
requests the retrieval. Run the command again to see the progress; it restores once all chunks are readable.

With PREFIX, it restores only the keys under that prefix as a separate cluster, such as one tenant of a
shared etcd. Users and roles are left out.`,
  arguments: [
    { ...snapshotArgument, name: '[SNAPSHOT]', about: `${snapshotArgument.about} (default: latest)` },
    {
      name: '[PREFIX]',
      about: 'only keys under this prefix, such as /tenant-a/ (default: all)',
      completes: 'nothing',
    },
  ],
  options: restoreOptions,
  examples: [
    {
      what: 'a snapshot file',
      line: 'restore latest --store /srv/backups/etcd --cluster prod --key-file me.key --output snapshot.db',
    },
    {
      what: 'a snapshot file for k3s, RKE2 or Talos, which restore it themselves and do not bump the revision',
      line: 'restore latest --store /srv/backups/etcd --key-file me.key --output snapshot.db --mark-compacted',
    },
    {
      what: 'a data directory for a single-member cluster',
      line:
        'restore latest --store /srv/backups/etcd --cluster prod --key-file me.key --data-dir /var/lib/etcd ' +
        '--name node-1 --initial-cluster node-1=https://10.0.0.1:2380',
    },
    {
      what: 'point-in-time recovery to just before a mistake at revision 8112007',
      line:
        'restore latest --revision 8112006 --store /srv/backups/etcd --cluster prod --key-file me.key ' +
        '--output snapshot.db',
    },
    {
      what: 'one tenant of a shared etcd, as a separate cluster',
      line: 'restore latest /tenant-a/ --store /srv/backups/etcd --cluster prod --key-file me.key --output tenant-a.db',
    },
    {
      what: 'a snapshot whose chunks are in cold storage',
      line:
        'restore latest --store s3://backups/etcd --cluster prod --key-file me.key --output snapshot.db ' +
        '--thaw standard --thaw-wait',
    },
  ],
  load: async () => (await import('../actions/restore.ts')).restore,
});
