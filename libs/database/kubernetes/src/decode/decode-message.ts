import { type Json, parseJson, setField } from '../json.ts';
import { type Field, isCollection, getMessageType } from './field-table.ts';
import { WireReader } from './wire-reader.ts';

/** @param depth 0 for the fields of the outermost message */
export type FieldFilter = (name: string, depth: number) => boolean;

/** Decodes a protobuf message into the JSON that Go's encoder would produce for it. */
export class MessageDecoder {
  /** The paths of fields that are not in the field table or could not be decoded. */
  readonly unknown = new Set<string>();
  readonly #path: string[] = [];
  readonly #isSkipped: FieldFilter | undefined;

  /** @param isSkipped selects the fields that are treated as absent */
  constructor(isSkipped?: FieldFilter) {
    this.#isSkipped = isSkipped;
  }

  /**
   * @param type The name of the message type in the field table.
   * @throws RangeError if the bytes are not a valid message of that type.
   */
  decode(wire: WireReader, type: string): Json {
    return this.#decodeMessage(wire, wire.length, type);
  }

  #decodeMessage(wire: WireReader, end: number, typeName: string): Json {
    const { fields, byNumber, isWrapper } = getMessageType(typeName);
    const valuesByFieldIndex: (Json | undefined)[] = new Array<undefined>(fields.length).fill(undefined);
    while (wire.offset < end) {
      const tag = Number(wire.readVarint());
      const field = byNumber.get(tag >>> 3);
      if (field === undefined || field.isOnlyInOlderReleases || !matchesWireType(field, tag & 7)) {
        // Older releases write fields such as `metadata.clusterName` into every object, even if they are empty.
        if (field?.isOnlyInOlderReleases !== true || !wire.isAtEmptyValue(tag & 7))
          this.unknown.add([...this.#path, field?.name ?? `#${tag >>> 3}`].join('.'));
        wire.skip(tag & 7);
        continue;
      }
      if (this.#isSkipped?.(field.name, this.#path.length) === true) {
        wire.skip(tag & 7);
        continue;
      }
      if (field.name !== '') this.#path.push(field.name);
      valuesByFieldIndex[field.index] = this.#decodeField(
        wire,
        field,
        tag & 7,
        valuesByFieldIndex[field.index],
      );
      if (field.name !== '') this.#path.pop();
    }
    if (wire.offset !== end) throw new RangeError('a field extends past the end of its message');
    return isWrapper
      ? (valuesByFieldIndex[0] ?? (fields[0]!.isList ? [] : {}))
      : this.#buildObject(fields, valuesByFieldIndex);
  }

  #buildObject(fields: readonly Field[], values: readonly (Json | undefined)[]): Json {
    const object: Record<string, Json> = {};
    for (const field of fields) {
      if (field.isOnlyInOlderReleases) continue;
      const decodedValue = values[field.index];
      const value = decodedValue === undefined ? this.#getAbsentFieldValue(field) : decodedValue;
      if (field.isInline) Object.assign(object, value);
      else if (value !== undefined && !isOmitted(field, value)) object[field.name] = value;
    }
    return object;
  }

  /**
   * Returns the value that Go gives an absent field: null if the field is nullable, and otherwise the zero
   * value of its type.
   */
  #getAbsentFieldValue(field: Field): Json | undefined {
    // Go encodes every struct that it knows, even an empty one. An absent struct was therefore added in a
    // later release, and is omitted.
    if (field.typeName.length > 1 && !field.isInline && !field.isKeptWhenEmpty) return undefined;
    if (!field.isPointer && !isCollection(field) && field.typeName !== 'y' && !isWrapperType(field))
      return this.#getZeroValue(field.typeName);
    return field.isKeptWhenEmpty ? null : undefined;
  }

  #decodeField(wire: WireReader, field: Field, wireType: number, valueSoFar: Json | undefined): Json {
    if (field.isMap) {
      const map = (valueSoFar ?? {}) as Record<string, Json>;
      this.#decodeMapEntry(wire, field.typeName, map);
      return map;
    }
    if (!field.isList) return this.#decodeValue(wire, field.typeName);
    const list = (valueSoFar ?? []) as Json[];
    if (wireType === 2 && isNumericType(field.typeName)) {
      // This is a packed repeated field: several numbers under one tag.
      for (const end = wire.readLength() + wire.offset; wire.offset < end;)
        list.push(this.#decodeValue(wire, field.typeName));
    } else list.push(this.#decodeValue(wire, field.typeName));
    return list;
  }

  #decodeMapEntry(wire: WireReader, typeName: string, map: Record<string, Json>): void {
    const end = wire.readLength() + wire.offset;
    let key = '';
    let value: Json | undefined;
    while (wire.offset < end) {
      const tag = Number(wire.readVarint());
      if (tag === 0x0a) key = wire.readString();
      else if (tag >>> 3 === 2) value = this.#decodeValue(wire, typeName);
      else wire.skip(tag & 7);
    }
    setField(map, key, value === undefined ? this.#getZeroValue(typeName) : value);
  }

  /** Returns Go's zero value for a type. */
  #getZeroValue(typeName: string): Json {
    if (typeName === 'y') return '';
    return typeName in ZERO
      ? ZERO[typeName]!
      : this.#decodeMessage(new WireReader(new Uint8Array()), 0, typeName);
  }

  #decodeValue(wire: WireReader, typeName: string): Json {
    switch (typeName) {
      case 's':
        return wire.readString();
      case 'i':
        return wire.readVarint();
      case 'b':
        return wire.readVarint() !== 0;
      case 'd':
        return wire.readDouble();
      case 'y':
        return wire.readBytesAsBase64();
      default: {
        if (typeName.length > 1) {
          const size = wire.readLength();
          return this.#decodeMessage(wire, wire.offset + size, typeName);
        }
        return this.#decodeCustomJsonType(new WireReader(wire.readBytes()), typeName);
      }
    }
  }

  /**
   * Decodes the types that have a custom JSON encoding in Go: quantities, IntOrString, raw extensions and
   * times.
   */
  #decodeCustomJsonType(wire: WireReader, typeName: string): Json {
    let secondsOrTypeTag: number | bigint = 0;
    let nanosOrIntValue: number | bigint = 0;
    let quantityOrStringValue = '';
    let rawExtensionBytes: Buffer | undefined;
    const isEmpty = wire.length === 0;
    while (wire.offset < wire.length) {
      const tag = Number(wire.readVarint());
      if (tag === 0x08) secondsOrTypeTag = wire.readVarint();
      else if (tag === 0x10) nanosOrIntValue = wire.readVarint();
      else if (tag === 0x0a && typeName === 'r') rawExtensionBytes = wire.readBytes();
      else if ((tag === 0x0a && typeName === 'q') || (tag === 0x1a && typeName === 'o'))
        quantityOrStringValue = wire.readString();
      else wire.skip(tag & 7);
    }
    switch (typeName) {
      case 'q':
        return quantityOrStringValue === '' ? '0' : quantityOrStringValue;
      case 'o':
        return secondsOrTypeTag === 0 ? nanosOrIntValue : quantityOrStringValue;
      case 'r':
        return rawExtensionBytes === undefined ? null : this.#decodeRawExtension(rawExtensionBytes);
      default:
        return isEmpty
          ? null
          : formatGoTime(Number(secondsOrTypeTag), typeName === 'u' ? Number(nanosOrIntValue) : undefined);
    }
  }

  /** Decodes a raw extension, which holds an embedded object as JSON. */
  #decodeRawExtension(bytes: Buffer): Json {
    try {
      return parseJson(bytes.toString());
    } catch {
      this.unknown.add(this.#path.join('.'));
      return bytes.toString('base64');
    }
  }
}

const ZERO: Readonly<Record<string, Json>> = {
  s: '',
  i: 0,
  b: false,
  d: 0,
  t: null,
  u: null,
  r: null,
  q: '0',
  o: 0,
};

function isNumericType(typeName: string): boolean {
  return typeName === 'i' || typeName === 'b' || typeName === 'd';
}

function matchesWireType(field: Field, wireType: number): boolean {
  if (field.isMap || !isNumericType(field.typeName)) return wireType === 2;
  return wireType === (field.typeName === 'd' ? 1 : 0) || (field.isList && wireType === 2);
}

function isWrapperType({ typeName }: Field): boolean {
  return typeName.length > 1 && getMessageType(typeName).isWrapper;
}

/** Implements Go's `omitempty`, which omits empty values but never a struct or the target of a pointer. */
function isOmitted(field: Field, value: Json): boolean {
  if (field.isKeptWhenEmpty) return false;
  if (field.isLeftOutWhenZero && value === null) return true;
  if (field.isPointer) return false;
  if (isCollection(field) || isWrapperType(field)) return Object.keys(value as object).length === 0;
  return (
    (isNumericType(field.typeName) || field.typeName === 's' || field.typeName === 'y') &&
    (value === 0 || value === '' || value === false)
  );
}

/** @param nanoseconds Given only for MicroTime, which is printed with microseconds. */
function formatGoTime(seconds: number, nanoseconds?: number): Json {
  const GO_ZERO_TIME_SECONDS = -62_135_596_800;
  if (seconds === GO_ZERO_TIME_SECONDS && (nanoseconds ?? 0) === 0) return null;
  const isoTimeToSeconds = new Date(seconds * 1000).toISOString().slice(0, -'.000Z'.length);
  if (nanoseconds === undefined) return `${isoTimeToSeconds}Z`;
  return `${isoTimeToSeconds}.${String(Math.floor(nanoseconds / 1000)).padStart(6, '0')}Z`;
}
