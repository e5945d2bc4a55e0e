import { type components } from '@etcd-kloset/client';

export type RetentionRules = components['schemas']['RetentionRules'];

const REASONS: Readonly<Record<string, string>> = {
  'newest-proven': 'newest verified',
  'not-copied': 'awaiting replication',
  followed: 'base for the change log',
  'host-files': 'newest host files',
  requested: 'requested',
  held: 'held by an incident',
  future: 'dated in the future',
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
  const { keepWithin, timeZone, ...counts } = rules;
  // oxlint-disable-next-line typescript/no-useless-default-assignment -- a rule that is not set can be present as undefined
  const ruleTexts = Object.entries(counts).flatMap(([name, count = 0]) =>
    count === 0
      ? []
      : `${count === -1 ? 'all' : count} ${name === 'keepLast' ? 'latest' : name.slice('keep'.length).toLowerCase()}`,
  );
  if (keepWithin !== undefined) ruleTexts.push(`all within ${keepWithin}`);
  return `Keep ${ruleTexts.join(', ')}${timeZone === undefined || timeZone === 'UTC' ? '' : ` (days in ${timeZone})`}`;
}
