import { EtcdError } from '../etcd-error.ts';
import { PREFIX_BYTES } from './call.ts';

/**
 * Splits a gRPC response stream into messages. A message is copied only if it spans several chunks. The
 * generator ends with the stream, even on failure, so the caller must check the call's status.
 *
 * @throws EtcdError `etcd.too-much` for a message longer than `maxBytes`; `etcd.bad-response`
 */
export async function* readMessages(
  answer: AsyncIterable<Buffer>,
  maxBytes: number,
): AsyncGenerator<Buffer, void, undefined> {
  const parts = answer[Symbol.asyncIterator]();
  const prefix = Buffer.alloc(PREFIX_BYTES);
  let message = prefix;
  let filled = 0;
  for (;;) {
    const next = await parts.next().catch(() => undefined);
    if (next === undefined || next.done === true) return;
    const part = next.value;
    for (let at = 0; at < part.length;) {
      const copied = part.copy(message, filled, at);
      at += copied;
      filled += copied;
      if (filled < message.length) break;
      if (message !== prefix) {
        yield message;
        message = prefix;
      } else {
        const length = parseLengthPrefix(prefix, maxBytes);
        if (at + length > part.length) {
          message = Buffer.allocUnsafeSlow(length);
        } else {
          yield part.subarray(at, at + length);
          at += length;
        }
      }
      filled = 0;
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
