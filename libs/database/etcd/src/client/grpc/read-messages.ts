import { EtcdError } from '../etcd-error.ts';
import { PREFIX_BYTES } from './call.ts';
import { collectGarbageBeforeAllocation } from './collect-garbage.ts';

/** A message of this size spans several chunks of the stream, so it has a buffer of its own. */
const LARGE_MESSAGE_BYTES = 1024 * 1024;

/**
 * Splits a gRPC response stream into messages. A message is copied only if it spans several chunks. The
 * generator ends with the stream, even on failure, so the caller must check the call's status.
 *
 * @throws EtcdError `etcd.too-much` for a message longer than `maxBytes`; `etcd.bad-response`
 */
export async function* readMessages(
  responseStream: AsyncIterable<Buffer>,
  maxBytes: number,
): AsyncGenerator<Buffer, void, undefined> {
  const streamIterator = responseStream[Symbol.asyncIterator]();
  const lengthPrefix = Buffer.alloc(PREFIX_BYTES);
  let bufferBeingFilled = lengthPrefix;
  let filledBytes = 0;
  for (;;) {
    const iteratorResult = await streamIterator.next().catch(() => undefined);
    if (iteratorResult === undefined || iteratorResult.done === true) return;
    const receivedBuffer = iteratorResult.value;
    for (let offset = 0; offset < receivedBuffer.length;) {
      const copiedBytes = receivedBuffer.copy(bufferBeingFilled, filledBytes, offset);
      offset += copiedBytes;
      filledBytes += copiedBytes;
      if (filledBytes < bufferBeingFilled.length) break;
      if (bufferBeingFilled !== lengthPrefix) {
        yield bufferBeingFilled;
        bufferBeingFilled = lengthPrefix;
      } else {
        const messageLength = parseLengthPrefix(lengthPrefix, maxBytes);
        if (offset + messageLength > receivedBuffer.length) {
          collectGarbageBeforeAllocation(messageLength);
          bufferBeingFilled = Buffer.allocUnsafeSlow(messageLength);
        } else {
          yield receivedBuffer.subarray(offset, offset + messageLength);
          offset += messageLength;
        }
      }
      filledBytes = 0;
    }
  }
}

/** Frees a large message at once, which the garbage collector would do much later. No view of it may be used afterwards. */
export function releaseMessage({ buffer, length }: Buffer): void {
  if (length >= LARGE_MESSAGE_BYTES && buffer instanceof ArrayBuffer && buffer.byteLength === length)
    buffer.transfer(0);
}

function parseLengthPrefix(lengthPrefix: Buffer, maxBytes: number): number {
  const messageLength = lengthPrefix.readUInt32BE(1);
  if (lengthPrefix[0] === 0 && messageLength <= maxBytes) return messageLength;
  const [code, detail] =
    lengthPrefix[0] === 0
      ? (['etcd.too-much', `a message of ${messageLength} bytes`] as const)
      : (['etcd.bad-response', 'a compressed message'] as const);
  throw new EtcdError(code, `The gRPC stream cannot be read: it has ${detail}.`, {
    advice: 'Check that the endpoint is an etcd member and not another service.',
  });
}
