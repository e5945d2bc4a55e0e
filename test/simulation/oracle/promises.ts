/* States what retention promises, from what the operators have asked for. It uses no code of the product. */
import { scheduler } from '../runtime/scheduler.ts';

const DAY_MS = 86_400_000;

export interface PromisedRules {
  readonly last?: number | undefined;
  readonly daily?: number | undefined;
  readonly monthly?: number | undefined;
}

interface TakenSnapshot {
  readonly id: string;
  readonly timeMs: number;
}

export class Promises {
  /** Oldest first. */
  readonly policies: {
    readonly sinceMs: number;
    readonly rules: PromisedRules;
    readonly windowMs: number;
  }[] = [];
  /** When the lifetime of each requested backup ends. */
  readonly requestedUntilMs = new Map<string, number>();
  readonly pinnedUntilMs = new Map<string, number>();

  /** Scheduled maintenance deletes under a weaker policy only after 48 hours. */
  get windowMs(): number {
    const recent = this.policies.filter(
      (_, index) => (this.policies[index + 1]?.sinceMs ?? Infinity) > scheduler.now - 2 * DAY_MS,
    );
    return Math.max(...recent.map(({ windowMs }) => windowMs));
  }

  /**
   * Returns the ids of the snapshots that must be listed and restorable now, unless an earlier policy has let them go.
   *
   * @param snapshots all that were ever taken, oldest first
   */
  listSnapshotIds(snapshots: readonly TakenSnapshot[]): Set<string> {
    const { last = 0, daily = 0, monthly = 0 } = this.policies.at(-1)!.rules;
    const scheduled = snapshots.filter(({ id }) => !this.requestedUntilMs.has(id));
    const keepNewest = (count: number, dateFormat: string): string[] => {
      const byPeriod = new Map(
        scheduled.map(({ id, timeMs }) => [new Date(timeMs).toISOString().slice(0, dateFormat.length), id]),
      );
      return [...byPeriod.values()].reverse().slice(0, count);
    };
    return new Set([
      ...keepNewest(last, 'YYYY-MM-DDThh:mm:ss.sss'),
      ...keepNewest(daily, 'YYYY-MM-DD'),
      ...keepNewest(monthly, 'YYYY-MM'),
      ...[...this.requestedUntilMs, ...this.pinnedUntilMs].flatMap(([id, untilMs]) =>
        untilMs > scheduler.now ? id : [],
      ),
    ]);
  }
}
