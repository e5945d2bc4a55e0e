/* Defines, for each setting of a policy, which of two values protects more and how it is shown. */
import { formatRetentionRules, mergeRulesKeepingMost } from './retention-rules.ts';
import { type ProtectionPolicy } from './protection-policy.ts';

type SettingName = keyof ProtectionPolicy;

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

const formatLimit = (ms: number | undefined): string =>
  ms === undefined ? 'none' : formatPolicyDuration(ms);
const formatNames = (names: readonly string[]): string => names.toSorted().join(', ') || 'none';
const keepSigned = <Value>(signed: Value): Value => signed;
const intersect = (a: readonly string[] = [], b: readonly string[] = []): string[] =>
  a.filter((each) => b.includes(each));

const upperLimit = <Value extends number | undefined>(label: string): Setting<Value> => ({
  label,
  format: formatLimit,
  strengthen: (signed, requested) => ((requested ?? Infinity) < (signed ?? Infinity) ? requested : signed),
});

const SETTINGS: { readonly [Name in SettingName]: Setting<ProtectionPolicy[Name]> } = {
  managedBy: { label: 'managed by', format: String, strengthen: keepSigned },
  rpoMs: upperLimit('RPO'),
  // A shorter interval is not stronger, because it would make a flood of snapshots look scheduled.
  snapshotIntervalMs: { label: 'snapshot interval', format: formatLimit, strengthen: keepSigned },
  schedule: {
    label: 'schedule',
    format: (value) =>
      value ? `${value.cron} (${value.timeZone}${value.paused ? ', paused' : ''})` : 'none',
    strengthen: keepSigned,
  },
  followIntervalMs: upperLimit('change-log interval'),
  retention: {
    label: 'retention',
    format: (rules) => (rules ? formatRetentionRules(rules).join(' ') : 'keep everything'),
    strengthen: (signed, requested) => signed && requested && mergeRulesKeepingMost(signed, requested),
  },
  recoveryWindowMs: { label: 'recovery window', format: formatPolicyDuration, strengthen: Math.max },
  // A weaker key cannot lengthen the lock period, because even the owner could not reverse the resulting locks.
  lock: {
    label: 'lock period',
    format: (lock) => (lock ? `${lock.days}d (${lock.mode})` : 'none'),
    strengthen: keepSigned,
  },
  warnAgeMs: upperLimit('backup is late after'),
  maxLagMs: upperLimit('change-log lag limit'),
  maxDrillAgeMs: upperLimit('drill required within'),
  warnDrillAgeMs: upperLimit('drill reminder after'),
  massDeletion: {
    label: 'mass deletion',
    format: ({ minKeys, minPercent, hold, ignoreNamespaces = [], ignorePrefixes = [] }) => {
      const routine = [...ignoreNamespaces, ...ignorePrefixes];
      return `${minKeys} keys and ${minPercent}%, held for ${formatPolicyDuration(hold)}${routine.length === 0 ? '' : `, except ${formatNames(routine)}`}`;
    },
    strengthen: (signed, requested) => ({
      minKeys: Math.min(signed.minKeys, requested.minKeys),
      minPercent: Math.min(signed.minPercent, requested.minPercent),
      hold: Math.max(signed.hold, requested.hold),
      ignoreNamespaces: intersect(signed.ignoreNamespaces, requested.ignoreNamespaces),
      ignorePrefixes: intersect(signed.ignorePrefixes, requested.ignorePrefixes),
    }),
  },
  // A weaker key cannot make tasks more frequent, because the workers that run them also serve other clusters.
  pruneEveryMs: { label: 'prune every', format: formatLimit, strengthen: keepSigned },
  checkEveryMs: { label: 'check every', format: formatLimit, strengthen: keepSigned },
  checkWithinMs: { label: 'read all data within', format: formatLimit, strengthen: keepSigned },
  drillEveryMs: { label: 'drill every', format: formatLimit, strengthen: keepSigned },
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

/** Returns the label and the text of each setting. */
export function describePolicy(policy: ProtectionPolicy): [string, string][] {
  const format = <Name extends SettingName>(name: Name, value: ProtectionPolicy[Name]): string =>
    SETTINGS[name].format(value);
  return SETTING_NAMES.map((name) => [SETTINGS[name].label, format(name, policy[name])]);
}

export interface PolicyChange {
  readonly setting: string;
  readonly from: string;
  readonly to: string;
}

export function listPolicyChanges(before: ProtectionPolicy, after: ProtectionPolicy): PolicyChange[] {
  const textsAfter = new Map(describePolicy(after));
  return describePolicy(before)
    .map(([setting, from]) => ({ setting, from, to: textsAfter.get(setting)! }))
    .filter(({ from, to }) => from !== to);
}

/** Returns the requested changes that need a key as strong as the signer's. */
export function listRefusedChanges(signed: ProtectionPolicy, requested: ProtectionPolicy): PolicyChange[] {
  const permittedTexts = new Map(describePolicy(strengthenPolicy(signed, requested)));
  return listPolicyChanges(signed, requested).filter(({ setting, to }) => to !== permittedTexts.get(setting));
}

export function formatPolicyChanges(changes: readonly PolicyChange[]): string {
  return changes.map(({ setting, from, to }) => `${setting} from "${from}" to "${to}"`).join(', ');
}
