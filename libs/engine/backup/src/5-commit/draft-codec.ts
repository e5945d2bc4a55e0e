import {
  ByteReader,
  ByteWriter,
  compress,
  decodeSummary,
  decompress,
  encodeSummary,
  KlosetStoreError,
  type RowChunk,
} from '@etcd-kloset/kloset';
import { SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { type StoredChunk } from '../4-store/chunk-sink.ts';
import { type DraftSection, type SnapshotDraft } from '../4-store/snapshot-draft.ts';

/*
 * The encoding of a draft between the worker that reads a cluster and the worker that commits. A draft lives for hours at
 * most. A worker that cannot decode its version has the cluster read again.
 *
 *  1  version 1
 *  4  size of the rest before compression (u32, little-endian)
 *  …  the rest, compressed with Zstandard: see `serializeDraftFields`
 */
const VERSION = 1;
const HEAD_BYTES = 5;
/**
 * The size limit for a draft, which is far larger than any real draft. A larger declared size is rejected before memory
 * is allocated.
 */
const MAX_BYTES = 256 * 1024 * 1024;
/** Bounds the declared row count of a chunk, which determines the size of its live map. */
const MAX_CHUNK_ROWS = 1 << 20;

/**
 * Encodes a draft. The result is a few kilobytes for a typical backup, and a few megabytes for a large one.
 */
export function encodeDraft(draft: SnapshotDraft): Uint8Array {
  const uncompressedDraft = serializeDraftFields(draft);
  const versionAndSizeHeader = Buffer.alloc(HEAD_BYTES);
  versionAndSizeHeader[0] = VERSION;
  versionAndSizeHeader.writeUInt32LE(uncompressedDraft.length, 1);
  return Buffer.concat([versionAndSizeHeader, compress(uncompressedDraft)]);
}

/** @throws SnapshotOperationError `draft.unreadable` */
export function decodeDraft(bytes: Uint8Array): SnapshotDraft {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (buffer[0] !== VERSION) {
    throw unreadableDraftError(
      `it has version ${buffer[0] ?? 'none'}, but this program writes version ${VERSION}`,
    );
  }
  if (buffer.length < HEAD_BYTES) throw unreadableDraftError('it is truncated');
  const uncompressedSize = buffer.readUInt32LE(1);
  if (uncompressedSize > MAX_BYTES) throw unreadableDraftError(`it claims ${uncompressedSize} bytes`);
  try {
    return parseDraftFields(decompress(buffer.subarray(HEAD_BYTES), uncompressedSize));
  } catch (cause) {
    // Whatever the cause, an undecodable draft means that the cluster is read again.
    throw unreadableDraftError(
      cause instanceof KlosetStoreError ? cause.message : 'it does not decompress',
      cause,
    );
  }
}

function serializeDraftFields(draft: SnapshotDraft): Uint8Array {
  const writer = new ByteWriter(64 * 1024)
    .writeBytes(Buffer.from(draft.store, 'hex'))
    .writeBytes(Buffer.from(draft.cluster, 'hex'))
    .varint(draft.epoch)
    .varint(draft.startedAt.getTime())
    .varint(draft.newestConfig === undefined ? 0 : Number(draft.newestConfig))
    .writeLengthPrefixed(encodeSummary(draft.summary));
  for (const objects of [draft.tables, draft.bucketChunks, draft.attachmentChunks]) {
    writer.varint(objects.length);
    for (const object of objects) writeDigestAndSize(writer, object);
  }
  const tableIndexByDigest = new Map(draft.tables.map(({ digest }, i) => [digest, i]));
  writer.varint(draft.rowChunks.length);
  for (const chunk of draft.rowChunks) writeRowChunk(writer, chunk, tableIndexByDigest);
  writer.varint(draft.sections.length);
  for (const section of draft.sections) writeSection(writer, section);
  return writer.finish();
}

function parseDraftFields(plain: Uint8Array): SnapshotDraft {
  const reader = new ByteReader(plain, 'a draft');
  const store = toHex(reader.readBytes(16));
  const cluster = toHex(reader.readBytes(16));
  const epoch = reader.varint();
  const startedAt = new Date(reader.varint());
  if (Number.isNaN(startedAt.getTime())) throw reader.malformedError('its start time is invalid');
  const newestConfigNumber = reader.varint();
  const summary = decodeSummary(reader.readLengthPrefixed());
  const [tables, bucketChunks, attachmentChunks] = [0, 1, 2].map(() =>
    Array.from({ length: reader.readItemCount(33) }, () => readDigestAndSize(reader)),
  ) as [StoredChunk[], StoredChunk[], StoredChunk[]];
  const rowChunks = Array.from({ length: reader.readItemCount(40) }, () => readRowChunk(reader, tables));
  const sections = Array.from({ length: reader.readItemCount(7) }, () => readSection(reader));
  reader.requireEnd();
  return {
    store,
    cluster,
    epoch,
    startedAt,
    summary,
    rowChunks,
    tables,
    sections,
    bucketChunks,
    attachmentChunks,
    newestConfig: newestConfigNumber === 0 ? undefined : String(newestConfigNumber).padStart(8, '0'),
  };
}

function writeRowChunk(
  out: ByteWriter,
  chunk: RowChunk,
  tableIndexByDigest: ReadonlyMap<string, number>,
): void {
  const tableIndex = tableIndexByDigest.get(chunk.table);
  if (tableIndex === undefined)
    throw new RangeError(`chunk ${chunk.digest} has a table that the draft does not list`);
  writeDigestAndSize(out, { digest: chunk.digest, size: chunk.objectSize });
  out.varint(tableIndex).varint(chunk.section);
  writeChunkRowStats(out, chunk);
  if (chunk.live === undefined) out.u8(0);
  else out.u8(1).writeBytes(chunk.live);
}

function readRowChunk(reader: ByteReader, tables: readonly StoredChunk[]): RowChunk {
  const { digest, size: objectSize } = readDigestAndSize(reader);
  const tableDigest = tables[reader.varint()]?.digest;
  if (tableDigest === undefined) throw reader.malformedError('a chunk has a table that it does not list');
  const sectionIndex = reader.varint();
  const chunkRowStats = readChunkRowStats(reader);
  const liveMap = readFlag(reader) ? reader.readBytes(Math.ceil(chunkRowStats.rows / 8)) : undefined;
  return { digest, objectSize, table: tableDigest, section: sectionIndex, ...chunkRowStats, live: liveMap };
}

function writeSection(out: ByteWriter, section: DraftSection): void {
  out.varint(section.sequence);
  if (section.stored === undefined) out.u8(0);
  else writeDigestAndSize(out.u8(1), section.stored);
  writeChunkRowStats(out, section);
  out.writeLengthPrefixed(section.columns);
}

function readSection(reader: ByteReader): DraftSection {
  const sequence = reader.varint();
  const storedChunk = readFlag(reader) ? readDigestAndSize(reader) : undefined;
  return {
    sequence,
    stored: storedChunk,
    ...readChunkRowStats(reader),
    columns: reader.readLengthPrefixed(),
  };
}

/** The properties of a chunk's rows that are known without its table. */
type Place = Pick<RowChunk, 'rows' | 'plainBytes' | 'firstMain' | 'firstSub'>;

function writeChunkRowStats(out: ByteWriter, { rows, plainBytes, firstMain, firstSub }: Place): void {
  out.varint(rows).varint(plainBytes).varint(firstMain).varint(firstSub);
}

function readChunkRowStats(reader: ByteReader): Place {
  const rowCount = reader.varint();
  if (rowCount > MAX_CHUNK_ROWS) throw reader.malformedError(`a chunk claims ${rowCount} rows`);
  return {
    rows: rowCount,
    plainBytes: reader.varint(),
    firstMain: reader.varint(),
    firstSub: reader.varint(),
  };
}

function writeDigestAndSize(out: ByteWriter, { digest, size }: StoredChunk): void {
  out.writeBytes(Buffer.from(digest, 'hex')).varint(size);
}

function readDigestAndSize(reader: ByteReader): StoredChunk {
  return { digest: toHex(reader.readBytes(32)), size: reader.varint() };
}

function readFlag(reader: ByteReader): boolean {
  const flag = reader.u8();
  if (flag > 1) throw reader.malformedError('a flag is neither 0 nor 1');
  return flag === 1;
}

function toHex(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('hex');
}

function unreadableDraftError(why: string, cause?: unknown): SnapshotOperationError {
  return new SnapshotOperationError('draft.unreadable', `the draft of the snapshot cannot be used: ${why}`, {
    advice: 'The cluster has to be read again.',
    retryable: true,
    cause,
  });
}
