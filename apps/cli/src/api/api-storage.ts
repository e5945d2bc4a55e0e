/* A read-only storage that has one cluster's objects, and gets them from a store session of the API. */
import { type IncomingMessage } from 'node:http';
import {
  type ByteRange,
  type ColdObjects,
  type ObjectHistory,
  type ObjectInfo,
  type ObjectLock,
  type ObjectVersions,
  type RequestOptions,
  type Storage,
  StorageError,
} from '@etcd-kloset/storage';
import { createLimiter } from '@etcd-kloset/timing';
import { type Schemas, type StoreSession } from './store-session.ts';

/** The API admits this many reads of one key at a time. */
const READS_AT_ONCE = 8;
const HISTORY_PAGE_SIZE = 1000;

type QueryResult = Schemas['ObjectQueryResult'];
type ReadOptions = Parameters<Storage['get']>[2];

export function createApiStorage(url: string, session: StoreSession): Storage {
  const readableClasses = new Set<string | undefined>([undefined]);
  const query = async (
    body: Schemas['ObjectQuery'],
    { signal }: RequestOptions = {},
  ): Promise<QueryResult> => {
    const result = await session.post<QueryResult>('queries', body, signal);
    for (const storageClass of result.readableClasses ?? []) readableClasses.add(storageClass);
    return result;
  };
  const limitReads = createLimiter(READS_AT_ONCE);
  const read = (
    body: { name: string; version?: string; range: ByteRange | undefined },
    { signal, maxBytes = Infinity }: ReadOptions = {},
  ): Promise<Buffer> =>
    limitReads(() =>
      session.post('reads', body, signal, (response) => readBytes(response, body.name, maxBytes)),
    );
  const refuseChange = (): Promise<never> =>
    Promise.reject(
      new StorageError('storage.read-only', 'An API key cannot change the store.', {
        advice: 'This needs --store, and a key of the store.',
      }),
    );

  const cold: ColdObjects | undefined = session.cold && {
    chunkClass: session.cold.chunkClass,
    staysThawed: session.cold.staysThawed,
    isAlwaysReadableClass: (storageClass) => readableClasses.has(storageClass),
    async getRetrievalState(name, options) {
      const { retrieval } = await query({ operation: 'retrieval', name, version: options?.version }, options);
      return (
        retrieval && { ...retrieval, storageClass: retrieval.storageClass, until: toDate(retrieval.until) }
      );
    },
    async thaw(name, parameters, { version, signal } = {}) {
      const body = { name, version, ...parameters };
      return (await session.post<Schemas['ObjectRetrieval']>('retrievals', body, signal)).outcome;
    },
  };
  const lock: ObjectLock | undefined = session.lock && {
    requestedTerms: session.lock.requestedTerms,
    requestTerms: () => undefined,
    verifyEnforcement: refuseChange,
    extend: refuseChange,
    async getLock(name, options) {
      const state = (await query({ operation: 'lock', name }, options)).lock;
      return state && { mode: state.mode, until: toDate(state.until) };
    },
  };
  const versions: ObjectVersions = {
    list: async (name, options) =>
      (await query({ operation: 'versions', name }, options)).versions!.map(parseModified),
    get: (name, version, options) => read({ name, version, range: options?.range }, options),
    removed: async (prefix, { after, failIfDenied, signal } = {}) =>
      (await query({ operation: 'removed', prefix, after, failIfDenied }, { signal })).objects!.map(
        parseModified,
      ),
    async history(prefix, { after, limit, filter = () => true, signal } = {}) {
      const found: ObjectHistory[] = [];
      const page = {
        operation: 'history',
        prefix,
        after,
        limit: Math.min(limit ?? Infinity, HISTORY_PAGE_SIZE),
      } as const;
      for (let last = after; ;) {
        const { histories } = await query({ ...page, after: last }, { signal });
        if (histories === undefined) return undefined;
        found.push(...histories.map(parseHistory).filter(filter));
        if (histories.length === 0 || (limit !== undefined && found.length > 0)) return found;
        last = histories.at(-1)!.name;
      }
    },
  };
  return {
    url,
    capabilities: { durableFolders: true, exclusivePut: true, readOnlyObjects: true },
    cold,
    lock,
    versions: session.hasVersions ? versions : undefined,
    get: (name, range, options) => read({ name, range }, options),
    stat: async (name, options) =>
      (await query({ operation: 'stat', name }, options)).objects!.map(parseModified)[0],
    async *list(prefix, { after, signal } = {}): AsyncGenerator<ObjectInfo> {
      for (let last = after; ;) {
        const { objects = [], hasMore } = await query({ operation: 'list', prefix, after: last }, { signal });
        yield* objects.map(parseModified);
        if (hasMore !== true) return;
        last = objects.at(-1)!.name;
      }
    },
    folders: async (prefix, options) => (await query({ operation: 'folders', prefix }, options)).folders!,
    now: async () => new Date((await query({ operation: 'now' })).now!),
    put: refuseChange,
    delete: refuseChange,
    close: () => Promise.resolve(),
  };
}

/** @throws StorageError `storage.too-large`; Node's error if the response ends early */
async function readBytes(response: IncomingMessage, name: string, maxBytes: number): Promise<Buffer> {
  const parts: Buffer[] = [];
  let size = 0;
  for await (const part of response as AsyncIterable<Buffer>) {
    size += part.length;
    if (size > maxBytes)
      throw new StorageError('storage.too-large', `${name} has more than the expected ${maxBytes} bytes.`);
    parts.push(part);
  }
  return Buffer.concat(parts, size);
}

function toDate(time: string | undefined): Date | undefined {
  return time === undefined ? undefined : new Date(time);
}

function parseModified<Item extends { readonly modified: string }>(
  item: Item,
): Omit<Item, 'modified'> & { readonly modified: Date } {
  return { ...item, modified: new Date(item.modified) };
}

function parseHistory({
  name,
  versions,
  deletions,
}: NonNullable<QueryResult['histories']>[number]): ObjectHistory {
  return { name, versions: versions.map(parseModified), deletions: deletions.map((time) => new Date(time)) };
}
