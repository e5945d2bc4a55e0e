import { damagedFileError } from '../bolt-error.ts';
import { PAGE_HEADER_BYTES } from './layout.ts';

interface PageHeader {
  /** Exact below 2^53. A larger id is read as some number of at least 2^53, which matches no page. */
  readonly id: number;
  /** 1 branch, 2 leaf, 4 meta, 0x10 freelist. */
  readonly flags: number;
  /** Elements on the page. */
  readonly count: number;
  /** Pages that follow this one and belong to it. */
  readonly overflow: number;
}

/**
 * Reads the 16-byte header of a page without validating it, so it can be used on any page-aligned bytes, for
 * example while a file is streamed. A header is meaningful only if the page turns out to be part of a tree.
 */
export function readPageHeader(bytes: Uint8Array, offset: number): PageHeader {
  if (offset < 0 || offset + PAGE_HEADER_BYTES > bytes.length) {
    throw damagedFileError('bbolt.truncated', 'The data ends inside a page header.', {
      offset,
      length: bytes.length,
    });
  }
  return {
    id: readU32(bytes, offset + 4) * 0x1_0000_0000 + readU32(bytes, offset),
    flags: readU16(bytes, offset + 8),
    count: readU16(bytes, offset + 10),
    overflow: readU32(bytes, offset + 12),
  };
}

function readU16(bytes: Uint8Array, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8);
}

function readU32(bytes: Uint8Array, at: number): number {
  return (readU16(bytes, at) | (readU16(bytes, at + 2) << 16)) >>> 0;
}

/**
 * Checks the id and type of a page. The id of an inline page is not checked: bbolt writes 0 there and never
 * reads it.
 */
export function requirePageIdAndType(
  header: PageHeader,
  flags: number,
  expectedId: number | undefined,
): void {
  if (expectedId !== undefined && header.id !== expectedId) {
    throw damagedFileError(
      'bbolt.page-header',
      `Page ${expectedId} has the wrong id ${header.id} in its header.`,
      {
        page: expectedId,
      },
    );
  }
  if (header.flags !== flags) {
    throw damagedFileError(
      'bbolt.page-type',
      `Page ${header.id} has type 0x${header.flags.toString(16)} instead of 0x${flags.toString(16)}.`,
      { page: header.id, flags: header.flags },
    );
  }
}

/**
 * Checks that the elements reach into the last overflow page. bbolt allocates exactly the pages that a node
 * needs (older versions add one if the last page is exactly full), and exactly the bytes that an inline page
 * needs. If the elements end earlier, the header is wrong.
 */
export function requireNoUnusedOverflowPage(
  header: PageHeader,
  length: number,
  end: number,
  inline: boolean,
): void {
  const isValid = inline
    ? header.overflow === 0 && end === length
    : end >= (length / (1 + header.overflow)) * header.overflow;
  if (isValid) return;
  throw damagedFileError('bbolt.page-overflow', `Page ${header.id} is longer than its elements need.`, {
    page: header.id,
    overflow: header.overflow,
    used: end,
  });
}
