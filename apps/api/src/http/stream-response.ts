import { type Writable } from 'node:stream';
import { type Response } from 'express';
import { currentAccess } from '../request-access.ts';

/** A client that reads nothing for this long is disconnected. */
const IDLE_TIMEOUT_MS = 60_000;
/**
 * The size of the pieces in which a response is sent. It is small enough that a slow connection reads one piece within
 * the idle timeout.
 */
const PIECE_BYTES = 64 * 1024;

/** A signal that is aborted when the response closes, for example because the client disconnected. */
export function createCloseSignal(response: Writable): AbortSignal {
  if (response.destroyed) return AbortSignal.abort();
  const closeController = new AbortController();
  response.once('close', () => closeController.abort());
  return closeController.signal;
}

/** Sends a body as it is, without the filter that hides secret file names. The route's audit entries are recorded first. */
export async function sendBodyAndEnd(response: Response, type: string, body: string): Promise<void> {
  await currentAccess.getStore()?.record();
  response.status(200).type(type).end(body);
}

interface SendOptions {
  readonly timeoutMs?: number;
}

/**
 * Streams a response body and ends it. A client that reads nothing for a minute is disconnected, which frees
 * the resources of its request. The route's audit entries are recorded before each part, and before the end.
 */
export async function streamBodyAndEnd(
  response: Writable,
  parts: AsyncIterable<Uint8Array>,
  options: SendOptions = {},
): Promise<void> {
  for await (const part of parts) {
    await currentAccess.getStore()?.record();
    if (response.destroyed) return;
    await sendPart(response, part, options);
  }
  await currentAccess.getStore()?.record();
  response.end();
}

/** Resolves when the response can take the next part. */
async function sendPart(response: Writable, part: Uint8Array, options: SendOptions = {}): Promise<void> {
  for (let offset = 0; offset < part.byteLength; offset += PIECE_BYTES) {
    if (response.destroyed) return;
    if (!response.write(part.subarray(offset, offset + PIECE_BYTES))) await waitForDrain(response, options);
  }
}

/** Resolves when more can be written or the response has closed. */
export async function waitForDrain(
  response: Writable,
  { timeoutMs = IDLE_TIMEOUT_MS }: SendOptions = {},
): Promise<void> {
  if (response.destroyed) return;
  const timer = setTimeout(() => response.destroy(), timeoutMs);
  await new Promise<void>((resolve) => {
    const finishWaiting = (): void => {
      response.off('drain', finishWaiting).off('close', finishWaiting);
      resolve();
    };
    response.on('drain', finishWaiting).on('close', finishWaiting);
  });
  clearTimeout(timer);
}
