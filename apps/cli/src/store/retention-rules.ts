import { isKlosetError } from '@etcd-kloset/errors';
import { type RetentionRules, validateRetentionRules } from '@etcd-kloset/kloset';
import type { keepOptions } from '../commands/forget.ts';
import { type OptionValues } from '../options/option.ts';
import { UsageError } from '../usage-error.ts';
import { toRetentionRules } from '@etcd-kloset/kloset/policy-settings';

/** @returns undefined if no --keep option is given */
export function parseRetentionRules(
  options: Partial<OptionValues<typeof keepOptions>>,
): RetentionRules | undefined {
  const rules = toRetentionRules(options);
  if (Object.values({ ...rules, timeZone: undefined }).every((each) => each === undefined)) return undefined;
  try {
    validateRetentionRules(rules);
  } catch (error) {
    if (isKlosetError(error)) throw new UsageError(error.message, error.advice);
    throw error;
  }
  return rules;
}
