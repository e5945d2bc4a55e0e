/* What the plans of `recover` say about leases. */
import { describeEndedLeases, listRevivedLeaseWarnings, computeAgeSeconds } from '@etcd-kloset/restore';
import { type MemberLeaseRequest } from '../host/member-leases.ts';
import { type MemberHost } from './inspect-members.ts';
import { type Participant } from './participants.ts';
import { type Session } from './session.ts';

export interface LeaseNotices {
  readonly lines: readonly string[];
  readonly warnings: readonly string[];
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
