import { flagOption, valueOption } from '../options/option.ts';
import {
  cacheOptions,
  clusterOption,
  keyOptions,
  outputOptions,
  storeOption,
} from '../options/shared-options.ts';
import { defineCommand } from './command.ts';

export const auditOptions = {
  ...storeOption,
  ...clusterOption,
  // ETCD_KLOSET_FROM and ETCD_KLOSET_TO name the stores of `copy`.
  from: valueOption(
    'DAY',
    'the first day in UTC, such as 2026-10-01 (default: the report covers 30 days)',
    undefined,
    { commandLineOnly: true },
  ),
  to: valueOption('DAY', 'the last day (default: today)', undefined, { commandLineOnly: true }),
  csv: flagOption('print the report as CSV'),
  ...cacheOptions,
  ...keyOptions,
  ...outputOptions,
} as const;

export const audit = defineCommand({
  name: 'audit',
  about: 'report the RPO, test restores, locks, problems and access of a period',
  details:
    'The report needs only a writer key and read access. It says "unknown" where the store has no evidence. The exit code is 1 if a part of the evidence is unreadable, but not for a missed RPO.',
  arguments: [],
  options: auditOptions,
  examples: [
    { what: 'the last 30 days', line: 'audit --store /srv/backups/etcd --key-file w.key' },
    {
      what: 'a quarter, for a spreadsheet',
      line: 'audit --store /srv/backups/etcd --key-file w.key --from 2026-07-01 --to 2026-09-30 --csv',
    },
  ],
  load: async () => (await import('../actions/audit.ts')).printAuditReport,
});
