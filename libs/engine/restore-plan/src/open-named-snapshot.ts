import { findNamedSnapshot } from '@etcd-kloset/catalog';
import {
  type Cluster,
  isBackdatedId,
  type KeyRing,
  KlosetStoreError,
  listClusterObjects,
  readSnapshotWithRepairs,
  type Store,
} from '@etcd-kloset/kloset';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { openSnapshot, requireUnambiguousLatest } from '@etcd-kloset/restore';

/**
 * Why a snapshot is opened, which decides the checks that apply.
 * - `restore`: all checks.
 * - `restore what is left`: also accepts an incomplete snapshot.
 * - `look`: the same, for a command that only reads.
 * - `show`: also accepts an ambiguous `latest`, because the output shows the ambiguity.
 */
export type SnapshotUse = 'restore' | 'look' | 'show' | 'restore what is left';

/**
 * Opens the snapshot that the user named. If its record is corrupt, the error suggests the newest readable
 * snapshot before it.
 *
 * @param reference `latest`, an id or an id prefix
 * @param warn called if it is uncertain which snapshot is the latest
 * @throws KlosetStoreError
 */
export async function openNamedSnapshot(
  store: Store,
  ring: KeyRing,
  reference: string,
  clusterName: string | undefined,
  warn: (sentence: string) => void,
  purpose: SnapshotUse = 'restore',
): Promise<OpenedSnapshot> {
  const foundSnapshot = await findNamedSnapshot(store, ring, reference, clusterName);
  const { cluster, id, doubt: selectionWarning } = foundSnapshot;
  if (selectionWarning !== undefined) warn(selectionWarning);
  let snapshot: OpenedSnapshot;
  try {
    snapshot = { cluster, ...(await readSnapshotWithRepairs(foundSnapshot, purpose !== 'restore')) };
  } catch (error) {
    if (!(error instanceof KlosetStoreError) || !/^(object|seal)\./.test(error.code)) throw error;
    const olderId = await findNewestReadableOlderSnapshot(cluster, id, (each) =>
      openSnapshot(store, ring, each, clusterName),
    );
    const olderSnapshotAdvice =
      olderId === undefined
        ? 'This cluster has no older snapshot that can be read.'
        : `The newest older snapshot that can be read is ${olderId}: use that id instead.`;
    throw new KlosetStoreError(error.code, `the record of snapshot ${id} cannot be read: ${error.message}`, {
      advice: `${olderSnapshotAdvice} \`etcd-kloset check\` shows what else is damaged.`,
      context: { ...error.context, snapshot: id },
      cause: error,
    });
  }
  if (reference === 'latest' && purpose !== 'show') await requireUnambiguousLatest(snapshot);
  return snapshot;
}

async function findNewestReadableOlderSnapshot(
  cluster: Cluster,
  before: string,
  openById: (id: string) => Promise<unknown>,
): Promise<string | undefined> {
  const { snapshots } = await listClusterObjects(cluster);
  for (const id of snapshots.filter((each) => each < before && !isBackdatedId(each)).reverse()) {
    try {
      await openById(id);
      return id;
    } catch (error) {
      if (!(error instanceof KlosetStoreError)) throw error;
    }
  }
  return undefined;
}
