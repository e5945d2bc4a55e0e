import { type DecryptionKey, type ChunkKind } from '@etcd-kloset/kloset';
import { type ScanResult } from '../scan/scan-result.ts';
import { type PortableError } from './portable-error.ts';

/** Tells a thread what to do with a stream that arrives in slabs. */
export interface StreamSetup {
  readonly slabs: SharedArrayBuffer;
  /** Whether this thread computes the stream's SHA-256. */
  readonly digest: boolean;
  /** Set for the thread that scans the rows. */
  readonly scan: ScanSetup | undefined;
}

interface ScanSetup {
  /** The 32-byte key of the keyed row hash. */
  readonly idKey: Uint8Array;
  /** Descriptor of the spool file. */
  readonly spool: number;
  readonly spillFolder: string;
}

/** The public key that a chunk is encrypted to, and the store, cluster and epoch that it is bound to. */
export interface EncryptionTarget {
  readonly publicKey: Uint8Array;
  readonly store: string;
  readonly cluster: string;
  readonly epoch: number;
}

/** Rows to read from the spool file, in revision order. */
export interface RowsJob {
  readonly kind: 'rows';
  readonly spool: number;
  /** The file offset of each row. */
  readonly locations: Float64Array;
  readonly lengths: Uint32Array;
  /** The CRC-32C of each row, computed from the stream. */
  readonly crcs: Uint32Array;
  readonly tombstones: Uint8Array;
}

/** Blocks to read from the spool file. Block n starts at n times `BLOCK_SIZE`. */
export interface BlocksJob {
  readonly kind: 'blocks';
  readonly spool: number;
  readonly numbers: Float64Array;
  readonly lengths: Uint32Array;
  /** The CRC-32C of each block. */
  readonly crcs: Uint32Array;
}

/** An encrypted chunk to verify and decrypt. */
export interface OpenJob {
  readonly kind: 'open';
  readonly bytes: Uint8Array;
  /** SHA-256 that the bytes must have, hex. */
  readonly digest: string;
  /** The object's name, for errors. */
  readonly name: string;
  readonly store: string;
  readonly cluster: string;
  /** The keys that may open the chunk, by epoch. */
  readonly privateKeys: readonly (readonly [epoch: number, key: DecryptionKey])[];
}

/** An encrypted chunk of rows whose keys are to be hashed. */
export interface KeyHashesJob {
  readonly kind: 'key-hashes';
  readonly chunk: OpenJob;
  /** The 16-byte seed for `createKeyHasher`. It must be the same for all chunks whose keys are compared. */
  readonly seed: Uint8Array;
}

/** The next bytes of a stream that is being hashed. */
export interface DigestJob {
  readonly kind: 'digest';
  /** Identifies the stream. */
  readonly stream: number;
  /** The bytes to hash. Their whole buffer is transferred to the thread and then returned, so nothing else may use it. */
  readonly bytes: Uint8Array<ArrayBuffer>;
}

/** Ends a stream that is being hashed. */
export interface EndDigestJob {
  readonly kind: 'end-digest';
  readonly stream: number;
}

export type ChunkJob = (RowsJob | BlocksJob) & { readonly target: EncryptionTarget; readonly level: number };

/** A chunk to be read and packed for staging. */
export interface PackJob {
  readonly kind: 'pack';
  readonly chunk: ChunkJob;
  /** From `deriveStagingKey`. */
  readonly key: Uint8Array;
  /** From `buildStagingAad`. */
  readonly aad: Uint8Array;
}

/** A packed chunk to turn into an encrypted store object. */
export interface EncryptPackedJob {
  readonly kind: 'encrypt-packed';
  readonly bytes: Uint8Array;
  readonly key: Uint8Array;
  readonly aad: Uint8Array;
  readonly target: EncryptionTarget;
  /** The Zstandard compression level. */
  readonly level: number;
}

export type ThreadJob =
  ChunkJob | PackJob | EncryptPackedJob | OpenJob | KeyHashesJob | DigestJob | EndDigestJob;

export type ToThread =
  /** Prepares the thread for the slabs of a stream. */
  | { readonly kind: 'stream'; readonly setup: StreamSetup }
  | { readonly kind: 'slab'; readonly slab: number; readonly length: number }
  /** Ends the stream. If `trailer` is true, its last 32 bytes are a checksum and not part of the file. */
  | { readonly kind: 'end'; readonly trailer: boolean }
  | { readonly kind: 'job'; readonly id: number; readonly job: ThreadJob }
  /** The thread becomes idle and releases everything that it holds for the current backup or restore. */
  | { readonly kind: 'rest' };

export type FromThread =
  /** The thread is idle and retains this many bytes of memory. */
  | { readonly kind: 'resting'; readonly bytes: number }
  | { readonly kind: 'free'; readonly slab: number }
  | { readonly kind: 'revision'; readonly revision: number }
  /** The part of the scan result that this thread was responsible for. */
  | { readonly kind: 'scanned'; readonly result: Partial<ScanResult> }
  | { readonly kind: 'done'; readonly id: number; readonly result: JobResult }
  | { readonly kind: 'failed'; readonly id: number | undefined; readonly error: PortableError };

export type JobResult = MadeChunk | PackedChunk | OpenedChunk | KeyHashes | Digested | StreamDigest;

/** A chunk that is packed for staging, in its own transferable buffer. */
export interface PackedChunk {
  readonly bytes: Uint8Array<ArrayBuffer>;
}

/** A finished chunk object. Its digest is its name in the store. */
export interface MadeChunk {
  /** SHA-256 of `bytes`, hex. */
  readonly digest: string;
  readonly bytes: Uint8Array;
}

/** The decrypted and decompressed sections of a chunk. */
export interface OpenedChunk {
  readonly kind: ChunkKind;
  readonly index: Uint8Array;
  readonly values: Uint8Array;
}

/** The 64-bit hash of each row's user key, in revision order, as alternating low and high halves. */
export interface KeyHashes {
  readonly hashes: Uint32Array<ArrayBuffer>;
}

/** Bytes that a thread returns after hashing them. */
export interface Digested {
  readonly bytes: Uint8Array<ArrayBuffer>;
}

/** The checksums of a stream that, like an etcd snapshot file, will end with its own SHA-256. */
export interface StreamDigest {
  /** The 32-byte SHA-256 of the content. */
  readonly trailer: Uint8Array<ArrayBuffer>;
  /** The hex SHA-256 of the content followed by the trailer. */
  readonly sha256: string;
}
