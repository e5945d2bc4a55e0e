import { KlosetStoreError } from '../errors.ts';

/** Reads what `ByteWriter` wrote. Invalid input always throws `object.malformed`. */
export class ByteReader {
  readonly #bytes: Uint8Array;
  readonly #description: string;
  #position = 0;

  /** @param description describes the input in error messages, such as "a table". */
  constructor(bytes: Uint8Array, description: string) {
    this.#bytes = bytes;
    this.#description = description;
  }

  get position(): number {
    return this.#position;
  }

  get remaining(): number {
    return this.#bytes.length - this.#position;
  }

  u8(): number {
    this.#requireBytes(1);
    return this.#bytes[this.#position++]!;
  }

  u32(): number {
    this.#requireBytes(4);
    const offset = this.#position;
    this.#position += 4;
    const bytes = this.#bytes;
    return (
      (bytes[offset]! |
        (bytes[offset + 1]! << 8) |
        (bytes[offset + 2]! << 16) |
        (bytes[offset + 3]! << 24)) >>>
      0
    );
  }

  u64(): bigint {
    const lowBits = BigInt(this.u32());
    return lowBits | (BigInt(this.u32()) << 32n);
  }

  varint(): number {
    // Fast path: most varints have one byte, and every row has several.
    const firstByte = this.#bytes[this.#position]!;
    if (firstByte < 0x80) {
      this.#position++;
      return firstByte;
    }
    let value = 0;
    let scale = 1;
    for (let i = 0; i < 8; i++) {
      const byte = this.u8();
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) {
        if ((byte === 0 && i > 0) || value > Number.MAX_SAFE_INTEGER) break;
        return value;
      }
      scale *= 128;
    }
    throw this.malformedError('a number is not in its shortest form');
  }

  /** A varint that fits into 32 bits. */
  u32Varint(): number {
    const value = this.varint();
    if (value > 0xffff_ffff) throw this.malformedError('a number does not fit into 32 bits');
    return value;
  }

  /** Reads a count of items that take at least `minBytesPerEntry` bytes each, and rejects it if they cannot fit. */
  readItemCount(minBytesPerEntry: number): number {
    const value = this.varint();
    if (value * minBytesPerEntry > this.remaining)
      throw this.malformedError('a count exceeds the remaining data');
    return value;
  }

  /** Returns the next `length` bytes as a view of the input, not a copy. */
  readBytes(length: number): Uint8Array {
    this.#requireBytes(length);
    const bytes = this.#bytes.subarray(this.#position, this.#position + length);
    this.#position += length;
    return bytes;
  }

  /** Skips bytes and returns their starting position. */
  skip(length: number): number {
    this.#requireBytes(length);
    const offset = this.#position;
    this.#position += length;
    return offset;
  }

  readLengthPrefixed(): Uint8Array {
    return this.readBytes(this.varint());
  }

  /** @throws if unread bytes remain, because no format allows trailing data. */
  requireEnd(): void {
    if (this.remaining !== 0) throw this.malformedError(`${this.remaining} bytes are left over`);
  }

  malformedError(reason: string): KlosetStoreError {
    return new KlosetStoreError('object.malformed', `${this.#description} cannot be read: ${reason}`, {
      context: { position: this.#position },
    });
  }

  #requireBytes(length: number): void {
    if (length > this.remaining) throw this.malformedError('it is truncated');
  }
}

/** A growing output buffer. Numbers are little-endian, and varints are unsigned LEB128. */
export class ByteWriter {
  #bytes: Uint8Array;
  #length = 0;

  constructor(capacity = 256) {
    this.#bytes = new Uint8Array(Math.max(16, capacity));
  }

  get length(): number {
    return this.#length;
  }

  u8(value: number): this {
    this.#reserve(1);
    this.#bytes[this.#length++] = value;
    return this;
  }

  u32(value: number): this {
    this.#reserve(4);
    this.#bytes[this.#length++] = value;
    this.#bytes[this.#length++] = value >>> 8;
    this.#bytes[this.#length++] = value >>> 16;
    this.#bytes[this.#length++] = value >>> 24;
    return this;
  }

  u64(value: bigint): this {
    return this.u32(Number(value & 0xffff_ffffn)).u32(Number((value >> 32n) & 0xffff_ffffn));
  }

  /** @param value an exact number from 0 to 2^53 - 1. */
  varint(value: number): this {
    this.#reserve(8);
    let remainingBits = value;
    while (remainingBits >= 128) {
      this.#bytes[this.#length++] = (remainingBits % 128) | 0x80;
      remainingBits = Math.floor(remainingBits / 128);
    }
    this.#bytes[this.#length++] = remainingBits;
    return this;
  }

  writeBytes(bytes: Uint8Array): this {
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.#length);
    this.#length += bytes.length;
    return this;
  }

  /** Writes the length as a varint, followed by the bytes. */
  writeLengthPrefixed(bytes: Uint8Array): this {
    return this.varint(bytes.length).writeBytes(bytes);
  }

  /** Returns a view of the written bytes. The writer must not be used afterwards. */
  finish(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  #reserve(size: number): void {
    if (this.#length + size <= this.#bytes.length) return;
    const grownBytes = new Uint8Array(Math.max(this.#bytes.length * 2, this.#length + size));
    grownBytes.set(this.#bytes.subarray(0, this.#length));
    this.#bytes = grownBytes;
  }
}
