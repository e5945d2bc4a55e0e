/*
 * Monitors cannot afford to list a large cluster folder every minute, but they do list the end of the journal. A writer
 * therefore appends an empty entry after a change that can affect the cluster's health.
 */
import { describeError } from '@etcd-kloset/errors';
import { isStorageError } from '@etcd-kloset/storage';
import * as z from 'zod';
import { type Cluster, type ClusterListing } from '../cluster/cluster-folder.ts';
import { clusterPrefix } from '../format/object-names.ts';
import { appendJournalEntry } from './journal.ts';

/** Changes are announced for folders with more objects than this. Monitors list smaller folders in every round. */
export const SMALL_FOLDER_OBJECTS = 60;

/**
 * Call this after the change is stored. A failure is only a warning, because monitors also list the whole folder
 * several times a day.
 *
 * @param type `stored` for a new snapshot or report, and `changed` for anything else
 * @param listing a listing from after the change. It saves a request if the folder is small
 */
export async function announceChange(
  cluster: Cluster,
  type: 'stored' | 'changed',
  listing?: ClusterListing,
): Promise<void> {
  if (listing !== undefined && showsSmallFolder(listing)) return;
  try {
    if ((await countFirstObjects(cluster)) > SMALL_FOLDER_OBJECTS)
      await appendJournalEntry(cluster, { name: type, schema: z.object({}) }, {});
  } catch (error) {
    if (!isStorageError(error)) throw error;
    cluster.store.warn?.(`Monitoring may notice this change late: ${describeError(error)}`);
  }
}

function showsSmallFolder(listing: ClusterListing): boolean {
  const { chunks, tables, deletionLists, roots, snapshots, notes, configs, fences, markers } = listing;
  const ids = [snapshots, notes, configs, fences, ...Object.values(markers)].flat();

  return (
    listing.omitsData !== true &&
    ids.length + chunks.size + tables.size + deletionLists.size + roots.size < SMALL_FOLDER_OBJECTS
  );
}

async function countFirstObjects({ store, id }: Cluster): Promise<number> {
  let count = 0;
  for await (const _object of store.storage.list(clusterPrefix(id)))
    if (++count > SMALL_FOLDER_OBJECTS) break;
  return count;
}
