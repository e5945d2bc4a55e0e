import { addAbortSignal, type Readable } from 'node:stream';
import { unlessAborted } from '@etcd-kloset/timing';
import { clusterByName, type KeyRing, type SnapshotSummary, type Store } from '@etcd-kloset/kloset';
import {
  abortableCluster,
  preferAbortReason,
  badFileError,
  truncatedFileError,
  corruptFileError,
  inspectDatabaseHead,
  summarizeEntryNames,
  HEAD_BYTES,
  notADatabaseError,
  type Observer,
  openPackedFile,
  type PackedFile,
  type Packing,
  SnapshotOperationError,
  type WorkerThreads,
  requireClockInSyncWithStore,
  consumeFirstBytes,
  throttleProgress,
  TRAILER_BYTES,
} from '@etcd-kloset/snapshot-io';
import { type KnownMember } from '@etcd-kloset/restore';
import { type AttachOptions, readAttachedFiles } from '../attachments/read-attachments.ts';
import { buildUnverifiedVerdict } from '../3-prove/compare-hashes.ts';
import { createLocalSink } from '../4-store/chunk-sink.ts';
import { type Intake, StreamIntake } from '../1-take/stream-intake.ts';
import { renewKeyFileCopies, readParent } from '../4-store/parent-snapshot.ts';
import { commitDraft } from '../5-commit/commit-draft.ts';
import { createBackupThreads } from '../draft-snapshot.ts';
import { storeChunksAndDraftRecord } from '../stream-to-draft.ts';
import { type TimeZoneOptions } from './name-time-zone.ts';
import { determineNameTimeZone, determineSnapshotTime, type SnapshotTime } from './snapshot-time.ts';

export interface ImportOptions extends Observer, AttachOptions, TimeZoneOptions {
  readonly store: Store;
  readonly ring: KeyRing;
  readonly cluster: string;
  readonly file: string;
  /** A stream to read instead of the file. `file` is then only its name in messages. */
  readonly input?: Readable | undefined;
  /** When the snapshot was taken. Default: the time in the file name, else the modification time. */
  readonly time?: Date | undefined;
  /** Accepts a copied database file, which has no trailing checksum, like `etcdutl --skip-hash-check`. */
  readonly skipHashCheck?: boolean | undefined;
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** The members of the source cluster, if known. A recovery builds the new cluster from them. */
  readonly members?: readonly KnownMember[] | undefined;
  readonly spoolFolder?: string | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly now?: () => Date;
}

export interface ImportedFile {
  readonly summary: SnapshotSummary;
  readonly madeAt: SnapshotTime;
  readonly packing: Packing;
  readonly flaws: ImportFlaws;
}

/** A file that was skipped because the store already has a snapshot with the same content. */
interface PresentFile {
  readonly present: string;
  readonly flaws: ImportFlaws;
}

/** What keeps the import of a file from being a full success. */
export interface ImportFlaws {
  /** The file is an archive, and some of its other files are not stored. */
  readonly hasSkippedEntries: boolean;
  /** The file differs from its checksum, and was stored because of `skipHashCheck`. */
  readonly isCorrupt: boolean;
}

/** The size modulo this value shows whether a file ends with a checksum. `etcdutl` uses the same test. */
const ALIGNMENT = 512;
/**
 * How far a file may exceed the size in its header. bbolt preallocates only 16 MiB at a time, so a larger
 * excess suggests a decompression bomb.
 */
const MAX_EXCESS_BYTES = 64 * 1024 * 1024;

/**
 * Stores a file written by `etcdctl snapshot save`, or a copy of a member's database. It may be compressed or
 * archived.
 * @throws what {@link importSnapshot} throws
 */
export async function importFile(options: ImportOptions): Promise<SnapshotSummary> {
  return ((await importSnapshot(options)) as ImportedFile).summary;
}

/**
 * Like {@link importFile}, but also returns how the file was packed and where its time came from.
 * @param findAlreadyImported returns the id of a stored snapshot that has this SHA-256 and these attachments; the
 * file is then skipped
 * @throws SnapshotOperationError `import.bad-file`, `import.cut-off`, `import.damaged`, `import.too-large`,
 * `import.no-time`, `backup.no-trailer`, `backup.digest-mismatch`, `backup.spool-full`
 */
export async function importSnapshot(
  options: ImportOptions,
  findAlreadyImported?: (sha256: string, attachmentNames: readonly string[]) => string | undefined,
): Promise<ImportedFile | PresentFile> {
  const { store, ring, file, signal, now = () => new Date() } = options;
  const { progress, note, stageDone } = options;
  const warnings: string[] = [];
  const warn = (sentence: string): void => {
    warnings.push(sentence);
    options.warn?.(sentence);
  };
  const startedAt = now();
  const cluster = abortableCluster(clusterByName(store, ring, options.cluster), signal);
  const attachedFiles = await readAttachedFiles(options, { note, warn });
  const threads = createBackupThreads();
  let packedFile: PackedFile | undefined;
  let scannedSpool: Intake | undefined;
  try {
    const abortableInputStream =
      options.input && signal ? addAbortSignal(signal, options.input) : options.input;
    packedFile = await openPackedFile(file, { input: abortableInputStream, attached: attachedFiles });
    const timeClues = { ...packedFile, given: options.time, now: startedAt };
    const snapshotTime = determineSnapshotTime(
      timeClues,
      determineNameTimeZone([timeClues], options, startedAt),
    );
    await requireClockInSyncWithStore(cluster.store.storage, now);
    scannedSpool = await spoolAndScanFile(
      packedFile,
      options,
      threads,
      ring.rowHashKey(cluster.id, ring.epoch),
    );
    const checksumMismatchMessage = describeChecksumMismatch(scannedSpool, file);
    if (checksumMismatchMessage !== undefined && options.skipHashCheck !== true)
      throw digestMismatchError(checksumMismatchMessage);
    requireReadableByEtcd(scannedSpool, file);
    const { attachments: archiveAttachments, leftOut: skippedEntries } = packedFile.others;
    const attachmentNames = archiveAttachments.map(({ name }) => name);
    if (skippedEntries.length > 0)
      warn(`keep ${file}, because these files in it are not stored: ${summarizeEntryNames(skippedEntries)}`);
    const flaws = {
      hasSkippedEntries: skippedEntries.length > 0,
      isCorrupt: checksumMismatchMessage !== undefined,
    };
    const existingSnapshotId = findAlreadyImported?.(scannedSpool.sha256, attachmentNames);
    if (existingSnapshotId !== undefined) return { present: existingSnapshotId, flaws };
    if (attachmentNames.length > 0)
      note?.(`attaching the other files of ${file}: ${summarizeEntryNames(attachmentNames)}`);
    if (checksumMismatchMessage !== undefined)
      warn(
        `${checksumMismatchMessage}. It is stored, but never counts as the latest snapshot: restore it by its id`,
      );
    const { analysis: databaseScanResult } = scannedSpool;
    const storageVersion = databaseScanResult.decoded ? databaseScanResult.storageVersion : undefined;
    const sink = createLocalSink(cluster, threads);
    const parentPromise = readParent(cluster, warn, snapshotTime.time);
    // The key file renewal is awaited after the commit, so that a failure of the draft is reported first.
    const keyCopyRenewalPromise = renewKeyFileCopies(Promise.resolve(cluster), parentPromise);
    const { draft, loadTable } = await storeChunksAndDraftRecord({
      progress,
      note,
      warn,
      stageDone,
      cluster,
      intake: scannedSpool,
      sink,
      facts: {
        clusterName: options.cluster,
        time: snapshotTime.time,
        source: 'file',
        etcd: {
          storageVersion,
          members: (options.members ?? []).map((each) => ({ ...each, peerUrls: [...each.peerUrls] })),
          alarms: [],
        },
        revisionAtLeast: 0,
        isDoubted: flaws.isCorrupt,
        labels: options.labels ?? {},
      },
      verifyRows: () =>
        Promise.resolve(
          buildUnverifiedVerdict('it was imported from a file, so no cluster could verify it', []),
        ),
      buildOpaqueVerdict: (reason) =>
        buildUnverifiedVerdict(`the file was stored as an opaque snapshot: ${reason}`, []),
      warnings,
      attachments: [...attachedFiles, ...archiveAttachments],
      parent: parentPromise,
      spoolFolder: options.spoolFolder,
      startedAt,
      signal,
    });
    const summary = await commitDraft(cluster, draft, (sequence) => sink.findStoredChunk(sequence), {
      ...options,
      loadTable,
      isNew: true,
    });
    await keyCopyRenewalPromise;
    return { summary, madeAt: snapshotTime, packing: packedFile.packing, flaws };
  } catch (error) {
    throw preferAbortReason(error, signal);
  } finally {
    await threads.close();
    await scannedSpool?.close();
    await packedFile?.close();
  }
}

async function spoolAndScanFile(
  packed: PackedFile,
  { spoolFolder, skipHashCheck, signal, ...observer }: ImportOptions,
  threads: WorkerThreads,
  idKey: Uint8Array,
): Promise<Intake> {
  const { file, packing: compressionOrArchiveFormat, size } = packed;
  const unpackedDataIterator = packed.parts();
  let streamSpooler: StreamIntake | undefined;
  try {
    const { head } = await consumeFirstBytes(unpackedDataIterator, HEAD_BYTES);
    const minimumBytes = computeMinimumDatabaseSize(head, file);
    // Fail before reading gigabytes. For a compressed file, the size is known only at the end.
    if (size !== undefined) requireNotTruncated(size, minimumBytes, file, skipHashCheck);
    const expectedBytes = size ?? minimumBytes + TRAILER_BYTES;
    streamSpooler = StreamIntake.open({ threads, idKey, folder: spoolFolder, expected: expectedBytes });
    const reportProgress = throttleProgress(observer);
    let unpackedByteCount = 0;
    for (
      let part: Uint8Array | undefined = head;
      part !== undefined;
      part = await readNextPart(unpackedDataIterator)
    ) {
      signal?.throwIfAborted();
      unpackedByteCount += part.length;
      if (
        (compressionOrArchiveFormat !== 'none' || size === undefined) &&
        unpackedByteCount > minimumBytes + MAX_EXCESS_BYTES
      )
        throw tooLargeError(file, minimumBytes);
      await streamSpooler.write(part);
      reportProgress({
        stage: 'stream',
        bytes: unpackedByteCount,
        expected: Math.max(unpackedByteCount, expectedBytes),
      });
    }
    requireNotTruncated(unpackedByteCount, minimumBytes, file, skipHashCheck);
    return await unlessAborted(streamSpooler.finish(sizeImpliesTrailingChecksum(unpackedByteCount)), signal);
  } catch (error) {
    // Close the threads first, because they use the spool file that the intake closes.
    await threads.close();
    await streamSpooler?.abort();
    throw error;
  } finally {
    await unpackedDataIterator.return();
  }
}

async function readNextPart(
  parts: AsyncGenerator<Uint8Array, void, undefined>,
): Promise<Uint8Array | undefined> {
  const iteratorResult = await parts.next();
  return iteratorResult.done === true ? undefined : iteratorResult.value;
}

/** @returns the minimum size of the database according to its meta pages */
function computeMinimumDatabaseSize(head: Uint8Array, file: string): number {
  const databaseHeaderCheck = inspectDatabaseHead(head);
  switch (databaseHeaderCheck.is) {
    case 'database':
      return databaseHeaderCheck.bytes;
    case 'something-else':
      throw notADatabaseError(file, head, databaseHeaderCheck.reason);
    case 'cut-off':
      throw truncatedFileError(file, databaseHeaderCheck.reason);
    case 'damaged':
      throw corruptFileError(file, databaseHeaderCheck.reason);
  }
}

function sizeImpliesTrailingChecksum(bytes: number): boolean {
  return bytes % ALIGNMENT === TRAILER_BYTES;
}

function requireNotTruncated(bytes: number, minimumBytes: number, file: string, skipHashCheck = false): void {
  if (bytes < minimumBytes)
    throw truncatedFileError(file, `it has ${bytes} bytes, but its database needs ${minimumBytes}`);
  if (!sizeImpliesTrailingChecksum(bytes) && !skipHashCheck) throw missingChecksumError(file);
}

/** Describes a checksum mismatch. Returns undefined if the trailing checksum matches or the file has no checksum. */
function describeChecksumMismatch(
  { trailer: trailingSha256, sha256 }: Intake,
  file: string,
): string | undefined {
  if (trailingSha256 === undefined || trailingSha256 === sha256) return undefined;
  return `${file} is corrupt: its SHA-256 is ${sha256}, but its trailing checksum is ${trailingSha256}`;
}

function digestMismatchError(message: string): SnapshotOperationError {
  return new SnapshotOperationError('backup.digest-mismatch', message, {
    advice:
      'Use another copy of the file. With --skip-hash-check it is stored anyway, but never counts as the latest snapshot.',
  });
}

/** Rejects a file that etcd could not read, because it would be useless for a restore. */
function requireReadableByEtcd({ analysis: databaseScanResult, size }: Intake, file: string): void {
  if (databaseScanResult.decoded) return;
  const { foreign: isNotEtcdDatabase, damaged: isCorrupt, reason } = databaseScanResult;
  if (isNotEtcdDatabase) throw badFileError(`${file} is not an etcd database: ${reason}`);
  if (isCorrupt) throw corruptFileError(file, reason);
  // Reject an unaligned size, because `etcdutl` would misjudge from it whether the file ends with a checksum.
  if (size % ALIGNMENT !== 0)
    throw truncatedFileError(file, `it ends in the middle of a page and cannot be decoded: ${reason}`);
}

function tooLargeError(file: string, minimumBytes: number): SnapshotOperationError {
  return new SnapshotOperationError(
    'import.too-large',
    `${file} contains far more data than the ${minimumBytes} bytes that its database declares`,
    {
      advice: 'This is unlikely to be a backup. If you are sure that it is, unpack it and import the result.',
    },
  );
}

function missingChecksumError(file: string): SnapshotOperationError {
  return new SnapshotOperationError(
    'backup.no-trailer',
    `${file} does not end with a SHA-256 checksum, so it is not a complete file from "etcdctl snapshot save"`,
    {
      advice: "For a copy of a member's db file, which has no checksum, add --skip-hash-check.",
    },
  );
}
