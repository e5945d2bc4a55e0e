import { damagedFileError } from '../bolt-error.ts';

const CHUNK_BITS = 16;
const CHUNK = 1 << CHUNK_BITS;
const IN_CHUNK = CHUNK - 1;

/**
 * Records which tree each page belongs to. A page may be referenced only once. A second reference means a
 * cycle, a page shared by two buckets, or a page inside another page's overflow. A bucket may be walked
 * several times, even concurrently, so each walk also keeps its own bitmap of visited pages, which is what
 * detects cycles.
 * Memory use: 4 bytes per page, plus one bit per page for each walk.
 */
export class PageClaims {
  private readonly owners = new Map<number, Uint32Array>();

  /**
   * Starts a walk. `treeNumber` is 1 for the tree of top-level buckets. The buckets are numbered from 2, in name
   * order.
   */
  startWalk(treeNumber: number): PageWalk {
    const visitedPageBitmaps = new Map<number, Uint8Array>();
    return {
      claimPagesOrThrow: (id, overflow) => {
        for (let pageId = id; pageId <= id + overflow; pageId++) {
          if (
            !tryMarkPageVisited(visitedPageBitmaps, pageId) ||
            !this.tryClaimPageForTree(pageId, treeNumber)
          ) {
            throw damagedFileError('bbolt.page-twice', `Page ${pageId} is referenced twice.`, {
              page: pageId,
              by: id,
            });
          }
        }
      },
    };
  }

  private tryClaimPageForTree(pageId: number, treeNumber: number): boolean {
    const pageGroupIndex = Math.floor(pageId / CHUNK);
    let ownerTreeNumbersOfGroup = this.owners.get(pageGroupIndex);
    if (ownerTreeNumbersOfGroup === undefined)
      this.owners.set(pageGroupIndex, (ownerTreeNumbersOfGroup = new Uint32Array(CHUNK)));
    const indexInPageGroup = pageId & IN_CHUNK;
    const ownerTreeNumber = ownerTreeNumbersOfGroup[indexInPageGroup]!;
    if (ownerTreeNumber !== 0) return ownerTreeNumber === treeNumber;
    ownerTreeNumbersOfGroup[indexInPageGroup] = treeNumber;
    return true;
  }
}

export interface PageWalk {
  /** @throws BoltError `bbolt.page-twice` */
  claimPagesOrThrow(id: number, overflow: number): void;
}

function tryMarkPageVisited(visitedPageBitmaps: Map<number, Uint8Array>, pageId: number): boolean {
  const pageGroupIndex = Math.floor(pageId / CHUNK);
  let visitedBitmapOfGroup = visitedPageBitmaps.get(pageGroupIndex);
  if (visitedBitmapOfGroup === undefined)
    visitedPageBitmaps.set(pageGroupIndex, (visitedBitmapOfGroup = new Uint8Array(CHUNK / 8)));
  const indexInPageGroup = pageId & IN_CHUNK;
  const bit = 1 << (indexInPageGroup & 7);
  if ((visitedBitmapOfGroup[indexInPageGroup >> 3]! & bit) !== 0) return false;
  visitedBitmapOfGroup[indexInPageGroup >> 3]! |= bit;
  return true;
}
