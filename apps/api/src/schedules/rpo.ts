import { type RegisteredCluster } from '@etcd-kloset/platform';
import { type ClusterSnapshots } from '../store-index/store-state.ts';
import { listNextRuns } from './due-times.ts';

const LAG_INTERVALS = 5;
const MIN_LAG_SECONDS = 5 * 60;

/** The lag at which continuous backup counts as behind. */
export function computeLagThresholdSeconds(followSeconds: number): number {
  return Math.max(LAG_INTERVALS * followSeconds, MIN_LAG_SECONDS);
}

/** The deadlines of a cluster's RPO, in milliseconds since 1970. */
interface RpoTimes {
  /** The RPO is missed at this time unless a newer verified snapshot arrives. */
  readonly missedAt: number;
  /** From this time on the RPO is at risk. */
  readonly atRiskFrom: number;
}

/** The RPO is never at risk during the first three quarters of its period. */
const MIN_AT_RISK_FRACTION = 0.75;

/**
 * The RPO is at risk halfway between the next expected snapshot and the deadline. For example, a nightly
 * backup with an RPO of 26 hours is at risk after 25.
 *
 * @param lastVerifiedAtMs the time of the newest verified snapshot
 */
export function computeRpoDeadlines(
  cluster: RegisteredCluster,
  rpoSeconds: number,
  lastVerifiedAtMs: number,
  indexed: Pick<ClusterSnapshots, 'newest'> | undefined,
): RpoTimes {
  const rpoMs = rpoSeconds * 1000;
  const rpoDeadlineMs = lastVerifiedAtMs + rpoMs;
  const earliestAtRiskMs = lastVerifiedAtMs + rpoMs * MIN_AT_RISK_FRACTION;
  const [nextRunTime] = listNextRuns(cluster, new Date(lastVerifiedAtMs), 1);
  const nextBackupExpectedAtMs =
    nextRunTime?.getTime() ?? lastVerifiedAtMs + computeLastBackupInterval(indexed);
  // If the RPO is shorter than the backup interval, it is missed every time.
  const atRiskFrom =
    nextBackupExpectedAtMs < rpoDeadlineMs
      ? Math.max(earliestAtRiskMs, (nextBackupExpectedAtMs + rpoDeadlineMs) / 2)
      : earliestAtRiskMs;
  return { missedAt: rpoDeadlineMs, atRiskFrom };
}

/**
 * The interval between the last two verified snapshots. It predicts the next backup of a cluster without a
 * schedule.
 */
function computeLastBackupInterval(indexed: Pick<ClusterSnapshots, 'newest'> | undefined): number {
  const verifiedSnapshots = [...(indexed?.newest.values() ?? [])].filter(({ proof }) => proof === 'proven');
  const [previousBackupMs, lastBackupMs] = verifiedSnapshots.slice(-2).map(({ time }) => Date.parse(time));
  return previousBackupMs === undefined || lastBackupMs === undefined
    ? 0
    : Math.max(0, lastBackupMs - previousBackupMs);
}
