import { type Storage, wrapStorage } from '@etcd-kloset/storage';

/**
 * Wraps a storage so that `before` runs before each request. It can delay the request, or fail it by
 * throwing.
 */
export function interceptStorage(storage: Storage, before: (request: string) => Promise<void>): Storage {
  return wrapStorage(
    () => storage,
    async (request, options, send) => {
      await before(request);
      return send(storage, options);
    },
    {
      async *list(prefix, options) {
        await before('list');
        yield* storage.list(prefix, options);
      },
      close: () => storage.close(),
    },
  );
}
