import { ByteReader, ByteWriter } from './byte-reader-writer.ts';
import { type PayloadSections } from './rows-payload.ts';

/** 64 KiB is a multiple of every bbolt page size, so a page never straddles two blocks. */
export const BLOCK_SIZE = 65_536;

/** Attachments are few and are read whole, so each of their blocks fills a chunk. */
export const ATTACHMENT_BLOCK_SIZE = 4 * 1024 * 1024;

/**
 * A block of a file that is stored as plain bytes: an attachment, or a database that cannot be decoded
 * without loss.
 *
 * Index section: the block count, then each block's number and length, all as varints. A block's offset in
 * the file is its number times the block size. Values section: the concatenated blocks.
 */
export interface PlainBlock {
  readonly number: number;
  readonly bytes: Uint8Array;
}

export function encodeBlocksPayload(blocks: readonly PlainBlock[]): PayloadSections {
  const indexWriter = new ByteWriter().varint(blocks.length);
  for (const block of blocks) indexWriter.varint(block.number).varint(block.bytes.length);
  return { index: indexWriter.finish(), values: Buffer.concat(blocks.map((block) => block.bytes)) };
}

/** @throws KlosetStoreError `object.malformed`. */
export function decodeBlocksPayload(index: Uint8Array, values: Uint8Array): PlainBlock[] {
  const indexReader = new ByteReader(index, 'a chunk of blocks');
  const valuesReader = new ByteReader(values, 'a chunk of blocks');
  const blocks = Array.from({ length: indexReader.readItemCount(2) }, () => {
    const blockNumber = indexReader.varint();
    return { number: blockNumber, bytes: valuesReader.readBytes(indexReader.varint()) };
  });
  indexReader.requireEnd();
  valuesReader.requireEnd();
  return blocks;
}

/**
 * A complete bbolt bucket other than `key`. Buckets are sorted by name, and rows by key.
 *
 * Index section: the bucket count (varint), then for each bucket its length-prefixed name, sequence (u64),
 * row count (varint), and each row's key length and value length (varints). Values section: the concatenated
 * key and value of each row.
 */
export interface PlainBucket {
  readonly name: Uint8Array;
  readonly sequence: bigint;
  readonly rows: readonly PlainBucketRow[];
}

export interface PlainBucketRow {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export function encodeBucketsPayload(buckets: readonly PlainBucket[]): PayloadSections {
  const indexWriter = new ByteWriter().varint(buckets.length);
  const valuesWriter = new ByteWriter(4096);
  for (const bucket of buckets) {
    indexWriter.writeLengthPrefixed(bucket.name).u64(bucket.sequence).varint(bucket.rows.length);
    for (const { key, value } of bucket.rows) {
      indexWriter.varint(key.length).varint(value.length);
      valuesWriter.writeBytes(key).writeBytes(value);
    }
  }
  return { index: indexWriter.finish(), values: valuesWriter.finish() };
}

/** @throws KlosetStoreError `object.malformed`. */
export function decodeBucketsPayload(index: Uint8Array, values: Uint8Array): PlainBucket[] {
  const indexReader = new ByteReader(index, 'a chunk of buckets');
  const valuesReader = new ByteReader(values, 'a chunk of buckets');
  const buckets = Array.from({ length: indexReader.readItemCount(10) }, () => ({
    name: indexReader.readLengthPrefixed(),
    sequence: indexReader.u64(),
    rows: Array.from({ length: indexReader.readItemCount(2) }, () => {
      const keySize = indexReader.varint();
      const valueSize = indexReader.varint();
      return { key: valuesReader.readBytes(keySize), value: valuesReader.readBytes(valueSize) };
    }),
  }));
  indexReader.requireEnd();
  valuesReader.requireEnd();
  return buckets;
}
