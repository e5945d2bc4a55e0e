import { type MemberState } from '../host/inspect-host.ts';

/** Returns the highest revision in this member's data or in the answer of any member. */
export function findHighestMemberRevision({
  data: memberDataOrProblem,
  cluster,
}: Pick<MemberState, 'data' | 'cluster'>): number {
  const liveRevisions = cluster?.members.map(({ status }) => status?.revision ?? 0) ?? [];
  return Math.max(
    typeof memberDataOrProblem === 'string' ? 0 : memberDataOrProblem.revision,
    ...liveRevisions,
  );
}

/** Whether the member has never stored a write. A new etcd reports revision 1. */
export function isEmpty(state: Pick<MemberState, 'data' | 'cluster'>): boolean {
  return typeof state.data !== 'string' && findHighestMemberRevision(state) <= 1;
}

/**
 * Whether the member is empty, or serves, at a lower revision than its cluster's snapshot. This is how lost data looks with kubeadm:
 * the kubelet finds an empty data directory and starts a new etcd on it. Any other member may merely lag.
 */
export function hasLostData(
  state: Pick<MemberState, 'data' | 'cluster'>,
  snapshot: { readonly revision: number } | undefined,
): boolean {
  return (
    (state.cluster?.quorum === true || isEmpty(state)) &&
    snapshot !== undefined &&
    findHighestMemberRevision(state) < snapshot.revision
  );
}
