/* The one definition of how a cluster is protected. See "Policy" in docs/reference/store-format.md. */
import { DAY_MS, HOUR_MS, MINUTE_MS } from '@etcd-kloset/timing';
import * as z from 'zod';
import {
  DURATION_ROWS,
  DURATION_SETTINGS,
  type DurationName,
  type DurationsWith,
  mapCountRules,
  type RetentionRules,
  LOCK_SETTING,
  mapRows,
  MASS_DELETION_LIMITS,
  ROUTINE_DELETION_LISTS,
} from './policy-settings.ts';
import { areRetentionRulesValid } from './retention-rules.ts';

const duration = (minMs = 1) =>
  z
    .number()
    .min(minMs)
    .max(36_600 * DAY_MS);
const names = z.array(z.string().max(1000)).max(1000).readonly();
const durationSchemas = Object.fromEntries(
  DURATION_ROWS.map(([name, { stricter, isRequired }]) => {
    const schema = duration(stricter === 'longer' ? 0 : 1);
    return [name, isRequired ? schema : schema.optional()];
  }),
) as { [Name in DurationName]: Name extends RequiredDuration ? z.ZodNumber : z.ZodOptional<z.ZodNumber> };
type RequiredDuration = DurationsWith<{ isRequired: true }>;

const retentionSchema: z.ZodType<RetentionRules> = z
  .object({
    ...mapCountRules(() => z.int().optional()),
    within: z.string().optional(),
    timeZone: z.string().optional(),
  })
  .refine(areRetentionRulesValid);

export const protectionPolicySchema = z.object({
  /** The program that takes the backups. `cli` stands for the user's own scheduler. */
  managedBy: z.enum(['setup', 'services', 'cli']),
  ...durationSchemas,
  schedule: z.object({ cron: z.string(), timeZone: z.string(), paused: z.boolean() }).optional(),
  /** The services have stopped the cluster's backups on purpose. It counts only in a policy without an RPO. */
  suspended: z.boolean().optional(),
  /** The interval between full snapshots that `setup` gives a new host. Without it, every snapshot is full. */
  fullEveryMs: duration().optional(),
  /** Without rules, every snapshot is kept. */
  retention: retentionSchema.optional(),
  lock: z.object({ mode: z.enum(LOCK_SETTING.modes), days: z.number().positive() }).optional(),
  /** See `MassDeletionPolicy`. */
  massDeletion: z.object({
    ...mapRows(MASS_DELETION_LIMITS, ({ min, max }) => z.number().min(min).max(max)),
    ...mapRows(ROUTINE_DELETION_LISTS, () => names.optional()),
  }),
  /** The names of the notification channels, without their addresses or secrets. */
  channels: names,
  /** The names of the credentials that a new installation needs again, without their secrets. */
  credentials: names,
});

export type ProtectionPolicy = Readonly<z.output<typeof protectionPolicySchema>>;

/** The lifetime of a requested backup whose request names none. */
export const DEFAULT_KEEP_FOR_MS = 7 * DAY_MS;
export const DEFAULT_MAX_KEEP_FOR_MS: number = DURATION_SETTINGS.maxKeepForMs.defaultMs;

/** The values of the settings that a user leaves out. No snapshot expires, and no schedule is expected. */
export const DEFAULT_POLICY: ProtectionPolicy = {
  managedBy: 'cli',
  ...(Object.fromEntries(
    DURATION_ROWS.flatMap(([name, { isRequired, defaultMs }]) => (isRequired ? [[name, defaultMs]] : [])),
  ) as Record<RequiredDuration, number>),
  massDeletion: mapRows(MASS_DELETION_LIMITS, (row) => row.default),
  channels: [],
  credentials: [],
};

/** The policy of a new installation by `setup`. */
export const DEFAULT_SETUP_POLICY = {
  ...DEFAULT_POLICY,
  managedBy: 'setup',
  rpoMs: 2 * HOUR_MS,
  maxLagMs: 5 * MINUTE_MS,
  warnDrillAgeMs: 90 * DAY_MS,
  snapshotIntervalMs: HOUR_MS,
  followIntervalMs: MINUTE_MS,
  retention: { hourly: 48, daily: 14, weekly: 8, monthly: 12 },
} as const satisfies ProtectionPolicy;

/** Some values of a policy. A value that is present but undefined removes a setting. */
export type PolicyValues = Partial<Omit<ProtectionPolicy, 'massDeletion'>> & {
  readonly massDeletion?: Partial<ProtectionPolicy['massDeletion']>;
};

export function withPolicyValues(policy: ProtectionPolicy, values: PolicyValues = {}): ProtectionPolicy {
  return { ...policy, ...values, massDeletion: { ...policy.massDeletion, ...values.massDeletion } };
}
