import { listObjectInfos } from '../check.ts';
import { type Fault, notFoundError } from './fault.ts';

export const readFaults: readonly Fault[] = [
  {
    does: 'lists by any prefix',
    foundBy: 'rejects a prefix',
    injectFault: (storage) => ({
      ...storage,
      async *list(prefix, options) {
        for await (const info of storage.list('', options)) if (info.name.startsWith(prefix)) yield info;
      },
    }),
  },
  {
    does: 'gives fewer bytes when the range goes past the end',
    foundBy: 'refuses a range',
    injectFault: (storage) => ({
      ...storage,
      async get(name, range, options) {
        const wholeObject = await storage.get(name, undefined, options);
        return range === undefined
          ? wholeObject
          : wholeObject.subarray(range.offset, range.offset + range.length);
      },
    }),
  },
  {
    does: 'treats a length of zero as unlimited',
    foundBy: 'reads ranges at the start',
    injectFault: (storage) => ({
      ...storage,
      get: (name, range, options) => storage.get(name, range?.length === 0 ? undefined : range, options),
    }),
  },
  {
    does: 'treats the length as an end offset',
    foundBy: 'reads ranges at the start',
    injectFault: (storage) => ({
      ...storage,
      get: (name, range, options) =>
        storage.get(
          name,
          range && { offset: range.offset, length: Math.max(0, range.length - range.offset) },
          options,
        ),
    }),
  },
  {
    does: 'ignores maxBytes',
    foundBy: 'exceeds maxBytes',
    injectFault: (storage) => ({ ...storage, get: (name, range) => storage.get(name, range) }),
  },
  {
    does: 'returns an empty object for a missing one',
    foundBy: 'reports not-found',
    injectFault: (storage) => ({
      ...storage,
      get: async (...args) => storage.get(...args).catch(() => Buffer.alloc(0)),
    }),
  },
  {
    does: 'gives the same buffer to all',
    foundBy: 'a buffer of its own',
    injectFault: (storage) => {
      const sharedBufferByName = new Map<string, Buffer>();
      return {
        ...storage,
        async get(name) {
          const bytes = sharedBufferByName.get(name) ?? (await storage.get(name));
          sharedBufferByName.set(name, bytes);
          return bytes;
        },
      };
    },
  },
  {
    does: 'gives new objects the time of an old one',
    foundBy: 'reports the size of an object',
    injectFault: (storage) => ({
      ...storage,
      async stat(...args) {
        const info = await storage.stat(...args);
        return info && { ...info, modified: new Date(0) };
      },
    }),
  },
  {
    does: 'deletes nothing',
    foundBy: 'removes an object for every client',
    injectFault: (storage) => ({ ...storage, delete: () => Promise.resolve() }),
  },
  {
    does: 'also deletes names with the same prefix',
    foundBy: 'removes an object for every client',
    injectFault: (storage) => ({
      ...storage,
      async delete(name) {
        for (const info of await listObjectInfos(storage, '')) {
          if (info.name.startsWith(name)) await storage.delete(info.name);
        }
      },
    }),
  },
  {
    does: 'drops deletions under high concurrency',
    foundBy: 'deletes many at once',
    injectFault: (storage) => {
      let runningDeleteCount = 0;
      return {
        ...storage,
        async delete(name, options) {
          runningDeleteCount += 1;
          if (runningDeleteCount <= 100) await storage.delete(name, options);
          runningDeleteCount -= 1;
        },
      };
    },
  },
  {
    does: 'fails to delete what is not there',
    foundBy: 'deleting a missing object',
    injectFault: (storage) => ({
      ...storage,
      async delete(name, options) {
        if ((await storage.stat(name, options)) === undefined) throw notFoundError();
        await storage.delete(name, options);
      },
    }),
  },
  {
    does: 'never allows a deleted name to be reused',
    foundBy: 'allows a deleted name',
    injectFault: (storage) => {
      const deletedNames = new Set<string>();
      return {
        ...storage,
        put: async (name, parts, options) =>
          deletedNames.has(name) ? 'exists' : storage.put(name, parts, options),
        async delete(name, options) {
          deletedNames.add(name);
          await storage.delete(name, options);
        },
      };
    },
  },
];
