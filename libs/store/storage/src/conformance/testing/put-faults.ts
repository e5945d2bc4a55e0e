import { appendFile, chmod, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { StorageError } from '../../storage-error.ts';
import { type Fault, claimed, joinParts, withAlteredListings, notFoundError } from './fault.ts';

export const putFaults: readonly Fault[] = [
  {
    does: 'overwrites',
    foundBy: 'never overwrites',
    injectFault: (storage, { root }) => ({
      ...storage,
      async put(name, parts, options) {
        const outcome = await storage.put(name, parts, options);
        if (outcome === 'exists') {
          await chmod(path.join(root, name), 0o644);
          await writeFile(path.join(root, name), joinParts(parts));
        }
        return outcome;
      },
    }),
  },
  {
    does: 'checks for existence and writes in two separate steps',
    foundBy: 'exactly one of many clients',
    injectFault: (storage, { root }) => ({
      ...storage,
      async put(name, parts, options) {
        if ((await storage.stat(name)) !== undefined) return 'exists';
        if ((await storage.put(name, parts, options)) === 'exists') {
          await chmod(path.join(root, name), 0o644);
          await writeFile(path.join(root, name), joinParts(parts));
        }
        return 'created';
      },
    }),
  },
  {
    does: 'returns "created" to every writer',
    foundBy: 'exactly one of twenty puts of one client',
    injectFault: (storage) => ({
      ...storage,
      async put(...args) {
        await storage.put(...args);
        return 'created';
      },
    }),
  },
  {
    does: 'writes in place',
    foundBy: 'a partly written object',
    injectFault: (storage, { root }) => ({
      ...storage,
      async put(name, parts, options) {
        const bytes = joinParts(parts);
        await storage.put(name, bytes.subarray(0, 10), options);
        await chmod(path.join(root, name), 0o644);
        await appendFile(path.join(root, name), bytes.subarray(10));
        return 'created';
      },
    }),
  },
  {
    does: 'leaves a part when it is aborted',
    foundBy: 'leaves the whole object or nothing when aborted',
    injectFault: (storage) => ({
      ...storage,
      async put(name, parts, options) {
        try {
          return await storage.put(name, parts, options);
        } catch (error) {
          await storage.put(name, joinParts(parts).subarray(0, 1000));
          throw error;
        }
      },
    }),
  },
  {
    does: 'ignores the abort signal',
    foundBy: 'does nothing when aborted beforehand',
    injectFault: (storage) => ({ ...storage, put: (name, parts) => storage.put(name, parts) }),
  },
  {
    does: 'writes the first part only',
    foundBy: 'joins parts in order',
    injectFault: (storage) => ({
      ...storage,
      put: (name, parts, options) =>
        storage.put(name, parts instanceof Uint8Array ? parts : parts.slice(0, 1024), options),
    }),
  },
  {
    does: 'writes the whole underlying buffer of a part',
    foundBy: 'joins parts in order',
    injectFault: (storage) => ({
      ...storage,
      put: (name, parts, options) =>
        storage.put(
          name,
          (parts instanceof Uint8Array ? [parts] : parts).map((part, at) =>
            at === 5 ? new Uint8Array(part.buffer) : part,
          ),
          options,
        ),
    }),
  },
  {
    does: 'zeroes the buffers of the caller',
    foundBy: 'does not modify the buffers',
    injectFault: (storage) => ({
      ...storage,
      async put(name, parts, options) {
        const outcome = await storage.put(name, parts, options);
        for (const part of parts instanceof Uint8Array ? [parts] : parts) part.fill(0);
        return outcome;
      },
    }),
  },
  {
    does: 'loses empty objects',
    foundBy: 'keeps empty objects',
    injectFault: (storage) => ({
      ...storage,
      put: async (name, parts, options) =>
        joinParts(parts).byteLength === 0 ? 'created' : storage.put(name, parts, options),
    }),
  },
  {
    does: 'flips a bit of a large object',
    foundBy: 'keeps a large object whole',
    injectFault: (storage) => ({
      ...storage,
      async get(...args) {
        const bytes = await storage.get(...args);
        if (bytes.byteLength > 20_000_000) bytes[20_000_000]! ^= 1;
        return bytes;
      },
    }),
  },
  {
    does: 'accepts a name with capital letters',
    foundBy: 'rejects invalid names',
    injectFault: (storage) => ({
      ...storage,
      put: (name, parts, options) => storage.put(name.toLowerCase(), parts, options),
    }),
  },
  {
    does: 'cuts names short',
    foundBy: 'maximum name lengths',
    injectFault: (storage) => ({
      ...storage,
      put: (name, parts, options) => storage.put(name.slice(0, 500), parts, options),
      get: (name, range, options) => storage.get(name.slice(0, 500), range, options),
    }),
  },
  {
    does: 'leaves objects writable',
    foundBy: 'without permission to write',
    injectFault: (storage, { root }) => ({
      ...storage,
      async put(name, parts, options) {
        const outcome = await storage.put(name, parts, options);
        await chmod(path.join(root, name), 0o644);
        return outcome;
      },
    }),
  },
  {
    does: 'claims less than was expected',
    foundBy: 'claims the capabilities',
    injectFault: (storage) => ({ ...storage, capabilities: { ...claimed, durableFolders: false } }),
  },
  {
    does: 'shows its password',
    foundBy: 'no password in it',
    injectFault: (storage) => ({ ...storage, url: 'sftp://alice:secret@host/path' }),
  },
  {
    does: 'does not see objects from other clients',
    foundBy: 'returns a new object immediately',
    injectFault: (storage) => {
      const namesPutByThisClient = new Set<string>();
      return {
        ...storage,
        async put(name, parts, options) {
          namesPutByThisClient.add(name);
          return storage.put(name, parts, options);
        },
        get: async (name, range, options) => {
          if (!namesPutByThisClient.has(name)) throw notFoundError();
          return storage.get(name, range, options);
        },
      };
    },
  },
  {
    does: 'lists what is half written',
    foundBy: 'a partly written object',
    injectFault: (storage, { root }) =>
      withAlteredListings(storage, async (infos, prefix) => {
        const firstObjectBytes = await readFile(path.join(root, 'watched/000')).catch(() => undefined);
        return firstObjectBytes === undefined
          ? infos
          : [...infos, { name: `${prefix}zz`, size: 5, modified: new Date() }];
      }),
  },
  {
    does: 'keeps working after close',
    foundBy: 'rejects later ones',
    injectFault: (storage) => ({ ...storage, close: () => Promise.resolve() }),
  },
  {
    does: 'closes before running operations have finished',
    foundBy: 'finishes running operations',
    injectFault: (storage) => ({
      ...storage,
      async put(...args) {
        await sleep(500);
        return storage.put(...args);
      },
      close: () => Promise.resolve(),
    }),
  },
  {
    does: 'fails under many concurrent requests',
    foundBy: 'handles many concurrent requests',
    injectFault: (storage) => {
      let runningRequestCount = 0;
      return {
        ...storage,
        async get(...args) {
          runningRequestCount += 1;
          try {
            if (runningRequestCount > 100) throw new StorageError('storage.busy', 'Too many open files.');
            return await storage.get(...args);
          } finally {
            runningRequestCount -= 1;
          }
        },
      };
    },
  },
];
