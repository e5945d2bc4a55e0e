import { type Stats } from 'node:fs';
import { forEachConcurrently } from '@etcd-kloset/timing';
import { type Stats as SftpStats } from 'ssh2';
import { type DiskFile } from '../local/disk.ts';
import { type SftpConnection } from './sftp-connection.ts';
import {
  toSystemError,
  statusToSystemCode,
  isEndOfFile,
  isServerStatusError,
  isUnsupported,
  sendRawSftpRequest,
  toStats,
} from './requests.ts';
import { systemError } from '../local/system-error.ts';

/**
 * The size of a read request in bytes. Servers return at most 256 KiB, and some only 32 KiB, in which case ssh2
 * requests the rest.
 */
const READ_PIECE = 64 * 1024;

/**
 * The size of a write request in bytes. Every server accepts this size. ssh2 would split larger writes and send the
 * rest after later requests such as fsync.
 */
const WRITE_PIECE = 32 * 1024;

/** The number of pipelined requests per file. Without pipelining, each piece would cost a round trip. */
const MAX_PENDING_WRITES = 32;

/**
 * Wraps an open SFTP handle as a `DiskFile`. Its requests use the connection that opened it.
 *
 * @param knownStats the metadata of a file opened for reading; it stays valid because objects never change
 * @param diagnoseWriteFailure explains a failed write; absent for a file opened for reading
 */
export function createSftpFile(
  connection: SftpConnection,
  handle: Buffer,
  knownStats: Stats | undefined,
  diagnoseWriteFailure?: (error: unknown) => Promise<NodeJS.ErrnoException | undefined>,
): DiskFile {
  let nextWritePosition = 0;
  let isClosed = false;
  /** True if a failure to close cannot lose data, because the file is only read or is fully flushed. */
  let canIgnoreCloseFailure = knownStats !== undefined;
  let pendingChmod: Promise<unknown> | undefined;
  /** Resolves when all writes sent so far are acknowledged. */
  let sentWritesAckPromise: Promise<unknown> = Promise.resolve();

  /** Resolves when all pieces are sent. Await `acknowledgements` in the result for the server's confirmation. */
  async function sendPipelinedWrites(
    bytes: Buffer,
    writePiece: (offset: number, size: number) => Promise<unknown>,
  ): Promise<{ readonly acknowledgements: Promise<unknown> }> {
    const pendingWrites: Promise<unknown>[] = [];
    for (let offset = 0; offset < bytes.length; offset += WRITE_PIECE) {
      // Wait for the oldest pending piece, because responses arrive in the order of the requests.
      if (pendingWrites.length >= MAX_PENDING_WRITES)
        await pendingWrites[pendingWrites.length - MAX_PENDING_WRITES];
      const pieceWritePromise = writePiece(offset, Math.min(WRITE_PIECE, bytes.length - offset));
      pieceWritePromise.catch(() => undefined);
      pendingWrites.push(pieceWritePromise);
    }
    return { acknowledgements: Promise.all(pendingWrites) };
  }

  const diskFileAdapter = {
    /** Does not wait for the last acknowledgements. The following `sync` does. */
    async writev(parts: readonly Uint8Array[]) {
      const bytes =
        parts.length === 1
          ? Buffer.from(parts[0]!.buffer, parts[0]!.byteOffset, parts[0]!.byteLength)
          : Buffer.concat(parts);
      const writeStartPosition = nextWritePosition;
      try {
        await sentWritesAckPromise;
        const { acknowledgements: allPiecesAckPromise } = await sendPipelinedWrites(bytes, (offset, size) =>
          connection.request('write', (sftp, done) =>
            sftp.write(handle, bytes, offset, size, writeStartPosition + offset, done),
          ),
        );
        sentWritesAckPromise = allPiecesAckPromise;
      } catch (error) {
        throw await toWriteError(error);
      }
      sentWritesAckPromise.catch(() => undefined);
      nextWritePosition += bytes.length;
      return { bytesWritten: bytes.length, buffers: parts };
    },

    async read({
      buffer,
      offset = 0,
      length,
      position: filePosition,
    }: {
      buffer: Buffer;
      offset?: number;
      length: number;
      position: number;
    }) {
      let totalBytesRead = length;
      try {
        const pieceOffsets = Array.from(
          { length: Math.ceil(length / READ_PIECE) },
          (_, piece) => piece * READ_PIECE,
        );
        await forEachConcurrently(pieceOffsets, { atOnce: MAX_PENDING_WRITES }, async (pieceOffset) => {
          const pieceSize = Math.min(READ_PIECE, length - pieceOffset);
          for (let bytesDone = 0; bytesDone < pieceSize;) {
            const bytesRead = await readOnce(
              buffer,
              offset + pieceOffset + bytesDone,
              pieceSize - bytesDone,
              filePosition + pieceOffset + bytesDone,
            );
            if (bytesRead === 0) {
              totalBytesRead = Math.min(totalBytesRead, pieceOffset + bytesDone);
              return;
            }
            bytesDone += bytesRead;
          }
        });
      } catch (error) {
        throw toSystemError(error, 'read');
      }
      return { bytesRead: totalBytesRead, buffer };
    },

    /** Does not wait for the response. The following `sync` does, which saves a round trip. */
    chmod(mode: number) {
      pendingChmod = connection
        .request('fchmod', (sftp, done) => sftp.fchmod(handle, mode, done))
        .catch((error: unknown) => {
          // The read-only mode only guards against accidents, and some servers forbid changing modes.
          if (!isServerStatusError(error) && !isUnsupported(error)) throw toSystemError(error, 'fchmod');
        });
      pendingChmod.catch(() => undefined);
      return Promise.resolve();
    },

    /**
     * Sends fsync without waiting for the writes, because a server processes the requests for one file in
     * order (draft-ietf-secsh-filexfer-02, section 4.1).
     */
    async sync() {
      const flushPromise = connection.request('fsync', (sftp, done) => sftp.ext_openssh_fsync(handle, done));
      const [writeOutcome, flushOutcome, chmodOutcome] = await Promise.allSettled([
        sentWritesAckPromise,
        flushPromise,
        pendingChmod,
      ]);
      if (writeOutcome.status === 'rejected') throw await toWriteError(writeOutcome.reason);
      if (
        flushOutcome.status === 'rejected' &&
        !isIgnorableFsyncError(flushOutcome.reason, diagnoseWriteFailure === undefined)
      )
        throw toSystemError(flushOutcome.reason, 'fsync');
      if (chmodOutcome.status === 'rejected') throw chmodOutcome.reason;
      canIgnoreCloseFailure ||= flushOutcome.status === 'fulfilled';
    },

    async stat() {
      if (knownStats !== undefined) return knownStats;
      return toStats(
        await sendRawSftpRequest<SftpStats>(connection, 'fstat', (sftp, done) => sftp.fstat(handle, done)),
        NaN,
      );
    },

    async close() {
      if (isClosed) return;
      isClosed = true;
      const closePromise = sendRawSftpRequest(connection, 'close', (sftp, done) => sftp.close(handle, done));
      if (canIgnoreCloseFailure) closePromise.catch(() => undefined);
      else await closePromise;
    },
  };
  return diskFileAdapter as unknown as DiskFile;

  async function toWriteError(error: unknown): Promise<unknown> {
    return (
      (isServerStatusError(error) && (await diagnoseWriteFailure?.(error))) || toSystemError(error, 'write')
    );
  }

  async function readOnce(
    buffer: Buffer,
    bufferOffset: number,
    size: number,
    filePosition: number,
  ): Promise<number> {
    try {
      const bytesRead = await connection.request<number>('read', (sftp, done) =>
        sftp.read(handle, buffer, bufferOffset, size, filePosition, done),
      );
      // Fail if the server returned more bytes than requested, because they would have overwritten other parts of the buffer.
      if (bytesRead > size) throw systemError('EIO', 'read');
      return bytesRead;
    } catch (error) {
      if (isEndOfFile(error)) return 0;
      throw error;
    }
  }
}

/**
 * Whether an fsync failure can be ignored. The server may lack the extension (`durableFolders` is false for
 * SFTP anyway), and Windows cannot flush a file that is open for reading.
 */
function isIgnorableFsyncError(error: unknown, isReading: boolean): boolean {
  return isUnsupported(error) || (isReading && statusToSystemCode(error) === 'EACCES');
}
