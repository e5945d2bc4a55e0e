import { pipeline } from 'node:stream';
import { extract, type Header } from 'tar-stream';
import { type ArchiveFiles, summarizeEntryNames, MAX_ENTRIES } from './archive-attachments.ts';
import { inspectDatabaseHead, HEAD_BYTES } from './database-head.ts';
import {
  NotOneSnapshot,
  type Parts,
  peekFirstBytes,
  translateUnpackingErrors,
  toReadable,
} from './decompress.ts';
import { type ArchiveEntry } from './find-database-in-zip.ts';

/**
 * Reads a tar archive in one pass, so that it can come from a pipe. This function reads up to the first database.
 * The entry's `parts` read that database and then the rest of the archive. All other files go to `otherFiles`.
 *
 * @throws PackedError, NotOneSnapshot
 */
export async function findDatabaseInTar(archive: Parts, otherFiles: ArchiveFiles): Promise<ArchiveEntry> {
  const extractor = extract();
  // An error of either stream reaches whichever entry is being read.
  pipeline(toReadable(archive), extractor as never, () => undefined);
  const tarEntryIterator = translateUnpackingErrors(extractor);
  const seenEntryNames: string[] = [];

  async function attachFilesUntilNextDatabase(): Promise<{ header: Header; parts: Parts } | undefined> {
    for (
      let nextEntryResult = await tarEntryIterator.next();
      nextEntryResult.done !== true;
      nextEntryResult = await tarEntryIterator.next()
    ) {
      const { header } = nextEntryResult.value;
      const { head, parts } = await peekFirstBytes(
        translateUnpackingErrors(nextEntryResult.value as AsyncIterable<Buffer>),
        HEAD_BYTES,
      );
      if (header.type === 'directory') continue;
      if (seenEntryNames.push(header.name) > MAX_ENTRIES)
        throw new NotOneSnapshot(`there are more than ${MAX_ENTRIES} files in it`);
      if (inspectDatabaseHead(head).is !== 'something-else') return { header, parts };
      if (header.type === 'file') await otherFiles.attachOrSkipFile(header.name, header.size, parts);
      else otherFiles.recordSkippedFile(header.name, 'not a regular file');
      // Drain this entry, because the extractor yields the next one only after this one has been read to its end.
      while ((await parts.next()).done !== true);
    }
    return undefined;
  }

  const databaseEntry = await attachFilesUntilNextDatabase();
  if (databaseEntry === undefined)
    throw new NotOneSnapshot(`none of the files in it is a database: ${summarizeEntryNames(seenEntryNames)}`);
  const { name, mtime, size } = databaseEntry.header;
  return {
    name,
    kept: mtime,
    size,
    async *parts() {
      yield* databaseEntry.parts;
      const secondDatabase = await attachFilesUntilNextDatabase();
      if (secondDatabase !== undefined)
        throw new NotOneSnapshot(`there are several databases in it: ${name}, ${secondDatabase.header.name}`);
    },
  };
}
