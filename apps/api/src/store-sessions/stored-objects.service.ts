import { setImmediate as yieldToOtherRequests } from 'node:timers/promises';
import { type ClusterObjects, deriveChunkSectionKeys, releaseBuffer } from '@etcd-kloset/kloset';
import { type ByteRange, isStorageError, StorageError } from '@etcd-kloset/storage';
import { Injectable } from '@nestjs/common';
import { type Response } from 'express';
import { type InputOf } from '../contract/route.ts';
import type * as routes from '../contract/routes/store-sessions.ts';
import { createSlotPool, type SlotPool, tooManyReadsError } from '../http/concurrency-limits.ts';
import { createCloseSignal, streamBodyAndEnd } from '../http/stream-response.ts';
import { queryObjects } from './query-objects.ts';
import { type StoreSession } from './store-sessions.service.ts';

/** A read holds at most this much in memory. An ordinary chunk fits, and thus costs one request to the store. */
const PIECE_BYTES = 9 * 1024 * 1024;
const MAX_READS = 16;
const MAX_QUERIES = 32;

type ObjectRead = InputOf<typeof routes.readStoredObject>['body'];

interface OpenedObject {
  readonly length: number;
  readonly pieces: AsyncIterable<Uint8Array>;
  /** The only piece, if one read has returned everything. */
  readonly whole: Buffer | undefined;
}

/** Answers the requests of a store session. One caller gets half of each pool. */
@Injectable()
export class StoredObjectsService {
  readonly #reads = createSlotPool(MAX_READS);
  /** Short requests have their own pool, so that they do not wait for slow downloads. */
  readonly #queries = createSlotPool(MAX_QUERIES);

  async send({ objects }: StoreSession, request: ObjectRead, response: Response): Promise<void> {
    const signal = createCloseSignal(response);
    await withSlot(this.#reads, signal, async () => {
      const { length, pieces, whole } = await openObject(objects, request, signal);
      // The sent chunks of a large restore would otherwise pile up until a garbage collection.
      if (whole?.buffer.byteLength === length) response.once('finish', () => releaseBuffer(whole));
      response.status(200).set({ 'Content-Type': 'application/octet-stream', 'Content-Length': length });
      await streamBodyAndEnd(response, pieces);
    });
  }

  query(
    { objects }: StoreSession,
    query: InputOf<typeof routes.queryStoredObjects>['body'],
    signal: AbortSignal,
  ): Promise<routes.ObjectQueryResult> {
    return withSlot(this.#queries, signal, () => queryObjects(objects, query, signal));
  }

  deriveKeys(
    { cluster: { ring, id } }: StoreSession,
    { chunks }: InputOf<typeof routes.deriveChunkKeys>['body'],
  ): Promise<routes.ChunkKeysView> {
    return withSlot(this.#queries, undefined, async () => {
      const sectionKeys: string[][] = [];
      for (const { epoch, encapsulatedKey } of chunks) {
        const keys = deriveChunkSectionKeys(ring, id, epoch, Buffer.from(encapsulatedKey, 'base64'));
        sectionKeys.push(keys.map((key) => Buffer.from(key).toString('base64')));
        await yieldToOtherRequests();
      }
      return { sectionKeys };
    });
  }

  retrieve(
    { objects: { cold } }: StoreSession,
    { name, version, ...parameters }: InputOf<typeof routes.retrieveStoredObject>['body'],
  ): Promise<routes.ObjectRetrievalView> {
    return withSlot(this.#queries, undefined, async () => ({
      outcome: (await cold?.thaw(name, parameters, { version })) ?? 'readable',
    }));
  }
}

async function withSlot<T>(
  pool: SlotPool,
  signal: AbortSignal | undefined,
  work: () => Promise<T>,
): Promise<T> {
  const { releaseSlot } = await pool.take(tooManyReadsError, signal);
  try {
    return await work();
  } finally {
    releaseSlot();
  }
}

/** @throws StorageError `storage.not-found`, `storage.bad-range`, `storage.frozen` */
async function openObject(
  objects: ClusterObjects,
  { name, version, range }: ObjectRead,
  signal: AbortSignal,
): Promise<OpenedObject> {
  const options = { signal, maxBytes: PIECE_BYTES };
  const notFoundError = (): StorageError =>
    new StorageError('storage.not-found', `The cluster has no object ${name}.`);
  const read = (part: ByteRange | undefined): Promise<Buffer> =>
    version === undefined
      ? objects.get(name, part, options)
      : (objects.versions?.get(name, version, { ...options, range: part }) ??
        Promise.reject(notFoundError()));
  const whole = await read(range).catch((error: unknown) => {
    if (!isStorageError(error) || error.code !== 'storage.too-large') throw error;
    return undefined;
  });
  const info = async (): Promise<{ readonly size: number } | undefined> =>
    version === undefined
      ? objects.stat(name, { signal })
      : (await objects.versions!.list(name, { signal })).find((each) => each.version === version);
  const size = whole === undefined ? (await info())?.size : Infinity;
  if (size === undefined) throw notFoundError();
  const { offset, length } = range ?? { offset: 0, length: whole?.length ?? size };
  if (offset + length > size)
    throw new StorageError(
      'storage.bad-range',
      `Cannot read ${length} bytes at offset ${offset} of ${name}.`,
    );
  async function* readPieces(): AsyncGenerator<Uint8Array> {
    for (let done = 0; done < length; done += PIECE_BYTES)
      yield whole ?? (await read({ offset: offset + done, length: Math.min(PIECE_BYTES, length - done) }));
  }
  return { length, pieces: readPieces(), whole };
}
