import {
  cacheOptions,
  clusterOption,
  outputOptions,
  ownerKeyOptions,
  storeOption,
} from '../options/shared-options.ts';
import { confirmationFlag, flagOption, valueOption } from '../options/option.ts';
import { defineCommand } from './command.ts';

export const repairOptions = {
  ...storeOption,
  ...clusterOption,
  from: valueOption(
    'STORE',
    'fetch intact objects from this store, which must have the same keys',
    undefined,
    {
      completes: 'folder',
    },
  ),
  readAll: flagOption(
    'read every object first (default: repair only missing objects and those that `check` recorded as corrupt)',
  ),
  yes: confirmationFlag('do not ask for confirmation'),
  tempDir: valueOption('DIR', 'folder for private temporary files (default: $TMPDIR or /tmp)', undefined, {
    completes: 'folder',
  }),
  ...cacheOptions,
  ...ownerKeyOptions,
  ...outputOptions,
} as const;

export const repair = defineCommand({
  name: 'repair',
  about: 'repair the corrupt and missing objects that `check` found',
  details: `Shows its plan and asks for confirmation. Needs the owner key, and permission to delete corrupt
objects. It is safe to interrupt and to run during backups.

Objects are restored from another store (--from), an older version or the cache. A lost table is rebuilt
from its chunks. A lost chunk is rebuilt from rows that later backups stored again, so back up the cluster
first.

Snapshots whose data cannot be recovered are marked as incomplete. They never count as \`latest\`, and
restoring one needs \`restore --allow-incomplete\`. The exit code is 1 if damage remains that is neither
repaired nor recorded as lost. It is 5 if the store has permanently lost data, which a warning and the JSON
field \`losses\` list.`,
  arguments: [],
  options: repairOptions,
  examples: [
    {
      what: 'from a copy of the store',
      line: 'repair --store /srv/backups/etcd --from s3://etcd-backups/prod --key-file me.key',
    },
    { what: 'without a copy', line: 'repair --store /srv/backups/etcd --key-file me.key' },
  ],
  load: async () => (await import('../actions/repair.ts')).repair,
});
