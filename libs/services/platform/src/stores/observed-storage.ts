import {
  type ListOptions,
  type ObjectInfo,
  type RequestOptions,
  type Storage,
  wrapStorage,
} from '@etcd-kloset/storage';

export type StoreOperation = 'put' | 'get' | 'stat' | 'list' | 'folders' | 'delete' | 'now' | 'thaw' | 'lock';

/** A finished request to a store. */
export interface StoreRequest {
  readonly store: string;
  readonly operation: StoreOperation;
  /** The duration. For a listing it excludes the time that the consumer took. */
  readonly ms: number;
  /** Why the request failed. */
  readonly error?: unknown;
  /** The size of a put that failed. */
  readonly bytes?: number | undefined;
}

type ReportRequest = (operation: StoreOperation, ms: number, error?: unknown, bytes?: number) => void;

/**
 * Wraps a storage to report each request. Aborted requests are not reported, because they say nothing about
 * the store.
 */
export function createObservedStorage(storage: Storage, report: ReportRequest): Storage {
  async function timeRequest<T>(
    operation: StoreOperation,
    options: RequestOptions,
    request: () => Promise<T>,
    bytes?: number,
  ): Promise<T> {
    const startedAt = performance.now();
    try {
      const result = await request();
      report(operation, performance.now() - startedAt);
      return result;
    } catch (error) {
      if (options.signal?.aborted !== true) report(operation, performance.now() - startedAt, error, bytes);
      throw error;
    }
  }

  async function* list(prefix: string, options?: ListOptions): AsyncGenerator<ObjectInfo> {
    const objectIterator = storage.list(prefix, options)[Symbol.asyncIterator]();
    let elapsedMs = 0;
    const listingStatus = { failed: false };
    const readNextObject = async (): Promise<IteratorResult<ObjectInfo>> => {
      const startedAt = performance.now();
      try {
        return await objectIterator.next();
      } catch (error) {
        listingStatus.failed = true;
        if (options?.signal?.aborted !== true)
          report('list', elapsedMs + performance.now() - startedAt, error);
        throw error;
      } finally {
        elapsedMs += performance.now() - startedAt;
      }
    };
    try {
      for (
        let iteratorResult = await readNextObject();
        iteratorResult.done !== true;
        iteratorResult = await readNextObject()
      )
        yield iteratorResult.value;
    } finally {
      // This also runs when the consumer stops early.
      if (!listingStatus.failed) {
        report('list', elapsedMs);
        await objectIterator.return?.();
      }
    }
  }

  return wrapStorage(
    () => storage,
    (operation, options, send) => timeRequest(operation, options, () => send(storage, options)),
    {
      list,
      close: () => storage.close(),
      put(name, parts, options = {}) {
        const bytes = [parts].flat().reduce((sum, part) => sum + part.byteLength, 0);
        return timeRequest('put', options, () => storage.put(name, parts, options), bytes);
      },
    },
  );
}
