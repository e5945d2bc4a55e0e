import { type KeyBounds } from '@etcd-kloset/kloset';

/** A key's metadata at the revision of a view. */
export interface KeyEntry {
  /** The key as Latin-1, one character per byte. Such strings sort like the bytes and work as map keys. */
  readonly latin1Key: string;
  readonly key: Uint8Array;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  /**
   * 0 if there is no lease. For a live etcd 3.7 it is also 0 until the value has been read.
   */
  readonly lease: bigint;
  /** NaN for a live cluster, which does not report the size in keys-only responses. */
  readonly valueSize: number;
}

/** One version of a key: a write or a deletion. */
export interface KeyVersion extends KeyEntry {
  readonly isDeleted: boolean;
}

export interface DeletedKey {
  /** The last version before the deletion. */
  readonly entry: KeyEntry;
  /** The revision at which it was deleted. */
  readonly deletionRevision: number;
}

export interface KeyRange {
  /** Default: all keys. */
  readonly prefix?: Uint8Array | undefined;
  /** Only keys that sort after this one. */
  readonly after?: Uint8Array | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** Tests whether entries have given values, without holding their own values in memory. */
export interface ValueMatcher {
  /** Must be awaited before `matches` is called for these entries. It may forget the entries of an earlier call. */
  prepare(entries: readonly KeyEntry[], signal?: AbortSignal): Promise<void>;
  matches(entry: KeyEntry, value: Uint8Array): boolean;
}

/**
 * Receives one requested value. `at` is the index of its entry in the request. A live cluster frees the value when the
 * callback has finished, so the callback must copy a value that it keeps.
 */
export type ValueCallback = (at: number, value: Uint8Array) => void | Promise<void>;

/** Read access to the keys of a snapshot, a live cluster or a database file at one revision. */
export interface KeyView {
  /** A name for messages, such as `snapshot 20261220t…` or `the live cluster`. */
  readonly title: string;
  readonly revision: number;
  /** Versions that were superseded before this revision are no longer available. */
  readonly compactRevision: number;
  /** The key prefixes of Kubernetes API servers, each with a slash at both ends. Empty without Kubernetes. */
  readonly kubernetesPrefixes: readonly string[];
  /** Yields the existing keys in byte order, in blocks. It reads no values. */
  entries(range?: KeyRange): AsyncIterable<readonly KeyEntry[]>;
  /** Reads the values of entries from this view, in whichever order is cheapest. */
  readValues(entries: readonly KeyEntry[], take: ValueCallback, signal?: AbortSignal): Promise<void>;
  /** Implemented by a view that recognises its values more cheaply than it reads them. */
  readonly createValueMatcher?: (() => ValueMatcher) | undefined;
  /** Returns all available versions of a key, oldest first, regardless of the view's revision. */
  listKeyVersions(key: Uint8Array): Promise<readonly KeyVersion[]>;
  /**
   * Returns the keys that were deleted at or before the view's revision and whose last version is still
   * available. A live cluster does not implement this.
   *
   * @param withRecreated whether to include the keys that exist again
   */
  listDeletedKeys?(
    isWanted: (latin1: string) => boolean,
    withRecreated?: boolean,
  ): Promise<readonly DeletedKey[]>;
  /**
   * Returns the available versions up to the view's revision, oldest first, of each key that changed after a revision.
   * Only a snapshot implements this.
   */
  listVersionsOfChangedKeys?(
    afterRevision: number,
    isWanted: (latin1: string) => boolean,
  ): Promise<readonly (readonly KeyVersion[])[]>;
  close(): Promise<void>;
}

/** Returns the first key with the prefix. */
export async function findFirstKeyWithPrefix(
  view: KeyView,
  prefix: Uint8Array,
): Promise<KeyEntry | undefined> {
  for await (const [firstEntry] of view.entries({ prefix })) return firstEntry;
  return undefined;
}

const LAST = '\xff';

/** Converts a range to Latin-1 bounds: `from` is inclusive and `to` is exclusive. */
export function toKeyBounds({ prefix, after }: Pick<KeyRange, 'prefix' | 'after'>): KeyBounds {
  const prefixText = decodeLatin1(prefix);
  const firstKeyAfterCursor = after === undefined ? '' : `${decodeLatin1(after)}\0`;
  const startKey = firstKeyAfterCursor > prefixText ? firstKeyAfterCursor : prefixText;
  const endKey = computePrefixRangeEnd(prefixText);
  return endKey === undefined ? { from: startKey } : { from: startKey, to: endKey };
}

/** Returns etcd's `range_end` for a prefix, or undefined if the range has no upper bound. */
function computePrefixRangeEnd(prefix: string): string | undefined {
  let lengthWithoutTrailingFf = prefix.length;
  while (lengthWithoutTrailingFf > 0 && prefix[lengthWithoutTrailingFf - 1] === LAST)
    lengthWithoutTrailingFf--;
  if (lengthWithoutTrailingFf === 0) return undefined;
  return (
    prefix.slice(0, lengthWithoutTrailingFf - 1) +
    String.fromCharCode(prefix.charCodeAt(lengthWithoutTrailingFf - 1) + 1)
  );
}

export function decodeLatin1(key: Uint8Array | undefined): string {
  return key === undefined ? '' : Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString('latin1');
}
