import { damagedFileError } from '../bolt-error.ts';
import { readU64, toDataView } from '../format/bytes.ts';
import { BUCKET_HEADER_BYTES, MAX_DEPTH } from '../format/layout.ts';
import { LeafPage } from '../format/leaf-page.ts';
import { type PageClaims } from './page-ownership.ts';
import { type PageReader } from './page-reader.ts';
import { type BoltLeaf, type KnownLeaf, walkLeaves } from './walk-leaves.ts';
import { parseBranchPage } from '../format/branch-page.ts';

interface BoltRow {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export interface BoltBucket {
  readonly name: Uint8Array;
  readonly sequence: bigint;
  /** The page at the root of the bucket's tree; 0 when it is inline. */
  readonly root: number;
  /** True if the bucket's rows are stored in its entry instead of on pages of their own. */
  readonly inline: boolean;
  /**
   * Returns a copy of the highest key, or undefined for an empty bucket. It reads and validates only one page
   * per level of the tree.
   * @throws BoltError any of the codes of a damaged file
   */
  lastKey(): Uint8Array | undefined;
  /**
   * Iterates over the rows in key order. Keys and values are views that are valid until any iteration of the
   * same file advances. Iterations of one file may be interleaved.
   * @throws BoltError the same errors as {@link BoltBucket.leaves}
   */
  rows(): Iterable<BoltRow>;
  /**
   * Iterates over the leaf pages in key order. A page's bytes are valid until any iteration of the same file
   * advances.
   * If the caller already knows that page `id` is a leaf, `knownLeaf` returns its overflow count and the page
   * is not read. The walk still checks that the page is inside the file, that it is referenced only once, and
   * that the branches above it are in order. The caller must do the remaining checks for such a leaf: call
   * `LeafPage.parse`, check that it has no buckets, and call {@link requireKeysWithinBounds} with its first and last
   * key.
   * @throws BoltError any of the codes of a damaged file, and `bbolt.nested-bucket`
   */
  leaves(knownLeaf?: KnownLeaf): Iterable<BoltLeaf>;
}

/**
 * Opens a bucket from its entry in the tree of buckets. `treeNumber` is the bucket's number, see {@link
 * PageClaims.startWalk}. The bytes of `entry` are copied, and `entry.position` is their offset in the file.
 */
export function openBucket(
  reader: PageReader,
  claims: PageClaims,
  treeNumber: number,
  name: Uint8Array,
  entry: { readonly bytes: Uint8Array; readonly position: number },
): BoltBucket {
  const bucketEntryBytes = new Uint8Array(entry.bytes);
  if (bucketEntryBytes.length < BUCKET_HEADER_BYTES) {
    throw damagedFileError('bbolt.bucket', 'A bucket entry is too short.', {
      bytes: bucketEntryBytes.length,
    });
  }
  const view = toDataView(bucketEntryBytes);
  const rootPageId = readU64(view, 0);
  const isInline = rootPageId === 0;
  // bbolt stores a bucket inline only if it is smaller than a quarter of a page.
  if (
    isInline ? bucketEntryBytes.length > reader.pageSize : bucketEntryBytes.length !== BUCKET_HEADER_BYTES
  ) {
    throw damagedFileError('bbolt.bucket', 'A bucket entry has an invalid length.', {
      bytes: bucketEntryBytes.length,
    });
  }
  const iterateLeaves = isInline
    ? (): Iterable<BoltLeaf> => [parseInlineLeaf(bucketEntryBytes, entry.position)]
    : (knownLeaf?: KnownLeaf) => iterateBucketLeaves(reader, claims, treeNumber, rootPageId, knownLeaf);
  return {
    name: new Uint8Array(name),
    sequence: view.getBigUint64(8, true),
    root: rootPageId,
    inline: isInline,
    lastKey() {
      if (!isInline) return findLastKey(reader, rootPageId);
      const { page } = parseInlineLeaf(bucketEntryBytes, entry.position);
      return page!.count === 0 ? undefined : new Uint8Array(page!.key(page!.count - 1));
    },
    leaves: iterateLeaves,
    rows: () => iterateRows(reader, iterateLeaves()),
  };
}

function parseInlineLeaf(entry: Uint8Array, entryPosition: number): BoltLeaf {
  const page = LeafPage.parse(entry.subarray(BUCKET_HEADER_BYTES), undefined);
  requireNoNestedBuckets(page, 0);
  const leafFileOffset = entryPosition + BUCKET_HEADER_BYTES;
  return { id: 0, overflow: 0, position: leafFileOffset, lowerBound: undefined, upperBound: undefined, page };
}

function* iterateBucketLeaves(
  reader: PageReader,
  claims: PageClaims,
  treeNumber: number,
  rootPageId: number,
  knownLeaf: KnownLeaf | undefined,
): Generator<BoltLeaf, void, undefined> {
  for (const leaf of walkLeaves(reader, claims.startWalk(treeNumber), rootPageId, knownLeaf)) {
    if (leaf.page !== undefined) requireNoNestedBuckets(leaf.page, leaf.id);
    yield leaf;
  }
}

function* iterateRows(reader: PageReader, leaves: Iterable<BoltLeaf>): Generator<BoltRow, void, undefined> {
  for (const { id, overflow: overflowPageCount, page } of leaves) {
    let leafPage = page!;
    let readCountAtParse = reader.reads;
    for (let i = 0; i < leafPage.count; i++) {
      if (id !== 0 && reader.reads !== readCountAtParse) {
        // Another iteration has read a page in the meantime, which may have overwritten these bytes.
        leafPage = LeafPage.parse(reader.read(id, overflowPageCount), id);
        readCountAtParse = reader.reads;
      }
      yield { key: leafPage.key(i), value: leafPage.value(i) };
    }
  }
}

function requireNoNestedBuckets(page: LeafPage, id: number): void {
  if (!page.hasBuckets) return;
  throw damagedFileError(
    'bbolt.nested-bucket',
    'A bucket contains a nested bucket, which is not supported.',
    {
      page: id,
    },
  );
}

/**
 * Finds the highest key below `rootPageId` by following the right edge of the tree. Returns undefined for an empty
 * tree.
 */
function findLastKey(reader: PageReader, rootPageId: number): Uint8Array | undefined {
  let id = rootPageId;
  for (let depth = 0; depth <= MAX_DEPTH; depth++) {
    const { kind, overflow: overflowPageCount } = reader.readPageKindAndOverflow(id);
    const bytes = reader.read(id, overflowPageCount);
    if (kind === 'leaf') {
      const page = LeafPage.parse(bytes, id);
      return page.count === 0 ? undefined : new Uint8Array(page.key(page.count - 1));
    }
    id = parseBranchPage(bytes, id).ids.at(-1)!;
  }
  throw damagedFileError(
    'bbolt.depth',
    `The tree below page ${rootPageId} is deeper than ${MAX_DEPTH} branches.`,
    {
      root: rootPageId,
    },
  );
}
