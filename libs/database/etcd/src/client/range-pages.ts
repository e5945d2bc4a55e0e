/*
 * Reads a range of keys page by page.
 *
 * etcd counts all keys of the requested range, whatever the limit. If every request reached to the end of the range, a
 * listing's cost would grow with the square of the keys. Each request therefore ends a few pages ahead, as far as the
 * previous page lets us guess. A wrong guess costs only time, because each request begins where the previous page ended.
 */
import { type FoundKeys, type KeyPage } from './key-value-types.ts';

/** As the start of a range, the first key. As its end, no end. */
const NO_BOUND = Uint8Array.of(0);

/** A request is meant to span this many pages, so that the keys may become sparser before a page is cut short. */
const PAGES_PER_REQUEST = 4;

interface Range {
  readonly key: Uint8Array;
  /** The exclusive end. */
  readonly rangeEnd: Uint8Array;
}

interface GuessedRange extends Range {
  /** How many requests in a row have ended before their page was full. */
  readonly shortPages: number;
}

/**
 * Yields the pages of a range in key order, and requests each page while the caller works on the previous one. A page may be empty.
 *
 * @param range a missing bound means that the range is open on that side
 * @param readPage reads the first keys of a part of the range
 */
export async function* readRangeInPages<Page extends FoundKeys | KeyPage>(
  { key = NO_BOUND, rangeEnd = NO_BOUND }: { readonly [Bound in keyof Range]?: Uint8Array | undefined },
  readPage: (part: Range) => Promise<Page>,
): AsyncGenerator<Page, void, undefined> {
  const requestPage = (guess: GuessedRange) => {
    const reachesEnd =
      isOpenEnd(guess.rangeEnd) || (!isOpenEnd(rangeEnd) && Buffer.compare(guess.rangeEnd, rangeEnd) >= 0);
    const pagePromise = readPage({ key: guess.key, rangeEnd: reachesEnd ? rangeEnd : guess.rangeEnd });
    // Avoid an unhandled rejection, because the page is never awaited if the caller stops early.
    pagePromise.catch(() => undefined);
    return { guess, reachesEnd, pagePromise };
  };
  for (let request = requestPage({ key, rangeEnd, shortPages: 0 }); ;) {
    const page = await request.pagePromise;
    const isLastPage = !page.more && request.reachesEnd;
    if (!isLastPage)
      request = requestPage(page.more ? continueAfterFullPage(page) : continueAfterShortPage(request.guess));
    yield page;
    if (isLastPage) return;
  }
}

/** Returns a key of the page, without copying. */
export function getKeyAtIndex({ bytes, places: keyOffsets }: KeyPage, index: number): Uint8Array {
  return bytes.subarray(keyOffsets[index * 2], keyOffsets[index * 2 + 1]);
}

function isOpenEnd(rangeEnd: Uint8Array): boolean {
  return Buffer.compare(rangeEnd, NO_BOUND) === 0;
}

/** Extrapolates the distance between the page's first and last key. */
function continueAfterFullPage(page: FoundKeys | KeyPage): GuessedRange {
  const [first, last] =
    'keys' in page
      ? [page.keys[0]!.key, page.keys.at(-1)!.key]
      : [getKeyAtIndex(page, 0), getKeyAtIndex(page, page.count - 1)];
  let index = 0;
  while (index < last.length - 1 && first[index] === last[index]) index++;
  const step = Math.max(0, last[index]! - (first[index] ?? 0)) * PAGES_PER_REQUEST;
  return { key: Buffer.concat([last, NO_BOUND]), rangeEnd: advanceKey(last, index, step), shortPages: 0 };
}

/**
 * Continues a range without further keys. The new end has a shorter prefix in common with its start, and that prefix
 * shrinks twice as fast with each short page.
 */
function continueAfterShortPage({ rangeEnd, shortPages }: GuessedRange): GuessedRange {
  const index = rangeEnd.length - 1 - 2 ** shortPages;
  return { key: rangeEnd, rangeEnd: advanceKey(rangeEnd, index, 1), shortPages: shortPages + 1 };
}

/** Returns the first key after all those that equal `key` before `index`, and exceed it there by at most `step`. */
function advanceKey(key: Uint8Array, index: number, step: number): Uint8Array {
  if (index < 0) return NO_BOUND;
  const byte = key[index]! + step + 1;
  return byte > 0xff ? advanceKey(key, index - 1, 0) : Uint8Array.of(...key.subarray(0, index), byte);
}
