import { decodeLatin1 } from '@etcd-kloset/inspect';
import { type LRUCache } from 'lru-cache';
import * as z from 'zod';
import { LATEST, snapshotId } from '../contract/common.ts';
import { decodeCursor, encodeCursor, type Page } from '../http/pagination.ts';
import { type TargetTime } from '@etcd-kloset/catalog';

/** A key, or a directory-like level of keys. */
interface KeyItem {
  readonly latin1Key: string;
}

/** An iterator that is kept between pages, so that the next page continues without rereading the list. */
class ResumableList {
  readonly #blocks: AsyncIterator<readonly KeyItem[]>;
  #block: readonly KeyItem[] = [];
  #indexInBlock = 0;

  constructor(blocks: AsyncIterable<readonly KeyItem[]>) {
    this.#blocks = blocks[Symbol.asyncIterator]();
  }

  /** Returns the next item without consuming it, or undefined at the end. */
  async peek(): Promise<KeyItem | undefined> {
    while (this.#indexInBlock >= this.#block.length) {
      const nextBlock = await this.#blocks.next();
      if (nextBlock.done === true) return undefined;
      this.#block = nextBlock.value;
      this.#indexInBlock = 0;
    }
    return this.#block[this.#indexInBlock];
  }

  advance(): void {
    this.#indexInBlock++;
  }
}

/** The iterators of lists whose next page may still be requested. */
export type ResumableLists = LRUCache<string, ResumableList>;

/**
 * A cursor, as a tuple:
 * - the snapshot in which the list started;
 * - the last returned key that is short enough for a cursor (Latin-1);
 * - the number of longer keys returned after it;
 * - the length of that key's parent path;
 * - the revision at which the list started, if one was chosen.
 */
const positionSchema = z.tuple([
  snapshotId,
  z.string().nullable(),
  z.int().nonnegative(),
  z.int().nonnegative(),
  z.int().nonnegative().nullish(),
]);
type KeyPosition = z.infer<typeof positionSchema>;

/** Longer keys are counted instead of being put into the cursor. */
const LONGEST_IN_CURSOR = 2000;
const MOST_BYTES = 1024 * 1024;

export function decodeKeyCursor(cursor: string | undefined): KeyPosition | undefined {
  return decodeCursor(cursor, positionSchema);
}

interface RestorePointQuery {
  readonly snapshot: string;
  readonly revision?: number | undefined;
  readonly time?: TargetTime | undefined;
}

/** Pins later pages to the snapshot and revision that `latest` or a time resolved to on the first page. */
export function pinToCursor<Asked extends RestorePointQuery>(
  query: Asked,
  position: KeyPosition | undefined,
): Asked {
  if (position === undefined) return query;
  const [pinnedSnapshot, , , , revision] = position;
  const snapshot = query.snapshot === LATEST ? pinnedSnapshot : query.snapshot;
  return { ...query, snapshot, ...(typeof revision === 'number' && { revision, time: undefined }) };
}

interface KeyPageRequest<Item extends KeyItem> {
  readonly snapshot: string;
  readonly revision?: number | undefined;
  readonly limit: number;
  readonly position: KeyPosition | undefined;
  readonly prefix: Uint8Array | undefined;
  /** Distinguishes this list from others on the same view, by caller and options. */
  readonly name: string;
  /** Returns the length in bytes of an item's parent path, which can be longer than `prefix`. */
  readonly getParentPathLength?: (item: Item) => number;
  /** Starts the list. It must skip `range.after` and everything before it. */
  readonly startListing: (range: {
    readonly prefix: Uint8Array | undefined;
    readonly after: Uint8Array | undefined;
  }) => AsyncIterable<readonly Item[]>;
}

export async function readKeyPage<Item extends KeyItem>(
  lists: ResumableLists,
  {
    snapshot,
    revision,
    limit,
    position: cursorPosition,
    prefix,
    name: listCacheScope,
    getParentPathLength = () => 0,
    startListing,
  }: KeyPageRequest<Item>,
): Promise<Page<Item>> {
  let [, cursorKey = null, longKeysAfterCursorCount = 0, parentPathLength = 0] = cursorPosition ?? [];
  const buildListCacheKey = (): string =>
    JSON.stringify([listCacheScope, decodeLatin1(prefix), cursorKey, longKeysAfterCursorCount]);
  let resumableListing = lists.get(buildListCacheKey());
  // An iterator serves each page once. A repeated request starts a new iterator.
  lists.delete(buildListCacheKey());
  if (resumableListing === undefined) {
    const afterKey = cursorKey === null ? undefined : Buffer.from(cursorKey, 'latin1');
    const isCursorInSubfolder = afterKey !== undefined && parentPathLength > (prefix?.length ?? 0);
    resumableListing = new ResumableList(
      startListing({
        prefix: isCursorInSubfolder ? afterKey.subarray(0, parentPathLength) : prefix,
        after: afterKey,
      }),
    );
    for (
      let keysToSkip = longKeysAfterCursorCount;
      keysToSkip > 0 && (await resumableListing.peek()) !== undefined;
      keysToSkip--
    )
      resumableListing.advance();
  }
  const items: Item[] = [];
  let pageKeyByteCount = 0;
  let item = (await resumableListing.peek()) as Item | undefined;
  while (item !== undefined && items.length < limit && pageKeyByteCount < MOST_BYTES) {
    resumableListing.advance();
    items.push(item);
    pageKeyByteCount += item.latin1Key.length;
    if (JSON.stringify(item.latin1Key).length <= LONGEST_IN_CURSOR)
      [cursorKey, longKeysAfterCursorCount, parentPathLength] = [
        item.latin1Key,
        0,
        getParentPathLength(item),
      ];
    else longKeysAfterCursorCount++;
    item = (await resumableListing.peek()) as Item | undefined;
  }
  if (item === undefined) return { items };
  lists.set(buildListCacheKey(), resumableListing);
  return {
    items,
    next: encodeCursor([
      snapshot,
      cursorKey,
      longKeysAfterCursorCount,
      parentPathLength,
      revision,
    ] satisfies KeyPosition),
  };
}
