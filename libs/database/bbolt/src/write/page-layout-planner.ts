import { BoltError } from '../bolt-error.ts';
import { BUCKET_HEADER_BYTES, FIRST_TREE_PAGE, isValidPageSize } from '../format/layout.ts';
import { TreePacker, type PackedPages } from './tree-packer.ts';
import { requireAscendingBucketNames, requireValidRowSize, outOfOrderError } from './write-checks.ts';

/** The page layout of a file that has not been written yet. */
export interface BoltPlan {
  /** The page size in bytes. */
  readonly pageSize: number;
  /** The size of the file in bytes, a multiple of the page size. */
  readonly size: number;
  /** The number of pages, including the meta pages. */
  readonly pageCount: number;
  /** The tree of top-level buckets. */
  readonly top: PlannedTree;
  readonly buckets: readonly PlannedBucket[];
}

export interface PlannedTree {
  /** The tree has the pages [firstPage, endPage). */
  readonly firstPage: number;
  readonly endPage: number;
  readonly root: number;
  readonly rows: number;
  readonly fingerprint: number;
  /**
   * The number of rows on each leaf, in order. The writer needs it in advance, because row data follows the
   * leaf's element headers.
   */
  readonly leafRows: Uint16Array;
}

interface PlannedBucket extends PlannedTree {
  readonly name: Uint8Array;
  readonly sequence: bigint;
}

/**
 * The first of two passes. It takes the sizes of all rows, in order, and computes the layout of the file.
 * {@link BoltWriter} is the second pass. Memory use: two bytes per leaf page.
 */
export class BoltPlanner {
  private readonly pageSize: number;
  private readonly buckets: PlannedBucket[] = [];
  private current: { name: Uint8Array; sequence: bigint; tree: TreePlanner } | undefined;

  /** @throws BoltError `bbolt.write-limit` for a page size that is not a power of two between 1 and 64 KiB */
  constructor(options: { readonly pageSize: number }) {
    if (!isValidPageSize(options.pageSize)) {
      throw new BoltError('bbolt.write-limit', `${options.pageSize} bytes is not a valid bbolt page size.`, {
        advice: 'Page sizes are powers of two from 1 KiB to 64 KiB; 4 KiB is the usual one.',
        context: { pageSize: options.pageSize },
      });
    }
    this.pageSize = options.pageSize;
  }

  /**
   * Starts the next bucket. Its name must sort after the previous name, and is copied.
   * @throws BoltError `bbolt.write-order`, `bbolt.write-limit`
   */
  startBucket(name: Uint8Array, sequence: bigint): void {
    requireValidRowSize(name.length, BUCKET_HEADER_BYTES);
    requireAscendingBucketNames(this.current?.name, name);
    this.finishBucket();
    if (BigInt.asUintN(64, sequence) !== sequence) {
      throw new BoltError('bbolt.write-limit', 'A bucket sequence is not an unsigned 64-bit integer.', {
        advice: 'Sequences go from 0 to 2^64 - 1.',
      });
    }
    this.current = { name: new Uint8Array(name), sequence, tree: new TreePlanner(this.pageSize) };
  }

  /**
   * Adds the bucket's next row, given its sizes in bytes.
   * @throws BoltError `bbolt.write-limit`, or `bbolt.write-order` if no bucket has been started
   */
  addRow(keyBytes: number, valueBytes: number): void {
    if (this.current === undefined) throw outOfOrderError('A row was planned before its bucket was started.');
    requireValidRowSize(keyBytes, valueBytes);
    this.current.tree.addRow(keyBytes, valueBytes);
  }

  finish(): BoltPlan {
    this.finishBucket();
    const { pageSize } = this;
    const rootTreePlanner = new TreePlanner(pageSize);
    for (const { name } of this.buckets) rootTreePlanner.addRow(name.length, BUCKET_HEADER_BYTES);
    const rootTree = relocateTree(FIRST_TREE_PAGE, rootTreePlanner.finish());
    // The buckets' pages follow the top tree, whose length is known only now.
    const buckets: PlannedBucket[] = [];
    let pageCount = rootTree.endPage;
    for (const bucket of this.buckets) {
      const relocatedBucket = { ...bucket, ...relocateTree(pageCount, bucket) };
      buckets.push(relocatedBucket);
      pageCount = relocatedBucket.endPage;
    }
    return { pageSize, size: pageCount * pageSize, pageCount, top: rootTree, buckets };
  }

  private finishBucket(): void {
    if (this.current === undefined) return;
    const { name, sequence, tree: treePlanner } = this.current;
    this.buckets.push({ name, sequence, ...treePlanner.finish() });
    this.current = undefined;
  }
}

/** Plans one tree as if it began at page 0. */
class TreePlanner implements PackedPages {
  private leafRows = new Uint16Array(16);
  private leafCount = 0;
  private readonly packer: TreePacker;

  constructor(pageSize: number) {
    this.packer = new TreePacker(pageSize, 0, this);
  }

  addRow(keyBytes: number, valueBytes: number): void {
    this.packer.placeRow(keyBytes, valueBytes);
  }

  onLeafClosed(rowCount: number): void {
    if (this.leafCount === this.leafRows.length) {
      const grownLeafRowCounts = new Uint16Array(this.leafCount * 2);
      grownLeafRowCounts.set(this.leafRows);
      this.leafRows = grownLeafRowCounts;
    }
    this.leafRows[this.leafCount++] = rowCount;
  }

  onBranchClosed(): void {
    // The packer counts the pages, and the plan needs nothing else about a branch.
  }

  finish(): PlannedTree {
    const rootPageId = this.packer.finishAndGetRootPageId();
    const { nextPage: endPage, rows: rowCount, fingerprint: rowSizesHash } = this.packer;
    return {
      firstPage: 0,
      endPage,
      root: rootPageId,
      rows: rowCount,
      fingerprint: rowSizesHash,
      leafRows: this.leafRows.slice(0, this.leafCount),
    };
  }
}

function relocateTree(firstPage: number, tree: PlannedTree): PlannedTree {
  const { endPage, root, rows: rowCount, fingerprint: rowSizesHash, leafRows: rowCountPerLeaf } = tree;
  return {
    firstPage,
    endPage: firstPage + endPage,
    root: firstPage + root,
    rows: rowCount,
    fingerprint: rowSizesHash,
    leafRows: rowCountPerLeaf,
  };
}
