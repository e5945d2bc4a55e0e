/* Decides what the missing objects of a snapshot mean for one restore, which may not need all of them. */
import { findMissingObjectsWarning } from '@etcd-kloset/catalog';
import { type ClusterListing, ignoreObjectError, readEncryptedChunk, readTable } from '@etcd-kloset/kloset';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { listSnapshotChunks } from '@etcd-kloset/restore';

/** The objects of a snapshot that the listing of its store lacks, or shows with a wrong size. */
export interface SnapshotDamage {
  /** The digests of the database's chunks. */
  readonly chunks: ReadonlySet<string>;
  readonly tables: readonly string[];
  /** The names of the attached files that have lost a chunk. */
  readonly files: readonly string[];
  /** Says that the snapshot cannot be restored. */
  readonly warning: string;
}

/** @throws StorageError; the signal's reason */
export async function findSnapshotDamage(
  snapshot: OpenedSnapshot,
  listing: ClusterListing,
  signal: AbortSignal | undefined,
): Promise<SnapshotDamage | undefined> {
  const { cluster, summary, snapshotMap, loss: lossRecordedByRepair } = snapshot;
  // Do not report a loss that `repair` has recorded, because the restore plan has a more precise warning for it.
  if (lossRecordedByRepair !== undefined) return undefined;
  const warning = await ignoreObjectError(findMissingObjectsWarning(cluster, listing, summary.id), signal);
  if (warning === undefined) return undefined;
  const chunkDigestsAndSizes = [...listSnapshotChunks(snapshot, { database: true, attachments: false })];
  return {
    chunks: new Set(
      chunkDigestsAndSizes.flatMap(([digest, size]) => (listing.chunks.get(digest) === size ? [] : digest)),
    ),
    tables: snapshotMap.tables.flatMap(({ digest, size }) =>
      listing.tables.get(digest) === size ? [] : digest,
    ),
    files: summary.attachments.flatMap((file) =>
      file.chunks.every((digest) => listing.chunks.has(digest)) ? [] : file.name,
    ),
    warning,
  };
}

/**
 * Tries to read the missing objects that this state needs, so that the plan fails with the error that the restore would have.
 *
 * @throws KlosetStoreError; StorageError
 */
export async function requireNeededObjectsReadable(
  state: OpenedSnapshot,
  damage: SnapshotDamage | undefined,
): Promise<void> {
  if (damage === undefined) return;
  for (const digest of damage.tables) await readTable(state.cluster, digest);
  for (const [digest, size] of listSnapshotChunks(state, { database: true, attachments: false }))
    if (damage.chunks.has(digest)) await readEncryptedChunk(state.cluster, digest, size);
}

export function listLostFileWarnings(
  { summary }: OpenedSnapshot,
  damage: SnapshotDamage | undefined,
): string[] {
  if (damage === undefined || damage.files.length === 0) return [];
  return [
    `these attached files of snapshot ${summary.id} have lost objects, so only the keys can be restored: ${damage.files.join(', ')}`,
  ];
}

/** The warnings for a restore point whose state has not been built. An earlier revision needs only some chunks of its snapshot. */
export function listDamageWarningsForRevision(
  base: OpenedSnapshot,
  revision: number,
  damage: SnapshotDamage | undefined,
): string[] {
  if (damage === undefined) return [];
  const { id } = base.summary;
  if (damage.tables.length + damage.chunks.size === 0) return listLostFileWarnings(base, damage);
  if (damage.tables.length > 0 || revision >= base.summary.revision) return [damage.warning];
  return [
    `chunks of snapshot ${id} are missing or truncated, so this revision can be restored only if it does not need them`,
  ];
}
