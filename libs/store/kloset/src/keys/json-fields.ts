import { KlosetStoreError } from '../errors.ts';

/** Typed access to the fields of a JSON object. A missing or invalid field throws `key.unreadable`. */
export interface Fields {
  readString(name: string): string;
  /** 32 hex digits. */
  readHexId(name: string): string;
  /** An integer of at least 1. */
  readPositiveInteger(name: string): number;
  /** Bytes of a fixed length, written in base64url. */
  readBytes(name: string, length: number): Uint8Array;
  readObject(name: string): Fields;
  readObjectList(name: string): Fields[];
  has(name: string): boolean;
}

/** @param description names the document in errors, such as "The writer key in w.key". */
export function parseJsonToFieldReader(json: Uint8Array, description: string): Fields {
  let value: unknown;
  try {
    value = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(json));
  } catch {
    // Omit the cause, because it would quote the secret text.
    throw unreadableKeyError(description, 'it is not JSON');
  }
  return createFieldReader(value, description);
}

function createFieldReader(value: unknown, description: string): Fields {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    throw unreadableKeyError(description, 'a JSON object is missing');
  }
  const object = value as Readonly<Record<string, unknown>>;
  const hasField = (name: string): boolean => Object.hasOwn(object, name);
  const getField = (name: string): unknown => (hasField(name) ? object[name] : undefined);
  const readString = (name: string): string => {
    const fieldValue = getField(name);
    if (typeof fieldValue !== 'string') throw unreadableKeyError(description, `"${name}" is not a string`);
    return fieldValue;
  };
  return {
    has: hasField,
    readString,
    readHexId(name) {
      const fieldText = readString(name);
      if (!/^[0-9a-f]{32}$/.test(fieldText))
        throw unreadableKeyError(description, `"${name}" is not an id of 32 hex digits`);
      return fieldText;
    },
    readPositiveInteger(name) {
      const fieldValue = getField(name);
      if (
        typeof fieldValue !== 'number' ||
        !Number.isSafeInteger(fieldValue) ||
        fieldValue < 1 ||
        fieldValue > 0xffffffff
      ) {
        throw unreadableKeyError(description, `"${name}" is not a number from 1 to 2^32 - 1`);
      }
      return fieldValue;
    },
    readBytes(name, length) {
      const fieldText = readString(name);
      const bytes = Buffer.from(fieldText, 'base64url');
      if (bytes.length !== length || bytes.toString('base64url') !== fieldText) {
        throw unreadableKeyError(description, `"${name}" is not ${length} bytes in base64url`);
      }
      return new Uint8Array(bytes);
    },
    readObject: (name) => createFieldReader(getField(name), description),
    readObjectList(name) {
      const fieldValue = getField(name);
      if (!Array.isArray(fieldValue)) throw unreadableKeyError(description, `"${name}" is not a list`);
      return fieldValue.map((element) => createFieldReader(element, description));
    },
  };
}

export function unreadableKeyError(description: string, reason: string, advice?: string): KlosetStoreError {
  return new KlosetStoreError('key.unreadable', `${description} cannot be read: ${reason}.`, {
    advice: advice ?? 'Use another copy of it, or ask the owner of the store for a new one.',
  });
}
