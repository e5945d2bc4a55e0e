import * as z from 'zod';
import { ApiError } from '../api-error.ts';

export interface PageRequest {
  readonly limit: number;
  readonly cursor?: string | undefined;
}

export interface Page<Item> {
  readonly items: Item[];
  readonly next?: string;
}

/**
 * A page of a sorted in-memory list. The cursor is the last key of the previous page, so concurrent changes
 * neither repeat nor skip items.
 *
 * @param sorted ascending by `keyOf`, or descending if `descending` is set
 */
export function paginate<Item>(
  sorted: readonly Item[],
  keyOf: (item: Item) => string,
  { limit, cursor }: PageRequest,
  { descending = false } = {},
): Page<Item> {
  const previousPageLastKey = decodeCursor(cursor, z.string().max(600));
  const isAfterCursor = (key: string): boolean =>
    previousPageLastKey === undefined || (descending ? key < previousPageLastKey : key > previousPageLastKey);
  const remainingItems = sorted.filter((item) => isAfterCursor(keyOf(item)));
  const items = remainingItems.slice(0, limit);
  const lastItem = items.at(-1);
  return remainingItems.length > items.length && lastItem !== undefined
    ? { items, next: encodeCursor(keyOf(lastItem)) }
    : { items };
}

/** Compares as the cursors do: by UTF-16 code units, not by language. */
export function compareByKey<Item>(keyOf: (item: Item) => string): (a: Item, b: Item) => number {
  return (a, b) => {
    const [keyA, keyB] = [keyOf(a), keyOf(b)];
    return keyA < keyB ? -1 : keyA > keyB ? 1 : 0;
  };
}

/** Encodes a list position as an opaque cursor. */
export function encodeCursor(position: unknown): string {
  return Buffer.from(JSON.stringify(position)).toString('base64url');
}

/** @throws ApiError `http.bad-parameter` if the cursor does not belong to this list */
export function decodeCursor<Schema extends z.ZodType>(
  cursor: string | undefined,
  schema: Schema,
): z.output<Schema> | undefined {
  if (cursor === undefined) return undefined;
  const parseResult = schema.safeParse(parseCursorJson(cursor));
  if (parseResult.success) return parseResult.data;
  throw new ApiError('http.bad-parameter', 'The cursor does not belong to this list.', {
    advice: 'Omit the cursor to start at the beginning, or pass the `next` value of the previous page.',
    issues: [{ at: 'query.cursor', message: 'does not belong to this list' }],
  });
}

function parseCursorJson(cursor: string): unknown {
  try {
    return JSON.parse(Buffer.from(cursor, 'base64url').toString('utf8'));
  } catch {
    return undefined;
  }
}
