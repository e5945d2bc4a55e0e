import { randomBytes } from 'node:crypto';
import {
  type ByteSource,
  LeafPage,
  META_AREA_BYTES,
  readNewestValidMeta,
  readPageHeader,
} from '@etcd-kloset/bbolt';
import {
  CRC,
  crc32c,
  findUserKey,
  FLAG_BITS,
  FLAG_TOMBSTONE,
  FLAGS,
  HASH,
  isRevisionKey,
  KEY_HIGH,
  KEY_LOW,
  createKeyHasher,
  LENGTH,
  LOCATION,
  MAIN,
  readMainRevision,
  readSubRevision,
  REVISION_KEY_SIZE,
  ROW_F64,
  ROW_U32,
  type RowLog,
  SUB,
  TOMBSTONE_KEY_SIZE,
} from '@etcd-kloset/mvcc';
import { KubernetesRows } from './classify-kubernetes-rows.ts';
import { corruptSpoolError } from '../errors.ts';

const BRANCH_PAGE = 1;
const LEAF_PAGE = 2;
/** The largest leaf that the scanner buffers. Larger leaves are left to the tree walk. */
const MAX_LEAF_BYTES = 32 * 1024 * 1024;

/** A leaf whose rows are already in the row log. */
interface ScannedLeaf {
  readonly firstRow: number;
  readonly rows: number;
  readonly overflow: number;
}

/**
 * Records the rows of leaf pages while the file is streamed. Afterwards only the tree has to be walked, and
 * few pages are read again.
 *
 * The scanner cannot know which pages belong to the tree, so it also records free pages with stale content.
 * This is harmless: the record of a page depends only on its bytes, and the walk decides which pages count.
 */
export class PageScanner {
  /**
   * Checksums of the pages that are not recorded here. The walk reads some of them again from the spool file.
   */
  readonly sums = new StreamSums();
  readonly #digester: RowDigester;
  readonly #log: RowLog;
  #pageSize = 0;
  #hasInvalidMeta = false;
  /**
   * Indexed by page id: the first row in the log plus one (0 if not recorded), the row count and the overflow
   * count.
   */
  #firstRowPlusOneByPage = new Uint32Array(1 << 16);
  #rowCountByPage = new Uint32Array(1 << 16);
  #overflowCountByPage = new Uint32Array(1 << 16);
  /** A leaf whose overflow pages have not all arrived. */
  #incompleteLeaf:
    { id: number; pagesLeft: number; overflow: number; start: number; parts: Buffer[] } | undefined;

  constructor(digester: RowDigester, log: RowLog) {
    this.#digester = digester;
    this.#log = log;
  }

  /**
   * Takes the next bytes of the file. Every call except the last must pass a multiple of 64 KiB, and the
   * first must include both meta pages.
   */
  push(bytes: Uint8Array, position: number): void {
    if (position === 0) this.#detectPageSize(bytes);
    if (this.#hasInvalidMeta) return;
    const pageSize = this.#pageSize;
    // The offset in `bytes` of the leaf whose overflow pages are still arriving. It is 0 if the leaf began in an earlier call.
    let pendingLeafOffset = 0;
    for (let byteOffset = 0; byteOffset + pageSize <= bytes.length; byteOffset += pageSize) {
      const id = (position + byteOffset) / pageSize;
      const header = readPageHeader(bytes, byteOffset);
      const isTreePage = header.id === id && (header.flags === LEAF_PAGE || header.flags === BRANCH_PAGE);
      if (this.#incompleteLeaf !== undefined && !isTreePage) {
        if (--this.#incompleteLeaf.pagesLeft === 0)
          this.#finishMultiPageLeaf(bytes, pendingLeafOffset, byteOffset + pageSize);
        continue;
      }
      // A valid page header where a leaf's overflow page was expected means that the leaf was freed and its pages
      // reused.
      this.#incompleteLeaf = undefined;
      const page = bytes.subarray(byteOffset, byteOffset + pageSize);
      const isWithinSizeLimit = (1 + header.overflow) * pageSize <= MAX_LEAF_BYTES;
      if (!isTreePage || header.flags !== LEAF_PAGE || header.count === 0 || !isWithinSizeLimit) {
        this.sums.recordPageChecksums(page, position + byteOffset);
      } else if (header.overflow === 0) this.#recordLeafRowsOrChecksum(page, id, 0, position + byteOffset);
      else {
        this.#incompleteLeaf = {
          id,
          pagesLeft: header.overflow,
          overflow: header.overflow,
          start: position + byteOffset,
          parts: [],
        };
        pendingLeafOffset = byteOffset;
      }
    }
    this.#incompleteLeaf?.parts.push(Buffer.from(bytes.subarray(pendingLeafOffset)));
  }

  /** Returns the record of a leaf, or undefined if the page was not recorded as a leaf of etcd rows. */
  findRecordedLeaf(id: number): ScannedLeaf | undefined {
    const firstRowPlusOne = this.#firstRowPlusOneByPage[id];
    if (firstRowPlusOne === undefined || firstRowPlusOne === 0) return undefined;
    return {
      firstRow: firstRowPlusOne - 1,
      rows: this.#rowCountByPage[id]!,
      overflow: this.#overflowCountByPage[id]!,
    };
  }

  #detectPageSize(bytes: Uint8Array): void {
    try {
      this.#pageSize = readNewestValidMeta(bytes.subarray(0, META_AREA_BYTES)).pageSize;
    } catch {
      // Do not report the invalid meta pages here, because the tree walk reads them too and reports the error.
      this.#hasInvalidMeta = true;
    }
  }

  #finishMultiPageLeaf(bytes: Uint8Array, from: number, to: number): void {
    const { id, overflow: overflowPageCount, start: leafFileOffset, parts } = this.#incompleteLeaf!;
    this.#incompleteLeaf = undefined;
    const page =
      parts.length === 0 ? bytes.subarray(from, to) : Buffer.concat([...parts, bytes.subarray(0, to)]);
    this.#recordLeafRowsOrChecksum(page, id, overflowPageCount, leafFileOffset);
  }

  #recordLeafRowsOrChecksum(page: Uint8Array, id: number, overflowPageCount: number, position: number): void {
    const leaf = tryParseLeaf(page, id);
    if (leaf === undefined || !this.#digester.hasOnlyValidKeyRows(leaf)) {
      this.sums.recordPageChecksums(page, position);
      return;
    }
    const firstRow = this.#log.count;
    this.#digester.appendLeafRowsToLog(leaf, position, this.#log);
    this.#recordLeafRowRange(id, firstRow, leaf.count, overflowPageCount);
  }

  #recordLeafRowRange(id: number, firstRow: number, rowCount: number, overflowPageCount: number): void {
    if (id >= this.#firstRowPlusOneByPage.length) {
      const growArray = (oldArray: Uint32Array<ArrayBuffer>): Uint32Array<ArrayBuffer> => {
        const grownArray = new Uint32Array(Math.max(id + 1, oldArray.length * 2));
        grownArray.set(oldArray);
        return grownArray;
      };
      this.#firstRowPlusOneByPage = growArray(this.#firstRowPlusOneByPage);
      this.#rowCountByPage = growArray(this.#rowCountByPage);
      this.#overflowCountByPage = growArray(this.#overflowCountByPage);
    }
    this.#firstRowPlusOneByPage[id] = firstRow + 1;
    this.#rowCountByPage[id] = rowCount;
    this.#overflowCountByPage[id] = overflowPageCount;
  }
}

/**
 * Ignores parse errors, because a stale page may contain anything. If the page is live, the walk reports the
 * error.
 */
function tryParseLeaf(page: Uint8Array, id: number): LeafPage | undefined {
  try {
    return LeafPage.parse(page, id);
  } catch {
    return undefined;
  }
}

/** Writes the 16-byte keyed hash of `bytes[start, end)` to `output` at `offset`. */
type HashRow = (bytes: Uint8Array, start: number, end: number, output: Buffer, offset: number) => void;

/** Turns the rows of a leaf of the `key` bucket into entries of a row log. */
export class RowDigester {
  readonly #hashRow: HashRow;
  readonly keyHashSeed: Uint8Array = randomBytes(16);
  readonly #keyHasher = createKeyHasher(this.keyHashSeed);
  readonly #keyBounds = { keyStart: 0, keyEnd: 0 };
  /** Classifies the rows. Each row's class number is stored in the upper bits of its flags. */
  readonly kubernetesClassifier = new KubernetesRows();

  constructor(hashRow: HashRow) {
    this.#hashRow = hashRow;
  }

  /**
   * Whether every row has a revision as its key and a KeyValue as its value, within the ranges that the log
   * can store.
   */
  hasOnlyValidKeyRows(leaf: LeafPage): boolean {
    const { bytes, count } = leaf;
    for (let i = 0; i < count; i++) {
      const rowStart = leaf.keyStart(i);
      const valueStart = leaf.keyEnd(i);
      if (!isRevisionKey(bytes, rowStart, valueStart) || leaf.isBucket(i)) return false;
      // The main revision must be below 2^53 and the sub revision below 2^32.
      if (bytes[rowStart] !== 0 || bytes[rowStart + 1]! > 0x1f) return false;
      if (
        (bytes[rowStart + 9]! | bytes[rowStart + 10]! | bytes[rowStart + 11]! | bytes[rowStart + 12]!) !==
        0
      )
        return false;
      if (!findUserKey(bytes, valueStart, leaf.valueEnd(i), this.#keyBounds)) return false;
    }
    return count > 0;
  }

  /**
   * Appends the leaf's rows to `log`.
   * @param position where the leaf begins in the file, in bytes
   */
  appendLeafRowsToLog(leaf: LeafPage, position: number, log: RowLog): void {
    const { bytes, count } = leaf;
    const keyHasher = this.#keyHasher;
    for (let i = 0; i < count; i++) {
      const rowStart = leaf.keyStart(i);
      const valueStart = leaf.keyEnd(i);
      const rowEnd = leaf.valueEnd(i);
      findUserKey(bytes, valueStart, rowEnd, this.#keyBounds);
      keyHasher.hash(bytes, this.#keyBounds.keyStart, this.#keyBounds.keyEnd);
      const tombstoneFlag = valueStart - rowStart === TOMBSTONE_KEY_SIZE ? FLAG_TOMBSTONE : 0;
      const { batch, index } = log.appendEmptyRow();
      const { f64, u32 } = batch;
      const f64Offset = index * ROW_F64;
      const u32Offset = index * ROW_U32;
      f64[f64Offset + MAIN] = readMainRevision(bytes, rowStart);
      f64[f64Offset + LOCATION] = position + rowStart;
      u32[u32Offset + SUB] = readSubRevision(bytes, rowStart);
      u32[u32Offset + LENGTH] = rowEnd - rowStart;
      u32[u32Offset + CRC] = crc32c(bytes.subarray(rowStart, rowEnd));
      u32[u32Offset + KEY_LOW] = keyHasher.low;
      u32[u32Offset + KEY_HIGH] = keyHasher.high;
      u32[u32Offset + FLAGS] = tombstoneFlag | (this.#classify(bytes, valueStart, rowEnd) << FLAG_BITS);
      this.#hashRow(bytes, rowStart, rowEnd, batch.bytes, (u32Offset + HASH) * 4);
    }
  }

  /** Classifies a row again, from its bytes. */
  reclassify(row: Uint8Array, isTombstone: boolean): number {
    const valueStart = isTombstone ? TOMBSTONE_KEY_SIZE : REVISION_KEY_SIZE;
    findUserKey(row, valueStart, row.length, this.#keyBounds);
    return this.#classify(row, valueStart, row.length);
  }

  #classify(bytes: Uint8Array, valueStart: number, end: number): number {
    const { keyStart, keyEnd } = this.#keyBounds;
    return this.kubernetesClassifier.classify(bytes, keyStart, keyEnd, valueStart, end);
  }
}

/** The number of bytes per checksum. The page size of every platform that etcd runs on is a multiple of it. */
const UNIT = 4096;
const NONE = 0;

/** CRCs of streamed pages, for verifying later reads of those pages from the spool file. */
class StreamSums {
  #sums = new Uint32Array(1 << 12);

  /** Records the checksums of whole pages. */
  recordPageChecksums(pages: Uint8Array, position: number): void {
    const requiredChecksumCount = Math.ceil((position + pages.length) / UNIT);
    if (requiredChecksumCount > this.#sums.length) {
      const grownArray = new Uint32Array(Math.max(requiredChecksumCount, this.#sums.length * 2));
      grownArray.set(this.#sums);
      this.#sums = grownArray;
    }
    for (let byteOffset = 0; byteOffset + UNIT <= pages.length; byteOffset += UNIT)
      this.#sums[(position + byteOffset) / UNIT] = crc32c(pages.subarray(byteOffset, byteOffset + UNIT));
  }

  /** Wraps a source so that a read throws `backup.spool-failed` if a recorded page has changed. */
  withChecksumVerification(source: ByteSource): ByteSource {
    return {
      size: source.size,
      read: (position, length) => {
        const bytes = source.read(position, length);
        for (let byteOffset = 0; byteOffset + UNIT <= length; byteOffset += UNIT) {
          const expectedCrc = this.#sums[(position + byteOffset) / UNIT] ?? NONE;
          if (expectedCrc !== NONE && crc32c(bytes.subarray(byteOffset, byteOffset + UNIT)) !== expectedCrc)
            throw corruptSpoolError();
        }
        return bytes;
      },
    };
  }
}
