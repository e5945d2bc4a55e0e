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
  const prefix = Buffer.alloc(PREFIX_BYTES);
  let message = prefix;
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
      if (message !== prefix) {
        yield message;
        message = prefix;
      } else {
        const length = parseLengthPrefix(prefix, maxBytes);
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

function parseLengthPrefix(prefix: Buffer, maxBytes: number): number {
  const length = prefix.readUInt32BE(1);
  if (prefix[0] === 0 && length <= maxBytes) return length;
  const [code, detail] =
    prefix[0] === 0
      ? (['etcd.too-much', `a message of ${length} bytes`] as const)
      : (['etcd.bad-response', 'a compressed message'] as const);
  throw new EtcdError(code, `The gRPC stream cannot be read: it has ${detail}.`, {
    advice: 'Check that the endpoint is an etcd member and not another service.',
  });
}
