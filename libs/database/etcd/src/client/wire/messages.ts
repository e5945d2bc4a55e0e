import { EtcdError } from '../etcd-error.ts';
import { encodeMessage, readFields, toSignedInt64 } from './protobuf.ts';

/**
 * One of etcd's gRPC methods, with its encoder and decoder. The field numbers come from
 * api/etcdserverpb/rpc.proto and are stable. Fields that a version does not send are read as zero.
 */
export interface Method<Request, Response> {
  readonly path: string;
  /** The size limit of the response. Default: 256 KiB. */
  readonly maxResponseBytes?: number;
  encode(request: Request): Buffer;
  decode(message: Uint8Array): Response;
}

export interface ResponseHeader {
  clusterId: bigint;
  memberId: bigint;
  revision: bigint;
}

export interface WithHeader {
  header: ResponseHeader;
}

export interface StatusResponse extends WithHeader {
  version: string;
  storageVersion: string;
  dbSize: bigint;
  dbSizeInUse: bigint;
  leader: bigint;
  raftIndex: bigint;
  raftAppliedIndex: bigint;
  raftTerm: bigint;
  isLearner: boolean;
  errors: string[];
}

interface MemberMessage {
  id: bigint;
  name: string;
  peerUrls: string[];
  clientUrls: string[];
  isLearner: boolean;
}

export interface MemberListResponse extends WithHeader {
  members: MemberMessage[];
}

interface AlarmMessage {
  memberId: bigint;
  /** AlarmType: 1 NOSPACE, 2 CORRUPT. */
  type: number;
}

interface AlarmResponse extends WithHeader {
  alarms: AlarmMessage[];
}

interface HashKVResponse extends WithHeader {
  hash: number;
  compactRevision: bigint;
  /** The revision that was hashed. Only etcd 3.6 and later report it. */
  hashRevision: bigint;
}

/** Used as both the start and the end of a range, this selects all keys. */
const EVERY_KEY = Buffer.from([0]);

export const STATUS: Method<undefined, StatusResponse> = {
  path: '/etcdserverpb.Maintenance/Status',
  encode: () => encodeMessage([]),
  decode(message) {
    const response: StatusResponse = {
      header: createEmptyHeader(),
      version: '',
      storageVersion: '',
      dbSize: 0n,
      dbSizeInUse: 0n,
      leader: 0n,
      raftIndex: 0n,
      raftAppliedIndex: 0n,
      raftTerm: 0n,
      isLearner: false,
      errors: [],
    };
    readFields(message, {
      varint(field, value) {
        if (field === 3) response.dbSize = toSignedInt64(value);
        else if (field === 4) response.leader = value;
        else if (field === 5) response.raftIndex = value;
        else if (field === 6) response.raftTerm = value;
        else if (field === 7) response.raftAppliedIndex = value;
        else if (field === 9) response.dbSizeInUse = toSignedInt64(value);
        else if (field === 10) response.isLearner = value !== 0n;
      },
      bytes(field, value) {
        if (field === 1) response.header = decodeHeader(value);
        else if (field === 2) response.version = decodeUtf8(value);
        else if (field === 8) pushBounded(response.errors, decodeUtf8(value));
        else if (field === 11) response.storageVersion = decodeUtf8(value);
      },
    });
    return response;
  },
};

export const MEMBER_LIST: Method<{ linearizable: boolean }, MemberListResponse> = {
  path: '/etcdserverpb.Cluster/MemberList',
  encode: ({ linearizable }) => encodeMessage([[1, linearizable]]),
  decode(message) {
    const response: MemberListResponse = { header: createEmptyHeader(), members: [] };
    readFields(message, {
      bytes(field, value) {
        if (field === 1) response.header = decodeHeader(value);
        else if (field === 2) pushBounded(response.members, decodeMember(value));
      },
    });
    // Limit the total number of client URLs across all members, because the client may connect to all of them at once.
    requireListWithinLimit(response.members.flatMap(({ clientUrls }) => clientUrls));
    return response;
  },
};

export const MEMBER_ADD_LEARNER: Method<{ peerUrls: readonly string[] }, WithHeader> = {
  path: '/etcdserverpb.Cluster/MemberAdd',
  encode: ({ peerUrls }) => encodeMessage([...peerUrls.map((url) => [1, url] as const), [2, true]]),
  decode: decodeHeaderOnlyResponse,
};

export const MEMBER_PROMOTE = defineMemberChangeMethod('/etcdserverpb.Cluster/MemberPromote');
export const MEMBER_REMOVE = defineMemberChangeMethod('/etcdserverpb.Cluster/MemberRemove');

function defineMemberChangeMethod(path: string): Method<{ id: bigint }, WithHeader> {
  return { path, encode: ({ id }) => encodeMessage([[1, id]]), decode: decodeHeaderOnlyResponse };
}

export const ALARM: Method<undefined, AlarmResponse> = {
  path: '/etcdserverpb.Maintenance/Alarm',
  // Every field is at its default: action GET, any member, any type.
  encode: () => encodeMessage([]),
  decode(message) {
    const response: AlarmResponse = { header: createEmptyHeader(), alarms: [] };
    readFields(message, {
      bytes(field, value) {
        if (field === 1) response.header = decodeHeader(value);
        else if (field === 2) pushBounded(response.alarms, decodeAlarm(value));
      },
    });
    return response;
  },
};

/** AlarmAction: 2 DEACTIVATE. */
export const DISARM: Method<AlarmMessage, WithHeader> = {
  path: ALARM.path,
  encode: ({ memberId, type }) =>
    encodeMessage([
      [1, 2n],
      [2, memberId],
      [3, BigInt(type)],
    ]),
  decode: decodeHeaderOnlyResponse,
};

/** A linearizable read that returns no key or value. Only its response header is used. */
export const RANGE_ONE: Method<{ key: Uint8Array }, WithHeader> = {
  path: '/etcdserverpb.KV/Range',
  encode: ({ key }) =>
    encodeMessage([
      [1, key],
      [9, true],
    ]),
  decode: decodeHeaderOnlyResponse,
};

/** Counts the keys at a revision without returning them. */
export const COUNT_KEYS: Method<
  { revision: bigint; key?: Uint8Array; rangeEnd?: Uint8Array | undefined },
  WithHeader & { count: bigint }
> = {
  path: '/etcdserverpb.KV/Range',
  encode: ({ revision, key = EVERY_KEY, rangeEnd = EVERY_KEY }) =>
    encodeMessage([
      [1, key],
      [2, rangeEnd],
      [4, revision],
      [9, true],
    ]),
  decode(message) {
    const response = { header: createEmptyHeader(), count: 0n };
    readFields(message, {
      varint(field, value) {
        if (field === 4) response.count = toSignedInt64(value);
      },
      bytes(field, value) {
        if (field === 1) response.header = decodeHeader(value);
      },
    });
    return response;
  },
};

export const HASH_KV: Method<{ revision: bigint }, HashKVResponse> = {
  path: '/etcdserverpb.Maintenance/HashKV',
  encode: ({ revision }) => encodeMessage([[1, revision]]),
  decode(message) {
    const response: HashKVResponse = {
      header: createEmptyHeader(),
      hash: 0,
      compactRevision: 0n,
      hashRevision: 0n,
    };
    readFields(message, {
      varint(field, value) {
        if (field === 2) response.hash = Number(BigInt.asUintN(32, value));
        else if (field === 3) response.compactRevision = toSignedInt64(value);
        else if (field === 4) response.hashRevision = toSignedInt64(value);
      },
      bytes(field, value) {
        if (field === 1) response.header = decodeHeader(value);
      },
    });
    return response;
  },
};

export const AUTHENTICATE: Method<{ user: string; password: string }, WithHeader & { token: string }> = {
  path: '/etcdserverpb.Auth/Authenticate',
  encode: ({ user, password }) =>
    encodeMessage([
      [1, user],
      [2, password],
    ]),
  decode(message) {
    const response = { header: createEmptyHeader(), token: '' };
    readFields(message, {
      bytes(field, value) {
        if (field === 1) response.header = decodeHeader(value);
        else if (field === 2) response.token = decodeUtf8(value);
      },
    });
    return response;
  },
};

function decodeHeaderOnlyResponse(message: Uint8Array): WithHeader {
  let header = createEmptyHeader();
  readFields(message, {
    bytes(field, value) {
      if (field === 1) header = decodeHeader(value);
    },
  });
  return { header };
}

export function decodeHeader(message: Uint8Array): ResponseHeader {
  const header = createEmptyHeader();
  readFields(message, {
    varint(field, value) {
      if (field === 1) header.clusterId = value;
      else if (field === 2) header.memberId = value;
      else if (field === 3) header.revision = toSignedInt64(value);
    },
  });
  return header;
}

function decodeMember(message: Uint8Array): MemberMessage {
  const member: MemberMessage = { id: 0n, name: '', peerUrls: [], clientUrls: [], isLearner: false };
  readFields(message, {
    varint(field, value) {
      if (field === 1) member.id = value;
      else if (field === 5) member.isLearner = value !== 0n;
    },
    bytes(field, value) {
      if (field === 2) member.name = decodeUtf8(value);
      else if (field === 3) pushBounded(member.peerUrls, decodeUtf8(value));
      else if (field === 4) pushBounded(member.clientUrls, decodeUtf8(value));
    },
  });
  return member;
}

function decodeAlarm(message: Uint8Array): AlarmMessage {
  const alarm: AlarmMessage = { memberId: 0n, type: 0 };
  readFields(message, {
    varint(field, value) {
      if (field === 1) alarm.memberId = value;
      else if (field === 2) alarm.type = Number(value);
    },
  });
  return alarm;
}

/** The length limit for lists in a response. It exceeds the number of members or addresses in any real cluster. */
const MAX_LIST_LENGTH = 100;

function pushBounded<Item>(list: Item[], item: Item): void {
  list.push(item);
  requireListWithinLimit(list);
}

function requireListWithinLimit(list: readonly unknown[]): void {
  if (list.length > MAX_LIST_LENGTH) {
    throw new EtcdError(
      'etcd.bad-response',
      `The response contains a list that is longer than ${MAX_LIST_LENGTH} entries.`,
      {
        advice: 'Check that the endpoint is an etcd member and not another service.',
      },
    );
  }
}

export function createEmptyHeader(): ResponseHeader {
  return { clusterId: 0n, memberId: 0n, revision: 0n };
}

function decodeUtf8(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('utf8');
}
