/*
 * Chooses where the range of each page of a key listing ends.
 *
 * etcd counts all keys of the requested range, whatever the limit. If every range reached to the last key, a listing's cost
 * would grow with the square of the keys. Each range therefore ends a few pages ahead, as far as the previous page lets
 * us guess. A wrong guess costs only time: each range begins where the previous page ended, and the last has no end.
 */

/** As the start of a range, the first key. As its end, no end. */
const NO_BOUND = Uint8Array.of(0);

/** A range is meant to hold this many pages, so that the keys may become sparser before a page is cut short. */
const PAGES_PER_RANGE = 4;

export interface PageRange {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  /** How many ranges in a row have ended before their page was full. */
  readonly shortPages: number;
}

export const FIRST_PAGE_RANGE: PageRange = { key: NO_BOUND, rangeEnd: NO_BOUND, shortPages: 0 };

/** Returns the range that continues a full page, from the page's first and last key. */
export function continueAfterFullPage(first: Uint8Array, last: Uint8Array): PageRange {
  let index = 0;
  while (index < last.length - 1 && first[index] === last[index]) index++;
  const step = Math.max(0, last[index]! - (first[index] ?? 0)) * PAGES_PER_RANGE;
  return { key: Buffer.concat([last, NO_BOUND]), rangeEnd: advanceKey(last, index, step), shortPages: 0 };
}

/**
 * Returns the range that continues one without further keys. Its end has a shorter prefix in common with its start,
 * and that prefix shrinks twice as fast with each short page.
 * @returns undefined after the last range
 */
export function continueAfterShortPage({ rangeEnd, shortPages }: PageRange): PageRange | undefined {
  if (rangeEnd === NO_BOUND) return undefined;
  const index = rangeEnd.length - 1 - 2 ** shortPages;
  return { key: rangeEnd, rangeEnd: advanceKey(rangeEnd, index, 1), shortPages: shortPages + 1 };
}

/** Returns the first key after all those that equal `key` before `index`, and exceed it there by at most `step`. */
function advanceKey(key: Uint8Array, index: number, step: number): Uint8Array {
  if (index < 0) return NO_BOUND;
  const byte = key[index]! + step + 1;
  return byte > 0xff ? advanceKey(key, index - 1, 0) : Uint8Array.of(...key.subarray(0, index), byte);
}
