import { type KnownMember } from '@etcd-kloset/restore';

/** A member of the cluster before a recovery. Journals store it. */
export interface OldMember extends KnownMember {
  /** Set if etcd had removed the member before the recovery. Only its Kubernetes node can still exist. */
  readonly isRemoved?: boolean;
  /** Set if an earlier recovery has left the member out. Another machine may have its address by now. */
  readonly wasLeftOut?: boolean;
}

export function formatMemberName({ name, peerUrls, id }: KnownMember): string {
  return name || `${peerUrls[0] ?? id} (never started)`;
}

/** Members match by name or by peer URL, because a host may have changed one of the two. */
export function isSameMember(
  a: Pick<KnownMember, 'name' | 'peerUrls'>,
  b: Pick<KnownMember, 'name' | 'peerUrls'>,
): boolean {
  return (a.name !== '' && a.name === b.name) || a.peerUrls.some((url) => b.peerUrls.includes(url));
}

export function computeQuorumSize(memberCount: number): number {
  return Math.floor(memberCount / 2) + 1;
}
