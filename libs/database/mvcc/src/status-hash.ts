import { combineCrc32c, crc32c } from './crc32c.ts';
import { CRC, LENGTH, ROW_U32, type RowSequence } from './row-metadata.ts';

/**
 * The hash that `etcdutl snapshot status` prints (etcd etcdutl/snapshot/v3_snapshot.go): CRC-32C over
 * every bucket in name order, first its name, then key and value of each of its rows.
 */
export class StatusHash {
  #crc = 0;

  addBucket(name: Uint8Array): this {
    this.#crc = crc32c(name, this.#crc);
    return this;
  }

  addRow(key: Uint8Array, value: Uint8Array): this {
    this.#crc = crc32c(value, crc32c(key, this.#crc));
    return this;
  }

  /** Adds rows by their stored CRCs, without reading their bytes. */
  addRows(rows: RowSequence): this {
    for (const { u32, count } of rows.batches()) {
      for (let offset = 0; offset < count * ROW_U32; offset += ROW_U32) {
        this.#crc = combineCrc32c(this.#crc, u32[offset + CRC]!, u32[offset + LENGTH]!);
      }
    }
    return this;
  }

  /** Adds one row by its CRC-32C and its length in bytes. */
  addRowByCrc(crc: number, length: number): this {
    this.#crc = combineCrc32c(this.#crc, crc, length);
    return this;
  }

  value(): number {
    return this.#crc >>> 0;
  }
}
