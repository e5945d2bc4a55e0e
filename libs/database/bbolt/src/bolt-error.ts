import { KlosetError, type ErrorContext } from '@etcd-kloset/errors';

/** Error codes for a damaged or unsupported file. A caller can still back up such a file as opaque bytes. */
type DamageErrorCode =
  /** The file ends before data that it refers to. */
  | 'bbolt.truncated'
  /** Neither meta page begins with bbolt's magic number. */
  | 'bbolt.not-bbolt'
  /** A bbolt file of a format version other than 2. */
  | 'bbolt.version'
  /** Neither meta page is valid, or the newest valid one contains impossible values. */
  | 'bbolt.meta'
  /** The page size is not a power of two between 1 KiB and 64 KiB. */
  | 'bbolt.page-size'
  /** A page id is outside the range of pages in use. */
  | 'bbolt.page-id'
  /** The id in a page's header differs from the id that its parent refers to. */
  | 'bbolt.page-header'
  /** A page has the wrong type for its position in the tree. */
  | 'bbolt.page-type'
  /** A page is referenced more than once. */
  | 'bbolt.page-twice'
  /** The element count of a page does not fit in the page, or a branch page has no elements. */
  | 'bbolt.page-count'
  /** A page that spans more or fewer pages than its elements need, or more than this library reads. */
  | 'bbolt.page-overflow'
  /** A row or branch element that lies outside its page, overlaps another or has flags that bbolt never writes. */
  | 'bbolt.element'
  /** Keys are not in ascending order, or are outside the range that the parent branch defines. */
  | 'bbolt.key-order'
  /** A tree deeper than any that bbolt builds. */
  | 'bbolt.depth'
  /** A bucket entry is malformed, or the tree of top-level buckets contains a plain row. */
  | 'bbolt.bucket'
  /** A bucket contains another bucket. That is valid in bbolt, but this library does not support it. */
  | 'bbolt.nested-bucket';

export type BoltErrorCode =
  | DamageErrorCode
  /** The operating system could not read the file. */
  | 'bbolt.read'
  /** The writer was given a row, bucket or page size that the bbolt format does not allow. */
  | 'bbolt.write-limit'
  /** The writer was given buckets or rows out of order. */
  | 'bbolt.write-order'
  /** The rows that were written are not the rows that were planned. */
  | 'bbolt.plan-mismatch';

export class BoltError extends KlosetError<BoltErrorCode> {}

/** Creates the error for a damaged file. It has no advice, because only the caller knows what can replace the file. */
export function damagedFileError(
  code: DamageErrorCode,
  message: string,
  context: ErrorContext = {},
): BoltError {
  return new BoltError(code, message, { context });
}
