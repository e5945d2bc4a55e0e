import { type Store } from './store.ts';

/** Returns a handle for one operation, such as a restore, that asks for the same headers and summaries several times. */
export function withReadMemo(store: Store): Store {
  return store.memo === undefined ? { ...store, memo: new Map() } : store;
}

/**
 * Calls `read` only once for each key if the handle has a memo. A failure is not remembered.
 *
 * @param key must determine the result
 */
export function readOnce<T>({ memo }: Pick<Store, 'memo'>, key: string, read: () => Promise<T>): Promise<T> {
  if (memo === undefined) return read();
  if (!memo.has(key)) {
    const reading = read();
    memo.set(key, reading);
    reading.catch(() => memo.delete(key));
  }
  return memo.get(key) as Promise<T>;
}
