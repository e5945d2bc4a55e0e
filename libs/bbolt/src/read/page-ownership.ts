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
   * Starts a walk. `tree` is 1 for the tree of top-level buckets. The buckets are numbered from 2, in name
   * order.
   */
  startWalk(tree: number): PageWalk {
    const visitedPageBitmaps = new Map<number, Uint8Array>();
    return {
      claim: (id, overflow) => {
        for (let page = id; page <= id + overflow; page++) {
          if (!tryMarkPageVisited(visitedPageBitmaps, page) || !this.claimPage(page, tree)) {
            throw damagedFileError('bbolt.page-twice', `Page ${page} is referenced twice.`, { page, by: id });
          }
        }
      },
    };
  }

  private claimPage(page: number, tree: number): boolean {
    const chunkIndex = Math.floor(page / CHUNK);
    let chunk = this.owners.get(chunkIndex);
    if (chunk === undefined) this.owners.set(chunkIndex, (chunk = new Uint32Array(CHUNK)));
    const indexInChunk = page & IN_CHUNK;
    const owner = chunk[indexInChunk]!;
    if (owner !== 0) return owner === tree;
    chunk[indexInChunk] = tree;
    return true;
  }
}

export interface PageWalk {
  /** @throws BoltError `bbolt.page-twice` */
  claim(id: number, overflow: number): void;
}

function tryMarkPageVisited(visitedPageBitmaps: Map<number, Uint8Array>, page: number): boolean {
  const chunkIndex = Math.floor(page / CHUNK);
  let chunk = visitedPageBitmaps.get(chunkIndex);
  if (chunk === undefined) visitedPageBitmaps.set(chunkIndex, (chunk = new Uint8Array(CHUNK / 8)));
  const indexInChunk = page & IN_CHUNK;
  const bit = 1 << (indexInChunk & 7);
  if ((chunk[indexInChunk >> 3]! & bit) !== 0) return false;
  chunk[indexInChunk >> 3]! |= bit;
  return true;
}
