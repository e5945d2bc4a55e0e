import { type EtcdClient, type KeyPage, type StoredKey } from '@etcd-kloset/etcd';
import { type LoadTable, type RowChunk } from '@etcd-kloset/kloset';
import { HASH, LENGTH, type PositionSet, ROW_U32, RowRuns, SUB } from '@etcd-kloset/mvcc';
import { startsWith } from '@etcd-kloset/snapshot-io';
import { getKeyAtIndex, listLiveKeys, encodeKeyAsRow } from './live-keys.ts';
import { UnknownOrder } from './fallback-errors.ts';
import { type SubRevisionLookup } from './sub-revisions.ts';
import {
  GONE,
  LiveKeyRevisions,
  type MixedRows,
  NEWEST,
  keysNotInParentError,
  type ParentRows,
  matchParentRows,
  SUPERSEDED,
} from './parent-rows.ts';
import { type SpooledRows } from './spooled-rows.ts';
import { tooManyChangesError, type Written, watchWrites } from './watch-writes.ts';

/** The rows of a cluster at one revision, assembled without reading its whole database. */
export interface AssembledRows {
  /** All rows, in revision order. */
  readonly rows: RowRuns;
  /** The rows that are the current version of a live key. */
  readonly newest: PositionSet;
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
  readonly client: Pick<
    EtcdClient,
    'findOldestReadableRevision' | 'watch' | 'readKeysOnlyPage' | 'readIndividualKeys'
  >;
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
  /** The revision that the cluster has reached. */
  readonly reachedRevision: number;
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
  const { client, parent, reachedRevision, spooledRows, loadTable, signal } = options;
  // If etcd compacted at exactly the parent's last revision, no hash covers that row any more.
  const precedingRevision = Math.max(1, parent.revision - 1);
  const oldestRevision = await client.findOldestReadableRevision(precedingRevision, reachedRevision);
  const keepsParentRows = oldestRevision === precedingRevision;
  const startRevision = Math.max(oldestRevision, parent.revision);
  const listingRevision = keepsParentRows ? startRevision : Math.min(startRevision + 1, reachedRevision);

  const {
    written: watchedWrites,
    liveKeys,
    listedRows,
    keptKubernetesRowCount,
  } = await watchWritesAndListKeys(options, startRevision, listingRevision);
  spooledRows.flush();
  // A member serves no listings while it computes a hash, so request the hash for the start of the history now, while
  // the tables are being read.
  const historyStartHash =
    keepsParentRows || listingRevision === reachedRevision
      ? undefined
      : options.fetchMemberHash(listingRevision);
  // Avoid an unhandled rejection. The hash is awaited later, unless an earlier step fails.
  historyStartHash?.catch(() => undefined);

  const spooledRowCount = spooledRows.log.count;
  const matchedParentRows = await matchParentRows(
    parent,
    liveKeys.sorted(),
    keepsParentRows,
    spooledRows.log,
    loadTable,
    signal,
  );
  if (matchedParentRows.mixedRowsByRevision.size > 0)
    await resolveMixedTransactions(options, matchedParentRows, spooledRowCount, {
      revision: listingRevision,
      written: watchedWrites,
    });

  const [rows, addedRows] = [new RowRuns(spooledRows.log), new RowRuns(spooledRows.log)];
  const newestPositions = new Positions(matchedParentRows.states.length + spooledRowCount);
  const addRow = (rowIndex: number, isNewest: boolean): void => {
    if (isNewest) newestPositions.addRow(rows.count);
    rows.add(rowIndex, 1);
    if (rowIndex < spooledRowCount) addedRows.add(rowIndex, 1);
  };
  matchedParentRows.states.forEach((state, row) => {
    if (state !== GONE) addRow(spooledRowCount + row, state === NEWEST);
  });
  for (const { rowIndex, key } of listedRows) addRow(rowIndex, !watchedWrites.keys.has(key));
  const lastWriteRows = new Set(watchedWrites.keys.values());
  for (const rowIndex of watchedWrites.places) addRow(rowIndex, lastWriteRows.has(rowIndex));
  return {
    rows,
    newest: newestPositions,
    added: addedRows,
    keepsParentRows,
    keptKubernetesRowCount,
    historyStartHash,
    // An etcd that has never been written to is at revision 1, but its snapshots have revision 0.
    revision: reachedRevision === 1 ? parent.revision : reachedRevision,
    compactRevision: keepsParentRows ? parent.compactRevision : listingRevision,
    minMemberCompactRevision: keepsParentRows ? parent.compacted : startRevision,
  };
}

/** The result of the key listing. */
interface Listed {
  /** The live keys whose rows are in the parent snapshot. */
  readonly liveKeys: LiveKeyRevisions;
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
  const { client, reachedRevision, spooledRows, maxBytes } = options;
  const failureController = new AbortController();
  const signal = AbortSignal.any([
    failureController.signal,
    ...(options.signal === undefined ? [] : [options.signal]),
  ]);
  const pendingWrites = watchWrites(
    client,
    { after: watchAfterRevision, to: reachedRevision },
    spooledRows,
    maxBytes,
    signal,
  );
  const listing = listKeysAndSpoolChangedRows(
    { ...options, signal },
    watchAfterRevision,
    listingRevision,
    pendingWrites,
  );
  // Wait for both the watch and the key listing, so that neither writes to the spool after this function has returned.
  await Promise.all(
    [pendingWrites, listing].map((each) => each.catch((error: unknown) => failureController.abort(error))),
  );
  failureController.signal.throwIfAborted();
  return { ...(await listing), written: await pendingWrites };
}

/** How many pages of keys are buffered until the watch shows which of the keys were rewritten. */
const MAX_BUFFERED_PAGES = 16;

async function listKeysAndSpoolChangedRows(
  { client, parent, spooledRows, maxBytes, getSubRevision, signal }: AssembleRowsOptions,
  watchAfterRevision: number,
  listingRevision: number,
  pendingWrites: Promise<Written>,
): Promise<Listed> {
  const liveRevisions = new LiveKeyRevisions();
  const prefixes = parent.prefixes.map((prefix) => Buffer.from(prefix));
  let keptOfKubernetes = 0;
  const pendingPages: KeyPage[] = [];
  const processBufferedPages = ({ keys }: Written): void => {
    for (const { bytes, count, places: offsets, revisions } of pendingPages.splice(0)) {
      for (let i = 0; i < count; i++) {
        if (revisions[i]! > parent.revision) continue;
        const [start, end] = [offsets[i * 2]!, offsets[i * 2 + 1]!];
        liveRevisions.add(revisions[i]!, keys.has(bytes, start, end));
        if (prefixes.some((prefix) => startsWith(bytes, start, end, prefix))) keptOfKubernetes++;
      }
    }
  };
  const listedRows: ListedRow[] = [];
  for await (const page of listLiveKeys(client, listingRevision, parent.rowBytes, signal)) {
    if (pendingPages.push(page) > MAX_BUFFERED_PAGES) processBufferedPages(await pendingWrites);
    const keysToFetch: Uint8Array[] = [];
    // Keys written after `watchAfterRevision` come from the watch.
    for (let i = 0; i < page.count; i++)
      if (page.revisions[i]! > parent.revision && page.revisions[i]! <= watchAfterRevision)
        keysToFetch.push(getKeyAtIndex(page, i));
    for await (const keys of client.readIndividualKeys(keysToFetch, BigInt(listingRevision))) {
      for (const storedKey of keys) {
        const subRevision = getSubRevision(storedKey);
        const { key, value } = encodeKeyAsRow(storedKey, subRevision);
        listedRows.push({
          main: Number(storedKey.modRevision),
          sub: subRevision,
          rowIndex: spooledRows.add(key, value),
          key: Buffer.from(storedKey.key),
        });
      }
      if (spooledRows.bytes > maxBytes) throw tooManyChangesError();
    }
  }
  processBufferedPages(await pendingWrites);
  listedRows.sort((a, b) => a.main - b.main || a.sub - b.sub);
  if (
    listedRows.some(({ main, sub }, i) => main === listedRows[i - 1]?.main && sub === listedRows[i - 1]!.sub)
  )
    throw new UnknownOrder(
      'several keys were written in one transaction, and their order was lost in a compaction',
    );
  return { liveKeys: liveRevisions, keptKubernetesRowCount: keptOfKubernetes, listedRows };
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
async function resolveMixedTransactions(
  { client, parent, spooledRows, maxBytes, signal }: AssembleRowsOptions,
  { states, mixedRowsByRevision }: ParentRows,
  firstParentRowPosition: number,
  { revision, written: watchedWrites }: { readonly revision: number; readonly written: Written },
): Promise<void> {
  let bytesRead = 0;
  for await (const page of listLiveKeys(client, revision, parent.rowBytes, signal)) {
    const ambiguousKeys = Array.from({ length: page.count }, (_, i) => i)
      .filter((i) => mixedRowsByRevision.has(page.revisions[i]!))
      .map((i) => getKeyAtIndex(page, i));
    for await (const keys of client.readIndividualKeys(ambiguousKeys, BigInt(revision))) {
      for (const key of keys) {
        bytesRead += key.value.length;
        const row = findRowByHash(spooledRows, mixedRowsByRevision.get(Number(key.modRevision))!, key);
        if (row === undefined) throw keysNotInParentError(parent.id);
        states[row - firstParentRowPosition] = watchedWrites.keys.has(key.key) ? SUPERSEDED : NEWEST;
      }
      if (bytesRead > maxBytes) throw tooManyChangesError();
    }
  }
}

/** Finds the log position of a key's row among the rows of its transaction. */
function findRowByHash(
  { log, computeRowHash: hashOf }: SpooledRows,
  { from, count }: MixedRows,
  key: StoredKey,
): number | undefined {
  const { u32, bytes } = log.read(from, count);
  for (let i = 0; i < count; i++) {
    const row = encodeKeyAsRow(key, u32[i * ROW_U32 + SUB]!);
    const hashOffset = (i * ROW_U32 + HASH) * 4;
    if (u32[i * ROW_U32 + LENGTH] !== row.key.length + row.value.length) continue;
    if (hashOf(Buffer.concat([row.key, row.value])).equals(bytes.subarray(hashOffset, hashOffset + 16)))
      return from + i;
  }
  return undefined;
}
