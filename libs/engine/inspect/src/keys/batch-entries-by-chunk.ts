import { type CompareOptions } from './compare-views.ts';
import { type KeyEntry, type KeyView } from './key-view.ts';
import { getChunkDigest } from './row-entry.ts';

/**
 * Yields the entries of a snapshot in batches that share no chunk, so that reading their values opens each chunk once.
 * Chunks are in revision order, so batches of adjacent keys would each need most of them. The keys are listed again for each
 * batch, which needs no request.
 *
 * @param maxKeys limits the memory. Only a batch of a single chunk can exceed it.
 */
export async function* batchEntriesByChunk(
  view: Pick<KeyView, 'entries'>,
  { isWanted, ...range }: Pick<CompareOptions, 'prefix' | 'isWanted' | 'signal'>,
  maxKeys: number,
): AsyncGenerator<readonly KeyEntry[]> {
  const finishedChunks = new Set<string>();
  for (;;) {
    const entriesByChunk = new Map<string, KeyEntry[]>();
    const postponedChunks = new Set<string>();
    let keyCount = 0;
    for await (const block of view.entries(range)) {
      for (const entry of block) {
        const chunk = getChunkDigest(entry);
        if (finishedChunks.has(chunk) || postponedChunks.has(chunk) || isWanted?.(entry.latin1Key) === false)
          continue;
        const chunkEntries = entriesByChunk.get(chunk) ?? [];
        if (chunkEntries.push(entry) === 1) entriesByChunk.set(chunk, chunkEntries);
        if (++keyCount <= maxKeys || entriesByChunk.size === 1) continue;
        keyCount -= chunkEntries.length;
        entriesByChunk.delete(chunk);
        postponedChunks.add(chunk);
      }
    }
    if (keyCount > 0) yield [...entriesByChunk.values()].flat();
    if (postponedChunks.size === 0) return;
    for (const chunk of entriesByChunk.keys()) finishedChunks.add(chunk);
  }
}
