import { hash } from 'node:crypto';
import { type KeyEntry, type KeyRange, type KeyView } from './key-view.ts';
import { isSameRow } from './row-entry.ts';

export interface KeyWithValue {
  readonly entry: KeyEntry;
  readonly value: Uint8Array;
}

/** A key that exists in only one of two views, or has a different value in each. */
interface KeyDifference {
  /** Undefined if the key was added. */
  readonly before: KeyWithValue | undefined;
  /** Undefined if the key was removed. */
  readonly after: KeyWithValue | undefined;
}

export interface CompareOptions {
  readonly prefix?: KeyRange['prefix'];
  /** Filters keys before their values are read. */
  readonly isWanted?: ((key: string) => boolean) | undefined;
  readonly signal?: AbortSignal | undefined;
  /** How many candidate keys are compared in one batch. Each batch reads the chunks that it needs again. */
  readonly keysAtOnce?: number;
  /** How many bytes of values may be in memory at a time. */
  readonly bytesAtOnce?: number;
}

interface Pair {
  readonly before: KeyEntry | undefined;
  readonly after: KeyEntry | undefined;
}

const KEYS_AT_ONCE = 128 * 1024;
const BYTES_AT_ONCE = 64 * 1024 * 1024;
const UNKNOWN_BYTES = 32 * 1024;
const HASH_BYTES = 32;

/**
 * Yields the differences between two views in key order. Rows that both views share are skipped without
 * reading them. Only values are compared, because a restore or a repeated write changes revisions without
 * changing the data.
 */
export async function* compareViews(
  before: KeyView,
  after: KeyView,
  options: CompareOptions = {},
): AsyncGenerator<KeyDifference> {
  const { keysAtOnce: maxKeysPerBatch = KEYS_AT_ONCE } = options;
  let pendingEntryPairs: Pair[] = [];
  for await (const beforeAndAfterEntries of iteratePossiblyChangedKeys(before, after, options)) {
    pendingEntryPairs.push(beforeAndAfterEntries);
    if (pendingEntryPairs.length < maxKeysPerBatch) continue;
    yield* compareBatch(pendingEntryPairs, before, after, options);
    pendingEntryPairs = [];
  }
  yield* compareBatch(pendingEntryPairs, before, after, options);
}

async function* iteratePossiblyChangedKeys(
  before: KeyView,
  after: KeyView,
  { isWanted, ...range }: CompareOptions,
): AsyncGenerator<Pair> {
  for await (const beforeAndAfterEntries of mergeByKey(before, after, range)) {
    if (
      beforeAndAfterEntries.before !== undefined &&
      beforeAndAfterEntries.after !== undefined &&
      isSameRow(beforeAndAfterEntries.before, beforeAndAfterEntries.after)
    )
      continue;
    if (isWanted?.((beforeAndAfterEntries.before ?? beforeAndAfterEntries.after)!.latin1Key) !== false)
      yield beforeAndAfterEntries;
  }
}

/** Merges the entries of both views by key. */
async function* mergeByKey(a: KeyView, b: KeyView, range: KeyRange): AsyncGenerator<Pair> {
  const [leftCursor, rightCursor] = [new EntryCursor(a, range), new EntryCursor(b, range)];
  try {
    for (;;) {
      const beforeEntry = leftCursor.current ?? (await leftCursor.loadCurrentEntry());
      const afterEntry = rightCursor.current ?? (await rightCursor.loadCurrentEntry());
      if (beforeEntry === undefined && afterEntry === undefined) return;
      const sortsFirst = (first: KeyEntry | undefined, second: KeyEntry | undefined): boolean =>
        first !== undefined && (second === undefined || first.latin1Key <= second.latin1Key);
      const beforeAndAfterEntries = {
        before: sortsFirst(beforeEntry, afterEntry) ? beforeEntry : undefined,
        after: sortsFirst(afterEntry, beforeEntry) ? afterEntry : undefined,
      };
      if (beforeAndAfterEntries.before !== undefined) leftCursor.advance();
      if (beforeAndAfterEntries.after !== undefined) rightCursor.advance();
      yield beforeAndAfterEntries;
    }
  } finally {
    await Promise.all([leftCursor.close(), rightCursor.close()]);
  }
}

class EntryCursor {
  readonly #blocks: AsyncIterator<readonly KeyEntry[]>;
  #block: readonly KeyEntry[] = [];
  #at = 0;

  constructor(view: KeyView, range: KeyRange) {
    this.#blocks = view.entries(range)[Symbol.asyncIterator]();
  }

  /** Returns undefined at the end of a block of entries. `loadCurrentEntry` then reads the next block. */
  get current(): KeyEntry | undefined {
    return this.#block[this.#at];
  }

  advance(): void {
    this.#at++;
  }

  /** Returns undefined after the last entry. */
  async loadCurrentEntry(): Promise<KeyEntry | undefined> {
    while (this.current === undefined) {
      const nextBlock = await this.#blocks.next();
      if (nextBlock.done === true) return undefined;
      this.#block = nextBlock.value;
      this.#at = 0;
    }
    return this.current;
  }

  async close(): Promise<void> {
    await this.#blocks.return?.();
  }
}

async function* compareBatch(
  pairs: readonly Pair[],
  before: KeyView,
  after: KeyView,
  { signal, bytesAtOnce: maxValueBytesInMemory = BYTES_AT_ONCE }: CompareOptions,
): AsyncGenerator<KeyDifference> {
  const fitsInMemory =
    pairs.reduce((sum, pair) => sum + estimateBeforeAndAfterValueBytes(pair), 0) <= maxValueBytesInMemory;
  // If the values exceed the memory limit, first drop the equal pairs by comparing hashes. Most are equal.
  const possiblyChangedPairs = fitsInMemory
    ? pairs
    : await dropKeysWithEqualValueHashes(pairs, before, after, signal);
  for (let startIndex = 0, endIndex = 0; startIndex < possiblyChangedPairs.length; startIndex = endIndex) {
    for (
      let batchValueBytes = 0;
      endIndex < possiblyChangedPairs.length &&
      (endIndex === startIndex ||
        batchValueBytes + estimateBeforeAndAfterValueBytes(possiblyChangedPairs[endIndex]!) <=
          maxValueBytesInMemory);
      endIndex++
    )
      batchValueBytes += estimateBeforeAndAfterValueBytes(possiblyChangedPairs[endIndex]!);
    const pairBatch = possiblyChangedPairs.slice(startIndex, endIndex);
    const [oldValues, newValues] = await Promise.all([
      loadValues(
        before,
        pairBatch.map((pair) => pair.before),
        signal,
      ),
      loadValues(
        after,
        pairBatch.map((pair) => pair.after),
        signal,
      ),
    ]);
    for (let i = 0; i < pairBatch.length; i++) {
      const difference = { before: oldValues[i], after: newValues[i] };
      if (!hasEqualValues(difference)) yield difference;
    }
  }
}

/** Estimates the bytes of a pair's values. A live cluster does not report a size until the value is read. */
function estimateBeforeAndAfterValueBytes({ before, after }: Pair): number {
  const sizes = [before, after].flatMap((entry) => entry?.valueSize ?? []);
  const knownSizes = sizes.filter((size) => !Number.isNaN(size));
  return sizes.length * (knownSizes.length === 0 ? UNKNOWN_BYTES : Math.max(...knownSizes));
}

function mayHaveEqualValues({ before, after }: Pair): boolean {
  if (before === undefined || after === undefined) return false;
  return before.valueSize === after.valueSize || Number.isNaN(before.valueSize + after.valueSize);
}

function hasEqualValues({ before, after }: KeyDifference): boolean {
  return before !== undefined && after !== undefined && Buffer.compare(before.value, after.value) === 0;
}

async function loadValues(
  view: KeyView,
  entries: readonly (KeyEntry | undefined)[],
  signal: AbortSignal | undefined,
): Promise<readonly (KeyWithValue | undefined)[]> {
  const values: (KeyWithValue | undefined)[] = entries.map(() => undefined);
  await readSparseValues(view, entries, signal, (at, value) => {
    // Copy the value: it may be a view into a whole chunk, which would otherwise stay in memory.
    values[at] = { entry: entries[at]!, value: new Uint8Array(value) };
  });
  return values;
}

async function dropKeysWithEqualValueHashes(
  pairs: readonly Pair[],
  before: KeyView,
  after: KeyView,
  signal: AbortSignal | undefined,
): Promise<readonly Pair[]> {
  const hashValues = async (view: KeyView, side: keyof Pair): Promise<Buffer> => {
    const concatenatedHashes = Buffer.alloc(pairs.length * HASH_BYTES);
    const entries = pairs.map((pair) => (mayHaveEqualValues(pair) ? pair[side] : undefined));
    await readSparseValues(view, entries, signal, (at, value) => {
      concatenatedHashes.set(hash('sha256', value, 'buffer'), at * HASH_BYTES);
    });
    return concatenatedHashes;
  };
  const [oldHashes, newHashes] = await Promise.all([
    hashValues(before, 'before'),
    hashValues(after, 'after'),
  ]);
  return pairs.filter((pair, i) => {
    const [startOffset, endOffset] = [i * HASH_BYTES, (i + 1) * HASH_BYTES];
    return (
      !mayHaveEqualValues(pair) ||
      oldHashes.compare(newHashes, startOffset, endOffset, startOffset, endOffset) !== 0
    );
  });
}

/** Reads the values of a sparse list of entries. `at` is the index in that list. */
async function readSparseValues(
  view: KeyView,
  entries: readonly (KeyEntry | undefined)[],
  signal: AbortSignal | undefined,
  take: (at: number, value: Uint8Array) => void,
): Promise<void> {
  const presentIndexes = entries.flatMap((entry, at) => (entry === undefined ? [] : [at]));
  if (presentIndexes.length === 0) return;
  await view.readValues(
    presentIndexes.map((at) => entries[at]!),
    (i, value) => take(presentIndexes[i]!, value),
    signal,
  );
}

/** Lists the entries whose values a comparison may read, so that a caller can thaw their chunks first. */
export async function listEntriesForComparison(
  before: KeyView,
  after: KeyView,
  options: CompareOptions = {},
): Promise<{ readonly before: readonly KeyEntry[]; readonly after: readonly KeyEntry[] }> {
  const entriesBySide = { before: [] as KeyEntry[], after: [] as KeyEntry[] };
  for await (const beforeAndAfterEntries of iteratePossiblyChangedKeys(before, after, options)) {
    if (beforeAndAfterEntries.before !== undefined) entriesBySide.before.push(beforeAndAfterEntries.before);
    if (beforeAndAfterEntries.after !== undefined) entriesBySide.after.push(beforeAndAfterEntries.after);
  }
  return entriesBySide;
}
