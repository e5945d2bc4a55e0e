import {
  createEmptyLiveRowTrackers,
  createTableLoader,
  type LoadTable,
  markRowLive,
  type PlainBucketRow,
  type RowChunk,
  withLiveMap,
} from '@etcd-kloset/kloset';
import { LiveKeys } from '@etcd-kloset/mvcc';
import {
  abortableCluster,
  forEachKeyRow,
  type KeyRowVisitor,
  type OpenedSnapshot,
  type Verification,
} from '@etcd-kloset/snapshot-io';
import { readNonKeyBuckets } from './data-dir/read-members-and-alarms.ts';
import { determineVerificationStatus } from './restore-notices.ts';
import { type GuessedLease, isLeaseBucket, KeyLeases, type LeaseRows } from './lease-rows.ts';

/** The rows and leases of a file whose state differs from the snapshot as it was backed up. */
interface DerivedState {
  /** The chunks, limited to the rows that etcd had not compacted. */
  readonly rowChunks: readonly RowChunk[];
  readonly leases: LeaseRows;
}

/** The results of {@link verifyAndPrepareRowsAndLeases}, by the map of the snapshot that it returned. */
const preparedStates = new WeakMap<OpenedSnapshot['snapshotMap'], DerivedState>();

interface PreparedSnapshot {
  readonly snapshot: OpenedSnapshot;
  readonly guessedLeases: readonly GuessedLease[];
  readonly verification: Verification;
}

/**
 * Verifies a state, and finds the leases whose TTL a restore has to guess. Both need every key, so they share one pass, and writing the
 * returned snapshot reuses the result.
 *
 * @throws KlosetStoreError; the signal's reason
 */
export async function verifyAndPrepareRowsAndLeases(
  snapshot: OpenedSnapshot,
  signal?: AbortSignal,
): Promise<PreparedSnapshot> {
  const { baseSnapshot, keySubset, verify: verifyReplayedChanges } = snapshot;
  // A snapshot that is restored as it was backed up has all its leases, so no TTL has to be guessed.
  if (baseSnapshot === undefined)
    return { snapshot, guessedLeases: [], verification: await determineVerificationStatus(snapshot) };
  const abortableSnapshot = { ...snapshot, cluster: abortableCluster(snapshot.cluster, signal) };
  const snapshotLeaseRows = await readLeaseRows(abortableSnapshot);
  const { visit: visitKeyRow, finish: buildSelectedRowsAndLeases } = createRowSelector(
    snapshot,
    snapshotLeaseRows,
  );
  // The hashes cover all keys, so a restore of one prefix needs a pass of its own.
  const selectsRowsWhileVerifying = verifyReplayedChanges !== undefined && keySubset === undefined;
  const verification = await determineVerificationStatus(
    snapshot,
    selectsRowsWhileVerifying ? visitKeyRow : undefined,
  );
  if (!selectsRowsWhileVerifying)
    await forEachKeyRow(
      abortableSnapshot,
      createTableLoader(abortableSnapshot.cluster, snapshot.snapshotMap.tables),
      visitKeyRow,
    );
  const selectedRowsAndLeases = buildSelectedRowsAndLeases();
  const chunkAndTableMap = { ...snapshot.snapshotMap };
  preparedStates.set(chunkAndTableMap, selectedRowsAndLeases);
  return {
    snapshot: { ...snapshot, snapshotMap: chunkAndTableMap },
    guessedLeases: selectedRowsAndLeases.leases.guessed,
    verification,
  };
}

/** Whether {@link verifyAndPrepareRowsAndLeases} has returned this snapshot, so that its caller knows the guessed leases. */
export function hasPreparedRowsAndLeases({ snapshotMap }: OpenedSnapshot): boolean {
  return preparedStates.has(snapshotMap);
}

/** Returns what a restore writes for a result of {@link verifyAndPrepareRowsAndLeases}. */
export async function readPreparedRowsAndLeases(snapshot: OpenedSnapshot): Promise<DerivedState> {
  return (
    preparedStates.get(snapshot.snapshotMap) ?? {
      rowChunks: snapshot.snapshotMap.rowChunks,
      leases: { rows: await readLeaseRows(snapshot), made: 0, guessed: [] },
    }
  );
}

/** Returns a snapshot whose restore writes exactly these rows and leases. */
export function withRowsAndLeases(snapshot: OpenedSnapshot, state: DerivedState): OpenedSnapshot {
  const map = { ...snapshot.snapshotMap, rowChunks: state.rowChunks };
  preparedStates.set(map, state);
  return { ...snapshot, snapshotMap: map, baseSnapshot: snapshot.baseSnapshot ?? snapshot };
}

async function readLeaseRows(snapshot: OpenedSnapshot): Promise<readonly PlainBucketRow[]> {
  return (await readNonKeyBuckets(snapshot)).find(({ name }) => isLeaseBucket(name))?.rows ?? [];
}

/** Returns the compaction revision of a derived state, if it is later than that of the original snapshot. */
export function findLaterCompactRevision({
  summary: { compactRevision },
  baseSnapshot,
}: OpenedSnapshot): number | undefined {
  return compactRevision > (baseSnapshot?.summary.compactRevision ?? Infinity) ? compactRevision : undefined;
}

const NO_KEY = new Uint8Array(0);

/**
 * Determines the rows and leases for a restore of another revision or of one prefix. It reads keys but no
 * values.
 *
 * @param snapshot the result of `deriveSnapshotAtRevision` or `narrowToPrefix`
 * @param snapshotLeaseRows the backed-up rows of the bucket `lease`
 * @throws KlosetStoreError
 */
export async function selectRowsAndLeasesToRestore(
  snapshot: OpenedSnapshot,
  snapshotLeaseRows: readonly PlainBucketRow[],
  loadTable: LoadTable,
): Promise<DerivedState> {
  const cachedRowsAndLeases = preparedStates.get(snapshot.snapshotMap);
  if (cachedRowsAndLeases !== undefined) return cachedRowsAndLeases;
  const { visit: visitKeyRow, finish: buildSelectedRowsAndLeases } = createRowSelector(
    snapshot,
    snapshotLeaseRows,
  );
  await forEachKeyRow(snapshot, loadTable, visitKeyRow);
  return buildSelectedRowsAndLeases();
}

/** `finish` must be called after `visit` has received every row, in revision order. */
function createRowSelector(
  snapshot: OpenedSnapshot,
  snapshotLeaseRows: readonly PlainBucketRow[],
): { readonly visit: KeyRowVisitor; readonly finish: () => DerivedState } {
  const { snapshotMap, keySubset, baseSnapshot } = snapshot;
  const laterCompactRevision = findLaterCompactRevision(snapshot) ?? 0;
  const keyLeaseTracker = new KeyLeases(snapshotLeaseRows, snapshot.leaseTtls);
  const liveRowTrackerPerChunk = createEmptyLiveRowTrackers(snapshotMap.rowChunks);
  /** Tracks the newest row of each key up to the compaction, by the row's position across all chunks. */
  const liveKeysAtCompaction = new LiveKeys(
    undefined,
    laterCompactRevision === 0 ? 0 : baseSnapshot?.summary.rows.total,
  );
  let cumulativeRowCount = 0;
  const firstRowPositionPerChunk = snapshotMap.rowChunks.map(
    ({ rows: chunkRowCount }) => (cumulativeRowCount += chunkRowCount) - chunkRowCount,
  );
  let keylessRowCount = 0;
  const visitKeyRow: KeyRowVisitor = (rows, row, chunkIndex) => {
    const key = rows.userKey(row);
    keyLeaseTracker.recordKeyLease(key ?? NO_KEY, rows.lease(row));
    // Do not count an empty row as a keyless row, because it comes from a revision bump.
    if (key === undefined && rows.valueSize(row) > 0) keylessRowCount++;
    if (key === undefined || rows.mainRevision(row) > laterCompactRevision)
      markRowLive(liveRowTrackerPerChunk[chunkIndex]!, row, 0);
    else
      liveKeysAtCompaction.addKeyVersion(
        key,
        rows.mainRevision(row),
        rows.subRevision(row),
        rows.isTombstone(row),
        firstRowPositionPerChunk[chunkIndex]! + row,
      );
  };
  const buildSelectedRowsAndLeases = (): DerivedState => {
    let chunkIndex = 0;
    for (const rowPosition of liveKeysAtCompaction.listGroupsOfLiveKeys().sort()) {
      while (rowPosition >= (firstRowPositionPerChunk[chunkIndex + 1] ?? Infinity)) chunkIndex++;
      markRowLive(
        liveRowTrackerPerChunk[chunkIndex]!,
        rowPosition - firstRowPositionPerChunk[chunkIndex]!,
        0,
      );
    }
    return {
      // If some rows have no parsed key, they cannot be compacted here. etcd then compacts them when it starts.
      rowChunks:
        keylessRowCount === 0
          ? liveRowTrackerPerChunk.filter(({ rows: liveRowCount }) => liveRowCount > 0).map(withLiveMap)
          : snapshotMap.rowChunks,
      leases: keyLeaseTracker.buildLeaseRows(keySubset !== undefined),
    };
  };
  return { visit: visitKeyRow, finish: buildSelectedRowsAndLeases };
}
