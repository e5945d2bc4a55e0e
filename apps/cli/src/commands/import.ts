import {
  cacheOptions,
  clusterOption,
  keyOptions,
  outputOptions,
  spoolOption,
  storeOption,
} from '../options/shared-options.ts';
import { flagOption, valueOption } from '../options/option.ts';
import { parseTimeZone, pastTime } from '../options/value-parsers.ts';
import { labelAndAttachOptions } from './backup.ts';
import { defineCommand } from './command.ts';

export const importOptions = {
  ...storeOption,
  ...clusterOption,
  time: valueOption(
    'TIME',
    'when the snapshot was taken, as a date or Unix time (default: from the file name, or else its modification time)',
    pastTime,
  ),
  timeZone: valueOption(
    'ZONE',
    'time zone of the times in file names, such as Europe/Berlin (default: detected from modification times)',
    parseTimeZone,
  ),
  skipHashCheck: flagOption(
    "accept a file without a trailing SHA-256, such as a copy of a stopped member's db file",
  ),
  ...labelAndAttachOptions,
  ...spoolOption,
  ...cacheOptions,
  ...keyOptions,
  ...outputOptions,
} as const;

export const importCommand = defineCommand({
  name: 'import',
  about: 'import existing snapshot files, such as those of `etcdctl snapshot save`',
  details: `The file may be compressed with gzip, zlib, LZW or Zstandard. It may also be in a zip or tar
archive, whose other files become attachments. Truncated files are rejected.

The snapshot time is read from the file names that k3s, RKE2, Gardener, OpenShift and common scripts use.
From a folder, all snapshots are imported, the oldest first, except those that the store already has.
Imported snapshots are always unverified, because there is no cluster to compare them with.

Exit code 5 means that a file of the folder or the archive was skipped. Exit code 3 means that a stored
snapshot differs from its checksum, or follows a loss of data.`,
  arguments: [
    { name: 'FILE', about: 'a snapshot file, a folder of them, or - for standard input', completes: 'file' },
  ],
  options: importOptions,
  examples: [
    {
      what: 'a file from `etcdctl snapshot save`',
      line: 'import snapshot.db --store /srv/backups/etcd --cluster prod --key-file w.key --time 2026-05-01T02:00:00Z',
    },
    {
      what: 'all snapshots that k3s has made',
      line:
        'import /var/lib/rancher/k3s/server/db/snapshots --store /srv/backups/etcd --cluster prod ' +
        '--key-file w.key',
    },
    {
      what: "a copy of a stopped member's database",
      line:
        'import /var/lib/etcd/member/snap/db --skip-hash-check --store /srv/backups/etcd --cluster prod ' +
        '--key-file w.key',
    },
  ],
  load: async () => (await import('../actions/import.ts')).importFile,
});
