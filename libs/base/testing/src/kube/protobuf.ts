/**
 * Writes protobuf messages as strings in which each character is one byte: the values are ASCII text, and
 * joining strings is much faster than joining buffers.
 */
export type Message = string;

/** A string or a nested message. Nothing is written for `undefined`, as Kubernetes does with empty fields. */
export function textField(field: number, value: Message | undefined): Message {
  return value === undefined ? '' : encodeTag(field, 2) + encodeVarint(value.length) + value;
}

export function varintField(field: number, value: number): Message {
  return encodeTag(field, 0) + encodeVarint(value);
}

export function repeatedField(field: number, values: readonly Message[]): Message {
  return values.map((value) => textField(field, value)).join('');
}

export function mapField(field: number, entries: Readonly<Record<string, string>>): Message {
  return repeatedField(
    field,
    Object.entries(entries).map(([key, value]) => textField(1, key) + textField(2, value)),
  );
}

/** The envelope in which Kubernetes keeps built-in objects: a magic prefix, then runtime.Unknown. */
export function encodeStorageEnvelope(apiVersion: string, kind: string, object: Message): Buffer {
  const encodedTypeMeta = textField(1, apiVersion) + textField(2, kind);
  return Buffer.from(
    `k8s\0${textField(1, encodedTypeMeta)}${textField(2, object)}${textField(3, '')}${textField(4, '')}`,
    'latin1',
  );
}

function encodeTag(field: number, wireType: number): Message {
  return encodeVarint(field * 8 + wireType);
}

function encodeVarint(value: number): Message {
  let remainingValue = value;
  let encodedByteString = '';
  for (; remainingValue > 127; remainingValue = Math.floor(remainingValue / 128))
    encodedByteString += String.fromCharCode((remainingValue % 128) | 128);
  return encodedByteString + String.fromCharCode(remainingValue);
}
