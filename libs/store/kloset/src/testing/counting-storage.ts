import { type ObjectInfo, type Storage, StorageError } from '@etcd-kloset/storage';
import { type TestClock } from './clocked-storage.ts';

/** S3 returns this many names for each request. */
const PAGE_SIZE = 1000;

export interface CountingStorage extends Storage {
  readonly objects: Map<string, ObjectInfo & { bytes: Buffer }>;
  /** One entry for each request that S3 would get, such as `get NAME`. */
  readonly requests: string[];
}

/** Returns a storage in memory that is fast enough for days of change log. */
export function createCountingStorage(clock: TestClock): CountingStorage {
  const objectsByName: CountingStorage['objects'] = new Map();
  const requestLog: string[] = [];
  const recordAndRunRequest = async <T>(description: string, handle: () => T): Promise<T> => {
    requestLog.push(description);
    await Promise.resolve();
    return handle();
  };
  const listNames = (prefix: string, after = ''): string[] =>
    [...objectsByName.keys()].filter((name) => name > after && name.startsWith(prefix)).sort();
  const getObjectInfo = (name: string): ObjectInfo | undefined => {
    const object = objectsByName.get(name);
    return object && { name, size: object.bytes.length, modified: object.modified };
  };
  return {
    objects: objectsByName,
    requests: requestLog,
    url: `memory://${crypto.randomUUID()}`,
    capabilities: { durableFolders: true, exclusivePut: true, readOnlyObjects: true },
    put: (name, parts) =>
      recordAndRunRequest(`put ${name}`, () => {
        if (objectsByName.has(name)) return 'exists';
        const bytes = Buffer.concat(parts instanceof Uint8Array ? [parts] : parts);
        objectsByName.set(name, { name, bytes, size: bytes.length, modified: clock.now });
        return 'created';
      }),
    get: (name, range) =>
      recordAndRunRequest(`get ${name}`, () => {
        const bytes = objectsByName.get(name)?.bytes;
        if (bytes === undefined) throw new StorageError('storage.not-found', `${name} does not exist.`);
        const { offset = 0, length = bytes.length } = range ?? {};
        if (offset + length > bytes.length)
          throw new StorageError('storage.bad-range', `${name} is shorter than expected.`);
        return Buffer.from(new Uint8Array(bytes.subarray(offset, offset + length)).buffer);
      }),
    stat: (name) => recordAndRunRequest(`stat ${name}`, () => getObjectInfo(name)),
    async *list(prefix, { after } = {}) {
      const names = await recordAndRunRequest(`list ${prefix}`, () => listNames(prefix, after));
      for (const [index, name] of names.entries()) {
        if (index > 0 && index % PAGE_SIZE === 0) requestLog.push(`list ${prefix}`);
        const info = getObjectInfo(name);
        if (info !== undefined) yield info;
      }
    },
    folders: (prefix) =>
      recordAndRunRequest(`list ${prefix}`, () => {
        const folders = new Set<string>();
        for (const name of objectsByName.keys()) {
          const folderNameEnd = name.startsWith(prefix) ? name.indexOf('/', prefix.length) : -1;
          if (folderNameEnd !== -1) folders.add(name.slice(prefix.length, folderNameEnd));
        }
        return [...folders].sort();
      }),
    delete: (name) => recordAndRunRequest(`delete ${name}`, () => void objectsByName.delete(name)),
    now: () => Promise.resolve(clock.now),
    close: () => Promise.resolve(),
  };
}
