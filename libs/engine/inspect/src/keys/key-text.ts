import { type KeyEntry, type KeyVersion } from './key-view.ts';
import { type ListingItem } from './folder-listing.ts';

const PLAIN_ASCII = /^[ -[\]-~]*$/;

/** Control characters, line separators and invisible characters. */
const INVISIBLE_CHARACTERS = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Cn}\p{Co}]/gu;

const ESCAPE = /\\x([0-9a-f]{2})/gi;

/** A backslash in the key itself that would be mistaken for an escape. */
const LOOKS_ESCAPED = /\\(?=x[0-9a-f]{2})/gi;

/**
 * Formats a key as one printable line: UTF-8 where valid, and `\xNN` for each byte that cannot be shown.
 * `parseKey` is the inverse.
 *
 * @param latin1 the key, one character per byte
 */
export function formatKey(latin1: string): string {
  if (PLAIN_ASCII.test(latin1)) return latin1;
  const text = tryDecodeUtf8(latin1);
  if (text === undefined) return latin1.replace(LOOKS_ESCAPED, '\\x5c').replace(/[^ -~]/g, escapeBytes);
  return text.replace(LOOKS_ESCAPED, '\\x5c').replace(INVISIBLE_CHARACTERS, (character) => {
    return escapeBytes(Buffer.from(character).toString('latin1'));
  });
}

/** Parses a key that a user typed, or copied from the output of `formatKey`. */
export function parseKey(text: string): Buffer {
  const parts: Buffer[] = [];
  let offset = 0;
  for (const { index, 0: escape, 1: hexDigits } of text.matchAll(ESCAPE)) {
    parts.push(Buffer.from(text.slice(offset, index)), Buffer.from(hexDigits!, 'hex'));
    offset = index + escape.length;
  }
  return Buffer.concat([...parts, Buffer.from(text.slice(offset))]);
}

/** Decodes bytes as UTF-8. Returns undefined if they are not valid UTF-8. */
export function tryDecodeUtf8(latin1: string | Uint8Array): string | undefined {
  const bytes = typeof latin1 === 'string' ? Buffer.from(latin1, 'latin1') : latin1;
  try {
    return strict.decode(bytes);
  } catch {
    return undefined;
  }
}

const strict = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

function escapeBytes(latin1: string): string {
  return Array.from(latin1, (each) => `\\x${each.charCodeAt(0).toString(16).padStart(2, '0')}`).join('');
}

/** A JSON field for bytes: `name` for text, or `nameBase64` otherwise. */
type BytesField<Name extends string> = {
  readonly [Key in Name | `${Name}Base64`]?: string;
};

/** The JSON representation of a key. */
interface KeyDocument extends BytesField<'key'> {
  readonly revision: number;
  readonly createRevision: number;
  readonly version: number;
  readonly size: number;
  readonly lease: string | null;
  readonly deleted?: true;
}

/** The JSON representation of a folder: all keys with a common path prefix. */
interface FolderDocument extends BytesField<'prefix'> {
  readonly keys: number;
  readonly size: number;
}

/**
 * Encodes bytes for JSON without loss: as text under `name` if they are UTF-8, or else under `nameBase64`.
 */
export function toTextOrBase64Field<Name extends string>(
  name: Name,
  bytes: Uint8Array | string,
): BytesField<Name> {
  const text = tryDecodeUtf8(bytes);
  if (text !== undefined) return { [name]: text } as BytesField<Name>;
  const buffer = typeof bytes === 'string' ? Buffer.from(bytes, 'latin1') : Buffer.from(bytes);
  return { [`${name}Base64`]: buffer.toString('base64') } as BytesField<Name>;
}

export function toKeyDocument(entry: KeyEntry | KeyVersion): KeyDocument {
  const { latin1Key, modRevision, createRevision, version, valueSize, lease } = entry;
  return {
    ...toTextOrBase64Field('key', latin1Key),
    revision: modRevision,
    createRevision,
    version,
    size: valueSize,
    lease: formatLeaseId(lease) ?? null,
    ...('isDeleted' in entry && entry.isDeleted && { deleted: true }),
  };
}

export function toListingItemDocument({
  latin1Key,
  keys: keyCount,
  bytes: totalValueBytes,
  entry,
}: ListingItem): KeyDocument | FolderDocument {
  return entry === undefined
    ? { ...toTextOrBase64Field('prefix', latin1Key), keys: keyCount, size: totalValueBytes }
    : toKeyDocument(entry);
}

/** Formats a lease id as `etcdctl lease list` does. Returns undefined for 0, which means no lease. */
export function formatLeaseId(lease: bigint): string | undefined {
  return lease === 0n ? undefined : lease.toString(16).padStart(16, '0');
}
