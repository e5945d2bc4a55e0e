/* The one definition of how a cluster is protected. See "Policy" in docs/reference/store-format.md. */
import * as z from 'zod';
import { DEFAULT_MASS_DELETION_THRESHOLDS } from '../change-log/mass-deletions.ts';
import { areRetentionRulesValid, type RetentionRules } from './retention-rules.ts';
import { type RoutineDeletions } from '../change-log/routine-deletions.ts';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

const duration = (minMs = 1) =>
  z
    .number()
    .min(minMs)
    .max(36_600 * DAY_MS);
const names = z.array(z.string().max(1000)).max(1000).readonly();
const keepCount = z.int().optional();

const retentionSchema: z.ZodType<RetentionRules> = z
  .object({
    last: keepCount,
    hourly: keepCount,
    daily: keepCount,
    weekly: keepCount,
    monthly: keepCount,
    yearly: keepCount,
    within: z.string().optional(),
    timeZone: z.string().optional(),
  })
  .refine(areRetentionRulesValid);

export const protectionPolicySchema = z.object({
  /** The program that takes the backups. `cli` stands for the user's own scheduler. */
  managedBy: z.enum(['setup', 'services', 'cli']),
  /** The recovery point objective: the greatest allowed age of the newest verified snapshot. */
  rpoMs: duration().optional(),
  /** The age from which the next snapshot is late. */
  warnAgeMs: duration().optional(),
  /** How far the change log may be behind. */
  maxLagMs: duration().optional(),
  /** A drill must have passed within this period. */
  maxDrillAgeMs: duration().optional(),
  /** The cluster gets a warning unless a drill has run within this period. */
  warnDrillAgeMs: duration().optional(),
  /** The time between scheduled snapshots. For a `schedule`, it is the shortest such time. */
  snapshotIntervalMs: duration().optional(),
  schedule: z.object({ cron: z.string(), timeZone: z.string(), paused: z.boolean() }).optional(),
  /** How often continuous backup stores changes. It is absent if continuous backup is off. */
  followIntervalMs: duration().optional(),
  /** Without rules, every snapshot is kept. */
  retention: retentionSchema.optional(),
  /** How long the change log is kept for point-in-time recovery. */
  recoveryWindowMs: duration(0),
  lock: z.object({ mode: z.enum(['governance', 'compliance']), days: z.number().positive() }).optional(),
  /** See `MassDeletionPolicy`. */
  massDeletion: z.object({
    minKeys: z.number().min(1),
    minPercent: z.number().min(0).max(100),
    hold: duration(0),
    ignoreNamespaces: names.optional(),
    ignorePrefixes: names.optional(),
  }),
  /** How often retention and prune run. */
  pruneEveryMs: duration(),
  checkEveryMs: duration(),
  /** How long the checks take to read all data once. */
  checkWithinMs: duration(),
  /** It is absent if the installation runs no drills. */
  drillEveryMs: duration().optional(),
  /** The names of the notification channels, without their addresses or secrets. */
  channels: names,
  /** The names of the credentials that a new installation needs again, without their secrets. */
  credentials: names,
});

export type ProtectionPolicy = Readonly<z.output<typeof protectionPolicySchema>>;

/** The values of the settings that a user leaves out. No snapshot expires, and no schedule is expected. */
export const DEFAULT_POLICY: ProtectionPolicy = {
  managedBy: 'cli',
  recoveryWindowMs: 7 * DAY_MS,
  massDeletion: { ...DEFAULT_MASS_DELETION_THRESHOLDS, hold: 14 * DAY_MS },
  pruneEveryMs: DAY_MS,
  checkEveryMs: DAY_MS,
  checkWithinMs: 30 * DAY_MS,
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

/** Replaces those lists of routine deletions that the user's options give. */
export function withRoutineDeletions<Stored extends RoutineDeletions>(
  stored: Stored,
  given: RoutineDeletions = {},
): Stored {
  return {
    ...stored,
    ...(given.ignoreNamespaces?.length && { ignoreNamespaces: given.ignoreNamespaces }),
    ...(given.ignorePrefixes?.length && { ignorePrefixes: given.ignorePrefixes }),
  };
}
