const TABLE = Uint32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0x82f6_3b78 : crc >>> 1;
  return crc;
});

/** A byte-by-byte CRC-32C (RFC 3720, appendix B.4) that is independent of the code under test. */
export function plainCrc32c(bytes: Uint8Array): number {
  let state = 0xffff_ffff;
  for (const byte of bytes) state = TABLE[(state ^ byte) & 0xff]! ^ (state >>> 8);
  return ~state >>> 0;
}
