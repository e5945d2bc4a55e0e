import { decodeHeader, createEmptyHeader, type WithHeader } from './messages.ts';
import { encodeMessage, readFields, readRepeatedField, toSignedInt64 } from './protobuf.ts';

/** The messages of etcd's Watch service. */

export const WATCH_PATH = '/etcdserverpb.Watch/Watch';

/** A change of a key. */
export interface WatchedEvent {
  readonly revision: bigint;
  readonly isDelete: boolean;
  /**
   * The encoded KeyValue, as a view into the response. For a deletion it has only the key and the revision.
   */
  readonly keyValue: Uint8Array;
}

export interface WatchResponse extends WithHeader {
  isCreated: boolean;
  isCanceled: boolean;
  cancelReason: string;
  /** 0 unless the requested revision is compacted. */
  compactRevision: bigint;
  /** Whether the next message continues this response. */
  isFragment: boolean;
  hasEvents: boolean;
  /** Each event is decoded when it is reached, because a million decoded events need far more memory than their message. */
  readonly events: Iterable<WatchedEvent>;
}

/**
 * A request to watch all keys from a revision on, with progress notifications.
 *
 * @param fragments whether etcd splits long responses. etcd measures the whole fragment again for each event that it adds, so
 *   a deletion of 60,000 keys costs it 30 s of CPU time with fragments and 0.4 s without.
 */
export function encodeWatchRequest(from: bigint, fragments: boolean): Buffer {
  const allKeysRangeBound = Buffer.from([0]);
  const createRequest = encodeMessage([
    [1, allKeysRangeBound],
    [2, allKeysRangeBound],
    [3, from],
    [4, true],
    [8, fragments],
  ]);
  return encodeMessage([[1, createRequest]]);
}

export function decodeWatchResponse(message: Uint8Array): WatchResponse {
  const response: WatchResponse = {
    header: createEmptyHeader(),
    isCreated: false,
    isCanceled: false,
    cancelReason: '',
    compactRevision: 0n,
    isFragment: false,
    hasEvents: false,
    events: decodeEvents(message),
  };
  readFields(message, {
    varint(field, value) {
      if (field === 3) response.isCreated = value !== 0n;
      else if (field === 4) response.isCanceled = value !== 0n;
      else if (field === 5) response.compactRevision = toSignedInt64(value);
      else if (field === 7) response.isFragment = value !== 0n;
    },
    bytes(field, value) {
      if (field === 1) response.header = decodeHeader(value);
      else if (field === 6) response.cancelReason = Buffer.from(value).toString('utf8');
      else if (field === 11) response.hasEvents = true;
    },
  });
  return response;
}

function* decodeEvents(message: Uint8Array): Generator<WatchedEvent> {
  for (const event of readRepeatedField(message, 11)) yield decodeEvent(event);
}

function decodeEvent(message: Uint8Array): WatchedEvent {
  let isDelete = false;
  let keyValue: Uint8Array = new Uint8Array();
  let revision = 0n;
  readFields(message, {
    varint(field, value) {
      if (field === 1) isDelete = value !== 0n;
    },
    bytes(field, value) {
      if (field === 2) keyValue = value;
    },
  });
  readFields(keyValue, {
    varint(field, value) {
      if (field === 3) revision = toSignedInt64(value);
    },
  });
  return { revision, isDelete, keyValue };
}
