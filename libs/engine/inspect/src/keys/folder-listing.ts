import { type KeyEntry, type KeyRange, type KeyView, decodeLatin1 } from './key-view.ts';

/** One item of a folder-style listing: a key, or a folder of all keys that share the next path component. */
export interface ListingItem {
  /** The full key or folder prefix as Latin-1. A folder ends with a slash. */
  readonly latin1Key: string;
  readonly keys: number;
  /** The total size of the values. */
  readonly bytes: number;
  /** Undefined for a folder. */
  readonly entry: KeyEntry | undefined;
}

const BLOCK_LEVELS = 1024;

/**
 * Yields the keys and folders directly below a prefix, in order and in blocks. If there is only a single
 * folder, it lists that folder instead.
 *
 * @param range `after` is the last item of the previous page
 */
export async function* listFolder(
  view: KeyView,
  range: KeyRange = {},
): AsyncGenerator<readonly ListingItem[]> {
  for (let currentRange = range; ;) {
    const childBatchIterator = listChildren(view, currentRange);
    const firstBatchResult = await childBatchIterator.next();
    if (firstBatchResult.done === true) return;
    const secondBatchResult = await childBatchIterator.next();
    const [firstItem] = firstBatchResult.value as readonly [ListingItem];
    const hasSingleItem =
      secondBatchResult.done === true && firstBatchResult.value.length === 1 && range.after === undefined;
    if (hasSingleItem && firstItem.entry === undefined) {
      currentRange = { ...range, prefix: Buffer.from(firstItem.latin1Key, 'latin1') };
      continue;
    }
    yield firstBatchResult.value;
    if (secondBatchResult.done !== true) yield secondBatchResult.value;
    yield* childBatchIterator;
    return;
  }
}

async function* listChildren(view: KeyView, range: KeyRange): AsyncGenerator<readonly ListingItem[]> {
  const prefixLength = range.prefix?.length ?? 0;
  const afterKey = decodeLatin1(range.after);
  // The prefix itself can be a key that ends with a slash.
  const isAfterFolder = afterKey.includes('/', Math.max(1, prefixLength)) && afterKey.endsWith('/');
  let itemBatch: ListingItem[] = [];
  let currentFolder: { latin1Key: string; keys: number; bytes: number; entry: undefined } | undefined;
  for await (const entries of view.entries(range)) {
    for (const entry of entries) {
      const { latin1Key, valueSize } = entry;
      if (isAfterFolder && latin1Key.startsWith(afterKey)) continue;
      if (currentFolder !== undefined && latin1Key.startsWith(currentFolder.latin1Key)) {
        currentFolder.keys++;
        currentFolder.bytes += valueSize;
        continue;
      }
      if (itemBatch.length >= BLOCK_LEVELS) {
        yield itemBatch;
        itemBatch = [];
      }
      // A leading slash does not form a folder.
      const slashIndex = latin1Key.indexOf('/', Math.max(1, prefixLength));
      currentFolder = undefined;
      if (slashIndex < 0) itemBatch.push({ latin1Key, keys: 1, bytes: valueSize, entry });
      else
        itemBatch.push(
          (currentFolder = {
            latin1Key: latin1Key.slice(0, slashIndex + 1),
            keys: 1,
            bytes: valueSize,
            entry: undefined,
          }),
        );
    }
  }
  if (itemBatch.length > 0) yield itemBatch;
}
