/*
 * Decides whether cold storage keeps a restore from starting. Callers only supply the error that tells their user how
 * to retrieve the chunks.
 */
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import {
  listSnapshotChunks,
  staysReadableDuringRestore,
  planThaw,
  type ThawPlan,
} from '@etcd-kloset/restore';

export interface ColdStorageVerdict {
  /** Chunks must be retrieved first, which can take hours. */
  readonly isBlocked: boolean;
  readonly warnings: readonly string[];
}

/**
 * A restore is blocked while chunks are frozen or thawing. Retrieved chunks that expire soon can still be read, so they
 * only cause a warning.
 */
export function assessColdStorage(plan: ThawPlan): ColdStorageVerdict {
  const isBlocked = plan.frozen.objects + plan.thawing.objects > 0;
  if (isBlocked || staysReadableDuringRestore(plan)) return { isBlocked, warnings: [] };
  const earliestExpiryText = plan.thawed.until?.toISOString() ?? 'an unknown time';
  return { isBlocked, warnings: [`the retrieved copies expire soon, the first at ${earliestExpiryText}`] };
}

/**
 * Refuses a snapshot whose database is in cold storage. The check needs no owner key.
 *
 * @returns the warnings
 * @throws the result of `createRefusal`; StorageError; the signal's reason
 */
export async function requireRetrievedFromColdStorage(
  snapshot: OpenedSnapshot,
  {
    attachments: includesAttachments,
    signal,
  }: { readonly attachments: boolean; readonly signal?: AbortSignal | undefined },
  createRefusal: (plan: ThawPlan) => Error,
): Promise<readonly string[]> {
  if (snapshot.cluster.store.storage.cold === undefined) return [];
  const chunkSizesByDigest = listSnapshotChunks(snapshot, {
    database: true,
    attachments: includesAttachments,
  });
  const thawPlan = await planThaw(snapshot.cluster, chunkSizesByDigest, { signal });
  const { isBlocked, warnings } = assessColdStorage(thawPlan);
  if (isBlocked) throw createRefusal(thawPlan);
  return warnings;
}
