import { type EtcdClient, EtcdError } from '@etcd-kloset/etcd';
import { type RecordedHash } from '@etcd-kloset/kloset';

/** How often the members compute a HashKV if no compaction provides one. A member accepts no writes while it computes one. */
export const DEFAULT_HASH_INTERVAL_MS = 60 * 60_000;

/** Since 3.5.5, etcd keeps the hashes of its last compactions, and returns them from memory. */
function keepsCompactionHashes(version: string): boolean {
  const [major = 0, minor = 0, patch = 0] = version.split('.').map((part) => Number.parseInt(part, 10));
  return major > 3 || minor > 5 || (minor === 5 && patch >= 5);
}

/**
 * Asks each voting member in turn for its HashKV at a revision. Members that do not answer are left out.
 *
 * @param onlyFromMemory asks only members that keep the hash of a compaction
 * @returns one entry for each distinct answer
 */
export async function collectDistinctVoterHashes(
  client: EtcdClient,
  revision: number,
  onlyFromMemory: boolean,
): Promise<readonly RecordedHash[]> {
  const distinctHashesByKey = new Map<string, RecordedHash>();
  for (const member of await client.members()) {
    if (member.isLearner) continue;
    try {
      if (onlyFromMemory && !keepsCompactionHashes((await client.status(member)).version)) continue;
      const { hash, compactRevision: rawCompactRevision } = await client.hashKV(member, BigInt(revision));
      const compactRevision = Math.max(0, Number(rawCompactRevision));
      const compactionAndHashKey = `${compactRevision} ${hash}`;
      const agreeingMemberNames = [
        ...(distinctHashesByKey.get(compactionAndHashKey)?.members ?? []),
        member.name || member.id,
      ];
      distinctHashesByKey.set(compactionAndHashKey, {
        revision,
        compactRevision,
        hash,
        members: agreeingMemberNames,
      });
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
    }
  }
  return [...distinctHashesByKey.values()];
}

/** Describes the first revision for which members returned different hashes of the same rows. */
export function describeMemberHashMismatch(hashes: readonly RecordedHash[]): string | undefined {
  for (const hashesOfSameRows of Map.groupBy(
    hashes,
    (each) => `${each.revision} ${each.compactRevision}`,
  ).values()) {
    const distinctHashes = [...new Map(hashesOfSameRows.map((each) => [each.hash, each])).values()];
    if (distinctHashes.length === 1) continue;
    const memberGroupsText = distinctHashes.map(({ members }) => members.join(', ')).join(' versus ');
    return `the etcd members hold different data at revision ${distinctHashes[0]!.revision} (${memberGroupsText})`;
  }
  return undefined;
}
