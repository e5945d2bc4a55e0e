import { type KeyCondition, type KeyQuery, type KeyWrite, type StoredKey } from '../key-value-types.ts';
import { decodeHeader, createEmptyHeader, type Method, type WithHeader } from './messages.ts';
import { encodeMessage, readFields, toSignedInt64 } from './protobuf.ts';

/** The messages of etcd's KV and Lease services that are needed to read and write keys. */

interface RangeResponse extends WithHeader {
  keys: StoredKey[];
  more: boolean;
}

interface TxnResponse extends WithHeader {
  succeeded: boolean;
  /** The result of each read, or the current state of each condition's key if a condition failed. */
  found: (StoredKey | undefined)[];
}

interface LeaseResponse extends WithHeader {
  id: bigint;
  /** The remaining seconds, or -1 if the lease does not exist. */
  ttl: bigint;
  /** The TTL that the lease was granted with. Only LeaseTimeToLive returns it. */
  grantedTtl: bigint;
}

interface LeasesResponse extends WithHeader {
  ids: bigint[];
}

/**
 * The size limit of a response with keys and values. etcd limits values to 1.5 MiB by default, and warns if that limit
 * is raised above 10 MiB.
 */
export const MAX_RANGE_BYTES = 16 * 1024 * 1024;

export const RANGE: Method<KeyQuery, RangeResponse> = {
  path: '/etcdserverpb.KV/Range',
  maxResponseBytes: MAX_RANGE_BYTES,
  encode: encodeRangeRequest,
  decode: decodeRangeResponse,
};

interface TxnRequest {
  readonly conditions: readonly KeyCondition[];
  readonly writes: readonly KeyWrite[];
  /** Each read is for a single key. */
  readonly reads?: readonly KeyQuery[];
}

/**
 * Reads and writes if all conditions hold. Otherwise it returns the keys of the conditions, without values.
 */
export const TXN: Method<TxnRequest, TxnResponse> = {
  path: '/etcdserverpb.KV/Txn',
  maxResponseBytes: MAX_RANGE_BYTES,
  encode: ({ conditions, writes, reads = [] }) =>
    encodeMessage([
      ...conditions.map((each) => [1, encodeCompare(each)] as const),
      ...reads.map((each) => [2, encodeMessage([[1, encodeRangeRequest(each)]])] as const),
      ...writes.map((each) => [2, encodeWrite(each)] as const),
      ...conditions.map(
        ({ key }) => [3, encodeMessage([[1, encodeRangeRequest({ key, keysOnly: true })]])] as const,
      ),
    ]),
  decode(message) {
    const response: TxnResponse = { header: createEmptyHeader(), succeeded: false, found: [] };
    readFields(message, {
      varint(field, value) {
        if (field === 2) response.succeeded = value !== 0n;
      },
      bytes(field, value) {
        if (field === 1) response.header = decodeHeader(value);
        else if (field === 3) {
          readFields(value, {
            bytes(kind, answer) {
              if (kind === 1) response.found.push(decodeRangeResponse(answer).keys[0]);
            },
          });
        }
      },
    });
    return response;
  },
};

export const LEASE_GRANT: Method<{ id: bigint; ttl: bigint }, LeaseResponse> = {
  path: '/etcdserverpb.Lease/LeaseGrant',
  encode: ({ id, ttl }) =>
    encodeMessage([
      [1, ttl],
      [2, id],
    ]),
  decode: (message) => decodeLease(message),
};

export const LEASE_TIME_TO_LIVE: Method<{ id: bigint }, LeaseResponse> = {
  path: '/etcdserverpb.Lease/LeaseTimeToLive',
  encode: ({ id }) => encodeMessage([[1, id]]),
  decode: (message) => decodeLease(message),
};

/** Lists the leases that one member knows. */
export const LEASE_LEASES: Method<undefined, LeasesResponse> = {
  path: '/etcdserverpb.Lease/LeaseLeases',
  maxResponseBytes: MAX_RANGE_BYTES,
  encode: () => encodeMessage([]),
  decode(message) {
    const response: LeasesResponse = { header: createEmptyHeader(), ids: [] };
    readFields(message, {
      bytes(field, value) {
        if (field === 1) response.header = decodeHeader(value);
        else if (field === 2) response.ids.push(decodeLease(value, 1).id);
      },
    });
    return response;
  },
};

export function encodeRangeRequest({ key, rangeEnd, limit, revision, keysOnly }: KeyQuery): Buffer {
  return encodeMessage([
    [1, key],
    [2, rangeEnd ?? ''],
    [3, BigInt(limit ?? 0)],
    [4, revision ?? 0n],
    [8, keysOnly ?? false],
  ]);
}

function decodeRangeResponse(message: Uint8Array): RangeResponse {
  const response: RangeResponse = { header: createEmptyHeader(), keys: [], more: false };
  readFields(message, {
    varint(field, value) {
      if (field === 3) response.more = value !== 0n;
    },
    bytes(field, value) {
      if (field === 1) response.header = decodeHeader(value);
      else if (field === 2) response.keys.push(decodeKeyValue(value));
    },
  });
  return response;
}

function decodeKeyValue(message: Uint8Array): StoredKey {
  const storedKey: { -readonly [Field in keyof StoredKey]: StoredKey[Field] } = {
    key: new Uint8Array(),
    createRevision: 0n,
    modRevision: 0n,
    version: 0n,
    value: new Uint8Array(),
    lease: 0n,
  };
  readFields(message, {
    varint(field, value) {
      if (field === 2) storedKey.createRevision = toSignedInt64(value);
      else if (field === 3) storedKey.modRevision = toSignedInt64(value);
      else if (field === 4) storedKey.version = toSignedInt64(value);
      else if (field === 6) storedKey.lease = toSignedInt64(value);
    },
    bytes(field, value) {
      if (field === 1) storedKey.key = value;
      else if (field === 5) storedKey.value = value;
    },
  });
  return storedKey;
}

/** The comparison `EQUAL` is 0 and is therefore omitted. A missing key has the modification revision 0. */
function encodeCompare({ key, modRevision }: KeyCondition): Buffer {
  const COMPARE_TARGET_MOD_REVISION = 2n;
  return encodeMessage([
    [2, COMPARE_TARGET_MOD_REVISION],
    [3, key],
    [6, modRevision],
  ]);
}

function encodeWrite(write: KeyWrite): Buffer {
  const { key, value, lease = 0n } = write;
  if (value === undefined) return encodeMessage([[3, encodeMessage([[1, key]])]]);
  return encodeMessage([
    [
      2,
      encodeMessage([
        [1, key],
        [2, value],
        [3, lease],
      ]),
    ],
  ]);
}

/** @param idField the field number of the id, which is 1 in a lease list */
function decodeLease(message: Uint8Array, idField = 2): LeaseResponse {
  const response: LeaseResponse = { header: createEmptyHeader(), id: 0n, ttl: 0n, grantedTtl: 0n };
  readFields(message, {
    varint(field, value) {
      if (field === idField) response.id = toSignedInt64(value);
      else if (field === 3) response.ttl = toSignedInt64(value);
      else if (field === 4) response.grantedTtl = toSignedInt64(value);
    },
    bytes(field, value) {
      if (field === 1) response.header = decodeHeader(value);
    },
  });
  return response;
}
