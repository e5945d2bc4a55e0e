import { type EtcdClient, type KeyPage, type StoredKey } from '@etcd-kloset/etcd';
import { type LoadTable, type RowChunk } from '@etcd-kloset/kloset';
import { HASH, LENGTH, type PositionSet, ROW_U32, RowRuns, SUB } from '@etcd-kloset/mvcc';
import { startsWith } from '@etcd-kloset/snapshot-io';
import { keyAt, listLiveKeys, encodeKeyAsRow } from './live-keys.ts';
import { UnknownOrder } from './fallback-errors.ts';
import { type SubRevisionLookup } from './sub-revisions.ts';
import {
  GONE,
  LiveKeyRevisions,
  type MixedRows,
  NEWEST,
  unknownKeysError,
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
  readonly compacted: number;
  /** Whether all rows of the parent snapshot are included. */
  readonly keepsParentRows: boolean;
  /** If not all are included: how many of the included ones have Kubernetes keys. */
  readonly keptOfKubernetes: number;
  /**
   * The result of {@link AssembleRowsOptions.hashAt} for `compactRevision`, if the final hash does not cover
   * all rows up to that revision.
   */
  readonly beginning: Promise<number> | undefined;
}

export interface AssembleRowsOptions {
  readonly client: Pick<EtcdClient, 'oldestRevision' | 'watch' | 'listPage' | 'readIndividualKeys'>;
  /** A member's HashKV at a revision. */
  readonly hashAt: (revision: number) => Promise<number>;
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
  readonly reached: number;
  /** An empty spool, which receives the rows. */
  readonly spooled: SpooledRows;
  /** The limit for the total size of the rows that are read. */
  readonly maxBytes: number;
  readonly placeOf: SubRevisionLookup;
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
  const { client, parent, reached, spooled, loadTable, signal } = options;
  // If etcd compacted at exactly the parent's last revision, no hash covers that row any more.
  const before = Math.max(1, parent.revision - 1);
  const oldest = await client.oldestRevision(before, reached);
  const keepsParentRows = oldest === before;
  const since = Math.max(oldest, parent.revision);
  const listedAt = keepsParentRows ? since : Math.min(since + 1, reached);

  const { written, living, listed, keptOfKubernetes } = await watchWritesAndListKeys(
    options,
    since,
    listedAt,
  );
  spooled.flush();
  // A member serves no listings while it computes a hash, so request this one now, while the tables are being
  // read.
  const beginning = keepsParentRows || listedAt === reached ? undefined : options.hashAt(listedAt);
  // It is awaited later, unless an earlier step fails.
  beginning?.catch(() => undefined);

  const first = spooled.log.count;
  const keptRows = await matchParentRows(
    parent,
    living.sorted(),
    keepsParentRows,
    spooled.log,
    loadTable,
    signal,
  );
  if (keptRows.mixed.size > 0)
    await resolveMixedTransactions(options, keptRows, first, { revision: listedAt, written });

  const [rows, added] = [new RowRuns(spooled.log), new RowRuns(spooled.log)];
  const newest = new Positions(keptRows.states.length + first);
  const addRow = (place: number, isNewest: boolean): void => {
    if (isNewest) newest.addRow(rows.count);
    rows.add(place, 1);
    if (place < first) added.add(place, 1);
  };
  keptRows.states.forEach((state, row) => {
    if (state !== GONE) addRow(first + row, state === NEWEST);
  });
  for (const { place, key } of listed) addRow(place, !written.keys.has(key));
  const last = new Set(written.keys.values());
  for (const place of written.places) addRow(place, last.has(place));
  return {
    rows,
    newest,
    added,
    keepsParentRows,
    keptOfKubernetes,
    beginning,
    // An etcd that has never been written to is at revision 1, but its snapshots have revision 0.
    revision: reached === 1 ? parent.revision : reached,
    compactRevision: keepsParentRows ? parent.compactRevision : listedAt,
    compacted: keepsParentRows ? parent.compacted : since,
  };
}

/** The result of the key listing. */
interface Listed {
  /** The live keys whose rows are in the parent snapshot. */
  readonly living: LiveKeyRevisions;
  readonly keptOfKubernetes: number;
  /** The rows written after the parent and before the start of the watch, in revision order. */
  readonly listed: readonly ListedRow[];
}

interface ListedRow {
  readonly main: number;
  readonly sub: number;
  /** The row's position in the log. */
  readonly place: number;
  readonly key: Uint8Array;
}

/**
 * Runs the watch and the listing in parallel, because etcd sends a watch only 1,000 old revisions every 100
 * ms.
 */
async function watchWritesAndListKeys(
  options: AssembleRowsOptions,
  since: number,
  listedAt: number,
): Promise<Listed & { readonly written: Written }> {
  const { client, reached, spooled, maxBytes } = options;
  const failed = new AbortController();
  const signal = AbortSignal.any([failed.signal, ...(options.signal === undefined ? [] : [options.signal])]);
  const pendingWrites = watchWrites(client, { after: since, to: reached }, spooled, maxBytes, signal);
  const listing = listKeys({ ...options, signal }, since, listedAt, pendingWrites);
  // Wait for both, so that neither writes to the spool after this function has returned.
  await Promise.all(
    [pendingWrites, listing].map((each) => each.catch((error: unknown) => failed.abort(error))),
  );
  failed.signal.throwIfAborted();
  return { ...(await listing), written: await pendingWrites };
}

/** How many pages of keys are buffered until the watch shows which of the keys were rewritten. */
const MAX_BUFFERED_PAGES = 16;

async function listKeys(
  { client, parent, spooled, maxBytes, placeOf, signal }: AssembleRowsOptions,
  since: number,
  listedAt: number,
  pendingWrites: Promise<Written>,
): Promise<Listed> {
  const liveRevisions = new LiveKeyRevisions();
  const prefixes = parent.prefixes.map((prefix) => Buffer.from(prefix));
  let keptOfKubernetes = 0;
  const waiting: KeyPage[] = [];
  const processBufferedPages = ({ keys }: Written): void => {
    for (const { bytes, count, places, revisions } of waiting.splice(0)) {
      for (let i = 0; i < count; i++) {
        if (revisions[i]! > parent.revision) continue;
        const [start, end] = [places[i * 2]!, places[i * 2 + 1]!];
        liveRevisions.add(revisions[i]!, keys.has(bytes, start, end));
        if (prefixes.some((prefix) => startsWith(bytes, start, end, prefix))) keptOfKubernetes++;
      }
    }
  };
  const listed: ListedRow[] = [];
  for await (const page of listLiveKeys(client, listedAt, parent.rowBytes, signal)) {
    if (waiting.push(page) > MAX_BUFFERED_PAGES) processBufferedPages(await pendingWrites);
    const later: Uint8Array[] = [];
    // Keys written after `since` come from the watch.
    for (let i = 0; i < page.count; i++)
      if (page.revisions[i]! > parent.revision && page.revisions[i]! <= since) later.push(keyAt(page, i));
    for await (const keys of client.readIndividualKeys(later, BigInt(listedAt))) {
      for (const stored of keys) {
        const sub = placeOf(stored);
        const { key, value } = encodeKeyAsRow(stored, sub);
        listed.push({
          main: Number(stored.modRevision),
          sub,
          place: spooled.add(key, value),
          key: Buffer.from(stored.key),
        });
      }
      if (spooled.bytes > maxBytes) throw tooManyChangesError();
    }
  }
  processBufferedPages(await pendingWrites);
  listed.sort((a, b) => a.main - b.main || a.sub - b.sub);
  if (listed.some(({ main, sub }, i) => main === listed[i - 1]?.main && sub === listed[i - 1]!.sub))
    throw new UnknownOrder(
      'several keys were written in one transaction, and their order was lost in a compaction',
    );
  return { living: liveRevisions, keptOfKubernetes, listed };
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
 * @param first the log position of the parent's first row
 */
async function resolveMixedTransactions(
  { client, parent, spooled, maxBytes, signal }: AssembleRowsOptions,
  { states, mixed }: ParentRows,
  first: number,
  { revision, written }: { readonly revision: number; readonly written: Written },
): Promise<void> {
  let read = 0;
  for await (const page of listLiveKeys(client, revision, parent.rowBytes, signal)) {
    const ambiguousKeys = Array.from({ length: page.count }, (_, i) => i)
      .filter((i) => mixed.has(page.revisions[i]!))
      .map((i) => keyAt(page, i));
    for await (const keys of client.readIndividualKeys(ambiguousKeys, BigInt(revision))) {
      for (const key of keys) {
        read += key.value.length;
        const row = findRowByHash(spooled, mixed.get(Number(key.modRevision))!, key);
        if (row === undefined) throw unknownKeysError(parent.id);
        states[row - first] = written.keys.has(key.key) ? SUPERSEDED : NEWEST;
      }
      if (read > maxBytes) throw tooManyChangesError();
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
    const at = (i * ROW_U32 + HASH) * 4;
    if (u32[i * ROW_U32 + LENGTH] !== row.key.length + row.value.length) continue;
    if (hashOf(Buffer.concat([row.key, row.value])).equals(bytes.subarray(at, at + 16))) return from + i;
  }
  return undefined;
}
