import { KlosetStoreError } from '../errors.ts';

/** Typed access to the fields of a JSON object. A missing or invalid field throws `key.unreadable`. */
export interface Fields {
  text(name: string): string;
  /** 32 hex digits. */
  id(name: string): string;
  /** An integer of at least 1. */
  count(name: string): number;
  /** Bytes of a fixed length, written in base64url. */
  bytes(name: string, length: number): Uint8Array;
  fields(name: string): Fields;
  list(name: string): Fields[];
  has(name: string): boolean;
}

/** @param what names the document in errors, such as "The writer key in w.key". */
export function parseFields(json: Uint8Array, what: string): Fields {
  let value: unknown;
  try {
    value = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(json));
  } catch {
    // Omit the cause, because it would quote the secret text.
    throw unreadableKeyError(what, 'it is not JSON');
  }
  return createFieldReader(value, what);
}

function createFieldReader(value: unknown, what: string): Fields {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    throw unreadableKeyError(what, 'a JSON object is missing');
  }
  const object = value as Readonly<Record<string, unknown>>;
  const has = (name: string): boolean => Object.hasOwn(object, name);
  const get = (name: string): unknown => (has(name) ? object[name] : undefined);
  const readString = (name: string): string => {
    const found = get(name);
    if (typeof found !== 'string') throw unreadableKeyError(what, `"${name}" is not a string`);
    return found;
  };
  return {
    has,
    text: readString,
    id(name) {
      const found = readString(name);
      if (!/^[0-9a-f]{32}$/.test(found))
        throw unreadableKeyError(what, `"${name}" is not an id of 32 hex digits`);
      return found;
    },
    count(name) {
      const found = get(name);
      if (typeof found !== 'number' || !Number.isSafeInteger(found) || found < 1 || found > 0xffffffff) {
        throw unreadableKeyError(what, `"${name}" is not a number from 1 to 2^32 - 1`);
      }
      return found;
    },
    bytes(name, length) {
      const found = readString(name);
      const bytes = Buffer.from(found, 'base64url');
      if (bytes.length !== length || bytes.toString('base64url') !== found) {
        throw unreadableKeyError(what, `"${name}" is not ${length} bytes in base64url`);
      }
      return new Uint8Array(bytes);
    },
    fields: (name) => createFieldReader(get(name), what),
    list(name) {
      const found = get(name);
      if (!Array.isArray(found)) throw unreadableKeyError(what, `"${name}" is not a list`);
      return found.map((element) => createFieldReader(element, what));
    },
  };
}

export function unreadableKeyError(what: string, reason: string, advice?: string): KlosetStoreError {
  return new KlosetStoreError('key.unreadable', `${what} cannot be read: ${reason}.`, {
    advice: advice ?? 'Use another copy of it, or ask the owner of the store for a new one.',
  });
}
