import { damagedFileError } from '../bolt-error.ts';
import { readU64, toDataView, writeU64 } from './bytes.ts';
import {
  FIRST_TREE_PAGE,
  isValidPageSize,
  MAX_PAGE_BYTES,
  META_PAGE,
  MIN_PAGE_BYTES,
  PAGE_HEADER_BYTES,
} from './layout.ts';

const MAGIC = 0xed0cdaed;
const VERSION = 2;
const META_BYTES = 64;
const CHECKED_BYTES = 56;
const NO_FREELIST = 0xffff_ffff_ffff_ffffn;

/** The number of bytes at the start of a file that contains both meta pages at any page size. */
export const META_AREA_BYTES = MAX_PAGE_BYTES + PAGE_HEADER_BYTES + META_BYTES;

export interface BoltMeta {
  /** The page size in bytes. */
  readonly pageSize: number;
  /** The page at the root of the tree of top-level buckets. */
  readonly root: number;
  /** The first page of the freelist. Undefined if the file stores no freelist, which is the case for etcd. */
  readonly freelist: number | undefined;
  /** All pages in use have lower ids. The file may be longer, because bbolt allocates space in advance. */
  readonly highWater: number;
  readonly txid: bigint;
  /** The meta page that was chosen. */
  readonly slot: 0 | 1;
  /**
   * False if the other meta page is corrupt. The file may then be in the state before its last transaction.
   */
  readonly otherMetaValid: boolean;
}

/** The contents of one meta page. */
type Slot = Omit<BoltMeta, 'slot' | 'otherMetaValid'>;

/**
 * Chooses the valid meta page with the highest transaction id, as bbolt does when it opens a file.
 * `bytes` are the first {@link META_AREA_BYTES} of the file, or the whole file if it is shorter. The second
 * meta page starts one page into the file. If the first one is corrupt, the page size is unknown and every
 * size is tried.
 * @throws BoltError `bbolt.truncated` if the bytes end before the second meta page, because the first may be
 * the older one.
 */
export function readNewestValidMeta(bytes: Uint8Array): BoltMeta {
  const firstMeta = readMetaPage(bytes, 0);
  if (firstMeta === undefined) return readSecondMetaOnly(bytes);
  requireValidPageSize(firstMeta.pageSize);
  if (firstMeta.pageSize + PAGE_HEADER_BYTES + META_BYTES > bytes.length) {
    throw damagedFileError('bbolt.truncated', 'The file ends before its second meta page.', {
      length: bytes.length,
    });
  }
  const secondMeta = readMetaPage(bytes, firstMeta.pageSize);
  if (secondMeta?.pageSize !== firstMeta.pageSize)
    return validateMeta({ ...firstMeta, slot: 0, otherMetaValid: false });
  return validateMeta(
    secondMeta.txid > firstMeta.txid
      ? { ...secondMeta, slot: 1, otherMetaValid: true }
      : { ...firstMeta, slot: 0, otherMetaValid: true },
  );
}

function readSecondMetaOnly(bytes: Uint8Array): BoltMeta {
  for (let pageSize = MIN_PAGE_BYTES; pageSize <= MAX_PAGE_BYTES; pageSize *= 2) {
    const secondMeta = readMetaPage(bytes, pageSize);
    if (secondMeta?.pageSize === pageSize)
      return validateMeta({ ...secondMeta, slot: 1, otherMetaValid: false });
  }
  throw noValidMetaError(bytes);
}

function noValidMetaError(bytes: Uint8Array): Error {
  if (bytes.length < PAGE_HEADER_BYTES + META_BYTES) {
    return damagedFileError('bbolt.truncated', 'The file ends inside its first meta page.', {
      length: bytes.length,
    });
  }
  const view = toDataView(bytes);
  if (view.getUint32(PAGE_HEADER_BYTES, true) !== MAGIC) {
    return damagedFileError(
      'bbolt.not-bbolt',
      'This is not a bbolt file: its first page lacks the magic number.',
    );
  }
  const version = view.getUint32(PAGE_HEADER_BYTES + 4, true);
  if (version !== VERSION) {
    return damagedFileError(
      'bbolt.version',
      `The file has bbolt format version ${version}, but only version 2 is supported.`,
      {
        version,
      },
    );
  }
  return damagedFileError('bbolt.meta', 'Both meta pages are corrupt: their checksums do not match.');
}

/**
 * Reads the meta page at `pageStart`. Returns undefined if its magic number, version or checksum is wrong.
 */
function readMetaPage(bytes: Uint8Array, pageStart: number): Slot | undefined {
  const metaOffset = pageStart + PAGE_HEADER_BYTES;
  if (metaOffset + META_BYTES > bytes.length) return undefined;
  const metaBytes = bytes.subarray(metaOffset, metaOffset + META_BYTES);
  const view = toDataView(metaBytes);
  if (view.getUint32(0, true) !== MAGIC || view.getUint32(4, true) !== VERSION) return undefined;
  if (view.getBigUint64(CHECKED_BYTES, true) !== computeFnv1a64(metaBytes.subarray(0, CHECKED_BYTES)))
    return undefined;
  return {
    pageSize: view.getUint32(8, true),
    root: readU64(view, 16),
    freelist: view.getBigUint64(32, true) === NO_FREELIST ? undefined : readU64(view, 32),
    highWater: readU64(view, 40),
    txid: view.getBigUint64(48, true),
  };
}

function validateMeta(meta: BoltMeta): BoltMeta {
  requireValidPageSize(meta.pageSize);
  const { root, highWater } = meta;
  if (!Number.isSafeInteger(highWater * meta.pageSize)) {
    throw damagedFileError('bbolt.meta', 'The meta page has an impossibly high page count.', { highWater });
  }
  if (root < FIRST_TREE_PAGE || root >= highWater) {
    throw damagedFileError(
      'bbolt.meta',
      `The meta page has an invalid root page (${root} of ${highWater}).`,
      {
        root,
        highWater,
      },
    );
  }
  return meta;
}

function requireValidPageSize(pageSize: number): void {
  if (!isValidPageSize(pageSize)) {
    throw damagedFileError(
      'bbolt.page-size',
      `The meta page has an invalid page size of ${pageSize} bytes.`,
      { pageSize },
    );
  }
}

/** The contents of a meta page to write. Written files have no freelist. */
interface NewMeta {
  readonly slot: 0 | 1;
  readonly pageSize: number;
  readonly root: number;
  readonly highWater: number;
  readonly txid: bigint;
}

/** Writes a meta page to the start of `page`, which must be filled with zeros. */
export function writeMeta(page: Uint8Array, meta: NewMeta): void {
  const header = toDataView(page);
  writeU64(header, 0, meta.slot);
  header.setUint16(8, META_PAGE, true);
  const bytes = page.subarray(PAGE_HEADER_BYTES, PAGE_HEADER_BYTES + META_BYTES);
  const view = toDataView(bytes);
  view.setUint32(0, MAGIC, true);
  view.setUint32(4, VERSION, true);
  view.setUint32(8, meta.pageSize, true);
  writeU64(view, 16, meta.root);
  view.setBigUint64(32, NO_FREELIST, true);
  writeU64(view, 40, meta.highWater);
  view.setBigUint64(48, meta.txid, true);
  view.setBigUint64(CHECKED_BYTES, computeFnv1a64(bytes.subarray(0, CHECKED_BYTES)), true);
}

/** 64-bit FNV-1a. It uses bigints, which is fast enough for the few bytes of a meta page. */
function computeFnv1a64(bytes: Uint8Array): bigint {
  let hash = 0xcbf2_9ce4_8422_2325n;
  for (const byte of bytes) {
    hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100_0000_01b3n);
  }
  return hash;
}
