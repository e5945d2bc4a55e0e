/* Finds the running members whose data differs from that of the majority. */
import { type EtcdClient, EtcdError, type Member } from '@etcd-kloset/etcd';
import { type HostContext } from '../host-context.ts';
import { fetchHashAtRevision } from './check-member.ts';
import { connectToMemberOrReturnError } from './member-connection.ts';
import { type RecoverableMember } from './member-folders.ts';

export interface MemberComparison {
  readonly hash: number;
  readonly revision: bigint;
  /** The names of the members with equal hashes, with the largest group first. */
  readonly groups: readonly (readonly string[])[];
}

/** @returns undefined if a compaction interrupted the comparison */
export async function compareHashes(
  client: EtcdClient,
  [first, ...others]: readonly Member[],
): Promise<MemberComparison | undefined> {
  const { hash, revision, compactRevision } = await client.hashKV(first!, 0n);
  const point = { revision: Number(revision), compactRevision: Math.max(0, Number(compactRevision)) };
  const namesByHash = new Map([[hash, [first!.name]]]);
  for (const member of others) {
    const answer = await fetchHashAtRevision(client, member, point);
    if (answer === undefined) return undefined;
    namesByHash.set(answer.hash, [...(namesByHash.get(answer.hash) ?? []), member.name]);
  }
  return { hash, revision, groups: [...namesByHash.values()].sort((a, b) => b.length - a.length) };
}

/** @returns the groups of {@link compareHashes}, or why they are unknown */
export async function groupMembersByHash(
  context: HostContext,
  host: RecoverableMember,
  names: readonly string[],
): Promise<MemberComparison['groups'] | string> {
  context.report.waitingFor("comparing the members' hashes");
  const client = await connectToMemberOrReturnError(
    context,
    { host },
    { retryTimeoutMs: 0, mayUseOtherMembers: true },
  );
  if (client instanceof EtcdError) return client.message;
  try {
    const members = (await client.members()).filter(({ name }) => names.includes(name));
    // A member that lags for a moment rejects the revision, so the comparison gets a second attempt.
    const comparison =
      (await compareHashes(client, members).catch(() => undefined)) ?? (await compareHashes(client, members));
    return comparison?.groups ?? 'a compaction interrupted the comparison';
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    return error.message;
  } finally {
    client.close();
  }
}
