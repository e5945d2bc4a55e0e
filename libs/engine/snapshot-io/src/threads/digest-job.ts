import { createHash, type Hash } from 'node:crypto';
import { type DigestJob, type EndDigestJob, type StreamDigest } from './thread-messages.ts';

/** The running hashes of this thread, by stream number. */
const streams = new Map<number, Hash>();

/** Adds the next bytes of a stream. */
export function updateStreamDigest({ stream: streamId, bytes }: DigestJob): void {
  let hash = streams.get(streamId);
  if (hash === undefined) streams.set(streamId, (hash = createHash('sha256')));
  hash.update(bytes);
}

export function finishStreamDigest({ stream: streamId }: EndDigestJob): StreamDigest {
  const hash = streams.get(streamId) ?? createHash('sha256');
  streams.delete(streamId);
  const trailer = new Uint8Array(hash.copy().digest());
  return { trailer, sha256: hash.update(trailer).digest('hex') };
}

/** Discards the hashes of streams that were never finished. */
export function discardUnfinishedDigests(): void {
  streams.clear();
}
