import { damagedFileError } from '../bolt-error.ts';
import { parseBranchPage, type BranchPage } from '../format/branch-page.ts';
import { compareBytes } from '../format/bytes.ts';
import { MAX_DEPTH } from '../format/layout.ts';
import { LeafPage } from '../format/leaf-page.ts';
import { type PageWalk } from './page-ownership.ts';
import { type PageReader } from './page-reader.ts';

/** Returns the overflow count of page `id` if the caller knows that it is a leaf, and undefined otherwise. */
export type KnownLeaf = (id: number) => number | undefined;

export interface BoltLeaf {
  /** 0 for an inline bucket, which has no page of its own. */
  readonly id: number;
  readonly overflow: number;
  /** The file offset of the leaf's bytes. For an inline bucket, the offset is inside another page. */
  readonly position: number;
  /** The inclusive lower bound of the leaf's keys, if there is one. */
  readonly lowerBound: Uint8Array | undefined;
  /** The exclusive upper bound of the leaf's keys, if there is one. */
  readonly upperBound: Uint8Array | undefined;
  /** Undefined if and only if `knownLeaf` recognised the page. */
  readonly page: LeafPage | undefined;
}

interface Step {
  readonly id: number;
  readonly lowerBound: Uint8Array | undefined;
  readonly upperBound: Uint8Array | undefined;
}

/** A branch on the path from the root to the current leaf, and the index of its next child. */
interface Level {
  readonly branch: BranchPage;
  readonly upperBound: Uint8Array | undefined;
  next: number;
}

/** Iterates over the leaves below `root` in key order. It holds one branch page per level in memory. */
export function* walkLeaves(
  reader: PageReader,
  walk: PageWalk,
  root: number,
  knownLeaf?: KnownLeaf,
): Generator<BoltLeaf, void, undefined> {
  const ancestorBranchStack: Level[] = [];
  let pageToVisit: Step | undefined = { id: root, lowerBound: undefined, upperBound: undefined };
  while (pageToVisit !== undefined) {
    const { id, lowerBound, upperBound } = pageToVisit;
    reader.requirePagesInRange(id, 0);
    const knownOverflowCount = knownLeaf?.(id);
    if (knownOverflowCount !== undefined) {
      reader.requirePagesInRange(id, knownOverflowCount);
      walk.claimPagesOrThrow(id, knownOverflowCount);
      yield {
        id,
        overflow: knownOverflowCount,
        position: id * reader.pageSize,
        lowerBound,
        upperBound,
        page: undefined,
      };
    } else {
      const { kind, overflow: overflowPageCount } = reader.readPageKindAndOverflow(id);
      walk.claimPagesOrThrow(id, overflowPageCount);
      const bytes = reader.read(id, overflowPageCount);
      if (kind === 'leaf') {
        const page = LeafPage.parse(bytes, id);
        if (page.count > 0)
          requireKeysWithinBounds(id, page.key(0), page.key(page.count - 1), lowerBound, upperBound);
        yield {
          id,
          overflow: overflowPageCount,
          position: id * reader.pageSize,
          lowerBound,
          upperBound,
          page,
        };
      } else {
        const branch = parseBranchPage(bytes, id);
        requireKeysWithinBounds(id, branch.keys[0]!, branch.keys.at(-1)!, lowerBound, upperBound);
        ancestorBranchStack.push({ branch, upperBound, next: 0 });
        if (ancestorBranchStack.length > MAX_DEPTH) {
          throw damagedFileError(
            'bbolt.depth',
            `The tree below page ${root} is deeper than ${MAX_DEPTH} branches.`,
            {
              root,
            },
          );
        }
      }
    }
    pageToVisit = advanceToNextChildPage(ancestorBranchStack);
  }
}

function advanceToNextChildPage(ancestorBranchStack: Level[]): Step | undefined {
  for (let level = ancestorBranchStack.at(-1); level !== undefined; level = ancestorBranchStack.at(-1)) {
    const { branch, next: nextIndex } = level;
    if (nextIndex < branch.ids.length) {
      level.next++;
      return {
        id: branch.ids[nextIndex]!,
        lowerBound: branch.keys[nextIndex],
        upperBound: branch.keys[nextIndex + 1] ?? level.upperBound,
      };
    }
    ancestorBranchStack.pop();
  }
  return undefined;
}

/**
 * Checks a page's first and last key against the bounds set by its parent. Together with the key order inside
 * each page, this proves that the whole tree is ordered. For a leaf that was yielded without its page, the
 * caller must call this.
 * @throws BoltError `bbolt.key-order`
 */
export function requireKeysWithinBounds(
  page: number,
  firstKey: Uint8Array,
  lastKey: Uint8Array,
  lowerBound: Uint8Array | undefined,
  upperBound: Uint8Array | undefined,
): void {
  if (lowerBound !== undefined && compareBytes(firstKey, lowerBound) < 0) {
    throw damagedFileError(
      'bbolt.key-order',
      `Page ${page} has a key below the lower bound set by its parent.`,
      { page },
    );
  }
  if (upperBound !== undefined && compareBytes(lastKey, upperBound) >= 0) {
    throw damagedFileError('bbolt.key-order', `Page ${page} has a key that belongs on the next page.`, {
      page,
    });
  }
}
