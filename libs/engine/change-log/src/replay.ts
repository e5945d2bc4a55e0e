import {
  fetchChunkKey,
  chunkName,
  createEmptyLiveRowTrackers,
  type Cluster,
  computeRowColumns,
  type DecodedRows,
  decodeRowsPayload,
  changeLogObjectName,
  markRowLive,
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
  { segments, maxHeldBytes: maxCachedRowBytes = 0, signal }: ReplayOptions = {},
): Promise<ReplayedState> {
  const { summary, snapshotMap } = snapshot;
  const cluster =
    maxCachedRowBytes > 0 && snapshot.baseSnapshot === undefined
      ? withInMemoryMetadataCache(snapshot)
      : snapshot.cluster;
  const candidateSegments = segments ?? (await readSegmentsAfterSnapshot(cluster, summary, signal));
  const lastRowChecksums = await ignoreObjectError(
    readFirstRowChecksums(cluster, snapshotMap, summary.revision),
    signal,
  );
  const unusableSegmentIds = new Set<string>();
  const corruptSegments: SegmentOutline[] = [];
  for (;;) {
    const replayPlan = planReplay(summary, revision, candidateSegments, unusableSegmentIds);
    if (replayPlan.reachedRevision < revision)
      throw missingRevisionsError(snapshot, revision, replayPlan, corruptSegments);
    const startPosition = { revision: Math.max(1, summary.revision), crc: lastRowChecksums?.crc };
    const replayedChunks = new ReplayedChunks(cluster, startPosition, revision, maxCachedRowBytes);
    const previousUnusableCount = unusableSegmentIds.size;
    for await (const { head: segmentOutline, rows, chunk: encryptedChunk } of decryptSegments(
      cluster,
      replayPlan.segments,
      snapshot.decodedChunks,
      signal,
    )) {
      if (rows === undefined) corruptSegments.push(segmentOutline);
      const areEarlierSegmentsUsable = unusableSegmentIds.size === previousUnusableCount;
      if (
        rows === undefined ||
        (areEarlierSegmentsUsable && !replayedChunks.tryAddSegment(segmentOutline, rows, encryptedChunk))
      )
        unusableSegmentIds.add(segmentOutline.id);
    }
    if (unusableSegmentIds.size > previousUnusableCount) continue;
    replayedChunks.flushSectionsToTable();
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
      snapshotMap: {
        ...snapshotMap,
        tables: [...snapshotMap.tables, ...replayedChunks.tables],
        rowChunks: [...snapshotMap.rowChunks, ...replayedChunks.chunks],
      },
      baseSnapshot: { summary, snapshotMap },
      decodedChunks: new Map([...(snapshot.decodedChunks ?? []), ...replayedChunks.decodedChunks]),
    };
    return { state: replayedSnapshot, replayed: replayPlan.segments };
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
    segmentOutline: SegmentOutline,
    chunk: Uint8Array | undefined,
  ): Promise<DecryptedSegment> => {
    if (chunk === undefined) return { head: segmentOutline, rows: undefined };
    const chunkContext = { store: ring.store, cluster: id };
    const openedChunk = openChunk(
      chunk,
      await fetchChunkKey(ring, chunk),
      chunkContext,
      chunkName(id, segmentOutline.digest),
    );
    const { index: indexSection, values: valuesSection } = await openedChunk.decryptSections();
    return { head: segmentOutline, rows: decodeRowsPayload(indexSection, valuesSection), chunk };
  };
  // A replay that continues an earlier replay starts in the earlier replay's last segment.
  const cachedFirstSegmentRows = plannedSegments[0] && decodedChunks?.get(plannedSegments[0].digest);
  if (cachedFirstSegmentRows !== undefined) yield { head: plannedSegments[0]!, rows: cachedFirstSegmentRows };
  const pendingDecryptions: Promise<DecryptedSegment>[] = [];
  for await (const { head: segmentOutline, chunk: encryptedChunk } of readChunksOfSegments(
    cluster,
    plannedSegments.slice(cachedFirstSegmentRows === undefined ? 0 : 1),
    signal,
  )) {
    const decryptionPromise = decryptSegment(segmentOutline, encryptedChunk);
    // The promise is awaited later. This only prevents an unhandled rejection until then.
    decryptionPromise.catch(() => undefined);
    if (pendingDecryptions.push(decryptionPromise) > OPENED_AHEAD) yield await pendingDecryptions.shift()!;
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
  readonly #sectionsWithoutTable: { readonly section: TableSection; readonly chunk: RowChunk }[] = [];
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
    const { digest, to: segmentEndRevision } = segment;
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
    this.#reached = { revision: segmentEndRevision, crc: getCrcAtRevision(segmentEndRevision) };
    const tableSection = buildTableSection({ digest, size: segment.chunkLocation.size }, columns);
    const { columns: _columns, ...sectionFields } = tableSection;
    const [liveRowTracker] = createEmptyLiveRowTrackers([
      { ...sectionFields, table: '', section: this.#sectionsWithoutTable.length, live: undefined },
    ]);
    for (let rowIndex = 0; rowIndex < columns.count; rowIndex++) {
      const revision = columns.main[rowIndex]!;
      // Segments can overlap, so rows that an earlier segment supplied are skipped.
      if (revision <= reachedPosition.revision || revision > Math.min(segmentEndRevision, this.#until))
        continue;
      markRowLive(liveRowTracker!, rowIndex, 0);
      this.last = revision;
    }
    if (liveRowTracker!.rows === 0) return true;
    this.rows += liveRowTracker!.rows;
    this.#sectionsWithoutTable.push({ section: tableSection, chunk: withLiveMap(liveRowTracker!) });
    if (this.#sectionsWithoutTable.length === SEGMENTS_PER_TABLE) this.flushSectionsToTable();
    const name = chunkName(this.#cluster.id, digest);
    this.#segments.set(name, segment);
    this.#bytesLeft -= tableSection.plainBytes;
    if (this.#bytesLeft >= 0) this.decodedChunks.set(digest, rows);
    else if (encrypted !== undefined && (this.#encryptedBytesLeft -= encrypted.length) >= 0)
      this.#objects.set(name, encrypted);
    return true;
  }

  /** Builds a table for the segments that have none yet. It must be called after the last segment. */
  flushSectionsToTable(): void {
    const sectionsWithoutTable = this.#sectionsWithoutTable.splice(0);
    if (sectionsWithoutTable.length === 0) return;
    const {
      digest,
      size,
      parts: encryptedTableParts,
    } = encryptTable(
      this.#cluster,
      sectionsWithoutTable.map(({ section }) => section),
    );
    this.tables.push({ digest, size });
    this.#objects.set(tableName(this.#cluster.id, digest), Buffer.concat(encryptedTableParts));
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
  { reachedRevision, gapEnd: gapEndRevision, retractedBy: retractionId }: ReplayPlan,
  corrupt: readonly SegmentOutline[],
): SnapshotOperationError {
  const [firstMissingRevision, lastMissingRevision] = [
    reachedRevision + 1,
    Math.min(revision, gapEndRevision),
  ];
  const missingText =
    firstMissingRevision === lastMissingRevision
      ? `revision ${firstMissingRevision} is missing`
      : `revisions ${firstMissingRevision} to ${lastMissingRevision} are missing`;
  const damagedSegment = corrupt.find((each) => each.after <= reachedRevision && reachedRevision < each.to);
  const cause =
    damagedSegment === undefined
      ? ''
      : `The object ${changeLogObjectName(storeCluster.id, damagedSegment.chunkLocation.object)} is corrupt. `;
  return new SnapshotOperationError(
    'moment.ahead',
    `neither snapshot ${id} nor the change log after it holds revision ${revision}: ${missingText}`,
    {
      advice:
        `The snapshot holds revisions ${Math.max(1, compactRevision)} to ${Math.max(1, snapshotRevision)}` +
        `${reachedRevision > snapshotRevision ? `, and the change log continues to ${reachedRevision}` : ''}. ` +
        cause +
        (retractionId === undefined
          ? ''
          : `The object ${changeLogObjectName(storeCluster.id, retractionId)} records that the change log differs from etcd's data after that. `) +
        `\`etcd-kloset restore-points --revision ${revision}\` searches the other snapshots of ${cluster}.`,
      context: { snapshot: id, revision, from: firstMissingRevision, to: lastMissingRevision },
    },
  );
}
