/** Reads the protobuf wire format. Truncated or malformed input throws a RangeError. */
export class WireReader {
  readonly #bytes: Buffer;
  offset: number;

  constructor(bytes: Uint8Array) {
    this.#bytes = Buffer.isBuffer(bytes)
      ? bytes
      : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.offset = 0;
  }

  get length(): number {
    return this.#bytes.length;
  }

  /** Reads a varint as a signed 64-bit integer, which is how Go encodes all its integers. */
  readVarint(): number | bigint {
    let lowBits = 0;
    let scale = 1;
    for (let i = 0; i < 7; i++) {
      const byte = this.#readByte();
      lowBits += (byte & 0x7f) * scale;
      if (byte < 0x80) return lowBits;
      scale *= 128;
    }
    let highBits = 0n;
    for (let shift = 0n; shift < 21n; shift += 7n) {
      const byte = this.#readByte();
      highBits |= BigInt(byte & 0x7f) << shift;
      if (byte >= 0x80) continue;
      const fullValue = BigInt.asIntN(64, (highBits << 49n) | BigInt(lowBits));
      const number = Number(fullValue);
      return Number.isSafeInteger(number) ? number : fullValue;
    }
    throw new RangeError('a varint is longer than ten bytes');
  }

  /** Reads the length prefix of a field. */
  readLength(): number {
    const size = Number(this.readVarint());
    if (size < 0 || size > this.length - this.offset) throw new RangeError('a field is truncated');
    return size;
  }

  readDouble(): number {
    this.offset += 8;
    return this.#bytes.readDoubleLE(this.offset - 8);
  }

  readString(): string {
    return this.#readBytesAsText('utf8');
  }

  readBytesAsBase64(): string {
    return this.#readBytesAsText('base64');
  }

  readBytes(): Buffer {
    const size = this.readLength();
    this.offset += size;
    return this.#bytes.subarray(this.offset - size, this.offset);
  }

  /** Whether the next value is a zero varint, or has the length zero. */
  isAtEmptyValue(wireType: number): boolean {
    return (wireType === 0 || wireType === 2) && this.#bytes[this.offset] === 0;
  }

  /** Skips the value of a field with the given wire type. */
  skip(wireType: number): void {
    if (wireType === 0) this.readVarint();
    else if (wireType === 1) this.offset += 8;
    else if (wireType === 2) this.offset = this.readLength() + this.offset;
    else if (wireType === 5) this.offset += 4;
    else throw new RangeError(`${wireType} is not a valid wire type`);
    if (this.offset > this.length) throw new RangeError('a field is truncated');
  }

  #readByte(): number {
    const byte = this.#bytes[this.offset++];
    if (byte === undefined) throw new RangeError('a varint is truncated');
    return byte;
  }

  #readBytesAsText(encoding: 'utf8' | 'base64'): string {
    const size = this.readLength();
    this.offset += size;
    return this.#bytes.toString(encoding, this.offset - size, this.offset);
  }
}
