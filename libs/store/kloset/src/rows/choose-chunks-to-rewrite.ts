import { type ChunkUse } from './live-map.ts';

interface RewritePolicy {
  /** The size of the rows in a full chunk. */
  readonly chunkBytes: number;
  /** The row count at which a chunk is full, however short its rows are. */
  readonly chunkRows: number;
  /** A chunk with a smaller live fraction is always rewritten, because that costs almost nothing. */
  readonly minChunkLive: number;
  /** While the live fraction of all chunks together is below this, the least live chunks are rewritten. */
  readonly minTotalLive: number;
}

export const DEFAULT_REWRITE: Omit<RewritePolicy, 'chunkBytes' | 'chunkRows'> = {
  minChunkLive: 0.1,
  minTotalLive: 0.55,
};

/**
 * Chunks that are still within their minimum storage duration are merged only when a size tier has this many of them,
 * instead of eight; see {@link chooseChunksToRewrite}.
 */
export const YOUNG_MERGE_THRESHOLD = 64;

/**
 * Chooses which of the parent's chunks to rewrite, so that snapshots do not accumulate dead rows or tiny
 * chunks. The backup has all live rows at hand, so nothing is read back. Chunks without live rows are simply
 * dropped.
 *
 * A "young" chunk is within the minimum storage duration of its storage class. It is billed in any case, so
 * rewriting its rows would pay for them twice. Young chunks are therefore rewritten only when so many small
 * ones accumulate that they bloat records and retrievals.
 *
 * @param isWithinMinStorage receives a chunk's digest
 * @returns for each chunk, whether its live rows should be stored again as if they were new
 */
export function chooseChunksToRewrite(
  chunkUses: readonly ChunkUse[],
  newBytes: number,
  policy: RewritePolicy,
  isWithinMinStorage: (digest: string) => boolean = () => false,
): boolean[] {
  const usedChunks = chunkUses
    .map((chunkUse, i) => ({ use: chunkUse, i }))
    .filter(({ use: chunkUsage }) => chunkUsage.rows > 0);
  const shouldRewriteByChunkIndex = chunkUses.map(() => false);
  const chunksPastMinStorage = usedChunks.filter(
    ({ use: chunkUsage }) => !isWithinMinStorage(chunkUsage.chunk.digest),
  );
  for (const { use: chunkUsage, i } of chunksPastMinStorage) {
    if (chunkUsage.bytes < chunkUsage.chunk.plainBytes * policy.minChunkLive)
      shouldRewriteByChunkIndex[i] = true;
  }

  // Chunks that are still within their minimum storage duration are left out of the totals, because rewriting other
  // chunks cannot remove their dead rows.
  let liveBytes = newBytes;
  let totalBytes = newBytes;
  for (const { use: chunkUsage, i } of chunksPastMinStorage) {
    liveBytes += chunkUsage.bytes;
    totalBytes += shouldRewriteByChunkIndex[i] ? chunkUsage.bytes : chunkUsage.chunk.plainBytes;
  }
  const chunksByLiveRatio = chunksPastMinStorage
    .filter(({ i }) => !shouldRewriteByChunkIndex[i])
    .sort((a, b) => a.use.bytes / a.use.chunk.plainBytes - b.use.bytes / b.use.chunk.plainBytes);
  for (const { use: chunkUsage, i } of chunksByLiveRatio) {
    if (liveBytes >= totalBytes * policy.minTotalLive) break;
    shouldRewriteByChunkIndex[i] = true;
    totalBytes -= chunkUsage.chunk.plainBytes - chunkUsage.bytes;
  }

  const markSmallChunksForMerge = (candidateChunks: typeof usedChunks, minItemsToMerge?: number): void => {
    // A chunk with many short rows counts as full. Rewriting it would produce the same chunk every time.
    const smallChunks = candidateChunks.filter(
      ({ use: chunkUsage, i }) => !shouldRewriteByChunkIndex[i] && chunkUsage.rows < policy.chunkRows / 2,
    );
    const liveBytesPerSmallChunk = smallChunks.map(({ use: chunkUsage }) => chunkUsage.bytes);
    for (const index of chooseIndexesForSizeTieredMerge(
      liveBytesPerSmallChunk,
      policy.chunkBytes / 2,
      minItemsToMerge,
    ))
      shouldRewriteByChunkIndex[smallChunks[index]!.i] = true;
  };
  markSmallChunksForMerge(chunksPastMinStorage);
  markSmallChunksForMerge(
    usedChunks.filter(({ use: chunkUsage }) => isWithinMinStorage(chunkUsage.chunk.digest)),
    YOUNG_MERGE_THRESHOLD,
  );
  return shouldRewriteByChunkIndex;
}

/**
 * Size-tiered merging: chooses which small items to merge.
 *
 * Items are grouped into tiers by size, each tier four times larger than the previous one. A tier with at
 * least `minItemsToMerge` items is merged as a whole. The result lands in a higher tier, so each byte is rewritten once
 * per tier and the number of items stays logarithmic.
 *
 * @param sizes the item sizes. Items of at least `fullSize` bytes are never merged
 * @returns the indexes of the items to merge
 */
export function chooseIndexesForSizeTieredMerge(
  sizes: readonly number[],
  fullSize: number,
  minItemsToMerge = 8,
): number[] {
  const itemIndexesByTier = new Map<number, number[]>();
  sizes.forEach((size, i) => {
    if (size >= fullSize) return;
    const tier = Math.floor(Math.log2(Math.max(1, size)) / 2);
    const itemIndexes = itemIndexesByTier.get(tier);
    if (itemIndexes === undefined) itemIndexesByTier.set(tier, [i]);
    else itemIndexes.push(i);
  });
  return [...itemIndexesByTier.values()]
    .filter((itemIndexes) => itemIndexes.length >= minItemsToMerge)
    .flat()
    .sort((a, b) => a - b);
}
