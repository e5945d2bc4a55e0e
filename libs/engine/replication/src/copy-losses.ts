import { formatTime } from '@etcd-kloset/errors';
import {
  type Cluster,
  findLatestEligibleSnapshot,
  findLostEnd,
  getLastSegmentId,
  ignoreObjectError,
  listClusterObjects,
  listWitnessedLosses,
  parseIdTime,
  putLossWitness,
  readSummary,
  withReadMemo,
} from '@etcd-kloset/kloset';
import { type Place } from './copy-needs.ts';

interface LossCopyOptions {
  /** The snapshots that the source has, but that could not be copied. */
  readonly failedIds?: readonly string[];
  readonly dryRun?: boolean;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Gives the target a witness for each snapshot and segment that it cannot get, so that it does not take older data for the
 * newest. This needs no key. With one, it also finds a loss that has happened since the source's last check.
 *
 * @returns a sentence for each loss of the source
 * @throws StorageError
 */
export async function copyLosses(
  source: Place,
  target: Pick<Cluster, 'store' | 'id'>,
  { failedIds = [], dryRun = false, signal }: LossCopyOptions,
): Promise<string[]> {
  const lostIds = new Set(await listWitnessedLosses(source, signal));
  const { ring } = source;
  if (ring !== undefined && (ring.clusterOnly?.id ?? source.id) === source.id) {
    const id = await ignoreObjectError(findLostEndId(withReadMemo({ ...source, ring }), signal), signal);
    if (id !== undefined) lostIds.add(id);
  }
  if (!dryRun) for (const id of [...lostIds, ...failedIds]) await putLossWitness(target, id);
  return Array.from(
    lostIds,
    (id) =>
      `the source has lost a snapshot or a part of the change log, from about ${formatTime(parseIdTime(id).toISOString())}`,
  );
}

/**
 * Gives the target a witness if the newest part of the change log could not be copied. Any earlier part leaves a hole.
 *
 * @throws StorageError
 */
export async function witnessUncopiedEnd(
  target: Pick<Cluster, 'store' | 'id'>,
  uncopied: readonly { readonly id: string }[],
  inTarget: readonly { readonly id: string }[],
): Promise<void> {
  const newestId = uncopied
    .map(({ id }) => getLastSegmentId(id))
    .sort()
    .at(-1);
  if (newestId !== undefined && inTarget.every(({ id }) => parseIdTime(id) < parseIdTime(newestId)))
    await putLossWitness(target, newestId);
}

async function findLostEndId(cluster: Cluster, signal: AbortSignal | undefined): Promise<string | undefined> {
  const listing = await listClusterObjects(cluster, signal);
  if (listing.markers.report.length === 0) return undefined;
  const latest = await findLatestEligibleSnapshot(cluster, listing);
  return latest && (await findLostEnd(cluster, await readSummary(cluster, latest.id), signal))?.id;
}
