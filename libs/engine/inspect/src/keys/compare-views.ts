import { hash } from 'node:crypto';
import { type KeyEntry, type KeyRange, type KeyView, type ValueMatcher } from './key-view.ts';
import { isSameRow } from './row-entry.ts';
import { type SpoolSpace, spoolValues, type ValueSource } from './spool-values.ts';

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
  /** How many candidate keys are compared in one batch. */
  readonly keysAtOnce?: number;
  /** How many bytes of values may be in memory at a time. */
  readonly bytesAtOnce?: number;
  /**
   * Holds the differing values of a snapshot if they exceed `bytesAtOnce`. Without enough space, the
   * snapshot's chunks are read again for each part.
   */
  readonly spoolSpace?: SpoolSpace | undefined;
}

interface Pair {
  readonly before: KeyEntry | undefined;
  readonly after: KeyEntry | undefined;
}

const KEYS_AT_ONCE = 128 * 1024;
const BYTES_AT_ONCE = 64 * 1024 * 1024;
const UNKNOWN_BYTES = 32 * 1024;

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
  const dropEqualPairs = createEqualPairFilter(before, after, options.signal);
  let pendingEntryPairs: Pair[] = [];
  for await (const beforeAndAfterEntries of iteratePossiblyChangedKeys(before, after, options)) {
    pendingEntryPairs.push(beforeAndAfterEntries);
    if (pendingEntryPairs.length < maxKeysPerBatch) continue;
    yield* compareBatch(pendingEntryPairs, before, after, dropEqualPairs, options);
    pendingEntryPairs = [];
  }
  yield* compareBatch(pendingEntryPairs, before, after, dropEqualPairs, options);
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
  dropEqualPairs: PairFilter,
  { signal, spoolSpace, bytesAtOnce = BYTES_AT_ONCE }: CompareOptions,
): AsyncGenerator<KeyDifference> {
  let parts = splitByValueBytes(pairs, bytesAtOnce);
  // If the values exceed the memory limit, first drop the equal pairs by comparing hashes. Most are equal.
  if (parts.length > 1) parts = splitByValueBytes(await dropEqualPairs(pairs), bytesAtOnce);
  const sources: Record<keyof Pair, ValueSource> = { before, after };
  const spools: { close(): void }[] = [];
  try {
    for (const [side, view] of [
      ['before', before],
      ['after', after],
    ] as const) {
      // Only a snapshot has a matcher, and its chunks are not in key order.
      if (parts.length < 2 || spoolSpace === undefined || view.createValueMatcher === undefined) continue;
      const entries = parts.flat().flatMap((pair) => pair[side] ?? []);
      const spool = await spoolValues(view, entries, spoolSpace, signal);
      if (spool !== undefined) spools.push((sources[side] = spool));
    }
    for (const part of parts) {
      const loadSide = (side: keyof Pair) =>
        loadValues(
          sources[side],
          part.map((pair) => pair[side]),
          signal,
        );
      const [oldValues, newValues] = await Promise.all([loadSide('before'), loadSide('after')]);
      for (let i = 0; i < part.length; i++) {
        const difference = { before: oldValues[i], after: newValues[i] };
        if (!hasEqualValues(difference)) yield difference;
      }
    }
  } finally {
    for (const spool of spools) spool.close();
  }
}

/** Splits pairs into parts whose values fit into `maxBytes`. A larger pair is a part of its own. */
function splitByValueBytes(pairs: readonly Pair[], maxBytes: number): Pair[][] {
  const parts: Pair[][] = [];
  let partBytes = Infinity;
  for (const pair of pairs) {
    const bytes = estimateBeforeAndAfterValueBytes(pair);
    if ((partBytes += bytes) > maxBytes) {
      parts.push([]);
      partBytes = bytes;
    }
    parts.at(-1)!.push(pair);
  }
  return parts;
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
  view: ValueSource,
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

type PairFilter = (pairs: readonly Pair[]) => Promise<readonly Pair[]>;

/** Returns a filter that reads the values of one view, and drops the pairs whose value the other view recognises. */
function createEqualPairFilter(before: KeyView, after: KeyView, signal: AbortSignal | undefined): PairFilter {
  const views = { before, after };
  const [matchingSide, readSide] =
    before.createValueMatcher === undefined ? (['after', 'before'] as const) : (['before', 'after'] as const);
  let matcher: ValueMatcher | undefined;
  return async (pairs) => {
    matcher ??= views[matchingSide].createValueMatcher?.() ?? createHashingMatcher(views[matchingSide]);
    const candidates = pairs.map((pair) => (mayHaveEqualValues(pair) ? pair : undefined));
    await matcher.prepare(
      candidates.flatMap((pair) => pair?.[matchingSide] ?? []),
      signal,
    );
    const isEqual = new Uint8Array(pairs.length);
    const entriesToRead = candidates.map((pair) => pair?.[readSide]);
    await readSparseValues(views[readSide], entriesToRead, signal, (at, value) => {
      if (matcher!.matches(pairs[at]![matchingSide]!, value)) isEqual[at] = 1;
    });
    return pairs.filter((_, at) => isEqual[at] === 0);
  };
}

/** Recognises the values of any view, by reading and hashing them. */
function createHashingMatcher(view: KeyView): ValueMatcher {
  const hashesByEntry = new Map<KeyEntry, string>();
  const hashValue = (value: Uint8Array): string => hash('sha256', value, 'binary');
  return {
    prepare(entries, signal) {
      hashesByEntry.clear();
      return readSparseValues(view, entries, signal, (at, value) =>
        hashesByEntry.set(entries[at]!, hashValue(value)),
      );
    },
    matches: (entry, value) => hashesByEntry.get(entry) === hashValue(value),
  };
}

/** Reads the values of a sparse list of entries. `at` is the index in that list. */
async function readSparseValues(
  view: ValueSource,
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
