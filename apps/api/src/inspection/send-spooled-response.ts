import { once } from 'node:events';
import { PassThrough, type Writable } from 'node:stream';
import { streamThroughSpool } from '@etcd-kloset/restore';
import { type Slot } from '../http/concurrency-limits.ts';
import { streamBodyAndEnd } from '../http/stream-response.ts';
import { type ReadLimitsService } from '../snapshots/read-limits.service.ts';

/**
 * How much output is buffered ahead of the client. Spooling also starts only if this much disk space is free.
 */
const AHEAD_BYTES = 256 * 1024;

type Spool = Pick<ReadLimitsService, 'spool' | 'spoolFolder'>;

/**
 * Streams a response of unknown size. If other requests wait for the slot, the rest is generated at full
 * speed into the disk spool, so that a slow client does not block them.
 *
 * @param produceBody generates the body; its `write` rejects after the client has disconnected
 */
export async function sendSpooledResponse(
  limits: Spool,
  slot: Slot,
  response: Writable,
  produceBody: (write: (part: Uint8Array) => Promise<void>) => Promise<void>,
): Promise<void> {
  const output = new PassThrough({ highWaterMark: AHEAD_BYTES });
  // The reader gets the error through iteration. This listener covers the case that no reader is left.
  output.on('error', () => undefined);
  const producerPromise = produceBody(async (part) => {
    if (output.destroyed) throw new Error('The client has disconnected.');
    if (!output.write(part)) await once(output, 'drain');
  }).then(
    () => void output.end(),
    (error: unknown) => void output.destroy(error as Error),
  );
  try {
    await streamBodyAndEnd(response, spoolIncrementally(output, limits, slot));
  } finally {
    output.destroy(new Error('The client has disconnected.'));
    await producerPromise;
  }
}

/**
 * Like `streamThroughSpool`, but reserves disk space part by part. When the space runs out, the spool is sent to
 * the client and spooling starts again.
 */
async function* spoolIncrementally(
  parts: AsyncIterable<Uint8Array>,
  { spool, spoolFolder }: Spool,
  { releaseRequest, free: releaseSlot }: Slot,
): AsyncGenerator<Uint8Array> {
  const source = parts[Symbol.asyncIterator]();
  for (;;) {
    let releaseCallbacks: (() => void)[] | undefined;
    let overflowPart: Uint8Array | undefined;
    const takeReservedParts = async function* (): AsyncGenerator<Uint8Array> {
      for (let step = await source.next(); step.done !== true; step = await source.next()) {
        const releaseSpace = releaseCallbacks && spool.reserve(step.value.length);
        if (releaseCallbacks !== undefined && releaseSpace === undefined) {
          overflowPart = step.value;
          return;
        }
        if (releaseSpace !== undefined) releaseCallbacks?.push(releaseSpace);
        yield step.value;
      }
    };
    yield* streamThroughSpool(
      { size: AHEAD_BYTES, parts: takeReservedParts() },
      {
        folder: spoolFolder,
        releaseRequest,
        reserveDiskSpace: () => {
          const releaseInitialSpace = spool.reserve(AHEAD_BYTES);
          if (releaseInitialSpace === undefined) return undefined;
          releaseInitialSpace();
          const ownReleaseCallbacks = (releaseCallbacks = []) as (() => void)[];
          return () => ownReleaseCallbacks.forEach((giveBack) => giveBack());
        },
        onSpooled: () => {
          if (overflowPart === undefined) releaseSlot();
        },
      },
    );
    if (overflowPart === undefined) return;
    yield overflowPart;
  }
}
