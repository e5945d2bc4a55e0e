/* What the plans of `recover` say about leases. */
import {
  formatLeasedKeys,
  type LeaseReport,
  listRevivedLeaseWarnings,
  computeAgeSeconds,
} from '@etcd-kloset/restore';
import { formatDuration } from '@etcd-kloset/timing';
import { type MemberLeaseRequest } from '../host/member-leases.ts';
import { type MemberHost } from './inspect-members.ts';
import { type Participant } from './participants.ts';
import { type Session } from './session.ts';

export interface LeaseNotices {
  readonly lines: readonly string[];
  readonly warnings: readonly string[];
}

export function describeEndedLeases(report: LeaseReport | undefined): string[] {
  if (report === undefined) return [];
  const { expiredOfApplications: expired, unexpired } = report;
  return [
    expired.count > 0 &&
      `Leases that would have expired by now are ended, which removes ${formatLeasedKeys(expired)}. To keep them, begin with --keep-leases.`,
    unexpired.count > 0 &&
      `The leases of ${formatLeasedKeys(unexpired)} cannot have expired yet, so they are restored. If one is a lock that has moved to another client, run this command when the restore point is ${formatDuration(unexpired.maxTtlSeconds * 1000)} old.`,
  ].filter((line) => line !== false);
}

/** Describes the leases of data that is restored from a host instead of the store. */
export async function describeMemberLeases(
  { operations }: Pick<Participant, 'operations'>,
  request: MemberLeaseRequest,
  endsLeases: boolean,
): Promise<LeaseNotices> {
  const report = await operations.readMemberLeases(request);
  if (typeof report === 'string')
    return { lines: [], warnings: [`the keys with a lease cannot be listed: ${report}`] };
  if (endsLeases) return { lines: describeEndedLeases(report), warnings: [] };
  return { lines: [], warnings: request.isKubernetes ? [] : listRevivedLeaseWarnings(report) };
}

/** Plans the leases of `--from-member`, whose restore point is the member's last write. */
export async function planMemberLeases(
  { options }: Session,
  host: MemberHost,
  isKubernetes: boolean,
): Promise<LeaseNotices & { readonly leaseAgeSeconds?: number | undefined }> {
  const { data, cluster, peer } = host.state;
  // A cluster that serves expires its own leases, so all that it has are alive.
  if (typeof data === 'string' || (cluster?.quorum === true && peer.isRunning.answer === 'yes'))
    return { lines: [], warnings: [] };
  const ageSeconds = computeAgeSeconds(data.writtenAt);
  const endsLeases = options.keepLeases !== true;
  return {
    ...(await describeMemberLeases(host, { member: host.member, ageSeconds, isKubernetes }, endsLeases)),
    leaseAgeSeconds: endsLeases ? ageSeconds : undefined,
  };
}
