/* Turns the options and variables that the policy's settings declare into overrides of the stored policy. */
import {
  isPrefixPattern,
  type PolicyOverrides,
  type PolicyValues,
  PREFIX_PATTERN_RULE,
} from '@etcd-kloset/kloset';
import { DURATION_ROWS, ROUTINE_DELETION_LISTS } from '@etcd-kloset/kloset/policy-settings';
import { keepOptions, retentionOptions } from '../commands/forget.ts';
import { type Options, type OptionValues } from '../options/option.ts';
import { limitOptions, type policyDurationOptions } from '../options/policy-options.ts';
import { type Environment, resolveOptions, type Source } from '../options/resolve-options.ts';
import { UsageError } from '../usage-error.ts';
import { parseRetentionRules } from './retention-rules.ts';

type PolicyOptions = Partial<OptionValues<typeof policyDurationOptions & typeof retentionOptions>>;

/** @throws UsageError */
export function toPolicyValues(options: PolicyOptions): PolicyValues {
  const invalidPrefix = options.ignorePrefix?.find((pattern) => !isPrefixPattern(pattern));
  if (invalidPrefix !== undefined)
    throw new UsageError(`--ignore-prefix ${invalidPrefix} ${PREFIX_PATTERN_RULE}.`);
  const retention = parseRetentionRules(options);
  const durations = DURATION_ROWS.flatMap(([name, { option }]) => {
    const given = options[option as keyof typeof policyDurationOptions];
    return given === undefined ? [] : [[name, given === Infinity ? undefined : given] as const];
  });
  const lists = Object.entries(ROUTINE_DELETION_LISTS).flatMap(([name, { option }]) =>
    options[option]?.length ? [[name, options[option]] as const] : [],
  );
  return {
    ...Object.fromEntries(durations),
    ...(retention && { retention }),
    ...(lists.length > 0 && { massDeletion: Object.fromEntries(lists) }),
  };
}

/** The retention rules are one value, even if options and variables give parts of them. @throws UsageError */
export function toPolicyOverrides<Given extends PolicyOptions>({
  options,
  sourceOf,
}: {
  readonly options: Given;
  readonly sourceOf: (name: keyof Given & string) => Source;
}): PolicyOverrides {
  const isTyped = (name: string): boolean => sourceOf(name as keyof Given & string) === 'command line';
  const areRulesTyped = Object.keys(keepOptions).some(isTyped);
  const select = (fromCommandLine: boolean): PolicyValues =>
    toPolicyValues(
      Object.fromEntries(
        Object.entries(options).filter(
          ([name]) => (name in keepOptions ? areRulesTyped : isTyped(name)) === fromCommandLine,
        ),
      ),
    );
  return { variable: select(false), option: select(true) };
}

/** Reads the variables that change what is kept, for a program that lacks their options. @throws UsageError */
export function readRetentionVariables(environment: Environment): PolicyOverrides {
  return readVariables(retentionOptions, environment);
}

/** @throws UsageError */
export function readPolicyVariables(environment: Environment): PolicyOverrides {
  return readVariables({ ...retentionOptions, ...limitOptions }, environment);
}

function readVariables(options: Options, environment: Environment): PolicyOverrides {
  const { values } = resolveOptions(options, { getOptionValue: () => undefined }, environment);
  return { variable: toPolicyValues(values) };
}
