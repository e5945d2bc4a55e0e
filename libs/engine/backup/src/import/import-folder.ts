import { open, readdir, realpath, stat } from 'node:fs/promises';
import path from 'node:path';
import { clusterByName, listSnapshots, type SnapshotSummary } from '@etcd-kloset/kloset';
import {
  badFileError,
  readFirstBytesAndClose,
  inspectDatabaseHead,
  HEAD_BYTES,
  notADatabaseError,
  openPackedFile,
  type PackedFile,
  SnapshotOperationError,
  TRAILER_BYTES,
} from '@etcd-kloset/snapshot-io';
import {
  determineNameTimeZone,
  determineSnapshotTime,
  type SnapshotTime,
  type TimeClues,
} from './snapshot-time.ts';
import { type ImportFlaws, type ImportOptions, importSnapshot } from './import-file.ts';

/** The result for one file of a folder. */
export type FileOutcome =
  | {
      readonly file: string;
      readonly state: 'imported';
      readonly summary: SnapshotSummary;
      readonly madeAt: SnapshotTime;
      readonly flaws: ImportFlaws;
    }
  /** The store already has a snapshot with the same content. */
  | {
      readonly file: string;
      readonly state: 'present';
      readonly snapshot: string;
      readonly flaws?: ImportFlaws | undefined;
    }
  /** `passed-over`: the file is not a snapshot. `failed`: it may be one, but could not be stored. */
  | { readonly file: string; readonly state: 'passed-over' | 'failed'; readonly error: unknown };

export interface ImportFolderOptions extends Omit<ImportOptions, 'file' | 'time'> {
  readonly folder: string;
  /** Called for each file as soon as its result is known. */
  readonly onOutcome?: ((outcome: FileOutcome) => void) | undefined;
  /** Called before a file is read. */
  readonly onFile?: ((file: string, place: { readonly at: number; readonly of: number }) => void) | undefined;
}

/**
 * Imports all snapshot files below a folder, oldest first, so that each has the previous one as its parent
 * and only its new rows are stored. A failing file does not stop the others. It is safe to run again, because
 * files that are already in the store are skipped.
 * @throws SnapshotOperationError `import.bad-file` if the folder has no files, and `import.no-time` if the time zone of
 * their names is unknown; KlosetStoreError and StorageError, which would affect every file; the signal's reason
 */
export async function importFolder(options: ImportFolderOptions): Promise<FileOutcome[]> {
  const { folder, store, ring, signal, now = () => new Date(), onOutcome, onFile: onFileStarted } = options;
  const outcomes: FileOutcome[] = [];
  const recordOutcome = (outcome: FileOutcome): void => {
    outcomes.push(outcome);
    onOutcome?.(outcome);
  };
  const { files, unreadableFolders } = await listFiles(folder).catch((cause: unknown) => {
    throw new SnapshotOperationError('import.bad-file', `the folder ${folder} cannot be read`, { cause });
  });
  for (const { folder: subfolder, cause } of unreadableFolders) {
    recordOutcome({
      file: subfolder,
      state: 'failed',
      error: badFileError(`the folder ${subfolder} cannot be read`, cause),
    });
  }
  if (files.length === 0 && unreadableFolders.length === 0) {
    throw new SnapshotOperationError('import.bad-file', `there is no file in the folder ${folder}`, {
      advice: 'Pass the folder that contains your snapshot files.',
    });
  }
  const foundFiles: FoundFile[] = [];
  for (const file of files) {
    signal?.throwIfAborted();
    try {
      foundFiles.push(await readTimeCluesAndChecksum(file, now()));
    } catch (error) {
      recordOutcome(classifyFailure(file, error));
    }
  }
  const zone = determineNameTimeZone(
    foundFiles.map(({ timeClues }) => timeClues),
    options,
    now(),
  );
  const snapshotFiles = foundFiles.flatMap(({ file, digest, timeClues }) => {
    try {
      return [{ file, digest, snapshotTime: determineSnapshotTime(timeClues, zone) }];
    } catch (error) {
      recordOutcome(classifyFailure(file, error));
      return [];
    }
  });
  snapshotFiles.sort((a, b) => +a.snapshotTime.time - +b.snapshotTime.time);

  const { snapshots } = await listSnapshots([clusterByName(store, ring, options.cluster)]);
  const storedSummaries = snapshots.map(({ summary }) => summary);
  // An archive counts as imported only if the snapshot also has its other files as attachments, because the user may
  // delete the archive next.
  const findAlreadyImported = (sha256: string, names: readonly string[]): string | undefined =>
    storedSummaries.findLast(
      ({ stream: streamSizeAndHash, attachments }) =>
        streamSizeAndHash.sha256 === sha256 &&
        names.every((name) => attachments.some((each) => each.name === name)),
    )?.id;
  for (const [index, { file, digest, snapshotTime }] of snapshotFiles.entries()) {
    signal?.throwIfAborted();
    onFileStarted?.(file, { at: index + 1, of: snapshotFiles.length });
    try {
      const existingSnapshotId = digest === undefined ? undefined : findAlreadyImported(digest, []);
      const result =
        existingSnapshotId === undefined
          ? await importSnapshot({ ...options, file, time: snapshotTime.time }, findAlreadyImported)
          : { present: existingSnapshotId, flaws: undefined };
      if ('present' in result) {
        recordOutcome({ file, state: 'present', snapshot: result.present, flaws: result.flaws });
        continue;
      }
      const { summary, flaws } = result;
      storedSummaries.push(summary);
      recordOutcome({ file, state: 'imported', summary, madeAt: snapshotTime, flaws });
    } catch (error) {
      signal?.throwIfAborted();
      recordOutcome(classifyFailure(file, error));
    }
  }
  return outcomes;
}

/** These suffixes mark unfinished downloads, so a truncated file with one is skipped instead of failing. */
const PARTIAL_DOWNLOAD = /\.(part|partial|tmp|crdownload|filepart)$/i;

/** @throws the error if it is not specific to this file */
function classifyFailure(file: string, error: unknown): FileOutcome {
  const isFileSpecificError =
    error instanceof SnapshotOperationError || (error as NodeJS.ErrnoException).syscall !== undefined;
  if (!isFileSpecificError) throw error;
  const { code, cause } = error as { readonly code?: string; readonly cause?: unknown };
  // An unreadable file might be a snapshot, so it counts as failed.
  const wasReadable = (cause as NodeJS.ErrnoException | undefined)?.syscall === undefined;
  const isNotSnapshot =
    (code === 'import.bad-file' && wasReadable) || (code === 'import.cut-off' && PARTIAL_DOWNLOAD.test(file));
  return { file, state: isNotSnapshot ? 'passed-over' : 'failed', error };
}

/** The recursive listing of a folder. */
interface FolderListing {
  /** Each file appears once, under its real path if the folder also has symlinks to it. */
  readonly files: readonly string[];
  /** Unreadable folders, which may contain snapshots. */
  readonly unreadableFolders: readonly { readonly folder: string; readonly cause: unknown }[];
}

/** @throws NodeJS.ErrnoException when the folder itself cannot be read */
async function listFiles(folder: string): Promise<FolderListing> {
  const unreadableFolders: { folder: string; cause: unknown }[] = [];
  const entries = await readdir(folder, { withFileTypes: true });
  for (let index = 0; index < entries.length; index++) {
    const { name, parentPath } = entries[index]!;
    // Skip `lost+found`, which is at the root of a file system and readable only by root.
    if (!entries[index]!.isDirectory() || name === 'lost+found') continue;
    const childPath = path.join(parentPath, name);
    try {
      for (const entry of await readdir(childPath, { withFileTypes: true })) entries.push(entry);
    } catch (cause) {
      unreadableFolders.push({ folder: childPath, cause });
    }
  }
  const filesByRealPath = new Map<string, string>();
  const links = entries.filter((entry) => entry.isSymbolicLink());
  for (const entry of [...entries.filter((each) => each.isFile()), ...links]) {
    const file = path.join(entry.parentPath, entry.name);
    const realPath = await realpath(file).catch(() => undefined);
    // A broken link stays in the list, so that it is reported as unreadable.
    if (realPath === undefined) filesByRealPath.set(file, file);
    else if (!filesByRealPath.has(realPath) && (await stat(realPath)).isFile())
      filesByRealPath.set(realPath, file);
  }
  return { files: [...filesByRealPath.values()].sort(), unreadableFolders };
}

/** A file that begins like a database. */
interface FoundFile {
  readonly file: string;
  readonly timeClues: TimeClues;
  /** The trailing SHA-256 checksum in hex, if the file is not compressed or archived. */
  readonly digest: string | undefined;
}

/**
 * Reads only the beginning and the end of a file.
 * @throws SnapshotOperationError if it is not a database
 */
async function readTimeCluesAndChecksum(file: string, now: Date): Promise<FoundFile> {
  const packedFile = await openPackedFile(file);
  try {
    const head = await readFirstBytesAndClose(packedFile.parts(), HEAD_BYTES);
    const databaseHeaderCheck = inspectDatabaseHead(head);
    if (databaseHeaderCheck.is === 'something-else')
      throw notADatabaseError(file, head, databaseHeaderCheck.reason);
    const { packing, entry, kept, modified } = packedFile;
    return {
      file,
      timeClues: { file, packing, entry, kept, modified, now },
      digest: await readTrailingChecksum(packedFile),
    };
  } finally {
    await packedFile.close();
  }
}

async function readTrailingChecksum({
  file,
  packing: compressionOrArchiveFormat,
  size,
}: PackedFile): Promise<string | undefined> {
  if (compressionOrArchiveFormat !== 'none' || size === undefined || size < TRAILER_BYTES) return undefined;
  const handle = await open(file, 'r');
  try {
    const bytes = Buffer.alloc(TRAILER_BYTES);
    await handle.read(bytes, 0, TRAILER_BYTES, size - TRAILER_BYTES);
    return bytes.toString('hex');
  } finally {
    await handle.close();
  }
}
