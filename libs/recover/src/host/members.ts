import { type HostFiles } from '@etcd-kloset/hosts';
import { type KnownMember } from '@etcd-kloset/restore';
import { type RecoverableMember } from './member-folders.ts';
import { fetchClusterInfoFromPeerPort, resolveTlsPaths } from './probe-peer-ports.ts';

/** Returns those of the members that answer on their peer URLs. */
export async function findRunningMembers(
  hostFileSystem: HostFiles,
  { tls }: Pick<RecoverableMember, 'tls'>,
  members: readonly KnownMember[],
): Promise<KnownMember[]> {
  const clusterInfoPerMember = await Promise.all(
    members.map(({ peerUrls }) =>
      fetchClusterInfoFromPeerPort(peerUrls, resolveTlsPaths(hostFileSystem, tls)),
    ),
  );
  return members.filter((member, at) =>
    clusterInfoPerMember[at]?.members.some((listedMember) => isSameMember(listedMember, member)),
  );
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
