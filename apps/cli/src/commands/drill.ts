import {
  asOfOption,
  cacheOptions,
  clusterOption,
  keyOptions,
  outputOptions,
  revisionOption,
  storeOption,
} from '../options/shared-options.ts';
import { flagOption, valueOption } from '../options/option.ts';
import { parseTimeout } from '../options/value-parsers.ts';
import { defineCommand } from './command.ts';

export const drillOptions = {
  ...storeOption,
  ...clusterOption,
  ...asOfOption,
  ...revisionOption,
  etcd: valueOption('PATH', 'the etcd to start (default: the one on PATH)', undefined, { completes: 'file' }),
  etcdutl: valueOption(
    'PATH',
    'the etcdutl to restore with, or etcdctl 3.4 (default: the one on PATH)',
    undefined,
    { completes: 'file' },
  ),
  probe: valueOption(
    'COMMAND',
    'also run this shell command against the restored etcd; the drill fails if the command fails',
  ),
  probeTimeout: valueOption('TIME', 'stop the probe after this time (default: 5m)', parseTimeout),
  tempDir: valueOption(
    'DIR',
    'folder for private temporary files, with space for twice the database (default: $TMPDIR or /tmp)',
    undefined,
    { completes: 'folder' },
  ),
  record: flagOption('save the result in the store; --no-record turns this off'),
  ...cacheOptions,
  ...keyOptions,
  ...outputOptions,
} as const;

export const drill = defineCommand({
  name: 'drill',
  about: 'run a test restore and measure how long it takes',
  details: `Restores the data into a private folder, starts an etcd on it that only your user can
reach, and compares its keys and its HashKV with the backup. Everything is removed afterwards. Needs the
owner key, and the etcd and etcdutl versions that the cluster runs.

The probe command receives the unix:// address in ETCDCTL_ENDPOINTS and DRILL_ENDPOINT, and the restore point in
DRILL_CLUSTER, DRILL_SNAPSHOT and DRILL_REVISION.

The signed result is saved in the store for \`status --require-drill\`. The exit code is 1 if a drill fails.`,
  arguments: [
    {
      name: '[SNAPSHOT]',
      about: '`latest`, a snapshot id or an id prefix (default: the latest snapshot of each cluster)',
      completes: 'nothing',
    },
  ],
  options: drillOptions,
  examples: [
    { what: 'every cluster, once a month', line: 'drill --store /srv/backups/etcd --key-file me.key' },
    {
      what: 'test point-in-time recovery for every cluster',
      line: "drill --time '10m ago' --store /srv/backups/etcd --key-file me.key",
    },
    {
      what: 'one cluster, with a check for a key that must exist',
      line:
        'drill latest --store /srv/backups/etcd --cluster prod --key-file me.key ' +
        "--probe 'etcdctl get /registry/namespaces/default | grep -q .'",
    },
  ],
  load: async () => (await import('../actions/drill.ts')).drill,
});
