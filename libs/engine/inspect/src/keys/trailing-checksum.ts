import { createHash } from 'node:crypto';
import { type FileHandle } from 'node:fs/promises';
import { TRAILER_BYTES } from '@etcd-kloset/snapshot-io';

/** A database is a multiple of this size, so the file size shows whether a checksum is appended. */
const ALIGNMENT = 512;

/** Checks the SHA-256 that `etcdctl snapshot save` appends to a database. */
export async function verifyTrailingChecksum(
  handle: FileHandle,
  size: number,
  signal: AbortSignal | undefined,
): Promise<'absent' | 'correct' | 'wrong'> {
  if (size % ALIGNMENT !== TRAILER_BYTES) return 'absent';
  const hash = createHash('sha256');
  const checksumOffset = size - TRAILER_BYTES;
  const contentStream = handle.createReadStream({
    start: 0,
    end: checksumOffset - 1,
    autoClose: false,
    signal,
  });
  for await (const part of contentStream) hash.update(part as Buffer);
  const storedChecksum = Buffer.alloc(TRAILER_BYTES);
  await handle.read(storedChecksum, 0, TRAILER_BYTES, checksumOffset);
  return hash.digest().equals(storedChecksum) ? 'correct' : 'wrong';
}
