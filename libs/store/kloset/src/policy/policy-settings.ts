/*
 * Declares each duration, the lock, the settings for mass deletions and each retention rule of a policy once. The stored format,
 * the comparison of policies, the options of the commands, the configuration file and the API are derived from these rows. This
 * file imports only the units of time, so that the help of a command does not load the store's code.
 */
import { DAY_MS } from '@etcd-kloset/timing';

export interface DurationSetting {
  /** How `policy show` and a plan name it. */
  readonly label: string;
  /** Completes the help of an option. With a capital, it is the description in the configuration's reference. */
  readonly about: string;
  /** In which direction a key that is weaker than the policy's signer may change it. */
  readonly stricter: 'shorter' | 'longer' | 'neither';
  readonly defaultMs?: number;
  /** The stored policy must state it. */
  readonly isRequired?: true;
  /** The option of `policy set`, in camel case. */
  readonly option?: string;
  /** Set for a limit that `status` and the hosts' variables take too: its help there. */
  readonly statusHelp?: string;
  /** Its place in the configuration file: in `clusters.NAME` or in `stores.NAME.maintenance`. */
  readonly yaml?: {
    readonly section: 'cluster' | 'maintenance';
    readonly name: string;
    readonly min: string;
    readonly max: string;
    /** Replaces the default of the policy. */
    readonly defaultMs?: number;
  };
}

export const DURATION_SETTINGS = {
  rpoMs: {
    label: 'RPO',
    about: 'the recovery point objective (RPO): the greatest age of the newest verified backup',
    stricter: 'shorter',
    option: 'maxAge',
    statusHelp:
      "fail if the newest verified backup is older than this, such as 90s, 2h or 1d (default: the policy's RPO, or 50h)",
    yaml: { section: 'cluster', name: 'rpo', min: '1m', max: '366d' },
  },
  // A shorter interval is not stricter, because it would make a flood of snapshots look scheduled.
  snapshotIntervalMs: {
    label: 'snapshot interval',
    about: 'the time between your scheduled backups',
    stricter: 'neither',
    option: 'backupInterval',
  },
  followIntervalMs: {
    label: 'change-log interval',
    about: 'how often continuous backup stores changes',
    stricter: 'shorter',
  },
  recoveryWindowMs: {
    label: 'recovery window',
    about: 'how long the change log is kept for point-in-time recovery',
    stricter: 'longer',
    defaultMs: 7 * DAY_MS,
    isRequired: true,
    option: 'keepChangeLog',
    yaml: {
      section: 'maintenance',
      name: 'recoveryWindow',
      min: '0s',
      max: '366d',
    },
  },
  maxKeepForMs: {
    label: 'requested backups up to',
    about: 'the longest time for which a requested backup is kept',
    stricter: 'longer',
    defaultMs: 90 * DAY_MS,
    option: 'maxKeepFor',
    yaml: { section: 'maintenance', name: 'maxKeepFor', min: '0s', max: '3660d' },
  },
  keepRetiredForMs: {
    label: 'expiry after retirement',
    about: 'how long after its retirement the backups of a cluster expire',
    stricter: 'longer',
    option: 'keepRetiredFor',
    yaml: { section: 'maintenance', name: 'keepRetiredFor', min: '2d', max: '3660d' },
  },
  warnAgeMs: {
    label: 'backup is late after',
    about: 'the age from which the next backup is late',
    stricter: 'shorter',
    option: 'warnAge',
    statusHelp: 'warn if the newest verified backup is older than this; the exit code stays 0',
  },
  maxLagMs: {
    label: 'change-log lag limit',
    about: 'how far continuous backup may be behind',
    stricter: 'shorter',
    option: 'maxLag',
    statusHelp:
      'fail if the newest change stored by continuous backup is older than this; 5m suits Kubernetes, which writes constantly',
  },
  maxDrillAgeMs: {
    label: 'drill required within',
    about: 'the time within which a drill must have passed',
    stricter: 'shorter',
    option: 'requireDrill',
    statusHelp: 'fail unless the last drill passed within this time, such as 30d',
  },
  warnDrillAgeMs: {
    label: 'drill reminder after',
    about: 'the time after which a missing drill causes a warning',
    stricter: 'shorter',
    option: 'warnDrill',
    statusHelp: 'warn if no restore was tested within this time (default: 90d on a host of `setup`)',
  },
  // A weaker key cannot make tasks more frequent, because the workers that run them also serve other clusters.
  pruneEveryMs: {
    label: 'prune every',
    about: 'how often retention is applied and unreferenced objects are deleted',
    stricter: 'neither',
    defaultMs: DAY_MS,
    isRequired: true,
    yaml: { section: 'maintenance', name: 'pruneEvery', min: '10m', max: '30d' },
  },
  checkEveryMs: {
    label: 'check every',
    about: 'how often the store is checked',
    stricter: 'neither',
    defaultMs: DAY_MS,
    isRequired: true,
  },
  checkWithinMs: {
    label: 'read all data within',
    about: 'how long the daily checks take to read the whole store',
    stricter: 'neither',
    defaultMs: 30 * DAY_MS,
    isRequired: true,
    yaml: { section: 'maintenance', name: 'checkWithin', min: '1d', max: '366d' },
  },
  drillEveryMs: {
    label: 'drill every',
    about: 'how often the newest stored write of each cluster is test-restored',
    stricter: 'neither',
    yaml: { section: 'maintenance', name: 'drillEvery', min: '1h', max: '366d', defaultMs: 7 * DAY_MS },
  },
} as const satisfies Record<string, DurationSetting>;

type Durations = typeof DURATION_SETTINGS;
export type DurationName = keyof Durations;
/** The names of the rows that have a shape. */
export type DurationsWith<Shape> = {
  [Name in DurationName]: Durations[Name] extends Shape ? Name : never;
}[DurationName];
/** The limits of monitoring. */
export type LimitName = DurationsWith<{ statusHelp: string }>;

export const DURATION_ROWS = Object.entries(DURATION_SETTINGS) as readonly (readonly [
  DurationName,
  DurationSetting,
])[];
const LIMIT_NAMES = DURATION_ROWS.flatMap(([name, { statusHelp }]) =>
  statusHelp === undefined ? [] : (name as LimitName),
);

/** Builds an object with one value for each limit. */
export function mapLimits<Value>(choose: (name: LimitName) => Value): Record<LimitName, Value> {
  return Object.fromEntries(LIMIT_NAMES.map((name) => [name, choose(name)])) as Record<LimitName, Value>;
}

/** The `lock=` of a store's address gives it. A weaker key cannot lengthen it, because even the owner could not reverse the locks. */
export const LOCK_SETTING = {
  label: 'lock period',
  modes: ['governance', 'compliance'],
} as const;

/** The numbers in `massDeletion`. Each `about` is the description in the configuration's reference. */
export const MASS_DELETION_LIMITS = {
  minKeys: {
    about:
      'The minimum number of keys deleted within five minutes. Routine kinds, such as events, leases and pods, do not count.',
    stricter: 'lower',
    default: 20,
    min: 1,
    max: 1_000_000_000,
  },
  minPercent: {
    about:
      'The minimum number of deleted keys, as a percentage of the live keys. The loss of most keys is reported whatever the thresholds.',
    stricter: 'lower',
    default: 2,
    min: 0,
    max: 100,
  },
  hold: {
    about: 'How long prune keeps the restore point before a mass deletion, and the change log since then.',
    stricter: 'higher',
    default: 14 * DAY_MS,
    min: 0,
    max: 36_600 * DAY_MS,
  },
} as const;

/** The lists of routine deletions in `massDeletion`. A list with fewer patterns is stricter. */
export const ROUTINE_DELETION_LISTS = {
  ignoreNamespaces: {
    about:
      'The namespaces whose deletion is routine, such as `ci-*`. Any other deleted namespace is reported, whatever its size.',
    option: 'ignoreNamespace',
    help: 'treat deletions in these namespaces as routine, such as ci-*',
  },
  ignorePrefixes: {
    about:
      'The folders of keys outside Kubernetes in which deletions are routine, such as `/ci/run-*/`. They have at most three levels.',
    option: 'ignorePrefix',
    help: 'treat deletions in these folders of keys as routine, such as /ci/run-*/',
  },
} as const;

/** Builds an object with one value for each row of a table. */
export function mapRows<Rows extends object, Value>(
  rows: Rows,
  choose: (row: Rows[keyof Rows], name: keyof Rows) => Value,
): Record<keyof Rows, Value> {
  const names = Object.keys(rows) as (keyof Rows)[];
  return Object.fromEntries(names.map((name) => [name, choose(rows[name], name)])) as Record<
    keyof Rows,
    Value
  >;
}

/** The periods of the retention rules, as in restic, each with its unit. */
export const PERIOD_UNITS = {
  hourly: 'hours',
  daily: 'days',
  weekly: 'weeks',
  monthly: 'months',
  yearly: 'years',
} as const;
export type Period = keyof typeof PERIOD_UNITS;
export const PERIODS = Object.keys(PERIOD_UNITS) as readonly Period[];
/** The rules that count snapshots. A larger number is stricter. */
export const COUNT_RULES = ['last', ...PERIODS] as const;
export type CountRule = (typeof COUNT_RULES)[number];

/** A number counts only the hours, days and so on that have snapshots. -1 means all of them. */
export type RetentionRules = { readonly [Rule in CountRule]?: number | undefined } & {
  /** Keep all snapshots taken within this duration of the newest one, such as `2y5m7d3h`. */
  readonly within?: string | undefined;
  /** The time zone in which days begin, such as `Europe/Berlin`. Default: UTC. */
  readonly timeZone?: string | undefined;
};

/** The name of a rule as an option, in the configuration file and in the API. */
type KeepName<Rule extends string> = `keep${Capitalize<Rule>}`;
export type KeepSettings = { readonly [Rule in CountRule as KeepName<Rule>]?: number | undefined } & {
  readonly keepWithin?: string | undefined;
  readonly timeZone?: string | undefined;
};

/** Builds an object with one value for each of some rules, under its `keep` name. */
export function mapKeepNames<Rule extends CountRule, Value>(
  rules: readonly Rule[],
  choose: (rule: Rule) => Value,
): { [Each in Rule as KeepName<Each>]: Value } {
  return Object.fromEntries(rules.map((rule) => [toKeepName(rule), choose(rule)])) as {
    [Each in Rule as KeepName<Each>]: Value;
  };
}

export function mapCountRules<Value>(choose: (rule: CountRule) => Value): Record<CountRule, Value> {
  return Object.fromEntries(COUNT_RULES.map((rule) => [rule, choose(rule)])) as Record<CountRule, Value>;
}

function toKeepName<Rule extends string>(rule: Rule): KeepName<Rule> {
  return `keep${rule[0]!.toUpperCase()}${rule.slice(1)}` as KeepName<Rule>;
}

export function toRetentionRules(settings: KeepSettings): RetentionRules {
  return {
    ...mapCountRules((rule) => settings[toKeepName(rule)]),
    within: settings.keepWithin,
    timeZone: settings.timeZone,
  };
}

export function toKeepSettings(rules: RetentionRules): KeepSettings {
  return {
    ...mapKeepNames(COUNT_RULES, (rule) => rules[rule]),
    keepWithin: rules.within,
    timeZone: rules.timeZone,
  };
}
