import { hash } from 'node:crypto';
import { crc32c, readMainRevision } from '@etcd-kloset/mvcc';
import type * as z from 'zod';
import { KlosetStoreError } from '../errors.ts';
import { ByteReader } from '../format/byte-reader-writer.ts';
import { changeLogObjectName, newTimestampedId, getSegmentId } from '../format/object-names.ts';
import { parseJsonKeepingUnknownFields } from '../format/parse-json.ts';
import { releaseBuffer } from '../format/compress.ts';
import { encodeRowsPayload, type RawRows } from '../format/rows-payload.ts';
import {
  verifyAndStripChecksumTrailer,
  ROW_HASH_BYTES,
  TRAILER_BYTES,
  createRowHasher,
  appendChecksumTrailer,
} from '../crypto/digests.ts';
import { decryptMetadata, encryptMetadata } from '../crypto/encrypt-metadata.ts';
import { type ObjectContext } from '../crypto/object-context.ts';
import { encryptChunk } from '../objects/chunk-object.ts';
import { decodeHeader, encodeHeader, FORMAT_VERSION, HEADER_BYTES } from '../objects/header.ts';
import { compressWithSizePrefix, decompressWithSizePrefix } from '../objects/metadata-object.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { type SizeRange, SMALL_BYTES } from '../store/read-object.ts';
import { descriptionSchema, headerSchema, type SegmentDescription } from './segment-schema.ts';
import { newRetractionId } from '../format/change-log-names.ts';

/** The decrypted header of a stored segment. */
export interface SegmentHeader extends Readonly<Omit<z.infer<typeof headerSchema>, 'format' | 'chunk'>> {
  readonly id: string;
  /** The key epoch in which it was written. */
  readonly epoch: number;
  /** SHA-256 of the chunk that holds its rows. */
  readonly digest: string;
}

/** A segment's header, and the location of its rows. */
export interface StoredSegment extends SegmentHeader {
  /** When the segment was stored, by the store's clock. */
  readonly arrived: Date;
  readonly chunkLocation: {
    /** The id of the object that contains the rows. */
    readonly object: string;
    readonly offset: number;
    readonly size: number;
  };
  /** Takes the place of `activity` in a header from an index. */
  readonly readActivity?: (() => SegmentHeader['activity']) | undefined;
}

/** A segment with its rows. */
export interface Segment extends SegmentHeader {
  /** The encrypted chunk that holds the rows. */
  readonly chunk: Uint8Array;
}

/** A minute of changes is usually a few kilobytes, but a single transaction can be very large. */
export const SEGMENT_BYTES: SizeRange = { usual: SMALL_BYTES, most: 256 * 1024 * 1024 };

/**
 * Stores a segment as one object, which depends on no other.
 *
 * @param rows in revision order
 * @param id of the object. A copy keeps the id from the source store.
 * @returns that id
 */
export async function putSegment(
  cluster: Cluster,
  description: SegmentDescription,
  rows: RawRows,
  now: Date,
  id = newTimestampedId(now),
): Promise<string> {
  return (await writeSegment(cluster, description, rows, id)).id;
}

export interface WrittenSegment {
  readonly id: string;
  readonly size: number;
  /** The object's bytes up to its chunk. */
  readonly headerBytes: Uint8Array;
}

/** Like {@link putSegment}, for a caller that will index the segment. */
export async function writeSegment(
  cluster: Cluster,
  description: SegmentDescription,
  rows: RawRows,
  id: string,
): Promise<WrittenSegment> {
  const chunk = encryptSegmentRows(cluster, rows);
  const parts = encodeSegmentObject(cluster, id, description, rows, chunk);
  const size = parts.reduce((sum, { length }) => sum + length, 0);
  // The copy keeps the header from holding on to a block of Node's buffer pool.
  const headerBytes = new Uint8Array(Buffer.concat(parts, size - chunk.length - TRAILER_BYTES));
  // A segment is kept for only about a week, so it never goes to a cold storage class.
  await cluster.store.storage.put(changeLogObjectName(cluster.id, id), parts);
  return { id, size, headerBytes };
}

export function encryptSegmentRows({ ring, id }: Cluster, rows: RawRows): Buffer {
  const { store, epoch } = ring;
  const payload = encodeRowsPayload(rows);
  const parts = encryptChunk(ring.dataPublicKey(epoch), { store, cluster: id, epoch }, 'rows', payload);
  [payload.index, payload.values].forEach(releaseBuffer);
  return Buffer.concat(parts);
}

/** @param chunk the result of {@link encryptSegmentRows} for these rows */
export function encodeSegmentObject(
  { ring, id: clusterId }: Cluster,
  id: string,
  description: SegmentDescription,
  rows: RawRows,
  chunk: Uint8Array,
): readonly Uint8Array[] {
  const { epoch } = ring;
  const firstRowOfLastRevision = findFirstRowOfRevision(rows, description.to);
  const revisionAndCrcLists = listRowChecksums(rows);
  const multiRowRevisionCrcLists = revisionAndCrcLists.filter((each) => each.length > 2);
  const headerFields: z.infer<typeof headerSchema> = {
    format: 1,
    // When a segment is copied, the caller passes its whole header. Parsing keeps only the fields of the description.
    ...descriptionSchema.parse(description),
    last: firstRowOfLastRevision && hashOfRow(ring.rowHashKey(clusterId, epoch), firstRowOfLastRevision),
    lastCrc: firstRowOfLastRevision && crc32c(firstRowOfLastRevision),
    rowCrcs: encodeFirstRowCrcs(description, revisionAndCrcLists),
    crc: crc32c(rows.bytes),
    rowBytes: rows.bytes.length,
    several: multiRowRevisionCrcLists.length === 0 ? undefined : multiRowRevisionCrcLists,
    chunk: hash('sha256', chunk, 'hex'),
  };
  const encryptedHeader = encryptMetadata(
    {
      key: ring.metadataKey(clusterId, epoch),
      context: buildEncryptionContext(ring.store, clusterId, id, epoch),
    },
    compressWithSizePrefix([Buffer.from(JSON.stringify(headerFields))]),
  );
  const headerLengthField = Buffer.alloc(4);
  headerLengthField.writeUInt32LE(encryptedHeader.length);
  return appendChecksumTrailer([encodeHeader('KLF', epoch), headerLengthField, encryptedHeader, chunk]);
}

export const NO_ROWS: RawRows = {
  bytes: new Uint8Array(0),
  lengths: new Uint32Array(0),
  tombstones: new Uint8Array(0),
};

/**
 * Records that the change log between two revisions differs from etcd's data. Restores then refuse to use
 * these revisions.
 *
 * @returns the id of the segment that holds the retraction
 * @throws StorageError
 */
export function putRetraction(
  cluster: Cluster,
  { etcdCluster, timeline }: Pick<SegmentDescription, 'etcdCluster' | 'timeline'>,
  missed: [after: number, before: number],
): Promise<string> {
  const now = new Date();
  return putSegment(
    cluster,
    { etcdCluster, timeline, after: missed[0], to: missed[0], times: [], missed },
    NO_ROWS,
    now,
    newRetractionId(now),
  );
}

function findFirstRowOfRevision({ bytes, lengths }: RawRows, revision: number): Uint8Array | undefined {
  let offset = 0;
  for (const length of lengths) {
    if (readMainRevision(bytes, offset) === revision) return bytes.subarray(offset, offset + length);
    offset += length;
  }
  return undefined;
}

/** Returns, for each revision, its number and the checksums of its rows. */
function listRowChecksums({ bytes, lengths }: RawRows): number[][] {
  const revisionAndCrcLists: number[][] = [];
  let offset = 0;
  for (const length of lengths) {
    const mainRevision = readMainRevision(bytes, offset);
    const crc = crc32c(bytes.subarray(offset, (offset += length)));
    if (revisionAndCrcLists.at(-1)?.[0] === mainRevision) revisionAndCrcLists.at(-1)!.push(crc);
    else revisionAndCrcLists.push([mainRevision, crc]);
  }
  return revisionAndCrcLists;
}

/**
 * A segment with more revisions than this omits `rowCrcs` to keep its header small, if it has write times. A rollback
 * is then detected from the write times instead.
 */
const MAX_ROW_CRCS = 256;

function encodeFirstRowCrcs(
  { after, to, writeTimes }: SegmentDescription,
  revisionAndCrcLists: readonly number[][],
): string | undefined {
  const revisionCount = revisionAndCrcLists.length;
  if (
    revisionCount === 0 ||
    revisionCount !== to - after ||
    (revisionCount > MAX_ROW_CRCS && writeTimes !== '')
  )
    return undefined;
  const packedFirstRowCrcs = Buffer.alloc(4 * revisionCount);
  for (const [index, [, crc]] of revisionAndCrcLists.entries())
    packedFirstRowCrcs.writeUInt32LE(crc!, 4 * index);
  return packedFirstRowCrcs.toString('base64');
}

/** Returns the keyed hash of a row's key and value, in hexadecimal. */
export function hashOfRow(idKey: Uint8Array, row: Uint8Array): string {
  const rowHash = Buffer.alloc(ROW_HASH_BYTES);
  createRowHasher(idKey)(row, 0, row.length, rowHash, 0);
  return rowHash.toString('hex');
}

/** The parts of a segment's object. */
interface SegmentParts {
  readonly epoch: number;
  /** The encrypted header. */
  readonly head: Uint8Array;
  /** The offset of the chunk. */
  readonly chunkAt: number;
}

/**
 * @param firstBytes the object's first bytes, including the header
 * @throws `object.malformed`, `store.newer-format`
 */
export function splitSegmentObject(firstBytes: Uint8Array, name: string): SegmentParts {
  const epoch = decodeHeader('KLF', firstBytes, name);
  const reader = new ByteReader(firstBytes.subarray(HEADER_BYTES), name);
  const encryptedHeader = reader.readBytes(reader.u32());
  return { epoch, head: encryptedHeader, chunkAt: HEADER_BYTES + reader.position };
}

/** Returns the offset at which the header ends. @throws `object.malformed`, `store.newer-format` */
export function findHeaderEnd(firstBytes: Uint8Array, name: string): number {
  decodeHeader('KLF', firstBytes, name);
  return HEADER_BYTES + 4 + new ByteReader(firstBytes.subarray(HEADER_BYTES), name).u32();
}

/** @throws `object.rotten`, `object.malformed`, `store.newer-format`, `seal.does-not-open`, `key.epoch` */
export function decodeAndVerifySegment(cluster: Cluster, id: string, bytes: Uint8Array): Segment {
  const name = changeLogObjectName(cluster.id, id);
  const bytesWithoutTrailer = verifyAndStripChecksumTrailer(bytes, name);
  const {
    epoch,
    head: encryptedHeader,
    chunkAt: chunkOffset,
  } = splitSegmentObject(bytesWithoutTrailer, name);
  const chunk = bytesWithoutTrailer.subarray(chunkOffset);
  return {
    ...requireChunkMatchesHeader(
      decryptSegmentHeader(cluster, { id, epoch, head: encryptedHeader }),
      chunk,
      name,
    ),
    chunk,
  };
}

/** @throws `object.malformed` if the chunk does not have the digest that the header names */
export function requireChunkMatchesHeader<Head extends Pick<SegmentHeader, 'digest'>>(
  head: Head,
  chunk: Uint8Array,
  name: string,
): Head {
  if (hash('sha256', chunk, 'hex') === head.digest) return head;
  throw new KlosetStoreError('object.malformed', `${name} is not what its name says`, {
    context: { object: name },
    cause: new Error('its rows do not match the checksum in its header'),
  });
}

/** @throws `object.malformed`, `seal.does-not-open`, `key.epoch` */
export function decryptSegmentHeader(
  { ring, id: clusterId }: Cluster,
  { id, epoch, head: encryptedHeader }: Pick<SegmentParts, 'epoch' | 'head'> & Pick<SegmentHeader, 'id'>,
): SegmentHeader {
  const name = changeLogObjectName(clusterId, id);
  const compressedHeaderJson = decryptMetadata(
    {
      key: ring.metadataKey(clusterId, epoch),
      context: buildEncryptionContext(ring.store, clusterId, id, epoch),
    },
    encryptedHeader,
  );
  const {
    format: _format,
    chunk: digest,
    ...fields
  } = parseJsonKeepingUnknownFields(headerSchema, decompressWithSizePrefix(compressedHeaderJson, name), name);
  return { ...fields, id: getSegmentId(id), epoch, digest };
}

function buildEncryptionContext(store: string, cluster: string, id: string, epoch: number): ObjectContext {
  return { format: FORMAT_VERSION, store, cluster, kind: 'followed', id: getSegmentId(id), epoch };
}
