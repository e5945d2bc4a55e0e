import { close, read, write } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { promisify } from 'node:util';
import { openAnonymousTempFile } from '@etcd-kloset/mvcc';
import { type SnapshotStream } from './stream-snapshot.ts';

const [closeFile, readFile, writeFile] = [promisify(close), promisify(read), promisify(write)];
const PIECE_BYTES = 256 * 1024;

export interface SpoolOptions {
  /** The folder for the spool file, created if necessary. Default: the system's temporary folder. */
  readonly folder?: string | undefined;
  /** Aborts when other requests are waiting for the resources that this stream holds. */
  readonly releaseRequest: AbortSignal;
  /**
   * Reserves disk space in the folder. @returns a function that releases it, or undefined if there is not
   * enough
   */
  readonly reserveDiskSpace: (bytes: number) => (() => void) | undefined;
  /** Called when the rest of the snapshot is in the spool file, so that the source can be released. */
  readonly onSpooled: () => void;
}

interface Spooled {
  /** Undefined if the spool file could not be opened. */
  readonly fd: number | undefined;
  readonly bytes: number;
  /**
   * `nothing` if the file has all remaining parts. Otherwise the part that did not fit; the source has the
   * rest.
   */
  readonly unspooledParts: 'nothing' | readonly Uint8Array[];
}

type Next = () => Promise<Uint8Array | undefined>;

/**
 * Streams a snapshot to a receiver that may be slow. Once other requests are waiting, the remaining parts are
 * written to a private file at full speed and served from there. If the disk cannot take them, direct
 * streaming continues.
 *
 * @throws the errors of `SnapshotStream.parts`
 */
export async function* streamThroughSpool(
  { size, parts }: Pick<SnapshotStream, 'size' | 'parts'>,
  { folder = tmpdir(), releaseRequest: othersWaitingSignal, reserveDiskSpace, onSpooled }: SpoolOptions,
): AsyncGenerator<Uint8Array> {
  const sourcePartIterator = parts[Symbol.asyncIterator]();
  let producedBytes = 0;
  const readNextPart: Next = async () => {
    const nextPartResult = await sourcePartIterator.next();
    if (nextPartResult.done === true) return undefined;
    producedBytes += nextPartResult.value.length;
    return nextPartResult.value;
  };
  let spoolPromise: Promise<Spooled> | undefined;
  let releaseSpace: (() => void) | undefined;
  const startSpooling = (): void => {
    if (spoolPromise !== undefined) return;
    releaseSpace = reserveDiskSpace(size - producedBytes);
    if (releaseSpace === undefined) return;
    spoolPromise = spoolToFile(folder, readNextPart, onSpooled);
    // A failure is thrown later, when the receiver asks for the next part.
    spoolPromise.catch(() => undefined);
  };
  othersWaitingSignal.addEventListener('abort', startSpooling);
  try {
    while (spoolPromise === undefined) {
      const part = await readNextPart();
      if (part === undefined) return;
      // Try again, because space may have become free. Do so before yielding, since a slow receiver blocks
      // there.
      if (othersWaitingSignal.aborted) startSpooling();
      yield part;
    }
    const { fd, bytes: spooledByteCount, unspooledParts } = await spoolPromise;
    if (fd !== undefined) yield* readSpoolFile(fd, spooledByteCount);
    if (unspooledParts === 'nothing') return;
    yield* unspooledParts;
    for (let part = await readNextPart(); part !== undefined; part = await readNextPart()) yield part;
  } finally {
    othersWaitingSignal.removeEventListener('abort', startSpooling);
    const fd = await spoolPromise?.then((spooled) => spooled.fd).catch(() => undefined);
    if (fd !== undefined) await closeFile(fd);
    releaseSpace?.();
  }
}

async function spoolToFile(folder: string, readNextPart: Next, onSpooled: () => void): Promise<Spooled> {
  let fd: number;
  try {
    await mkdir(folder, { recursive: true, mode: 0o700 });
    fd = openAnonymousTempFile(folder);
  } catch {
    return { fd: undefined, bytes: 0, unspooledParts: [] };
  }
  try {
    let spooledByteCount = 0;
    for (let part = await readNextPart(); part !== undefined; part = await readNextPart()) {
      if (!(await tryWrite(fd, part, spooledByteCount)))
        return { fd, bytes: spooledByteCount, unspooledParts: [part] };
      spooledByteCount += part.length;
    }
    onSpooled();
    return { fd, bytes: spooledByteCount, unspooledParts: 'nothing' };
  } catch (error) {
    await closeFile(fd);
    throw error;
  }
}

async function tryWrite(fd: number, part: Uint8Array, position: number): Promise<boolean> {
  try {
    for (let writtenBytes = 0; writtenBytes < part.length;) {
      writtenBytes += (
        await writeFile(fd, part, writtenBytes, part.length - writtenBytes, position + writtenBytes)
      ).bytesWritten;
    }
    return true;
  } catch {
    return false;
  }
}

async function* readSpoolFile(fd: number, bytes: number): AsyncGenerator<Uint8Array> {
  for (let offset = 0; offset < bytes;) {
    const piece = new Uint8Array(Math.min(PIECE_BYTES, bytes - offset));
    const { bytesRead } = await readFile(fd, piece, 0, piece.length, offset);
    if (bytesRead === 0) throw new Error('a private file is shorter than what was written to it');
    offset += bytesRead;
    yield piece.subarray(0, bytesRead);
  }
}
