/* Estimates the size at which an installation's store levels off. `npm run bench -- ageing --busy` measures these amounts. */
import { formatBytes } from '@etcd-kloset/errors';
import { type WriteTotals } from '@etcd-kloset/etcd';
import {
  computeMaxReplayCost,
  DEFAULT_SETUP_POLICY,
  estimateReplayCost,
  type ProtectionPolicy,
  subtractDuration,
} from '@etcd-kloset/kloset';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '@etcd-kloset/timing';

export interface EtcdLoad {
  readonly databaseBytes: number;
  /** Undefined if etcd's metrics are not readable. */
  readonly writes: WriteTotals | undefined;
}

/** The writes of a younger etcd are mostly its initial load. */
const MIN_UPTIME_MS = 6 * HOUR_MS;
/** The hourly writes of a busy Kubernetes cluster, for each byte of its database. */
const USUAL_WRITES = { count: 43_000 / 400e6, bytes: 1 / 9 };
/** The stored size of Kubernetes objects, as a share of their size in etcd. A snapshot omits the overwritten versions, and the change log has headers and indexes. */
const STORED_SHARES = { database: 1 / 7.5, snapshot: 1 / 22, changeLog: 1 / 6 };
/** What a snapshot or a segment takes even if it has no rows. */
const OVERHEAD_BYTES = { snapshot: 50_000, segment: 2000 };
/** The follower waits this long between two extra base snapshots. */
const MIN_BASE_INTERVAL_MS = 10 * MINUTE_MS;
const PERIODS_MS = {
  hourly: HOUR_MS,
  daily: DAY_MS,
  weekly: 7 * DAY_MS,
  monthly: 30.4 * DAY_MS,
  yearly: 365 * DAY_MS,
};

export interface StoreEstimate {
  /** Infinity if the policy keeps an unlimited number. */
  readonly snapshots: number;
  readonly bytes: number;
  readonly writesPerHour: number;
  readonly isRateAssumed: boolean;
}

export function estimateStore(policy: ProtectionPolicy, { databaseBytes, writes }: EtcdLoad): StoreEstimate {
  const { recoveryWindowMs, lock } = policy;
  const { snapshotIntervalMs, followIntervalMs } = DEFAULT_SETUP_POLICY;
  const scheduleMs = policy.snapshotIntervalMs ?? snapshotIntervalMs;
  const isRateAssumed = writes === undefined || writes.uptimeMs < MIN_UPTIME_MS;
  const [writesPerHour, bytesPerHour] = isRateAssumed
    ? [databaseBytes * USUAL_WRITES.count, databaseBytes * USUAL_WRITES.bytes]
    : [(writes.count * HOUR_MS) / writes.uptimeMs, (writes.bytes * HOUR_MS) / writes.uptimeMs];

  const replayLimitMs =
    (HOUR_MS * computeMaxReplayCost({ buckets: [{ rows: 0, bytes: databaseBytes }] })) /
    estimateReplayCost([{ after: 0, to: writesPerHour + 1, rowBytes: bytesPerHour }]);
  const intervalMs =
    scheduleMs / Math.ceil(scheduleMs / Math.max(MIN_BASE_INTERVAL_MS, Math.min(scheduleMs, replayLimitMs)));
  const baseIntervalMs = intervalMs * Math.max(1, Math.floor(Math.min(DAY_MS, replayLimitMs) / intervalMs));
  const snapshots = countSnapshots([
    ...listRuleSeries(policy, scheduleMs),
    [baseIntervalMs, recoveryWindowMs],
  ]);

  // A forgotten snapshot waits for its lock, which was renewed once, and for the grace period of prune.
  const lingeringMs = (lock === undefined ? 3 : lock.days + 5) * DAY_MS;
  const compressedBytes = databaseBytes * STORED_SHARES.database;
  const bytesPerSnapshot =
    OVERHEAD_BYTES.snapshot +
    Math.min(compressedBytes, (bytesPerHour * STORED_SHARES.snapshot * intervalMs) / HOUR_MS);
  const logBytesPerHour =
    bytesPerHour * STORED_SHARES.changeLog +
    (OVERHEAD_BYTES.segment * HOUR_MS) / (policy.followIntervalMs ?? followIntervalMs);
  // A lock keeps the single segments beside their merged copies.
  const lockedMs = lock === undefined ? 0 : (lock.days + 3) * DAY_MS;
  const logMs = Math.max(lockedMs, recoveryWindowMs + DAY_MS) + lockedMs;
  const bytes =
    compressedBytes +
    (snapshots + lingeringMs / intervalMs) * bytesPerSnapshot +
    (logMs / HOUR_MS) * logBytesPerHour;
  return { snapshots, bytes, writesPerHour, isRateAssumed };
}

/** Snapshots that are kept at an interval, back to an age. */
type Series = readonly [intervalMs: number, ageMs: number];

function listRuleSeries({ retention = { last: -1 } }: ProtectionPolicy, scheduleMs: number): Series[] {
  const now = new Date();
  return [
    [scheduleMs, retention.within === undefined ? 0 : +now - +subtractDuration(retention.within, now)],
    ...Object.entries({ last: scheduleMs, ...PERIODS_MS }).map(([rule, periodMs]): Series => {
      const count = retention[rule as 'last' | keyof typeof PERIODS_MS] ?? 0;
      const intervalMs = Math.max(periodMs, scheduleMs);
      return [intervalMs, count === -1 ? Infinity : count * intervalMs];
    }),
  ];
}

/** A sparser series adds snapshots only beyond the age that the denser ones reach. */
function countSnapshots(series: readonly Series[]): number {
  let [count, coveredMs] = [0, 0];
  for (const [intervalMs, ageMs] of series.toSorted(([a], [b]) => a - b)) {
    if (ageMs <= coveredMs) continue;
    count += (ageMs - coveredMs) / intervalMs;
    coveredMs = ageMs;
  }
  return count;
}

export function describeStoreEstimate({
  snapshots,
  bytes,
  writesPerHour,
  isRateAssumed,
}: StoreEstimate): string {
  if (snapshots === Infinity) return 'grows without a limit, because the policy sets none';
  const round = (value: number): number => Number(value.toPrecision(2));
  const rate = `${isRateAssumed ? 'an assumed' : "etcd's average of"} ${Math.round(round(writesPerHour)).toLocaleString('en-US')} writes an hour`;
  return `levels off at about ${Math.round(round(snapshots))} snapshots and ${formatBytes(round(bytes)).replace('.0 ', ' ')}, at ${rate}`;
}
