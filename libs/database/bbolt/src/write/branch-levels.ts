import { BRANCH_ELEMENT_BYTES, PAGE_HEADER_BYTES } from '../format/layout.ts';

/**
 * A parent's reference to a page. The planner knows only the length of the key, and the writer also has the
 * key.
 */
export interface Child {
  readonly id: number;
  readonly keyBytes: number;
  readonly key: Uint8Array | undefined;
}

/** Allocates pages for a branch of `bytes` bytes and returns the id of the first one. */
type PlaceBranch = (children: readonly Child[], bytes: number) => number;

/**
 * A branch page takes as many children as fit, but at least two, because bbolt panics when it deletes keys under a
 * branch that has only one child.
 */
const MIN_CHILDREN = 2;

interface Level {
  children: Child[];
  /** The size of the page so far, without a waiting child. */
  bytes: number;
  /**
   * True if the last child did not fit. It waits for a second child, so that no page ends up with only one.
   */
  waiting: boolean;
}

/**
 * Builds the branch pages above a sequence of leaves, from left to right and bottom up. A branch page is
 * placed as soon as it is full, after its children, so only one unfinished page per level is held in memory.
 */
export class BranchLevels {
  private readonly pageSize: number;
  private readonly place: PlaceBranch;
  private readonly levels: Level[] = [];

  constructor(pageSize: number, place: PlaceBranch) {
    this.pageSize = pageSize;
    this.place = place;
  }

  addLeaf(child: Child): void {
    this.addChildAtHeight(0, child);
  }

  /**
   * Places the unfinished branches and returns the id of the root. If there is only one leaf, that leaf is
   * the root.
   */
  finishAndGetRootPageId(): number {
    for (let heightAboveLeaves = 0; ; heightAboveLeaves++) {
      const level = this.levels[heightAboveLeaves]!;
      const isTop = heightAboveLeaves === this.levels.length - 1;
      if (isTop && level.children.length === 1) return level.children[0]!.id;
      const { children } = level;
      const lastIndex = children.length - 1;
      if (level.waiting && lastIndex > MIN_CHILDREN) {
        this.closeBranch(heightAboveLeaves, children.slice(0, lastIndex - 1));
        this.closeBranch(heightAboveLeaves, children.slice(lastIndex - 1));
      } else {
        this.closeBranch(heightAboveLeaves, children);
      }
    }
  }

  private addChildAtHeight(heightAboveLeaves: number, child: Child): void {
    const level = (this.levels[heightAboveLeaves] ??= createLevel());
    level.children.push(child);
    if (level.waiting) {
      const childrenOfFullBranch = level.children.slice(0, -MIN_CHILDREN);
      level.children = level.children.slice(-MIN_CHILDREN);
      level.bytes = computeBranchBytes(level.children);
      level.waiting = false;
      this.closeBranch(heightAboveLeaves, childrenOfFullBranch);
      return;
    }
    const branchSizeWithChild = level.bytes + computeChildBytes(child);
    if (level.children.length > MIN_CHILDREN && branchSizeWithChild > this.pageSize) level.waiting = true;
    else level.bytes = branchSizeWithChild;
  }

  private closeBranch(heightAboveLeaves: number, children: readonly Child[]): void {
    const { keyBytes: firstKeyLength, key } = children[0]!;
    this.addChildAtHeight(heightAboveLeaves + 1, {
      id: this.place(children, computeBranchBytes(children)),
      keyBytes: firstKeyLength,
      key,
    });
  }
}

function createLevel(): Level {
  return { children: [], bytes: PAGE_HEADER_BYTES, waiting: false };
}

function computeChildBytes(child: Child): number {
  return BRANCH_ELEMENT_BYTES + child.keyBytes;
}

function computeBranchBytes(children: readonly Child[]): number {
  return children.reduce((bytes, child) => bytes + computeChildBytes(child), PAGE_HEADER_BYTES);
}
