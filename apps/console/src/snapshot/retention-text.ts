import { type components } from '@etcd-kloset/client';

export type RetentionRules = components['schemas']['RetentionRules'];

const REASONS: Readonly<Record<string, string>> = {
  'newest-proven': 'newest verified',
  'not-copied': 'awaiting replication',
  followed: 'base for the change log',
  'host-files': 'newest host files',
  'close-together': 'frequent backups',
  'ended-keys': 'retired key',
  policy: 'the owner’s policy',
  within: 'within the keep period',
};

/** Formats the reasons why retention keeps a snapshot: `daily, newest verified`. */
export function formatKeepReasons(reasons: readonly string[]): string {
  return reasons.map((reason) => REASONS[reason] ?? reason).join(', ');
}

/** Formats retention rules: `Keep 24 hourly, 7 daily, all monthly`. Without rules, every snapshot is kept. */
export function formatRetentionRules(rules: RetentionRules | undefined): string {
  if (rules === undefined) return 'Keep all snapshots';
  const { keepLast, keepHourly, keepDaily, keepWeekly, keepMonthly, keepYearly, keepWithin, timeZone } =
    rules;
  const keepCountByRule = {
    latest: keepLast,
    hourly: keepHourly,
    daily: keepDaily,
    weekly: keepWeekly,
    monthly: keepMonthly,
    yearly: keepYearly,
  };
  const ruleTexts = Object.entries(keepCountByRule).flatMap(([name, count = 0]) =>
    count === 0 ? [] : `${count === -1 ? 'all' : count} ${name}`,
  );
  if (keepWithin !== undefined) ruleTexts.push(`all within ${keepWithin}`);
  return `Keep ${ruleTexts.join(', ')}${timeZone === undefined || timeZone === 'UTC' ? '' : ` (days in ${timeZone})`}`;
}
