import { createHash } from 'node:crypto';
import { type SharedRowLog, type SharedRowRuns } from '@etcd-kloset/mvcc';

/** The size of one slab, a buffer in shared memory. It is a multiple of every page size. */
export const SLAB_BYTES = 1024 * 1024;

/** The number of slabs in the ring buffer between the stream, the spool file and the scan thread. */
export const SLABS = 16;

/**
 * etcd ends a snapshot stream with the SHA-256 of its content (etcd
 * server/etcdserver/api/v3rpc/maintenance.go).
 */
export const TRAILER_BYTES = 32;

export interface ScanResult extends StreamSums {
  /** The size of the file without its trailer. */
  readonly size: number;
  readonly analysis: Analysis;
}

/** The content of the streamed bbolt file, or the reason why it cannot be decoded without loss. */
export type Analysis = DecodedFile | UndecodedFile;

export interface DecodedFile {
  readonly decoded: true;
  readonly pageSize: number;
  /**
   * The revision that etcd would report after a restart: the highest of the last row and the compaction
   * revisions.
   */
  readonly revision: number;
  /** The finished or scheduled compaction revision, or 0 if there was none. */
  readonly compactRevision: number;
  readonly statusHash: number;
  /** All buckets in name order, including `key`. */
  readonly buckets: readonly BucketCount[];
  /** The full content of all buckets except `key`. */
  readonly others: readonly OtherBucket[];
  readonly log: SharedRowLog;
  readonly runs: SharedRowRuns;
  /** The seed of the key hashes in the log. */
  readonly keyHashSeed: Uint8Array;
  readonly kubernetes: KubernetesFindings | undefined;
  /** The version that etcd wrote into the meta bucket (3.6 and later), such as `3.6.0`. */
  readonly storageVersion: string | undefined;
}

interface UndecodedFile {
  readonly decoded: false;
  /** Why the file cannot be decoded without loss. */
  readonly reason: string;
  /** True if the file is not an etcd database: it is not a bbolt file, or it belongs to another program. */
  readonly foreign: boolean;
  /** True if bbolt itself, and therefore etcd, could not read the file. */
  readonly damaged: boolean;
  readonly pageSize: number;
}

export interface BucketCount {
  readonly name: string;
  readonly sequence: bigint;
  readonly rows: number;
  /** The total size of keys and values. */
  readonly bytes: number;
}

export interface OtherBucket {
  readonly name: Uint8Array;
  readonly sequence: bigint;
  readonly rows: readonly { readonly key: Uint8Array; readonly value: Uint8Array }[];
}

export interface KubernetesFindings {
  /** The number of rows whose key has the prefix of an API server. */
  readonly keys: number;
  /** The prefixes of the API servers, such as `/registry`. */
  readonly prefixes: readonly string[];
  readonly encrypted: readonly { provider: string; key: string; resources: string[]; values: number }[];
}

/** The computed checksum of a stream and the checksum in its trailer. They must be equal. */
export interface StreamSums {
  /** SHA-256 of the file without its trailer, hex. */
  readonly sha256: string;
  /** The trailer, hex; undefined when there is none. */
  readonly trailer: string | undefined;
}

/** Hashes a stream that may end with a SHA-256 trailer, excluding that trailer from the hash. */
export class TrailerAwareHash {
  readonly #digest = createHash('sha256');
  /** The last bytes received, which are the trailer if the stream ends here. */
  #tail = Buffer.alloc(0);

  push(bytes: Uint8Array): void {
    const tailLength = Math.min(TRAILER_BYTES, bytes.length + this.#tail.length);
    if (bytes.length >= tailLength) {
      this.#digest.update(this.#tail).update(bytes.subarray(0, bytes.length - tailLength));
      this.#tail = Buffer.from(bytes.subarray(bytes.length - tailLength));
    } else {
      const joinedBytes = Buffer.concat([this.#tail, bytes]);
      this.#digest.update(joinedBytes.subarray(0, joinedBytes.length - tailLength));
      this.#tail = joinedBytes.subarray(joinedBytes.length - tailLength);
    }
  }

  finish(hasTrailer: boolean): StreamSums {
    const trailer =
      hasTrailer && this.#tail.length === TRAILER_BYTES ? this.#tail.toString('hex') : undefined;
    if (trailer === undefined) this.#digest.update(this.#tail);
    return { sha256: this.#digest.digest('hex'), trailer };
  }
}
