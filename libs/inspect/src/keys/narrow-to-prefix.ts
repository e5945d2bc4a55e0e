import { createEmptyLiveRowTrackers, markLive, createTableLoader, withLiveMap } from '@etcd-kloset/kloset';
import { LiveKeys } from '@etcd-kloset/mvcc';
import {
  forEachKeyRow,
  type OpenedSnapshot,
  SnapshotOperationError,
  startsWith,
} from '@etcd-kloset/snapshot-io';
import { getRevisionRange } from '@etcd-kloset/restore';
import { formatKey } from './key-text.ts';
import { decodeLatin1 } from './key-view.ts';

/**
 * Narrows a snapshot to the keys with a prefix, including their history. A restore of the result reads no
 * other values. The result keeps the revision of the whole cluster, because clients have seen that revision.
 *
 * @param snapshot may be the result of `deriveSnapshotAtRevision`
 * @throws SnapshotOperationError `look.no-such-key`, `restore.opaque`; KlosetStoreError
 */
export async function narrowToPrefix(
  snapshot: OpenedSnapshot,
  prefix: Uint8Array,
  signal?: AbortSignal,
): Promise<OpenedSnapshot> {
  const { cluster, summary, map, original = snapshot } = snapshot;
  if (summary.encoding !== 'rows')
    throw opaqueSnapshotError(summary.id, 'it is an opaque snapshot, stored without decoding');
  const rowTrackers = createEmptyLiveRowTrackers(map.rowChunks);
  const liveKeys = new LiveKeys();
  let total = 0;
  /** The revision of the first deletion after the last write. */
  let deletedFrom = 0;
  await forEachKeyRow(
    snapshot,
    createTableLoader(cluster, map.tables),
    (rows, row, chunk) => {
      const key = rows.userKey(row);
      if (key === undefined) {
        // A revision bump leaves an empty row that belongs to no key.
        if (rows.valueSize(row) > 0)
          throw opaqueSnapshotError(summary.id, 'some of its rows are not in the encoding that etcd writes');
        return;
      }
      if (!startsWith(key, 0, key.length, prefix)) return;
      markLive(rowTrackers[chunk]!, row, rows.size(row));
      liveKeys.add(key, rows.main(row), rows.sub(row), rows.isTombstone(row), 0);
      deletedFrom = rows.isTombstone(row) ? deletedFrom || rows.main(row) : 0;
      total++;
    },
    signal,
  );
  const keys = liveKeys.countByGroup(1)[0]!;
  if (keys === 0) throw noKeysWithPrefixError(snapshot, prefix, deletedFrom - 1);
  return {
    ...snapshot,
    summary: { ...summary, rows: { ...summary.rows, total } },
    map: { ...map, rowChunks: rowTrackers.filter(({ rows }) => rows > 0).map(withLiveMap) },
    original: { summary: original.summary, map: original.map },
    keySubset: { prefix, keys },
  };
}

function opaqueSnapshotError(id: string, reason: string): SnapshotOperationError {
  return new SnapshotOperationError('restore.opaque', `cannot select keys from snapshot ${id}: ${reason}`, {
    advice: 'Restore the whole snapshot, and copy the keys with `etcdctl make-mirror --prefix`.',
    context: { snapshot: id },
  });
}

/** @param before the last revision before the keys were deleted */
function noKeysWithPrefixError(
  { summary, original }: OpenedSnapshot,
  prefix: Uint8Array,
  before: number,
): SnapshotOperationError {
  const { id, revision } = summary;
  const isHeld = before >= getRevisionRange(original?.summary ?? summary).from;
  return new SnapshotOperationError(
    'look.no-such-key',
    `no key begins with ${formatKey(decodeLatin1(prefix))} in snapshot ${id}, at revision ${revision}${isHeld ? `: their deletion began at revision ${before + 1}` : ''}`,
    {
      advice: isHeld
        ? `Add --revision ${before} to get the state before the deletion.`
        : 'Run `etcd-kloset ls` to list the keys, or `etcd-kloset restore-points` to find an older restore point.',
      context: { snapshot: id },
    },
  );
}
