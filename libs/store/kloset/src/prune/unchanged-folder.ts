/* Recognises a cluster in which a prune would delete nothing, without reading its records. A wrong answer only postpones deletions. */
import { createHash } from 'node:crypto';
import { DAY_MS } from '@etcd-kloset/timing';
import { hasChangeLog } from '../change-log/segment-objects.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { parseObjectName } from '../format/object-names.ts';
import { listJournal } from '../journal/journal.ts';
import { readTaskResults, type TaskResult } from '../journal/task-results.ts';
import { isIdleFlagId } from '../pending-deletion/idle-flags.ts';
import { getDeletionTimings } from '../store/store.ts';
import { listForPrune } from './list-for-prune.ts';

/** A complete prune runs at least this often, because it also expires journal entries and renews the checkpoint. */
const COMPLETE_PRUNE_EVERY_MS = 7 * DAY_MS;

export interface FolderState {
  /** What a complete prune that starts now stores in its result. */
  readonly current: NonNullable<TaskResult['examined']>;
  /** What the last complete prune has stored, if it changed nothing and nothing has changed or become deletable since. */
  readonly unchangedSince?: NonNullable<TaskResult['examined']>;
}

/**
 * @returns undefined if the cluster has a change log or pending deletions, which need a complete prune
 * @throws StorageError
 */
export async function readFolderState(
  cluster: Cluster,
  signal: AbortSignal,
): Promise<FolderState | undefined> {
  const listing = await listForPrune(cluster, signal);
  const hasPendingDeletions =
    listing.markers.forgotten.length > 0 || ![...listing.deletionLists.keys()].every(isIdleFlagId);
  if (hasPendingDeletions || (await hasChangeLog(cluster, signal)) !== false) return undefined;
  const hash = createHash('sha256');
  for (const { name, size, modified } of listing.objects)
    if (parseObjectName(name).kind !== 'report') hash.update(`${name} ${size} ${+modified}\n`);
  const now = await cluster.store.storage.now();
  const current = { at: now.toISOString(), listing: hash.digest('hex') };
  const { failure, examined } =
    (await readTaskResults(cluster, await listJournal(cluster), ['prune'])).prune?.body ?? {};
  if (failure !== undefined || examined?.listing !== current.listing) return { current };
  const examinedAtMs = Date.parse(examined.at);
  // An object that no record needs is left alone until no running backup can own it.
  const { maxBackupMs } = getDeletionTimings(cluster.store);
  const hasMaturedObject = [...listing.chunk.values(), ...listing.table.values()].some(
    ({ modified }) => examinedAtMs < +modified + maxBackupMs && +modified + maxBackupMs <= +now,
  );
  const isRecent = examinedAtMs <= +now && +now - examinedAtMs < COMPLETE_PRUNE_EVERY_MS;
  return isRecent && !hasMaturedObject ? { current, unchangedSince: examined } : { current };
}
