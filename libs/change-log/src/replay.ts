import {
  chunkName,
  createEmptyLiveRowTrackers,
  type Cluster,
  computeRowColumns,
  type DecodedRows,
  decodeRowsPayload,
  changeLogObjectName,
  markLive,
  openChunk,
  readChunksOfSegments,
  type RowChunk,
  encryptTable,
  buildTableSection,
  tableName,
  type TableSection,
  withLiveMap,
  planReplay,
  readFirstRowChecksums,
  readSegmentsAfterSnapshot,
  type ReplayPlan,
  type SegmentOutline,
  ignoreObjectError,
} from '@etcd-kloset/kloset';
import { type Storage } from '@etcd-kloset/storage';
import { type OpenedSnapshot, SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { withInMemoryMetadataCache } from './hold-metadata.ts';
import { withSegmentChunks } from './serve-chunks-from-segments.ts';

/** A state that was built by replaying the change log on a snapshot. */
export interface ReplayedState {
  readonly state: OpenedSnapshot;
  /** The segments that were replayed. */
  readonly replayed: readonly SegmentOutline[];
}

interface ReplayOptions {
  /** The segments of the snapshot's timeline. Default: they are read from the store. */
  readonly segments?: readonly SegmentOutline[] | undefined;
  /**
   * How many bytes of decoded rows may stay in memory for later readers. The same number of bytes may also stay in
   * memory in encrypted form. Default: none.
   */
  readonly maxHeldBytes?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Builds the state at a revision after a snapshot, from the snapshot's rows and the change log. Everything except the keys stays as
 * it is in the snapshot.
 *
 * The result reads like an ordinary snapshot: its storage serves the segments as chunks, with tables that are built here.
 *
 * @throws SnapshotOperationError `moment.ahead`; KlosetStoreError
 */
export async function replayChangeLog(
  snapshot: OpenedSnapshot,
  revision: number,
  { segments, maxHeldBytes = 0, signal }: ReplayOptions = {},
): Promise<ReplayedState> {
  const { summary, map } = snapshot;
  const cluster =
    maxHeldBytes > 0 && snapshot.original === undefined
      ? withInMemoryMetadataCache(snapshot)
      : snapshot.cluster;
  const candidateSegments = segments ?? (await readSegmentsAfterSnapshot(cluster, summary, signal));
  const lastRowChecksums = await ignoreObjectError(
    readFirstRowChecksums(cluster, map, summary.revision),
    signal,
  );
  const unusableIds = new Set<string>();
  const corruptSegments: SegmentOutline[] = [];
  for (;;) {
    const plan = planReplay(summary, revision, candidateSegments, unusableIds);
    if (plan.reached < revision) throw missingRevisionsError(snapshot, revision, plan, corruptSegments);
    const startPosition = { revision: Math.max(1, summary.revision), crc: lastRowChecksums?.crc };
    const replayedChunks = new ReplayedChunks(cluster, startPosition, revision, maxHeldBytes);
    const previousUnusableCount = unusableIds.size;
    for await (const { head, rows, chunk } of decryptSegments(
      cluster,
      plan.segments,
      snapshot.decodedChunks,
      signal,
    )) {
      if (rows === undefined) corruptSegments.push(head);
      const areEarlierSegmentsUsable = unusableIds.size === previousUnusableCount;
      if (
        rows === undefined ||
        (areEarlierSegmentsUsable && !replayedChunks.tryAddSegment(head, rows, chunk))
      )
        unusableIds.add(head.id);
    }
    if (unusableIds.size > previousUnusableCount) continue;
    replayedChunks.buildTable();
    const replayedSnapshot = {
      ...snapshot,
      cluster: { ...cluster, store: { ...cluster.store, storage: replayedChunks.createOverlayStorage() } },
      summary: {
        ...summary,
        // A bumped revision leaves revision numbers without any row.
        revision: Math.max(summary.revision, replayedChunks.last),
        lastRowCrc: undefined,
        laterRowsCrc: undefined,
        rows: { ...summary.rows, total: summary.rows.total + replayedChunks.rows },
      },
      map: {
        ...map,
        tables: [...map.tables, ...replayedChunks.tables],
        rowChunks: [...map.rowChunks, ...replayedChunks.chunks],
      },
      original: { summary, map },
      decodedChunks: new Map([...(snapshot.decodedChunks ?? []), ...replayedChunks.decodedChunks]),
    };
    return { state: replayedSnapshot, replayed: plan.segments };
  }
}

interface DecryptedSegment {
  readonly head: SegmentOutline;
  /** Undefined if the segment is corrupt. */
  readonly rows: DecodedRows | undefined;
  /** The encrypted rows, if they were read from the store. */
  readonly chunk?: Uint8Array | undefined;
}

/** Decrypts the rows of segments in order, while Node's thread pool decompresses the next ones. */
async function* decryptSegments(
  cluster: Cluster,
  plannedSegments: readonly SegmentOutline[],
  decodedChunks: OpenedSnapshot['decodedChunks'],
  signal: AbortSignal | undefined,
): AsyncGenerator<DecryptedSegment> {
  const { ring, id } = cluster;
  const decryptSegment = async (
    head: SegmentOutline,
    chunk: Uint8Array | undefined,
  ): Promise<DecryptedSegment> => {
    if (chunk === undefined) return { head, rows: undefined };
    const chunkContext = { store: ring.store, cluster: id };
    const openedChunk = openChunk(
      chunk,
      (epoch) => ring.dataPrivateKey(epoch),
      chunkContext,
      chunkName(id, head.digest),
    );
    const { index, values } = await openedChunk.decryptSections();
    return { head, rows: decodeRowsPayload(index, values), chunk };
  };
  // A replay that continues an earlier replay starts in the earlier replay's last segment.
  const firstChunk = plannedSegments[0] && decodedChunks?.get(plannedSegments[0].digest);
  if (firstChunk !== undefined) yield { head: plannedSegments[0]!, rows: firstChunk };
  const pendingDecryptions: Promise<DecryptedSegment>[] = [];
  for await (const { head, chunk } of readChunksOfSegments(
    cluster,
    plannedSegments.slice(firstChunk === undefined ? 0 : 1),
    signal,
  )) {
    const nextSegment = decryptSegment(head, chunk);
    // The promise is awaited later. This only prevents an unhandled rejection until then.
    nextSegment.catch(() => undefined);
    if (pendingDecryptions.push(nextSegment) > OPENED_AHEAD) yield await pendingDecryptions.shift()!;
  }
  for (const decryption of pendingDecryptions) yield await decryption;
}

const OPENED_AHEAD = 3;
/** A segment has at most about 16,000 rows, and a table holds 262,144. */
const SEGMENTS_PER_TABLE = 16;

/** A revision, and the CRC-32C of its first row where that is known. */
interface Reached {
  readonly revision: number;
  readonly crc: number | undefined;
}

/** Presents consecutive segments as the chunks and tables of a snapshot. */
class ReplayedChunks {
  readonly #cluster: Cluster;
  readonly #until: number;
  /** The encrypted tables and chunks that stay in memory, by object name. */
  readonly #objects = new Map<string, Uint8Array>();
  /** The segment that contains each chunk, by the chunk's object name. */
  readonly #segments = new Map<string, SegmentOutline>();
  readonly #untabled: { readonly section: TableSection; readonly chunk: RowChunk }[] = [];
  readonly chunks: RowChunk[] = [];
  readonly tables: { readonly digest: string; readonly size: number }[] = [];
  readonly decodedChunks = new Map<string, DecodedRows>();
  /** How many more bytes of decoded rows may stay in memory. */
  #bytesLeft: number;
  #encryptedBytesLeft: number;
  /** The last revision that the added segments cover. */
  #reached: Reached;
  /** The revision of the last row. */
  last = 0;
  rows = 0;

  constructor(cluster: Cluster, from: Reached, until: number, maxHeldBytes: number) {
    this.#cluster = cluster;
    this.#reached = from;
    this.#until = until;
    this.#bytesLeft = this.#encryptedBytesLeft = maxHeldBytes;
  }

  /**
   * Adds the next segment of a replay plan.
   *
   * @returns false if the segment has a different row at the revision where it joins, which means that the
   * cluster was rolled back
   */
  tryAddSegment(segment: SegmentOutline, rows: DecodedRows, encrypted: Uint8Array | undefined): boolean {
    const { digest, to } = segment;
    const reachedPosition = this.#reached;
    // Row hashes are left out, because only backups need them.
    const columns = computeRowColumns(rows);
    const getCrcAtRevision = (revision: number): number | undefined =>
      columns.crc[columns.main.indexOf(revision)];
    const crcAtJoinRevision =
      segment.after === reachedPosition.revision
        ? segment.before
        : getCrcAtRevision(reachedPosition.revision);
    if (
      crcAtJoinRevision !== undefined &&
      reachedPosition.crc !== undefined &&
      crcAtJoinRevision !== reachedPosition.crc
    )
      return false;
    this.#reached = { revision: to, crc: getCrcAtRevision(to) };
    const section = buildTableSection({ digest, size: segment.rows.size }, columns);
    const { columns: _columns, ...sectionFields } = section;
    const [liveRowTracker] = createEmptyLiveRowTrackers([
      { ...sectionFields, table: '', section: this.#untabled.length, live: undefined },
    ]);
    for (let row = 0; row < columns.count; row++) {
      const revision = columns.main[row]!;
      // Segments can overlap, so rows that an earlier segment supplied are skipped.
      if (revision <= reachedPosition.revision || revision > Math.min(to, this.#until)) continue;
      markLive(liveRowTracker!, row, 0);
      this.last = revision;
    }
    if (liveRowTracker!.rows === 0) return true;
    this.rows += liveRowTracker!.rows;
    this.#untabled.push({ section, chunk: withLiveMap(liveRowTracker!) });
    if (this.#untabled.length === SEGMENTS_PER_TABLE) this.buildTable();
    const name = chunkName(this.#cluster.id, digest);
    this.#segments.set(name, segment);
    this.#bytesLeft -= section.plainBytes;
    if (this.#bytesLeft >= 0) this.decodedChunks.set(digest, rows);
    else if (encrypted !== undefined && (this.#encryptedBytesLeft -= encrypted.length) >= 0)
      this.#objects.set(name, encrypted);
    return true;
  }

  /** Builds a table for the segments that have none yet. It must be called after the last segment. */
  buildTable(): void {
    const sectionsWithoutTable = this.#untabled.splice(0);
    if (sectionsWithoutTable.length === 0) return;
    const { digest, size, parts } = encryptTable(
      this.#cluster,
      sectionsWithoutTable.map(({ section }) => section),
    );
    this.tables.push({ digest, size });
    this.#objects.set(tableName(this.#cluster.id, digest), Buffer.concat(parts));
    for (const { chunk } of sectionsWithoutTable) this.chunks.push({ ...chunk, table: digest });
  }

  /** Returns the cluster's storage, extended by these chunks and tables. */
  createOverlayStorage(): Storage {
    return withSegmentChunks(this.#cluster, this.#segments, this.#objects);
  }
}

function missingRevisionsError(
  {
    cluster: storeCluster,
    summary: { id, cluster, compactRevision, revision: snapshotRevision },
  }: OpenedSnapshot,
  revision: number,
  { reached, gapEnd, retractedBy }: ReplayPlan,
  corrupt: readonly SegmentOutline[],
): SnapshotOperationError {
  const [firstRevision, lastRevision] = [reached + 1, Math.min(revision, gapEnd)];
  const missingText =
    firstRevision === lastRevision
      ? `revision ${firstRevision} is missing`
      : `revisions ${firstRevision} to ${lastRevision} are missing`;
  const damagedSegment = corrupt.find((each) => each.after <= reached && reached < each.to);
  const cause =
    damagedSegment === undefined
      ? ''
      : `The object ${changeLogObjectName(storeCluster.id, damagedSegment.rows.object)} is corrupt. `;
  return new SnapshotOperationError(
    'moment.ahead',
    `neither snapshot ${id} nor the change log after it holds revision ${revision}: ${missingText}`,
    {
      advice:
        `The snapshot holds revisions ${Math.max(1, compactRevision)} to ${Math.max(1, snapshotRevision)}` +
        `${reached > snapshotRevision ? `, and the change log continues to ${reached}` : ''}. ` +
        cause +
        (retractedBy === undefined
          ? ''
          : `The object ${changeLogObjectName(storeCluster.id, retractedBy)} records that the change log differs from etcd's data after that. `) +
        `\`etcd-kloset restore-points --revision ${revision}\` searches the other snapshots of ${cluster}.`,
      context: { snapshot: id, revision, from: firstRevision, to: lastRevision },
    },
  );
}
