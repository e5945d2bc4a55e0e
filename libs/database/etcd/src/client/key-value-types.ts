/** Selects the keys to read. */
export interface KeyQuery {
  readonly key: Uint8Array;
  /** The exclusive end of the range, or a single zero byte for no end. Default: only `key` is read. */
  readonly rangeEnd?: Uint8Array | undefined;
  /** Default: the current revision. */
  readonly revision?: bigint | undefined;
  readonly limit?: number | undefined;
  /** Omits the values. */
  readonly keysOnly?: boolean | undefined;
}

/** A key as etcd returns it. `key` and `value` are views into the response buffer. */
export interface StoredKey {
  readonly key: Uint8Array;
  readonly createRevision: bigint;
  readonly modRevision: bigint;
  readonly version: bigint;
  /** Empty if only keys were requested. */
  readonly value: Uint8Array;
  /** 0 if the key has no lease. etcd 3.7 reports it only if the value was requested too. */
  readonly lease: bigint;
}

export interface FoundKeys {
  /** The keys in byte order. */
  readonly keys: readonly StoredKey[];
  /** Whether more keys match than the limit allowed. */
  readonly more: boolean;
}

/** A page of keys without values, in typed arrays because a cluster may have millions of keys. */
export interface KeyPage {
  /** The response buffer that contains the keys. */
  readonly bytes: Uint8Array;
  readonly count: number;
  /** The start and end offset of each key in `bytes`. */
  readonly places: Uint32Array;
  /** The modification revision of each key. */
  readonly revisions: Float64Array;
  /** The start and end offset of each key's whole KeyValue message. */
  readonly entries: Uint32Array;
  /** Whether more keys match than the limit allowed. */
  readonly more: boolean;
}

/** Requires a key to have this modification revision. 0 requires that the key does not exist. */
export interface KeyCondition {
  readonly key: Uint8Array;
  readonly modRevision: bigint;
}

export interface KeyWrite {
  readonly key: Uint8Array;
  /** Undefined deletes the key. */
  readonly value: Uint8Array | undefined;
  /** Default: no lease. */
  readonly lease?: bigint | undefined;
}

export interface ConditionalWriteResult {
  readonly isWritten: boolean;
  /** If a condition failed, the current state of each condition's key, without its value. */
  readonly found: readonly (StoredKey | undefined)[];
}
