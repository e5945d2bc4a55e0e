import { type FileHandle } from 'node:fs/promises';
import {
  type BoltBucket,
  BoltError,
  BoltFile,
  createCachedFileSource,
  LeafPage,
  META_AREA_BYTES,
  readNewestValidMeta,
} from '@etcd-kloset/bbolt';
import { encodeRowsPayload, type IndexedChunk } from '@etcd-kloset/kloset';
import {
  createEmptyFields,
  findUserKey,
  isRevisionKey,
  parseCanonicalKeyValue,
  readMainRevision,
  readSubRevision,
  TOMBSTONE_KEY_SIZE,
} from '@etcd-kloset/mvcc';
import {
  badFileError,
  createEventLoopYielder,
  readCompactRevision,
  truncatedFileError,
  corruptFileError,
  KubernetesRows,
  SnapshotOperationError,
} from '@etcd-kloset/snapshot-io';
import { type KeyEntry, decodeLatin1, type ValueCallback } from './key-view.ts';
import { RowEntry } from './row-entry.ts';
import { verifyTrailingChecksum } from './trailing-checksum.ts';
import { type ViewOptions } from './view-snapshot.ts';

export interface ViewFileOptions extends ViewOptions {
  /** Called if the file does not match its trailing checksum. */
  readonly warn?: ((sentence: string) => void) | undefined;
  /** Also calls `warn` if the file has no checksum. */
  readonly needsChecksum?: boolean;
}

const BATCH_BYTES = 8 * 1024 * 1024;

export interface FileIndex {
  readonly chunks: readonly IndexedChunk[];
  /** Uniquely identifies this file at this transaction. */
  readonly source: string;
  readonly lastRevision: number;
  readonly compactRevision: number;
  readonly kubernetes: readonly string[];
}

/** A leaf page of the bucket `key`, with the revision of its first row. */
interface Leaf {
  readonly main: number;
  readonly sub: number;
  readonly position: number;
  readonly bytes: number;
  /** The bbolt page id, or 0 if the bucket is so small that bbolt stores it inside its parent's page. */
  readonly id: number;
}

/** A bbolt file. Reads fail with `look.in-use` if the file changes after it was indexed. */
export class DatabaseFile {
  readonly #handle: FileHandle;
  readonly #file: string;
  readonly #size: number;
  readonly #leaves: Leaf[] = [];
  /** The transaction id at the time of indexing. */
  #transaction: bigint | undefined;

  constructor(handle: FileHandle, file: string, size: number) {
    this.#handle = handle;
    this.#file = file;
    this.#size = size;
  }

  /** Scans all rows once to build the key index. */
  buildKeyIndex({ signal }: ViewOptions): Promise<FileIndex> {
    return this.#readOrFailIfFileChanged(async () => {
      const { ino, dev } = await this.#handle.stat({ bigint: true });
      const database = BoltFile.open(createCachedFileSource(this.#handle.fd, this.#size));
      this.#transaction = database.meta.txid;
      let keyBucketIndex: RowsIndex | undefined;
      let compactRevision = 0;
      for (const bucket of database.buckets()) {
        const name = decodeLatin1(bucket.name);
        if (name === 'key') keyBucketIndex = await this.#indexRows(bucket, signal);
        if (name !== 'meta') continue;
        const metaBucketRows = Array.from(bucket.rows(), ({ key, value }) => ({
          key: new Uint8Array(key),
          value: new Uint8Array(value),
        }));
        compactRevision = readCompactRevision({ rows: metaBucketRows });
      }
      if (keyBucketIndex === undefined)
        throw badFileError(`${this.#file} is a bbolt database, but not one of etcd`);
      return {
        ...keyBucketIndex,
        source: `${dev}:${ino}:${this.#transaction}`,
        // An etcd that was never written to is at revision 1.
        lastRevision: Math.max(1, keyBucketIndex.lastRevision, compactRevision),
        compactRevision,
      };
    });
  }

  async #indexRows(bucket: BoltBucket, signal: AbortSignal | undefined): Promise<RowsIndex> {
    const rowIndexBuilder = new RowBatch();
    const rowClassifier = new KubernetesRows();
    const seenRowClassIds = new Set<number>();
    const keyBounds = { keyStart: 0, keyEnd: 0 };
    const yieldIfDue = createEventLoopYielder(signal);
    let lastRevision = 0;
    for (const { id, position: pageFileOffset, page } of bucket.leaves()) {
      if (page!.count === 0) continue;
      const { bytes: pageBytes, count: pageRowCount } = page!;
      const firstKeyOffset = page!.keyStart(0);
      this.#leaves.push({
        id,
        position: pageFileOffset,
        bytes: pageBytes.length,
        main: readMainRevision(pageBytes, firstKeyOffset),
        sub: readSubRevision(pageBytes, firstKeyOffset),
      });
      for (let i = 0; i < pageRowCount; i++) {
        const [rowStart, valueStart, rowEnd] = [page!.keyStart(i), page!.keyEnd(i), page!.valueEnd(i)];
        if (!isRevisionKey(pageBytes, rowStart, valueStart))
          throw this.undecodableError('it has a row whose key is not an etcd revision');
        lastRevision = readMainRevision(pageBytes, rowStart);
        if (findUserKey(pageBytes, valueStart, rowEnd, keyBounds))
          seenRowClassIds.add(
            rowClassifier.classify(pageBytes, keyBounds.keyStart, keyBounds.keyEnd, valueStart, rowEnd),
          );
        rowIndexBuilder.addRowMetadata(rowEnd - rowStart, valueStart - rowStart === TOMBSTONE_KEY_SIZE);
      }
      rowIndexBuilder.appendRowBytes(pageBytes.subarray(firstKeyOffset, page!.valueEnd(pageRowCount - 1)));
      const yieldPromise = yieldIfDue();
      if (yieldPromise !== undefined) await yieldPromise;
    }
    const kubernetesPrefixes = [...seenRowClassIds].flatMap(
      (number) => rowClassifier.classes[number]!.prefix ?? [],
    );
    return {
      chunks: rowIndexBuilder.finish(),
      lastRevision,
      kubernetes: [...new Set(kubernetesPrefixes)].sort(),
    };
  }

  /** Reads the values of the entries in file order. */
  readValues(
    entries: readonly KeyEntry[],
    take: ValueCallback,
    signal: AbortSignal | undefined,
  ): Promise<void> {
    const sortedEntries = entries
      .map((entry, at) => ({ entry: asRowEntry(entry), at }))
      .sort((a, b) => a.entry.modRevision - b.entry.modRevision || a.entry.sub - b.entry.sub);
    return this.#readOrFailIfFileChanged(async () => {
      const fileReader = createCachedFileSource(this.#handle.fd, this.#size);
      const keyValueFields = createEmptyFields();
      for (const { entry, at: requestIndex } of sortedEntries) {
        signal?.throwIfAborted();
        const {
          id,
          position: pageFileOffset,
          bytes: pageSizeBytes,
        } = this.#leaves[findLeafIndex(this.#leaves, entry)]!;
        const page = LeafPage.parse(
          fileReader.read(pageFileOffset, pageSizeBytes),
          id === 0 ? undefined : id,
        );
        const encodedKeyValue = page.value(findRowIndex(page, entry));
        parseCanonicalKeyValue(encodedKeyValue, 0, encodedKeyValue.length, keyValueFields);
        await take(
          requestIndex,
          new Uint8Array(encodedKeyValue.subarray(keyValueFields.valueStart, keyValueFields.valueEnd)),
        );
      }
    });
  }

  /**
   * Warns if the file ends with a SHA-256, as those of `etcdctl snapshot save` do, that does not match its
   * content.
   */
  async warnOnBadChecksum({
    needsChecksum: warnsIfChecksumMissing,
    warn,
    signal,
  }: ViewFileOptions): Promise<void> {
    const checksumStatus = await verifyTrailingChecksum(this.#handle, this.#size, signal);
    if (checksumStatus === 'absent' && warnsIfChecksumMissing === true)
      warn?.(`${this.#file} ends before its checksum`);
    if (checksumStatus === 'wrong')
      warn?.(
        `${this.#file} is corrupt: its content does not match its trailing SHA-256. The output may be wrong`,
      );
  }

  undecodableError(reason: string): SnapshotOperationError {
    return new SnapshotOperationError('look.opaque', `cannot read the keys of ${this.#file}: ${reason}`, {
      advice: 'Start an etcd on it and query that instead.',
      context: { file: this.#file },
    });
  }

  close(): Promise<void> {
    return this.#handle.close();
  }

  /**
   * Runs `read`, and fails if a transaction was committed in the meantime. bbolt never overwrites pages of
   * the newest transaction but may reuse those of older ones, so the result is valid only if the transaction
   * id is unchanged.
   */
  async #readOrFailIfFileChanged<T>(read: () => Promise<T>): Promise<T> {
    let failure: { readonly error: unknown } | undefined;
    const result = await read().catch((error: unknown) => void (failure = { error }));
    if (this.#transaction !== undefined && (await this.#readNewestTransactionId()) !== this.#transaction) {
      throw new SnapshotOperationError(
        'look.in-use',
        `etcd is writing to ${this.#file} while it is being read`,
        {
          advice: 'Query the cluster itself with `live`, or use a snapshot of it.',
          context: { file: this.#file },
        },
      );
    }
    if (failure !== undefined)
      throw failure.error instanceof BoltError
        ? translateBoltError(this.#file, failure.error)
        : failure.error;
    return result as T;
  }

  async #readNewestTransactionId(): Promise<bigint | undefined> {
    const metaPageBytes = Buffer.alloc(Math.min(META_AREA_BYTES, this.#size));
    await this.#handle.read(metaPageBytes, 0, metaPageBytes.length, 0);
    try {
      return readNewestValidMeta(metaPageBytes).txid;
    } catch {
      return undefined;
    }
  }
}

type RowsIndex = Pick<FileIndex, 'chunks' | 'lastRevision' | 'kubernetes'>;

/** Builds a key index from rows in file order, one section for every 8 MiB of rows. It keeps no values. */
class RowBatch {
  readonly #chunks: IndexedChunk[] = [];
  #bytes = Buffer.allocUnsafe(BATCH_BYTES);
  #filledBytes = 0;
  #lengths: number[] = [];
  #tombstones: number[] = [];
  #values = Buffer.allocUnsafe(0);

  addRowMetadata(length: number, isTombstone: boolean): void {
    this.#lengths.push(length);
    this.#tombstones.push(isTombstone ? 1 : 0);
  }

  /** Appends the bytes of all rows that were added since the last call. */
  appendRowBytes(rows: Uint8Array): void {
    const neededBytes = this.#filledBytes + rows.length;
    if (neededBytes > this.#bytes.length) {
      const largerBuffer = Buffer.allocUnsafe(neededBytes * 2);
      this.#bytes.copy(largerBuffer, 0, 0, this.#filledBytes);
      this.#bytes = largerBuffer;
    }
    this.#bytes.set(rows, this.#filledBytes);
    this.#filledBytes = neededBytes;
    if (neededBytes >= BATCH_BYTES) this.#flush();
  }

  finish(): readonly IndexedChunk[] {
    if (this.#filledBytes > 0) this.#flush();
    return this.#chunks;
  }

  #flush(): void {
    const { index: indexSection } = encodeRowsPayload(
      {
        bytes: this.#bytes.subarray(0, this.#filledBytes),
        lengths: Uint32Array.from(this.#lengths),
        tombstones: Uint8Array.from(this.#tombstones),
      },
      (bytes) => {
        if (this.#values.length < bytes) this.#values = Buffer.allocUnsafe(bytes);
        return this.#values;
      },
    );
    this.#chunks.push({ index: indexSection, live: undefined });
    this.#filledBytes = 0;
    this.#lengths = [];
    this.#tombstones = [];
  }
}

/** Finds the leaf that contains a row: the last leaf whose first row does not sort after it. */
function findLeafIndex(leaves: readonly Leaf[], { modRevision, sub }: RowEntry): number {
  let [lowIndex, highIndex] = [0, leaves.length - 1];
  while (lowIndex < highIndex) {
    const middle = Math.ceil((lowIndex + highIndex) / 2);
    const leaf = leaves[middle]!;
    if (leaf.main < modRevision || (leaf.main === modRevision && leaf.sub <= sub)) lowIndex = middle;
    else highIndex = middle - 1;
  }
  return lowIndex;
}

function findRowIndex(page: LeafPage, { modRevision, sub }: RowEntry): number {
  for (let i = 0; i < page.count; i++) {
    const keyOffset = page.keyStart(i);
    if (
      readMainRevision(page.bytes, keyOffset) === modRevision &&
      readSubRevision(page.bytes, keyOffset) === sub
    )
      return i;
  }
  throw new TypeError(`there is no row of revision ${modRevision}: the entry belongs to another view`);
}

function asRowEntry(entry: KeyEntry): RowEntry {
  if (entry instanceof RowEntry) return entry;
  throw new TypeError(`the key ${entry.latin1Key} belongs to another view`);
}

function translateBoltError(file: string, error: BoltError): SnapshotOperationError {
  if (error.code === 'bbolt.not-bbolt')
    return badFileError(`${file} is not an etcd database; if it is compressed, decompress it first`, error);
  return error.code === 'bbolt.truncated'
    ? truncatedFileError(file, error.message, error)
    : corruptFileError(file, error.message, error);
}
