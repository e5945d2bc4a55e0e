import {
  asOfOption,
  clusterOption,
  keyOptions,
  outputOptions,
  storeOption,
} from '../options/shared-options.ts';
import { thawOptions } from '../options/thaw-options.ts';
import { flagOption, valueOption } from '../options/option.ts';
import { parsePositiveDuration } from '../options/value-parsers.ts';
import { defineCommand } from './command.ts';

export const checkOptions = {
  ...storeOption,
  ...clusterOption,
  ...asOfOption,
  readData: flagOption(
    'also decrypt and verify every row and the hashes of every snapshot (needs the owner key)',
  ),
  quick: flagOption('read only the snapshot records, and check that every object they need exists'),
  readAllWithin: valueOption(
    'TIME',
    'read only part of the store, so that daily runs cover all of it within this time, such as 30d',
    parsePositiveDuration,
  ),
  last: flagOption('only show the results of the previous checks (needs any key)', { commandLineOnly: true }),
  saveReport: flagOption(
    'save a report in the store and record the corrupt objects, so that the next backup stores their data again (default: if a key is given)',
  ),
  undelete: flagOption(
    'restore deleted and overwritten objects from their older versions, if the storage keeps versions',
  ),
  tempDir: valueOption('DIR', 'folder for private temporary files (default: $TMPDIR or /tmp)', undefined, {
    completes: 'folder',
  }),
  ...thawOptions,
  ...keyOptions,
  ...outputOptions,
} as const;

export const check = defineCommand({
  name: 'check',
  about: 'check the store for corrupt and missing objects',
  details: `Works without a key. With a key, it also authenticates every object. Each problem is listed with
the snapshots that it affects, and the exit code is then 1. It is 5 if the key or the credentials do not
allow a part of the check.

If the storage keeps older versions, the check reports objects that were overwritten or deleted. In a bucket
with Object Lock, it tests whether the lock is enforced. Objects in cold storage are counted but not read,
unless you give --thaw; the exit code is then 4 until they have been retrieved.

With a maintenance key or the owner key, the check saves a report for each cluster in the store.
--read-all-within continues from the last report and catches up on missed days. Without such a key, it
chooses the part to read from the date and expects one run per day.`,
  arguments: [],
  options: checkOptions,
  examples: [
    { what: 'without a key', line: 'check --store /srv/backups/etcd' },
    {
      what: 'run daily, to read the whole store once a month',
      line: 'check --store /srv/backups/etcd --read-all-within 30d --key-file maintenance.key',
    },
    {
      what: 'the most thorough check',
      line: 'check --store /srv/backups/etcd --read-data --key-file me.key',
    },
  ],
  load: async () => (await import('../actions/check.ts')).check,
});
