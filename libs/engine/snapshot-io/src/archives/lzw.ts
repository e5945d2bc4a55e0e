const LITERALS = 256;
const CLEAR = 256;
const END = 257;
const FIRST_WIDTH = 9;
const LAST_WIDTH = 12;
const LONGEST = 1 << LAST_WIDTH;
const NONE = -1;
const PART_BYTES = 256 * 1024;

/** The input contains a code that no encoder would write. */
export class LzwError extends Error {}

/** The input ends before the end code. */
export class LzwCutOff extends Error {}

/**
 * Decompresses LZW as Go's `compress/lzw` writes it: least significant bit first, 8-bit literals, and codes
 * of 9 to 12 bits. Code 256 resets the table and code 257 ends the stream.
 *
 * @throws LzwError, LzwCutOff; the errors of `packed`
 */
export async function* unpackLzw(packed: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer, void, undefined> {
  const decoder = new LzwDecoder();
  for await (const bytes of packed) {
    for (let offset = 0; offset < bytes.length && !decoder.hasEnded;) {
      offset = decoder.decodeBytes(bytes, offset);
      if (decoder.isFull) yield decoder.takeOutput();
    }
    if (decoder.hasEnded) break;
  }
  if (!decoder.hasEnded) throw new LzwCutOff('the stream has no end code');
  yield decoder.takeOutput();
}

class LzwDecoder {
  hasEnded = false;
  /** The string of a code is the string of its `prefixCodes` code followed by its `suffixBytes` byte. */
  readonly #prefixCodes = new Uint16Array(LONGEST);
  readonly #suffixBytes = new Uint8Array(LONGEST);
  readonly #stringLengths = new Uint16Array(LONGEST).fill(1);
  #output = Buffer.allocUnsafe(PART_BYTES);
  #filledBytes = 0;
  #codeWidthBits = FIRST_WIDTH;
  #nextCode = END;
  #previousCode = NONE;
  #bitBuffer = 0;
  #bitCount = 0;

  /** Whether the output buffer may be too full for the next decoded string. */
  get isFull(): boolean {
    return this.#filledBytes > PART_BYTES - LONGEST;
  }

  takeOutput(): Buffer {
    const part = this.#output.subarray(0, this.#filledBytes);
    this.#output = Buffer.allocUnsafe(PART_BYTES);
    this.#filledBytes = 0;
    return part;
  }

  /**
   * @returns the offset at which decoding stopped: the end of the input or stream, or where the output filled
   * up
   */
  decodeBytes(bytes: Uint8Array, from: number): number {
    const prefixCodes = this.#prefixCodes;
    const suffixBytes = this.#suffixBytes;
    const stringLengths = this.#stringLengths;
    const output = this.#output;
    let filledBytes = this.#filledBytes;
    let codeWidthBits = this.#codeWidthBits;
    let nextCode = this.#nextCode;
    let previousCode = this.#previousCode;
    let bitBuffer = this.#bitBuffer;
    let bitCount = this.#bitCount;
    let offset = from;
    while (offset < bytes.length && filledBytes <= PART_BYTES - LONGEST) {
      bitBuffer |= bytes[offset++]! << bitCount;
      bitCount += 8;
      // A code is wider than a byte, so each byte completes at most one code.
      if (bitCount < codeWidthBits) continue;
      const code = bitBuffer & ((1 << codeWidthBits) - 1);
      bitBuffer >>>= codeWidthBits;
      bitCount -= codeWidthBits;
      if (code === CLEAR) {
        codeWidthBits = FIRST_WIDTH;
        nextCode = END;
        previousCode = NONE;
        continue;
      }
      if (code === END) {
        this.hasEnded = true;
        break;
      }
      // Strings are written backwards. A code that is not yet in the table is the previous string plus its
      // first byte.
      const isNotYetInTable = code === nextCode && previousCode !== NONE;
      // Once the table is full, its last code is an ordinary entry.
      const highestKnownCode = nextCode === LONGEST - 1 ? nextCode : nextCode - 1;
      if (!isNotYetInTable && code > highestKnownCode)
        throw new LzwError(`the code ${code} is not in the table`);
      const stringLength = isNotYetInTable ? stringLengths[previousCode]! + 1 : stringLengths[code]!;
      let writeOffset = filledBytes + stringLength;
      let currentCode = code;
      if (isNotYetInTable) {
        writeOffset--;
        currentCode = previousCode;
      }
      while (currentCode >= LITERALS) {
        output[--writeOffset] = suffixBytes[currentCode]!;
        currentCode = prefixCodes[currentCode]!;
      }
      output[--writeOffset] = currentCode;
      filledBytes += stringLength;
      if (isNotYetInTable) output[filledBytes - 1] = currentCode;
      if (previousCode !== NONE) {
        prefixCodes[nextCode] = previousCode;
        suffixBytes[nextCode] = currentCode;
        stringLengths[nextCode] = stringLengths[previousCode]! + 1;
      }
      previousCode = code;
      nextCode++;
      if (nextCode === 1 << codeWidthBits) {
        if (codeWidthBits < LAST_WIDTH) codeWidthBits++;
        else {
          // The table is full and stays unchanged until the next clear code.
          previousCode = NONE;
          nextCode--;
        }
      }
    }
    this.#filledBytes = filledBytes;
    this.#codeWidthBits = codeWidthBits;
    this.#nextCode = nextCode;
    this.#previousCode = previousCode;
    this.#bitBuffer = bitBuffer;
    this.#bitCount = bitCount;
    return offset;
  }
}
