/* States what retention promises, and the most that it may keep, from what the operators have asked for. It uses no code of the product. */
import { scheduler } from '../runtime/scheduler.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

/** The rules that count, each with the number of the period to which a local time belongs. */
const PERIODS = {
  last: (time: Date) => +time,
  hourly: (time: Date) => Math.floor(+time / HOUR_MS),
  daily: (time: Date) => Math.floor(+time / DAY_MS),
  // The fifth of January 1970 was a Monday.
  weekly: (time: Date) => Math.floor((+time - 4 * DAY_MS) / (7 * DAY_MS)),
  monthly: (time: Date) => 12 * time.getUTCFullYear() + time.getUTCMonth(),
  yearly: (time: Date) => time.getUTCFullYear(),
};

/** These zones have no daylight saving time. */
export const ZONE_OFFSET_HOURS: Readonly<Record<string, number>> = {
  'Pacific/Honolulu': -10,
  'Asia/Anadyr': 12,
};

export type PromisedRules = { readonly [Rule in keyof typeof PERIODS]?: number | undefined } & {
  /** A number of hours, such as `36h`. */
  readonly within?: string | undefined;
  readonly timeZone?: string | undefined;
};

interface PromisedPolicy {
  readonly sinceMs: number;
  readonly rules: PromisedRules;
  readonly windowMs: number;
  readonly maxKeepForMs: number;
}

export interface TakenSnapshot {
  readonly id: string;
  readonly timeMs: number;
  /** Whether its backup has reported a data loss or another cluster. */
  readonly hasWarned?: boolean | undefined;
  readonly isExtraBase?: boolean | undefined;
}

export class Promises {
  /** Oldest first. */
  policies: PromisedPolicy[] = [];
  /** When each requested backup was taken, and the lifetime that its request named. */
  requests = new Map<string, { readonly timeMs: number; readonly keepForMs: number }>();
  pinnedUntilMs = new Map<string, number>();

  /** Returns what a replica knows after a copy at this time. */
  copy(): Promises {
    const { policies, requests, pinnedUntilMs } = this;
    return Object.assign(new Promises(), structuredClone({ policies, requests, pinnedUntilMs }));
  }

  /** Scheduled maintenance deletes under a weaker policy only after 48 hours. */
  get recentPolicies(): PromisedPolicy[] {
    return this.policies.filter(
      (_, index) => (this.policies[index + 1]?.sinceMs ?? Infinity) > scheduler.now - 2 * DAY_MS,
    );
  }

  get windowMs(): number {
    return Math.max(...this.recentPolicies.map(({ windowMs }) => windowMs));
  }

  /**
   * Returns the ids of the snapshots that must be listed and restorable now, unless an earlier policy has let them go.
   *
   * @param snapshots oldest first
   */
  listSnapshotIds(
    snapshots: readonly TakenSnapshot[],
    { rules, maxKeepForMs } = this.policies.at(-1)!,
  ): Set<string> {
    const scheduled = snapshots.filter(({ id }) => !this.requests.has(id));
    return new Set([
      ...selectByRules(scheduled, rules, false),
      ...[...this.requests].flatMap(([id, { timeMs, keepForMs }]) =>
        timeMs + Math.min(keepForMs, maxKeepForMs) > scheduler.now ? id : [],
      ),
      ...[...this.pinnedUntilMs].flatMap(([id, untilMs]) => (untilMs > scheduler.now ? id : [])),
    ]);
  }

  /**
   * Returns the most that a policy may keep of a history with one snapshot per interval and no incident, apart from the bases of
   * its recovery window.
   *
   * @param snapshots those that the store has, oldest first
   */
  listPermittedIds(snapshots: readonly TakenSnapshot[], policy = this.policies.at(-1)!): Set<string> {
    const scheduled = snapshots.filter(({ id }) => !this.requests.has(id));
    return new Set([
      ...this.listSnapshotIds(snapshots, policy),
      ...selectByRules(scheduled, policy.rules, true),
      // A requested backup can fill a period.
      ...selectByRules(snapshots, policy.rules, true).filter((id) => this.requests.has(id)),
      ...snapshots.slice(-1).map(({ id }) => id),
    ]);
  }
}

/** @param includesOldest a rule that has not reached its count also keeps the oldest snapshot */
function selectByRules(
  snapshots: readonly TakenSnapshot[],
  rules: PromisedRules,
  includesOldest: boolean,
): string[] {
  if (snapshots.length === 0) return [];
  const offsetMs = (ZONE_OFFSET_HOURS[rules.timeZone ?? ''] ?? 0) * HOUR_MS;
  const withinStartMs = snapshots.at(-1)!.timeMs - Number.parseInt(rules.within ?? '0h') * HOUR_MS;
  return [
    ...snapshots.flatMap(({ id, timeMs }) => (timeMs > withinStartMs ? id : [])),
    ...Object.entries(PERIODS).flatMap(([rule, getPeriod]) => {
      const count = rules[rule as keyof typeof PERIODS] ?? 0;
      const byPeriod = Map.groupBy(snapshots, ({ timeMs }) => getPeriod(new Date(timeMs + offsetMs)));
      // A snapshot from after a data loss counts for a period only if the period has no other, and so does an extra base.
      const newestIds = [...byPeriod.values()]
        .reverse()
        .slice(0, count)
        .flatMap((period) => {
          const { id, hasWarned, isExtraBase } = period.at(-1)!;
          const withData = period.filter((each) => each.hasWarned !== true);
          if (hasWarned === true && withData.length > 0) return [];
          return isExtraBase === true
            ? (withData.findLast((each) => each.isExtraBase !== true)?.id ?? id)
            : id;
        });
      return includesOldest && byPeriod.size < count ? [...newestIds, snapshots[0]!.id] : newestIds;
    }),
  ];
}
