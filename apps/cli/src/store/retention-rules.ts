import { isKlosetError } from '@etcd-kloset/errors';
import { type RetentionRules, validateRetentionRules } from '@etcd-kloset/kloset';
import type { keepOptions } from '../commands/forget.ts';
import { type OptionValues } from '../options/option.ts';
import { UsageError } from '../usage-error.ts';

/** @returns undefined if no --keep option is given */
export function parseRetentionRules(
  options: Partial<OptionValues<typeof keepOptions>>,
): RetentionRules | undefined {
  const { keepLast, keepHourly, keepDaily, keepWeekly, keepMonthly, keepYearly, keepWithin, timeZone } =
    options;
  const keepSettings = {
    last: keepLast,
    hourly: keepHourly,
    daily: keepDaily,
    weekly: keepWeekly,
    monthly: keepMonthly,
    yearly: keepYearly,
    within: keepWithin,
  };
  if (Object.values(keepSettings).every((each) => each === undefined)) return undefined;
  const rules = { ...keepSettings, timeZone };
  try {
    validateRetentionRules(rules);
  } catch (error) {
    if (isKlosetError(error)) throw new UsageError(error.message, error.advice);
    throw error;
  }
  return rules;
}
