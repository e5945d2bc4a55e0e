import { type FileHandle, open } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { type AttachmentFile } from '../attachments/validate-attachments.ts';
import { SnapshotOperationError } from '../errors.ts';
import { ArchiveFiles } from './archive-attachments.ts';
import { HEAD_BYTES } from './database-head.ts';
import {
  readFirstBytesAndClose,
  NotOneSnapshot,
  PackedError,
  type Packing,
  detectCompressionByMagic,
  type Parts,
  peekFirstBytes,
  readFileInParts,
  decompressParts,
} from './decompress.ts';
import { findDatabaseInZip } from './find-database-in-zip.ts';

const TAR_HEAD_BYTES = 512;
const TAR_MAGIC_AT = 257;

/**
 * An input file that may be compressed or archived, with the metadata that is known before it is unpacked.
 */
export interface PackedFile {
  readonly file: string;
  readonly packing: Packing;
  /** The name of the database inside the archive. */
  readonly entry?: string | undefined;
  /** The modification time that the archive or the gzip header records, if any. */
  readonly kept?: Date | undefined;
  /** Undefined for a pipe or standard input. */
  readonly modified: Date | undefined;
  /** The other files of an archive. They are complete once `parts` has been read to its end. */
  readonly others: ArchiveFiles;
  /** The unpacked size, if it is known in advance. */
  readonly size: number | undefined;
  /**
   * Yields the unpacked content, and can be called only once. Each part is valid until the next one is
   * requested.
   *
   * @throws SnapshotOperationError `import.cut-off`, `import.damaged`
   */
  parts(): AsyncGenerator<Uint8Array, void, undefined>;
  close(): Promise<void>;
}

/**
 * Opens a file and detects its compression or archive format from its content.
 *
 * @param options.input is read instead of the file, and `file` is then only its name in messages
 * @param options.attached the snapshot's other attachments, which count towards the size limit for an
 * archive's files
 * @throws SnapshotOperationError `import.bad-file`, `import.cut-off`, `import.damaged`
 */
export async function openPackedFile(
  file: string,
  {
    input,
    attached: existingAttachments = [],
  }: { readonly input?: Readable | undefined; readonly attached?: readonly AttachmentFile[] } = {},
): Promise<PackedFile> {
  const source = input === undefined ? await openFileOrPipeSource(file) : createSourceFromStream(input);
  try {
    const { regularFile, close } = source;
    const otherFiles = new ArchiveFiles(existingAttachments);
    const sharedFields = { file, modified: regularFile?.modified, others: otherFiles, close };
    const { head, parts: rawParts } = await peekFirstBytes(source.parts, HEAD_BYTES);
    if (head.length === 0) throw badFileError(`${file} is empty`);
    const compressionFormat = await detectCompressionFormat(head);
    if (compressionFormat === 'zip') {
      if (regularFile === undefined) throw zipFromPipeError(file);
      const { name, parts, ...entryMetadata } = await findDatabaseInZip(regularFile.handle, otherFiles);
      return {
        ...sharedFields,
        ...entryMetadata,
        packing: compressionFormat,
        entry: name,
        parts: () => withImportErrors(file, parts()),
      };
    }
    const decompressedStream = await peekFirstBytes(
      decompressParts(rawParts, compressionFormat),
      TAR_HEAD_BYTES,
    );
    if (decompressedStream.head.toString('latin1', TAR_MAGIC_AT, TAR_HEAD_BYTES).startsWith('ustar')) {
      const { findDatabaseInTar: findInTar } = await import('./find-database-in-tar.ts');
      const { name, parts, ...entryMetadata } = await findInTar(decompressedStream.parts, otherFiles);
      return {
        ...sharedFields,
        ...entryMetadata,
        packing: 'tar',
        entry: name,
        parts: () => withImportErrors(file, parts()),
      };
    }
    return {
      ...sharedFields,
      packing: compressionFormat,
      kept: compressionFormat === 'gzip' ? readGzipTime(head) : undefined,
      size: compressionFormat === 'none' ? regularFile?.size : undefined,
      parts: () => withImportErrors(file, decompressedStream.parts),
    };
  } catch (error) {
    await source.close();
    throw toImportError(file, error);
  }
}

interface Source {
  readonly parts: Parts;
  /** Absent for a pipe or standard input. */
  readonly regularFile?: { readonly handle: FileHandle; readonly size: number; readonly modified: Date };
  readonly close: () => Promise<void>;
}

async function openFileOrPipeSource(file: string): Promise<Source> {
  const handle = await open(file, 'r').catch((cause: unknown) => {
    throw badFileError(`${file} cannot be opened`, cause);
  });
  const source = { parts: readFileInParts(handle), close: () => handle.close() };
  try {
    const stat = await handle.stat();
    if (stat.isFIFO()) return source;
    if (!stat.isFile()) throw badFileError(`${file} is neither a file nor a pipe`);
    return { ...source, regularFile: { handle, size: stat.size, modified: stat.mtime } };
  } catch (error) {
    await handle.close();
    throw error;
  }
}

function createSourceFromStream(input: Readable): Source {
  return {
    parts: input[Symbol.asyncIterator]() as Parts,
    close: () => Promise.resolve(void input.destroy()),
  };
}

/** Some text files start like a zlib stream, so zlib is assumed only if decompression can begin. */
async function detectCompressionFormat(head: Buffer): Promise<Exclude<Packing, 'tar'>> {
  const compressionFormat = detectCompressionByMagic(head);
  if (compressionFormat !== 'zlib') return compressionFormat;
  try {
    await readFirstBytesAndClose(
      decompressParts(createSourceFromStream(Readable.from([head])).parts, compressionFormat),
      1,
    );
    return compressionFormat;
  } catch (error) {
    if (!(error instanceof PackedError)) throw error;
    return error.isCutOff ? compressionFormat : 'none';
  }
}

/** RFC 1952 stores the Unix time at offset 4, or 0 if there is none. */
function readGzipTime(head: Buffer): Date | undefined {
  const mtimeUnixSeconds = head.length < 8 ? 0 : head.readUInt32LE(4);
  return mtimeUnixSeconds === 0 ? undefined : new Date(mtimeUnixSeconds * 1000);
}

function zipFromPipeError(file: string): SnapshotOperationError {
  return new SnapshotOperationError(
    'import.bad-file',
    `${file} is a zip archive, which cannot be read from a pipe`,
    {
      advice: 'Save the archive as a file, and import that file.',
    },
  );
}

async function* withImportErrors(
  file: string,
  parts: AsyncGenerator<Uint8Array, void, undefined>,
): AsyncGenerator<Uint8Array, void, undefined> {
  try {
    yield* parts;
  } catch (error) {
    throw toImportError(file, error);
  }
}

function toImportError(file: string, error: unknown): unknown {
  if (error instanceof NotOneSnapshot) {
    return new SnapshotOperationError('import.bad-file', `${file} is an archive, and ${error.message}`, {
      advice: 'Extract the snapshot that you want, and import that file.',
    });
  }
  if (!(error instanceof PackedError)) return error;
  return error.isCutOff
    ? truncatedFileError(file, error.message, error)
    : corruptFileError(file, error.message, error);
}

export function badFileError(message: string, cause?: unknown): SnapshotOperationError {
  return new SnapshotOperationError('import.bad-file', message, {
    advice: 'Specify the path of a snapshot file.',
    cause,
  });
}

/** Signatures of formats that are mistaken for snapshots, in hex, and the command that unpacks each. */
const OTHER_FORMATS: readonly (readonly [signature: string, is: string, unpack: string])[] = [
  [toHex('age-encryption.org/'), 'encrypted with age', 'age --decrypt --identity KEY FILE'],
  [toHex('-----BEGIN AGE'), 'encrypted with age', 'age --decrypt --identity KEY FILE'],
  [toHex('-----BEGIN PGP MESSAGE'), 'encrypted with GnuPG', 'gpg --decrypt FILE'],
  [toHex('Salted__'), 'encrypted with OpenSSL', 'openssl enc -d -CIPHER -in FILE'],
  ['fd377a585a00', 'compressed with xz', 'xz -dc FILE'],
  [toHex('BZh'), 'compressed with bzip2', 'bzip2 -dc FILE'],
  ['04224d18', 'compressed with LZ4', 'lz4 -dc FILE'],
];

function toHex(text: string): string {
  return Buffer.from(text).toString('hex');
}

/** The error for content that is not an etcd database. It names the format when the first bytes show it. */
export function notADatabaseError(file: string, head: Uint8Array, reason: string): SnapshotOperationError {
  const headHex = Buffer.from(head.subarray(0, 32)).toString('hex');
  if (headHex.startsWith(toHex('SQLite format 3'))) {
    return new SnapshotOperationError(
      'import.bad-file',
      `${file} is an SQLite database, not an etcd snapshot`,
      {
        advice:
          'k3s uses SQLite unless it is started with --cluster-init. Only snapshots of etcd can be imported.',
      },
    );
  }
  const [, formatDescription, unpackCommand] =
    OTHER_FORMATS.find(([signature]) => headHex.startsWith(signature)) ?? [];
  if (formatDescription === undefined) return badFileError(`${file} is not an etcd database: ${reason}`);
  return new SnapshotOperationError(
    'import.bad-file',
    `${file} is ${formatDescription}, which import cannot read`,
    {
      advice: `Pipe it in: ${unpackCommand!} | etcd-kloset import - --time TIME`,
    },
  );
}

export function truncatedFileError(file: string, reason: string, cause?: unknown): SnapshotOperationError {
  return new SnapshotOperationError('import.cut-off', `${file} is truncated: ${reason}`, {
    advice:
      'If the file is still being written, wait until it is complete. Otherwise use another copy: a partial database cannot be restored.',
    cause,
  });
}

export function corruptFileError(file: string, reason: string, cause?: unknown): SnapshotOperationError {
  return new SnapshotOperationError('import.damaged', `${file} is corrupt: ${reason}`, {
    advice: 'Use another copy of the file. etcd could not start from this one.',
    cause,
  });
}
