import { LEAF_ELEMENT_BYTES, PAGE_HEADER_BYTES } from '../format/layout.ts';
import { BranchLevels, type Child } from './branch-levels.ts';

/** The maximum number of bytes that the writer passes to its sink at once. */
export const BATCH_BYTES = 1024 * 1024;

/** A leaf counts as full when at most 1/TOLERATED_WASTE of a page is unused. */
const TOLERATED_WASTE = 8;

/** Receives finished pages in file order. The planner counts them, and the writer writes them. */
export interface PackedPages {
  onLeafClosed(rows: number): void;
  onBranchClosed(id: number, children: readonly Child[], pages: number): void;
}

/** The size up to which a leaf may grow to take further rows. bbolt's own leaves reach this size too. */
export const SHARED_LEAF_BYTES = 32 * 1024;

/**
 * Assigns rows to pages, using only their sizes. The planner and the writer use the same algorithm, so they
 * agree on the id of every page before anything is written.
 * A row joins the current leaf if it fits. Otherwise the leaf may grow by overflow pages. Without that, rows
 * of a few KiB would leave a third of every page empty, and etcd counts empty bytes against its quota. A leaf
 * that is larger than a batch has only one row, so that it can be streamed. The u16 element count cannot
 * overflow, because 64 KiB hold at most 3,855 rows.
 */
export class TreePacker {
  /** The id that follows the last closed page. */
  nextPage: number;
  rows = 0;
  /** A digest of the sizes of all rows, used to detect a second pass that differs from the first. */
  fingerprint = 0;
  /** The leaf that is being filled; `leafPages` may still grow until it is closed. */
  leafId = 0;
  leafPages = 0;
  leafRows = 0;
  private leafBytes = 0;
  private leafCapacity = 0;
  private firstKey: Uint8Array | undefined;
  private firstKeyBytes = 0;
  private readonly pageSize: number;
  private readonly pages: PackedPages;
  private readonly branches: BranchLevels;

  constructor(pageSize: number, firstPage: number, pages: PackedPages) {
    this.pageSize = pageSize;
    this.nextPage = firstPage;
    this.pages = pages;
    this.branches = new BranchLevels(pageSize, (children, bytes) => {
      const id = this.nextPage;
      const branchPageCount = Math.ceil(bytes / pageSize);
      this.nextPage += branchPageCount;
      pages.onBranchClosed(id, children, branchPageCount);
      return id;
    });
  }

  /** Places the next row. Returns true if the row starts a new leaf. */
  placeRow(keyBytes: number, valueBytes: number): boolean {
    this.rows++;
    this.fingerprint = mixSizeIntoHash(mixSizeIntoHash(this.fingerprint, keyBytes), valueBytes);
    const rowSizeWithHeader = LEAF_ELEMENT_BYTES + keyBytes + valueBytes;
    if (this.leafRows > 0) {
      if (this.tryMakeSpaceInLeaf(rowSizeWithHeader)) {
        this.leafBytes += rowSizeWithHeader;
        this.leafRows++;
        return false;
      }
      this.closeLeaf();
    }
    this.openLeaf(PAGE_HEADER_BYTES + rowSizeWithHeader, keyBytes);
    this.leafRows = 1;
    return true;
  }

  /**
   * Records the key of a row for which `placeRow` returned true. The parent branch needs it later, so the caller
   * must pass a copy.
   */
  setFirstKeyOfLeaf(key: Uint8Array): void {
    this.firstKey = key;
  }

  /**
   * Places the unfinished branches and returns the id of the root. A tree without rows consists of one empty
   * leaf.
   */
  finishAndGetRootPageId(): number {
    if (this.rows === 0) this.openLeaf(PAGE_HEADER_BYTES, 0);
    this.closeLeaf();
    return this.branches.finishAndGetRootPageId();
  }

  private tryMakeSpaceInLeaf(rowBytes: number): boolean {
    const leafSizeWithRow = this.leafBytes + rowBytes;
    if (leafSizeWithRow <= this.leafCapacity) return true;
    if (leafSizeWithRow > SHARED_LEAF_BYTES) return false;
    const neededPageCount = Math.ceil(leafSizeWithRow / this.pageSize);
    const pagesSavedByGrowingLeaf =
      Math.ceil((PAGE_HEADER_BYTES + rowBytes) / this.pageSize) - (neededPageCount - this.leafPages);
    const bytesLeft = this.leafCapacity - this.leafBytes;
    if (
      pagesSavedByGrowingLeaf < 0 ||
      (pagesSavedByGrowingLeaf === 0 && bytesLeft * TOLERATED_WASTE <= this.pageSize)
    )
      return false;
    this.leafPages = neededPageCount;
    this.leafCapacity = neededPageCount * this.pageSize;
    return true;
  }

  private openLeaf(bytes: number, keyBytes: number): void {
    this.leafId = this.nextPage;
    this.leafPages = Math.ceil(bytes / this.pageSize);
    this.leafBytes = bytes;
    this.leafCapacity = this.leafPages * this.pageSize;
    if (this.leafCapacity > BATCH_BYTES) this.leafCapacity = bytes;
    this.firstKeyBytes = keyBytes;
    this.firstKey = undefined;
  }

  private closeLeaf(): void {
    this.nextPage += this.leafPages;
    this.pages.onLeafClosed(this.leafRows);
    this.branches.addLeaf({ id: this.leafId, keyBytes: this.firstKeyBytes, key: this.firstKey });
    this.leafRows = 0;
  }
}

/**
 * Mixes a size into the hash. The result depends on the order, so swapping key size and value size changes
 * it.
 */
function mixSizeIntoHash(hash: number, size: number): number {
  const mixedHash = Math.imul(hash ^ size, 0x9e37_79b1);
  return mixedHash ^ (mixedHash >>> 15);
}
