import {
  computeAgeSeconds,
  findExpiredLeases,
  formatLeasedKeys,
  type LeaseReport,
  listRevivedLeaseWarnings,
} from '@etcd-kloset/restore';
import { isKubernetesSnapshot, type OpenedSnapshot, SnapshotOperationError } from '@etcd-kloset/snapshot-io';

export interface LeaseChoices {
  /** Leaves out the leases that would have expired since the restore point, and their keys. By default they get a warning. */
  readonly endsLeases?: boolean | undefined;
  /** The age of the restore point, if a recovery has already fixed it for all members. */
  readonly leaseAgeSeconds?: number | undefined;
  /**
   * Set if other members are restored with the same token at other times, so that the result must not depend on the age. It is the
   * token that would fix the age for all of them.
   */
  readonly tokenWithAge?: string | undefined;
}

export interface LeasePlan {
  readonly snapshot: OpenedSnapshot;
  /** The leases whose TTL is at most this number of seconds are ended. Undefined if no lease is ended. */
  readonly leaseAgeSeconds: number | undefined;
  /** Set only with `endsLeases`. */
  readonly leases: LeaseReport | undefined;
  readonly warnings: readonly string[];
}

/**
 * @param snapshot a snapshot as it was backed up, or the result of `verifyAndPrepareRowsAndLeases`
 * @param time the time of the restore point. Default: that of the snapshot
 * @throws SnapshotOperationError `restore.bad-member`; KlosetStoreError; the signal's reason
 */
export async function planLeases(
  snapshot: OpenedSnapshot,
  time: Date | undefined,
  { endsLeases = false, leaseAgeSeconds, tokenWithAge }: LeaseChoices,
  signal?: AbortSignal,
): Promise<LeasePlan> {
  const unchanged = { snapshot, leaseAgeSeconds: undefined, leases: undefined, warnings: [] };
  // The locks of Kubernetes do not use etcd's leases, so a warning would only name events.
  if (!endsLeases && isKubernetesSnapshot(snapshot.summary)) return unchanged;
  const ageSeconds = leaseAgeSeconds ?? computeAgeSeconds(time ?? new Date(snapshot.summary.time));
  const { report, withoutExpired } = await findExpiredLeases(snapshot, { ageSeconds, endsLeases }, signal);
  if (!endsLeases) return { ...unchanged, warnings: listRevivedLeaseWarnings(report) };
  if (report === undefined)
    return {
      ...unchanged,
      warnings: [
        'expired leases cannot be ended, because the keys cannot be decoded. Keep the clients stopped until their old locks have expired',
      ],
    };
  if (tokenWithAge !== undefined) {
    if (report.unexpired.count > 0)
      throw new SnapshotOperationError(
        'restore.bad-member',
        `the leases of ${formatLeasedKeys(report.unexpired)} have not expired yet, so a member that is restored later could get other keys`,
        {
          advice: `Restore every member with --initial-cluster-token ${tokenWithAge}, which makes them all end the same leases.`,
          context: { token: tokenWithAge },
        },
      );
    // From the age of the longest TTL on, every member ends all leases of applications.
    const lowestAgeSeconds = report.expiredOfApplications.maxTtlSeconds;
    return planLeases(snapshot, time, { endsLeases, leaseAgeSeconds: lowestAgeSeconds }, signal);
  }
  return {
    snapshot: withoutExpired ?? snapshot,
    leaseAgeSeconds: withoutExpired && ageSeconds,
    leases: report,
    warnings: [],
  };
}
