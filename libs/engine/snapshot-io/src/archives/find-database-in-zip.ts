import { type FileHandle } from 'node:fs/promises';
import { crc32 } from 'node:zlib';
import { type Entry, type ZipFile } from 'yauzl';
import { type ArchiveFiles, summarizeEntryNames, MAX_ENTRIES } from './archive-attachments.ts';
import { inspectDatabaseHead, HEAD_BYTES } from './database-head.ts';
import {
  readFirstBytesAndClose,
  NotOneSnapshot,
  PackedError,
  translateUnpackingErrors,
} from './decompress.ts';

/** The database in an archive. */
export interface ArchiveEntry {
  readonly name: string;
  /** The modification time of the archive entry. */
  readonly kept: Date;
  readonly size: number;
  /** @throws PackedError */
  readonly parts: () => AsyncGenerator<Uint8Array, void, undefined>;
}

/**
 * Finds the single database in a zip archive by its content. k3s archives contain nothing else, and RKE adds
 * its cluster state. All other files go to `otherFiles`.
 *
 * @throws PackedError, NotOneSnapshot
 */
export async function findDatabaseInZip(handle: FileHandle, otherFiles: ArchiveFiles): Promise<ArchiveEntry> {
  // Load yauzl lazily, because no service needs it.
  const { default: yauzl } = await import('yauzl');
  const { zip, entries } = await translateZipErrors(async () => {
    // Skip yauzl's validation of names. `ArchiveFiles` checks a name before it is used as a path.
    const zipFile = await yauzl.fromFdPromise(handle.fd, { autoClose: false, decodeStrings: false });
    return { zip: zipFile, entries: await listZipEntries(zipFile) };
  });
  const databaseEntries: Entry[] = [];
  for (const entry of entries) {
    if (
      inspectDatabaseHead(await readFirstBytesAndClose(readZipEntry(zip, entry), HEAD_BYTES)).is !==
      'something-else'
    )
      databaseEntries.push(entry);
  }
  const [databaseEntry, ...extraDatabaseEntries] = databaseEntries;
  if (databaseEntry === undefined || extraDatabaseEntries.length > 0) {
    const names = (databaseEntry === undefined ? entries : databaseEntries).map(getEntryName);
    throw new NotOneSnapshot(
      databaseEntry === undefined
        ? `none of the files in it is a database: ${summarizeEntryNames(names)}`
        : `there are ${databaseEntries.length} databases in it: ${summarizeEntryNames(names)}`,
    );
  }
  for (const otherEntry of entries)
    if (otherEntry !== databaseEntry)
      await otherFiles.attachOrSkipFile(
        getEntryName(otherEntry),
        otherEntry.uncompressedSize,
        readZipEntry(zip, otherEntry),
      );
  return {
    name: getEntryName(databaseEntry),
    // A zip time without a zone is in the creator's local time, which is normally UTC on a server.
    kept: databaseEntry.getLastModDate({ timezone: 'UTC' }),
    size: databaseEntry.uncompressedSize,
    parts: () => readZipEntry(zip, databaseEntry),
  };
}

async function listZipEntries(zip: ZipFile): Promise<Entry[]> {
  const entries: Entry[] = [];
  for await (const entry of zip.eachEntry()) {
    if (getEntryName(entry).endsWith('/')) continue;
    if (entries.length === MAX_ENTRIES)
      throw new NotOneSnapshot(`there are more than ${MAX_ENTRIES} files in it`);
    entries.push(entry);
  }
  return entries;
}

async function* readZipEntry(zip: ZipFile, entry: Entry): AsyncGenerator<Uint8Array, void, undefined> {
  const stream = await translateZipErrors(async () => {
    if (!entry.canDecodeFileData())
      throw new Error(`${getEntryName(entry)} is encrypted or uses an unsupported compression method`);
    return zip.openReadStreamPromise(entry);
  });
  let actualCrc = 0;
  for await (const part of translateUnpackingErrors(stream as AsyncIterable<Buffer>)) {
    actualCrc = crc32(part, actualCrc);
    yield part;
  }
  if (actualCrc !== entry.crc32) {
    throw new PackedError(
      `its compressed or archived data is invalid (${getEntryName(entry)} fails its CRC-32 check)`,
      {
        isCutOff: false,
      },
    );
  }
}

/**
 * Translates yauzl's errors. The central directory is at the end of a zip file, so a file without it is
 * truncated.
 */
async function translateZipErrors<T>(work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (cause) {
    if (cause instanceof NotOneSnapshot || (cause as NodeJS.ErrnoException).syscall !== undefined)
      throw cause;
    const { message } = cause as Error;
    const isCutOff = message.startsWith('End of central directory record signature not found');
    throw new PackedError(isCutOff ? 'the directory at the end of the archive is missing' : message, {
      isCutOff,
      cause,
    });
  }
}

function getEntryName({ fileNameRaw }: Entry): string {
  return fileNameRaw.toString('utf8');
}
