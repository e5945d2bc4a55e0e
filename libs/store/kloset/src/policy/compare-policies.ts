/* Defines, for each setting of a policy, which of two values protects more and how it is shown. */
import {
  DURATION_ROWS,
  type DurationName,
  type DurationSetting,
  type RetentionRules,
  LOCK_SETTING,
  mapRows,
  MASS_DELETION_LIMITS,
  ROUTINE_DELETION_LISTS,
} from './policy-settings.ts';
import { formatRetentionRules, mergeRulesKeepingMost } from './retention-rules.ts';
import { type ProtectionPolicy } from './protection-policy.ts';
import { formatCountWithNoun } from '@etcd-kloset/errors';

export type SettingName = keyof ProtectionPolicy;

interface Setting<Value> {
  readonly label: string;
  /** Two values are the same if their texts are. */
  readonly format: (value: Value) => string;
  /** Returns the value that applies if a key that is weaker than the signer of `signed` requests another one. */
  readonly strengthen: (signed: Value, requested: Value) => Value;
}

const UNITS = Object.entries({ d: 86_400_000, h: 3_600_000, m: 60_000 });

/** Formats a duration without rounding, as the options take it. */
export function formatPolicyDuration(ms: number): string {
  const [unit, unitMs] = UNITS.find(([, each]) => ms % each === 0) ?? ['s', 1000];
  return `${ms / unitMs}${unit}`;
}

const UNIT_NAMES: Readonly<Record<string, string>> = { d: 'day', h: 'hour', m: 'minute', s: 'second' };

/** `m` means minutes in most options but months in `--keep-within`, so a plan spells the units out. */
function formatInWords(ms: number): string {
  const text = formatPolicyDuration(ms);
  return formatCountWithNoun(Number(text.slice(0, -1)), UNIT_NAMES[text.at(-1)!]!);
}

function formatRulesInWords(rules: RetentionRules): string {
  const units: Readonly<Record<string, string>> = { ...UNIT_NAMES, y: 'year', m: 'month' };
  const within = rules.within?.replace(
    /(\d+)([ymdh])/g,
    (_, count: string, unit: string) => ` ${formatCountWithNoun(Number(count), units[unit]!)}`,
  );
  return formatRetentionRules({ ...rules, within: within && `${rules.within!} (${within.trim()})` }).join(
    ' ',
  );
}

const formatNames = (names: readonly string[]): string => names.toSorted().join(', ') || 'none';
const keepSigned = <Value>(signed: Value): Value => signed;
const intersect = (a: readonly string[] = [], b: readonly string[] = []): string[] =>
  a.filter((each) => b.includes(each));

function defineDuration({
  label,
  stricter,
  defaultMs,
}: Omit<DurationSetting, 'about'>): Setting<number | undefined> {
  // Without a limit, a cluster has the weakest one.
  const rank = (ms = defaultMs ?? Infinity): number =>
    stricter === 'shorter' ? -ms : stricter === 'longer' ? ms : 0;
  return {
    label,
    format: (ms = defaultMs) => (ms === undefined ? 'none' : formatInWords(ms)),
    strengthen: (signed, requested) => (rank(requested) > rank(signed) ? requested : signed),
  };
}

const SETTINGS: { readonly [Name in SettingName]: Setting<ProtectionPolicy[Name]> } = {
  managedBy: { label: 'managed by', format: String, strengthen: keepSigned },
  schedule: {
    label: 'schedule',
    format: (value) =>
      value ? `${value.cron} (${value.timeZone}${value.paused ? ', paused' : ''})` : 'none',
    strengthen: keepSigned,
  },
  suspended: {
    label: 'suspension',
    format: (value) => (value === true ? 'suspended' : 'none'),
    strengthen: (signed, requested) => signed && requested,
  },
  fullEveryMs: defineDuration({ label: 'full snapshot interval', stricter: 'neither' }),
  retention: {
    label: 'retention',
    format: (rules) => (rules ? formatRulesInWords(rules) : 'keep everything'),
    strengthen: (signed, requested) => signed && requested && mergeRulesKeepingMost(signed, requested),
  },
  lock: {
    label: LOCK_SETTING.label,
    format: (lock) => (lock ? `${formatCountWithNoun(lock.days, 'day')} (${lock.mode})` : 'none'),
    strengthen: keepSigned,
  },
  ...(Object.fromEntries(DURATION_ROWS.map(([name, row]) => [name, defineDuration(row)])) as {
    [Name in DurationName]: Setting<ProtectionPolicy[Name]>;
  }),
  massDeletion: {
    label: 'mass deletion',
    format: ({ minKeys, minPercent, hold, ignoreNamespaces = [], ignorePrefixes = [] }) => {
      const routine = [...ignoreNamespaces, ...ignorePrefixes];
      return `${minKeys} keys and ${minPercent}%, held for ${formatInWords(hold)}${routine.length === 0 ? '' : `, except ${formatNames(routine)}`}`;
    },
    strengthen: (signed, requested) => ({
      ...mapRows(MASS_DELETION_LIMITS, ({ stricter }, name) =>
        (stricter === 'lower' ? Math.min : Math.max)(signed[name], requested[name]),
      ),
      ...mapRows(ROUTINE_DELETION_LISTS, (_, name) => intersect(signed[name], requested[name])),
    }),
  },
  channels: { label: 'channels', format: formatNames, strengthen: keepSigned },
  credentials: { label: 'credentials', format: formatNames, strengthen: keepSigned },
};

const SETTING_NAMES = Object.keys(SETTINGS) as SettingName[];

/** Returns `signed` with those values of `requested` that a weaker key may set, because they protect more. */
export function strengthenPolicy(signed: ProtectionPolicy, requested: ProtectionPolicy): ProtectionPolicy {
  const strengthen = <Name extends SettingName>(name: Name): ProtectionPolicy[Name] =>
    SETTINGS[name].strengthen(signed[name], requested[name]);
  return Object.fromEntries(SETTING_NAMES.map((name) => [name, strengthen(name)])) as ProtectionPolicy;
}

export function formatSetting(policy: ProtectionPolicy, name: SettingName): string {
  const format = <Name extends SettingName>(each: Name, value: ProtectionPolicy[Name]): string =>
    SETTINGS[each].format(value);
  return format(name, policy[name]);
}

/** Returns the label, the text and the name of each setting. */
export function describePolicy(policy: ProtectionPolicy): [string, string, SettingName][] {
  return SETTING_NAMES.map((name) => [SETTINGS[name].label, formatSetting(policy, name), name]);
}

export interface PolicyChange {
  readonly setting: string;
  readonly from: string;
  readonly to: string;
}

export function listPolicyChanges(before: ProtectionPolicy, after: ProtectionPolicy): PolicyChange[] {
  const textsAfter = new Map(describePolicy(after).map(([label, text]) => [label, text]));
  return describePolicy(before)
    .map(([setting, from]) => ({ setting, from, to: textsAfter.get(setting)! }))
    .filter(({ from, to }) => from !== to);
}

/** Returns the requested changes that need a key as strong as the signer's. */
export function listRefusedChanges(signed: ProtectionPolicy, requested: ProtectionPolicy): PolicyChange[] {
  const permittedTexts = new Map(
    describePolicy(strengthenPolicy(signed, requested)).map(([label, text]) => [label, text]),
  );
  return listPolicyChanges(signed, requested).filter(({ setting, to }) => to !== permittedTexts.get(setting));
}

export function formatPolicyChanges(changes: readonly PolicyChange[]): string {
  return changes.map(({ setting, from, to }) => `${setting} from "${from}" to "${to}"`).join(', ');
}
