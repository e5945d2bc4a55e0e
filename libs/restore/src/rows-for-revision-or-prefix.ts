import {
  createEmptyLiveRowTrackers,
  type LoadTable,
  markLive,
  type PlainBucketRow,
  type RowChunk,
  withLiveMap,
} from '@etcd-kloset/kloset';
import { LiveKeys } from '@etcd-kloset/mvcc';
import { forEachKeyRow, type OpenedSnapshot } from '@etcd-kloset/pipeline';
import { KeyLeases, type LeaseRows } from './lease-rows.ts';

/** The rows and leases of a file whose state differs from the snapshot as it was backed up. */
interface DerivedState {
  /** The chunks, limited to the rows that etcd had not compacted. */
  readonly rowChunks: readonly RowChunk[];
  readonly leases: LeaseRows;
}

/** Returns the compaction revision of a derived state, if it is later than that of the original snapshot. */
export function findLaterCompactRevision({
  summary: { compactRevision },
  whole,
}: OpenedSnapshot): number | undefined {
  return compactRevision > (whole?.summary.compactRevision ?? Infinity) ? compactRevision : undefined;
}

const NO_KEY = new Uint8Array(0);

/**
 * Determines the rows and leases for a restore of another revision or of one prefix. It reads keys but no
 * values.
 *
 * @param snapshot the result of `deriveSnapshotAtRevision` or `narrowToPrefix`
 * @param ownLeases the backed-up rows of the bucket `lease`
 * @throws KlosetStoreError
 */
export async function selectRowsAndLeasesToRestore(
  snapshot: OpenedSnapshot,
  ownLeases: readonly PlainBucketRow[],
  loadTable: LoadTable,
): Promise<DerivedState> {
  const { map, below, whole } = snapshot;
  const upTo = findLaterCompactRevision(snapshot) ?? 0;
  const leases = new KeyLeases(ownLeases, snapshot.leaseTtls);
  const uses = createEmptyLiveRowTrackers(map.rowChunks);
  /** Tracks the newest row of each key up to the compaction, by the row's position across all chunks. */
  const compacted = new LiveKeys(undefined, upTo === 0 ? 0 : whole?.summary.rows.total);
  let rowsBefore = 0;
  const firsts = map.rowChunks.map(({ rows }) => (rowsBefore += rows) - rows);
  let nameless = 0;
  await forEachKeyRow(snapshot, loadTable, (rows, row, chunk) => {
    const key = rows.userKey(row);
    leases.recordKeyLease(key ?? NO_KEY, rows.lease(row));
    // An empty row without a key comes from a revision bump, and does not count.
    if (key === undefined && rows.valueSize(row) > 0) nameless++;
    if (key === undefined || rows.main(row) > upTo) markLive(uses[chunk]!, row, 0);
    else compacted.add(key, rows.main(row), rows.sub(row), rows.isTombstone(row), firsts[chunk]! + row);
  });
  let chunk = 0;
  for (const place of compacted.aliveGroups().sort()) {
    while (place >= (firsts[chunk + 1] ?? Infinity)) chunk++;
    markLive(uses[chunk]!, place - firsts[chunk]!, 0);
  }
  return {
    // If some rows have no parsed key, they cannot be compacted here. etcd then compacts them when it starts.
    rowChunks: nameless === 0 ? uses.filter(({ rows }) => rows > 0).map(withLiveMap) : map.rowChunks,
    leases: leases.buildLeaseRows(below !== undefined),
  };
}
