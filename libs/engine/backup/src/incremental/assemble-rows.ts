import { type EtcdClient, getKeyAtIndex, type KeyPage, type StoredKey } from '@etcd-kloset/etcd';
import { type LoadTable, type RowChunk } from '@etcd-kloset/kloset';
import { HASH, LENGTH, type PositionSet, ROW_U32, RowRuns, SUB } from '@etcd-kloset/mvcc';
import { startsWith } from '@etcd-kloset/snapshot-io';
import { Sample, type SampledKey, toSampledKey } from '../4-store/key-sample.ts';
import { listLiveKeys, encodeKeyAsRow } from './live-keys.ts';
import { type ChangeRange } from './change-range.ts';
import { UnknownOrder } from './fallback-errors.ts';
import { type SubRevisionLookup } from './sub-revisions.ts';
import {
  GONE,
  LiveKeyRevisions,
  type MixedRows,
  NEWEST,
  keysNotInParentError,
  type ParentRows,
  loadAndClassifyParentRows,
  SUPERSEDED,
} from './parent-rows.ts';
import { type SpooledRows } from './spooled-rows.ts';
import { tooManyChangesError, type Written, watchAndSpoolWrites } from './watch-writes.ts';

/** The rows of a cluster at one revision, assembled without reading its whole database. */
export interface AssembledRows {
  /** All rows, in revision order. */
  readonly rows: RowRuns;
  /** The rows that are the current version of a live key. */
  readonly newest: PositionSet;
  readonly keySample: Sample<SampledKey>;
  /** The rows that are newer than the parent snapshot. They come last in `rows`. */
  readonly added: RowRuns;
  readonly revision: number;
  readonly compactRevision: number;
  /** The minimum compact revision that a member must have for its hash to be comparable. */
  readonly minMemberCompactRevision: number;
  /** Whether all rows of the parent snapshot are included. */
  readonly keepsParentRows: boolean;
  /** If `keepsParentRows` is false: how many of the included parent rows have Kubernetes keys. */
  readonly keptKubernetesRowCount: number;
  /**
   * The result of {@link AssembleRowsOptions.fetchMemberHash} for `compactRevision`, if the final hash does not cover
   * all rows up to that revision.
   */
  readonly historyStartHash: Promise<number> | undefined;
}

export interface AssembleRowsOptions {
  readonly client: Pick<EtcdClient, 'watch' | 'readKeysOnlyPage' | 'readIndividualKeys'>;
  /** A member's HashKV at a revision. */
  readonly fetchMemberHash: (revision: number) => Promise<number>;
  readonly parent: {
    readonly id: string;
    readonly revision: number;
    readonly compactRevision: number;
    readonly compacted: number;
    readonly total: number;
    /** The average size of a row. */
    readonly rowBytes: number;
    /** The prefixes of Kubernetes keys. */
    readonly prefixes: readonly string[];
    readonly chunks: readonly RowChunk[];
  };
  readonly range: ChangeRange;
  /** An empty spool, which receives the rows. */
  readonly spooledRows: SpooledRows;
  /** The limit for the total size of the rows that are read. */
  readonly maxBytes: number;
  readonly getSubRevision: SubRevisionLookup;
  readonly loadTable: LoadTable;
  readonly signal: AbortSignal | undefined;
}

/**
 * Assembles the rows of a cluster from the parent snapshot and the writes since.
 * A watch delivers the rows after the last compaction. From before the compaction, etcd keeps one row for
 * each key that was alive then, and a key listing identifies those rows. The listing is read at the first
 * revision after the compaction, and the snapshot's history starts there, because no member reports a
 * complete hash at the compact revision itself. If the parent's last row has not been compacted, all rows of
 * the parent are still valid.
 * The result is unverified until it has been compared with the members' HashKV.
 * @throws FullSnapshotNeeded; EtcdError, including `etcd.compacted` if etcd compacted a revision that was being read
 */
export async function assembleRows(options: AssembleRowsOptions): Promise<AssembledRows> {
  const { parent, spooledRows, loadTable, signal } = options;
  const { keepsParentRows, watchAfterRevision, reachedRevision } = options.range;
  const listingRevision = keepsParentRows
    ? watchAfterRevision
    : Math.min(watchAfterRevision + 1, reachedRevision);

  const {
    written: watchedWrites,
    liveKeys: liveParentKeyRevisions,
    listedRows: changedRowsFromKeyListing,
    keptKubernetesRowCount,
    keySample,
  } = await watchWritesAndListKeys(options, watchAfterRevision, listingRevision);
  spooledRows.flush();
  // A member serves no listings while it computes a hash, so request the hash for the start of the history now, while
  // the tables are being read.
  const listingRevisionHashPromise =
    keepsParentRows || listingRevision === reachedRevision
      ? undefined
      : options.fetchMemberHash(listingRevision);
  // Avoid an unhandled rejection. The hash is awaited later, unless an earlier step fails.
  listingRevisionHashPromise?.catch(() => undefined);

  const spooledRowCount = spooledRows.log.count;
  const matchedParentRows = await loadAndClassifyParentRows(
    parent,
    liveParentKeyRevisions.sorted(),
    keepsParentRows,
    spooledRows.log,
    loadTable,
    signal,
  );
  if (matchedParentRows.mixedRowsByRevision.size > 0)
    await classifyRowsOfPartlyLiveTxns(options, matchedParentRows, spooledRowCount, {
      revision: listingRevision,
      written: watchedWrites,
    });

  const [rows, addedRows] = [new RowRuns(spooledRows.log), new RowRuns(spooledRows.log)];
  const liveKeyRowPositions = new Positions(matchedParentRows.states.length + spooledRowCount);
  const addRow = (rowIndex: number, isNewest: boolean): void => {
    if (isNewest) liveKeyRowPositions.addRow(rows.count);
    rows.add(rowIndex, 1);
    if (rowIndex >= spooledRowCount) return;
    addedRows.add(rowIndex, 1);
    if (isNewest) keySample.offer(() => toSampledKey(spooledRows.readValue(rowIndex)));
  };
  matchedParentRows.states.forEach((state, row) => {
    if (state !== GONE) addRow(spooledRowCount + row, state === NEWEST);
  });
  for (const { rowIndex, key } of changedRowsFromKeyListing) addRow(rowIndex, !watchedWrites.keys.has(key));
  const lastWriteRowIndexes = new Set(watchedWrites.keys.values());
  for (const rowIndex of watchedWrites.places) addRow(rowIndex, lastWriteRowIndexes.has(rowIndex));
  return {
    rows,
    newest: liveKeyRowPositions,
    keySample,
    added: addedRows,
    keepsParentRows,
    keptKubernetesRowCount,
    historyStartHash: listingRevisionHashPromise,
    // An etcd that has never been written to is at revision 1, but its snapshots have revision 0.
    revision: reachedRevision === 1 ? parent.revision : reachedRevision,
    compactRevision: keepsParentRows ? parent.compactRevision : listingRevision,
    minMemberCompactRevision: keepsParentRows ? parent.compacted : watchAfterRevision,
  };
}

/** The result of the key listing. */
interface Listed {
  /** The live keys whose rows are in the parent snapshot. */
  readonly liveKeys: LiveKeyRevisions;
  /** A sample of those that have not been written again. */
  readonly keySample: Sample<SampledKey>;
  readonly keptKubernetesRowCount: number;
  /** The rows written after the parent and before the start of the watch, in revision order. */
  readonly listedRows: readonly ListedRow[];
}

interface ListedRow {
  readonly main: number;
  readonly sub: number;
  /** The row's position in the log. */
  readonly rowIndex: number;
  readonly key: Uint8Array;
}

/**
 * Runs the watch and the listing in parallel, because etcd sends a watch only 1,000 old revisions every 100
 * ms.
 */
async function watchWritesAndListKeys(
  options: AssembleRowsOptions,
  watchAfterRevision: number,
  listingRevision: number,
): Promise<Listed & { readonly written: Written }> {
  const { client, range, spooledRows, maxBytes } = options;
  const failureController = new AbortController();
  const signal = AbortSignal.any([
    failureController.signal,
    ...(options.signal === undefined ? [] : [options.signal]),
  ]);
  const watchedWritesPromise = watchAndSpoolWrites(
    client,
    { after: watchAfterRevision, to: range.reachedRevision },
    spooledRows,
    maxBytes,
    signal,
  );
  const keyListingPromise = listKeysAndSpoolChangedRows(
    { ...options, signal },
    watchAfterRevision,
    listingRevision,
    watchedWritesPromise,
  );
  // Wait for both the watch and the key listing, so that neither writes to the spool after this function has returned.
  await Promise.all(
    [watchedWritesPromise, keyListingPromise].map((each) =>
      each.catch((error: unknown) => failureController.abort(error)),
    ),
  );
  failureController.signal.throwIfAborted();
  return { ...(await keyListingPromise), written: await watchedWritesPromise };
}

/** How many pages of keys are buffered until the watch shows which of the keys were rewritten. */
const MAX_BUFFERED_PAGES = 16;

async function listKeysAndSpoolChangedRows(
  { client, parent, spooledRows, maxBytes, getSubRevision, signal }: AssembleRowsOptions,
  watchAfterRevision: number,
  listingRevision: number,
  watchedWritesPromise: Promise<Written>,
): Promise<Listed> {
  const liveParentKeyRevisions = new LiveKeyRevisions();
  const kubernetesKeyPrefixes = parent.prefixes.map((prefix) => Buffer.from(prefix));
  let keptKubernetesRowCount = 0;
  const keySample = new Sample<SampledKey>();
  const pendingPages: KeyPage[] = [];
  const recordLiveParentKeysOfPages = ({ keys: rowIndexByWatchedKey }: Written): void => {
    for (const { bytes, count, places: offsets, revisions, entries } of pendingPages.splice(0)) {
      for (let i = 0; i < count; i++) {
        if (revisions[i]! > parent.revision) continue;
        const [keyStart, keyEnd] = [offsets[i * 2]!, offsets[i * 2 + 1]!];
        const isWrittenAgain = rowIndexByWatchedKey.has(bytes, keyStart, keyEnd);
        liveParentKeyRevisions.add(revisions[i]!, isWrittenAgain);
        if (!isWrittenAgain)
          keySample.offer(() => toSampledKey(bytes.subarray(entries[i * 2], entries[i * 2 + 1])));
        if (kubernetesKeyPrefixes.some((prefix) => startsWith(bytes, keyStart, keyEnd, prefix)))
          keptKubernetesRowCount++;
      }
    }
  };
  const changedRowsFromKeyListing: ListedRow[] = [];
  for await (const page of listLiveKeys(client, listingRevision, parent.rowBytes, signal)) {
    if (pendingPages.push(page) > MAX_BUFFERED_PAGES) recordLiveParentKeysOfPages(await watchedWritesPromise);
    const keysToFetch: Uint8Array[] = [];
    // Keys written after `watchAfterRevision` come from the watch.
    for (let i = 0; i < page.count; i++)
      if (page.revisions[i]! > parent.revision && page.revisions[i]! <= watchAfterRevision)
        keysToFetch.push(getKeyAtIndex(page, i));
    for await (const keys of client.readIndividualKeys(keysToFetch, BigInt(listingRevision))) {
      for (const etcdKeyValue of keys) {
        const subRevision = getSubRevision(etcdKeyValue);
        const { key, value } = encodeKeyAsRow(etcdKeyValue, subRevision);
        changedRowsFromKeyListing.push({
          main: Number(etcdKeyValue.modRevision),
          sub: subRevision,
          rowIndex: spooledRows.add(key, value),
          key: Buffer.from(etcdKeyValue.key),
        });
      }
      if (spooledRows.bytes > maxBytes) throw tooManyChangesError();
    }
  }
  recordLiveParentKeysOfPages(await watchedWritesPromise);
  changedRowsFromKeyListing.sort((a, b) => a.main - b.main || a.sub - b.sub);
  if (
    changedRowsFromKeyListing.some(
      ({ main, sub }, i) =>
        main === changedRowsFromKeyListing[i - 1]?.main && sub === changedRowsFromKeyListing[i - 1]!.sub,
    )
  )
    throw new UnknownOrder(
      'several keys were written in one transaction, and their order was lost in a compaction',
      { isRoutine: true },
    );
  return {
    liveKeys: liveParentKeyRevisions,
    keySample,
    keptKubernetesRowCount,
    listedRows: changedRowsFromKeyListing,
  };
}

class Positions implements PositionSet {
  readonly #bits: Uint8Array;
  count = 0;

  constructor(capacity: number) {
    this.#bits = new Uint8Array(Math.ceil(capacity / 8));
  }

  addRow(position: number): void {
    this.#bits[position >>> 3]! |= 1 << (position & 7);
    this.count++;
  }

  has(position: number): boolean {
    return (this.#bits[position >>> 3]! & (1 << (position & 7))) !== 0;
  }
}

/**
 * Resolves the parent's transactions in which only some keys were deleted or rewritten. It reads the
 * remaining keys and identifies their rows by row hash.
 * @param firstParentRowPosition the log position of the parent's first row
 */
async function classifyRowsOfPartlyLiveTxns(
  { client, parent, spooledRows, maxBytes, signal }: AssembleRowsOptions,
  { states: parentRowStates, mixedRowsByRevision: partlyLiveTxnRowsByRevision }: ParentRows,
  firstParentRowPosition: number,
  { revision, written: watchedWrites }: { readonly revision: number; readonly written: Written },
): Promise<void> {
  let bytesRead = 0;
  for await (const page of listLiveKeys(client, revision, parent.rowBytes, signal)) {
    const keysOfPartlyLiveTxns = Array.from({ length: page.count }, (_, i) => i)
      .filter((i) => partlyLiveTxnRowsByRevision.has(page.revisions[i]!))
      .map((i) => getKeyAtIndex(page, i));
    for await (const keys of client.readIndividualKeys(keysOfPartlyLiveTxns, BigInt(revision))) {
      for (const etcdKeyValue of keys) {
        bytesRead += etcdKeyValue.value.length;
        const rowLogIndex = findRowByHash(
          spooledRows,
          partlyLiveTxnRowsByRevision.get(Number(etcdKeyValue.modRevision))!,
          etcdKeyValue,
        );
        if (rowLogIndex === undefined) throw keysNotInParentError(parent.id);
        parentRowStates[rowLogIndex - firstParentRowPosition] = watchedWrites.keys.has(etcdKeyValue.key)
          ? SUPERSEDED
          : NEWEST;
      }
      if (bytesRead > maxBytes) throw tooManyChangesError();
    }
  }
}

/** Finds the log position of a key's row among the rows of its transaction. */
function findRowByHash(
  { log: rowLog, computeRowHash: hashRow }: SpooledRows,
  { from: firstRowIndex, count }: MixedRows,
  key: StoredKey,
): number | undefined {
  const { u32, bytes: rowMetadataBytes } = rowLog.read(firstRowIndex, count);
  for (let i = 0; i < count; i++) {
    const row = encodeKeyAsRow(key, u32[i * ROW_U32 + SUB]!);
    const hashOffset = (i * ROW_U32 + HASH) * 4;
    if (u32[i * ROW_U32 + LENGTH] !== row.key.length + row.value.length) continue;
    if (
      hashRow(Buffer.concat([row.key, row.value])).equals(
        rowMetadataBytes.subarray(hashOffset, hashOffset + 16),
      )
    )
      return firstRowIndex + i;
  }
  return undefined;
}
