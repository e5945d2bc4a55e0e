import { EtcdError } from '../etcd-error.ts';
import { type KeyPage, type KeyQuery } from '../key-value-types.ts';
import { encodeRangeRequest, MAX_RANGE_BYTES } from './key-messages.ts';
import { type Method } from './messages.ts';

/** Protobuf tags of RangeResponse and KeyValue. The field number is `tag >> 3`. */
const KEY_VALUE = 0x12;
const MORE = 0x18;
const KEY = 0x0a;
const MOD_REVISION = 0x18;
const BYTES = 2;

/** The same call as `RANGE`, but decoded into typed arrays, so that 100,000 keys need no objects. */
export const KEY_PAGE: Method<KeyQuery, KeyPage> = {
  path: '/etcdserverpb.KV/Range',
  maxResponseBytes: MAX_RANGE_BYTES,
  encode: (query) => encodeRangeRequest({ ...query, keysOnly: true }),
  decode: (message) => new PageReader(message).read(),
};

class PageReader {
  readonly #message: Uint8Array;
  #at = 0;

  constructor(message: Uint8Array) {
    this.#message = message;
  }

  read(): KeyPage {
    const message = this.#message;
    let keyStartAndEndOffsets = new Uint32Array(2048);
    let entries = new Uint32Array(2048);
    let modRevisions = new Float64Array(1024);
    let keyCount = 0;
    let hasMore = false;
    while (this.#at < message.length) {
      const tag = this.#readVarint();
      if (tag === MORE) hasMore = this.#readVarint() !== 0;
      else if (tag !== KEY_VALUE) this.#skipField(tag);
      else {
        if (keyCount === modRevisions.length) {
          keyStartAndEndOffsets = copyIntoLargerArray(
            keyStartAndEndOffsets,
            new Uint32Array(keyStartAndEndOffsets.length * 2),
          );
          entries = copyIntoLargerArray(entries, new Uint32Array(entries.length * 2));
          modRevisions = copyIntoLargerArray(modRevisions, new Float64Array(modRevisions.length * 2));
        }
        const keyValueEnd = this.#readFieldEnd();
        entries[keyCount * 2] = this.#at;
        entries[keyCount * 2 + 1] = keyValueEnd;
        while (this.#at < keyValueEnd) {
          const keyValueFieldTag = this.#readVarint();
          if (keyValueFieldTag === KEY) {
            const keyEnd = this.#readFieldEnd();
            keyStartAndEndOffsets[keyCount * 2] = this.#at;
            keyStartAndEndOffsets[keyCount * 2 + 1] = keyEnd;
            this.#at = keyEnd;
          } else if (keyValueFieldTag === MOD_REVISION) modRevisions[keyCount] = this.#readVarint();
          else this.#skipField(keyValueFieldTag);
        }
        keyCount++;
      }
    }
    return {
      bytes: message,
      count: keyCount,
      places: keyStartAndEndOffsets,
      revisions: modRevisions,
      entries,
      more: hasMore,
    };
  }

  #skipField(tag: number): void {
    if (tag % 8 === BYTES) this.#at = this.#readFieldEnd();
    else if (tag % 8 === 0) this.#readVarint();
    else throw malformedPageError();
  }

  /** Reads a length and returns the offset at which that field ends. */
  #readFieldEnd(): number {
    const length = this.#readVarint();
    const end = this.#at + length;
    if (end > this.#message.length) throw malformedPageError();
    return end;
  }

  /** Reads a varint. Values above 2^53, such as lease ids, lose precision. */
  #readVarint(): number {
    let value = 0;
    for (let placeValue = 1; this.#at < this.#message.length; placeValue *= 128) {
      const byte = this.#message[this.#at++]!;
      value += (byte & 0x7f) * placeValue;
      if (byte < 0x80) return value;
    }
    throw malformedPageError();
  }
}

function copyIntoLargerArray<Numbers extends Uint32Array | Float64Array>(
  old: Numbers,
  larger: Numbers,
): Numbers {
  larger.set(old);
  return larger;
}

function malformedPageError(): EtcdError {
  return new EtcdError('etcd.bad-response', 'A list of keys cannot be decoded.', {
    advice: 'Check that the endpoint is an etcd member and not another service.',
  });
}
