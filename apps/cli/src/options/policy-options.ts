/* The options that the rows of the policy's settings declare. */
import {
  DURATION_ROWS,
  type DURATION_SETTINGS,
  type DurationSetting,
  type DurationsWith,
  mapKeepNames,
  PERIOD_UNITS,
  PERIODS,
} from '@etcd-kloset/kloset/policy-settings';
import { valueOption } from './option.ts';
import { duration, parseDurationOrZero, parseKeepCount } from './value-parsers.ts';

type DurationOption = ReturnType<typeof valueOption<number>>;
type OptionsOf<Shape extends { option: string }> = {
  readonly [
    Name in DurationsWith<Shape> as ((typeof DURATION_SETTINGS)[Name] & Shape)['option']
  ]: DurationOption;
};

function defineOptions(define: (row: DurationSetting) => DurationOption | undefined): object {
  return Object.fromEntries(
    DURATION_ROWS.flatMap(([, row]) => {
      const option = row.option === undefined ? undefined : define(row);
      return option === undefined ? [] : [[row.option, option]];
    }),
  ) as object;
}

/** A limit is removed with `none`, which is parsed as Infinity. A variable such as `ETCD_KLOSET_MAX_AGE` must not change a stored one. */
export const policyDurationOptions = defineOptions(({ about, defaultMs }) =>
  defaultMs === undefined
    ? valueOption('TIME', `${about}, or \`none\``, (text) => (text === 'none' ? Infinity : duration(text)), {
        commandLineOnly: true,
      })
    : valueOption('TIME', `${about} (default: ${defaultMs / 86_400_000}d)`, parseDurationOrZero),
) as OptionsOf<{ option: string }>;

export const limitOptions = defineOptions(({ statusHelp }) =>
  statusHelp === undefined ? undefined : valueOption('TIME', statusHelp, duration),
) as OptionsOf<{ option: string; statusHelp: string }>;

export const keepPeriodOptions = mapKeepNames(PERIODS, (period) =>
  valueOption(
    'N',
    `keep one snapshot for each of the last N ${PERIOD_UNITS[period]} that have snapshots`,
    parseKeepCount,
  ),
);
