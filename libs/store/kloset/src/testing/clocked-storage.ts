import { type ObjectInfo, type Storage, wrapStorage } from '@etcd-kloset/storage';

/** A clock that stands still until a test sets it. */
export interface TestClock {
  now: Date;
}

/**
 * Wraps a storage with a test clock, which also sets the modification time of each object that is written.
 */
export function withTestClock(storage: Storage, clock: TestClock): Storage {
  const writeTimesByName = new Map<string, Date>();
  const withTestClockTime = (info: ObjectInfo): ObjectInfo => ({
    ...info,
    modified: writeTimesByName.get(info.name) ?? info.modified,
  });
  const wrappedStorage = wrapStorage(
    () => storage,
    (_, options, send) => send(storage, options),
    {
      async *list(prefix, options) {
        for await (const info of storage.list(prefix, options)) yield withTestClockTime(info);
      },
      close: () => storage.close(),
      async put(name, parts, options) {
        const outcome = await storage.put(name, parts, options);
        if (outcome === 'created') writeTimesByName.set(name, new Date(clock.now));
        return outcome;
      },
    },
  );
  return {
    ...wrappedStorage,
    url: storage.url,
    capabilities: storage.capabilities,
    now: () => Promise.resolve(new Date(clock.now)),
    async stat(name, options) {
      const info = await storage.stat(name, options);
      return info && withTestClockTime(info);
    },
  };
}
