import { crc32c as nativeCrc32c } from '@node-rs/crc32';

/** CRC-32C (Castagnoli), as etcd uses it for both of its hashes. `seed` continues an earlier sum. */
export function crc32c(bytes: Uint8Array, seed = 0): number {
  return nativeCrc32c(bytes, seed);
}

/** The Castagnoli polynomial, bits reversed. */
const POLYNOMIAL = 0x82f63b78;

/**
 * Computes the CRC of A‖B from the CRC of A, the CRC of B and the length of B in bytes: crc(A)·x^(8·|B|) ⊕
 * crc(B) in GF(2)[x] modulo the polynomial.
 * Multiplying by a power of x is linear, so one lookup table of 4 × 256 entries handles each hexadecimal digit of |B|.
 * Tables for whole bytes would save lookups, but would not fit into the processor's cache.
 */
export function combineCrc32c(crcA: number, crcB: number, lengthB: number): number {
  // Use a signed integer, because signed integers stay in registers and unsigned ones above 2^31 do not.
  let crc = crcA | 0;
  let remainingLength = lengthB;
  for (let digitPosition = 0; remainingLength > 0; digitPosition++) {
    const digit = remainingLength & 0xf;
    if (digit !== 0) crc = applyShiftTable(getShiftTable(digitPosition, digit), crc);
    remainingLength = remainingLength < 2 ** 31 ? remainingLength >> 4 : Math.floor(remainingLength / 16);
  }
  return (crc ^ crcB) >>> 0;
}

/** The lookup tables that have been used, by a digit's position and value. A length has at most 14 digits. */
const tables = new Array<Int32Array | undefined>(14 * 16).fill(undefined);

/** The table that multiplies by x^(8 · digit · 16^place). */
function getShiftTable(place: number, digit: number): Int32Array {
  return (tables[place * 16 + digit] ??= buildMultiplicationTable(
    computePowerOfX(8n * BigInt(digit) * 16n ** BigInt(place)),
  ));
}

function applyShiftTable(table: Int32Array, crc: number): number {
  return (
    table[crc & 0xff]! ^
    table[256 + ((crc >>> 8) & 0xff)]! ^
    table[512 + ((crc >>> 16) & 0xff)]! ^
    table[768 + (crc >>> 24)]!
  );
}

function buildMultiplicationTable(factor: number): Int32Array {
  const table = new Int32Array(1024);
  const productsByBit = new Int32Array(32);
  // Bit 31 is x^0, and each lower bit is the previous power times x.
  for (let bit = 31, product = factor | 0; bit >= 0; bit--, product = multiplyByX(product))
    productsByBit[bit] = product;
  for (let bytePosition = 0; bytePosition < 4; bytePosition++) {
    for (let byteValue = 1; byteValue < 256; byteValue++) {
      const lowestBit = byteValue & -byteValue;
      const bit = 31 - Math.clz32(lowestBit);
      table[bytePosition * 256 + byteValue] =
        table[bytePosition * 256 + byteValue - lowestBit]! ^ productsByBit[bytePosition * 8 + bit]!;
    }
  }
  return table;
}

/** x^n modulo the polynomial, by squaring. In the reversed notation bit 31 is x^0. */
function computePowerOfX(n: bigint): number {
  let result = 0x8000_0000;
  let square = 0x4000_0000;
  for (let remainingBits = n; remainingBits > 0n; remainingBits >>= 1n) {
    if (remainingBits & 1n) result = multiplyModPolynomial(result, square);
    square = multiplyModPolynomial(square, square);
  }
  return result;
}

function multiplyModPolynomial(a: number, b: number): number {
  let product = 0;
  let factor = b;
  for (let mask = 0x8000_0000; mask !== 0; mask >>>= 1) {
    if (a & mask) product ^= factor;
    factor = multiplyByX(factor);
  }
  return product >>> 0;
}

function multiplyByX(value: number): number {
  return value & 1 ? (value >>> 1) ^ POLYNOMIAL : value >>> 1;
}
