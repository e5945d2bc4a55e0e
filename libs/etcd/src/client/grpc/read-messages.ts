import { EtcdError } from '../etcd-error.ts';
import { PREFIX_BYTES } from './call.ts';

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
  const parts = responseStream[Symbol.asyncIterator]();
  const lengthPrefix = Buffer.alloc(PREFIX_BYTES);
  let message = lengthPrefix;
  let filledBytes = 0;
  for (;;) {
    const nextPart = await parts.next().catch(() => undefined);
    if (nextPart === undefined || nextPart.done === true) return;
    const part = nextPart.value;
    for (let offset = 0; offset < part.length;) {
      const copiedBytes = part.copy(message, filledBytes, offset);
      offset += copiedBytes;
      filledBytes += copiedBytes;
      if (filledBytes < message.length) break;
      if (message !== lengthPrefix) {
        yield message;
        message = lengthPrefix;
      } else {
        const length = parseLengthPrefix(lengthPrefix, maxBytes);
        if (offset + length > part.length) {
          message = Buffer.allocUnsafeSlow(length);
        } else {
          yield part.subarray(offset, offset + length);
          offset += length;
        }
      }
      filledBytes = 0;
    }
  }
}

function parseLengthPrefix(lengthPrefix: Buffer, maxBytes: number): number {
  const length = lengthPrefix.readUInt32BE(1);
  if (lengthPrefix[0] === 0 && length <= maxBytes) return length;
  const [code, detail] =
    lengthPrefix[0] === 0
      ? (['etcd.too-much', `a message of ${length} bytes`] as const)
      : (['etcd.bad-response', 'a compressed message'] as const);
  throw new EtcdError(code, `The gRPC stream cannot be read: it has ${detail}.`, {
    advice: 'Check that the endpoint is an etcd member and not another service.',
  });
}
