import { readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { decodeBucketsPayload, type PlainBucket } from '@etcd-kloset/kloset';
import { createChunkOpener, type OpenedSnapshot, mainThreadWork } from '@etcd-kloset/snapshot-io';

/**
 * The state besides keys that a restore reinstates. It is read from etcd's small buckets
 * (server/storage/schema).
 */
export interface StoredState {
  readonly alarms: readonly StoredAlarm[];
  /** Whether authentication is enabled, with the passwords from the time of the snapshot. */
  readonly authEnabled: boolean;
  /** The cluster version, such as 3.6.0. It is unknown for an opaque snapshot. */
  readonly clusterVersion: string | undefined;
}

const BUCKETS = ['alarm', 'auth', 'cluster'];

export async function readAlarmsAndAuthState(snapshot: OpenedSnapshot): Promise<StoredState> {
  const { summary } = snapshot;
  if (summary.encoding === 'opaque') {
    return { alarms: summary.etcd.alarms, authEnabled: false, clusterVersion: undefined };
  }
  const hasRelevantRows = summary.buckets.some(
    ({ name, rows: rowCount }) => BUCKETS.includes(name) && rowCount > 0,
  );
  const buckets = hasRelevantRows ? await readNonKeyBuckets(snapshot) : [];
  const getBucketRows = (name: string): PlainBucket['rows'] =>
    snapshot.authRows?.get(name) ?? buckets.find((bucket) => decodeUtf8(bucket.name) === name)?.rows ?? [];
  const findBucketValue = (bucket: string, key: string): Uint8Array | undefined =>
    getBucketRows(bucket).find((row) => decodeUtf8(row.key) === key)?.value;
  const clusterVersion = findBucketValue('cluster', 'clusterVersion');
  return {
    // etcd stores each alarm as the key of its row.
    alarms: getBucketRows('alarm')
      .map(({ key }) => parseAlarm(key))
      .filter((alarm) => isAlarmRestored(snapshot, alarm)),
    authEnabled: snapshot.keySubset === undefined && findBucketValue('auth', 'authEnabled')?.[0] === 1,
    clusterVersion: clusterVersion && decodeUtf8(clusterVersion),
  };
}

/**
 * An alarm that the last snapshot before the restore point lacks is left out. CORRUPT always stays, because it
 * concerns the rows that are restored.
 */
export function isAlarmRestored(
  { earlier }: Pick<OpenedSnapshot, 'earlier'>,
  { alarm }: StoredAlarm,
): boolean {
  return alarm === 'CORRUPT' || (earlier?.nearest?.etcd.alarms.some((each) => each.alarm === alarm) ?? true);
}

/** Reads the cluster members from the snapshot's database. For an imported file this is the only source. */
async function readStoredMembers(snapshot: OpenedSnapshot): Promise<readonly KnownMember[]> {
  if (snapshot.summary.encoding === 'opaque') return [];
  const buckets = await readNonKeyBuckets(snapshot);
  return parseMembers((name) => buckets.find((bucket) => decodeUtf8(bucket.name) === name)?.rows ?? []);
}

/**
 * Reads the members from the snapshot's database. Returns none if they are unreliable: a `--from-member`
 * snapshot of an earlier release lists only one member, and a database of etcd 3.5 or older may lack names.
 */
export async function readSnapshotMembers(snapshot: OpenedSnapshot): Promise<readonly KnownMember[]> {
  const members = 'recovered-from' in snapshot.summary.labels ? [] : await readStoredMembers(snapshot);
  // Treat all members as voters. A snapshot has no raft log that could correct a stale learner flag, and leaving a
  // voter out is worse than promoting a learner.
  return members.every(({ name }) => name !== '')
    ? members.map((member) => ({ ...member, learner: false }))
    : [];
}

/** Reads the granted TTL of each lease in seconds, by lease id. */
export async function readStoredLeaseTtls(snapshot: OpenedSnapshot): Promise<ReadonlyMap<bigint, number>> {
  const buckets = await readNonKeyBuckets(snapshot);
  return parseLeaseTtls(buckets.find(({ name }) => decodeUtf8(name) === 'lease')?.rows ?? []);
}

/** Parses the rows of the bucket `lease`. The granted TTL is field 2 of leasepb.Lease. */
export function parseLeaseTtls(rows: PlainBucket['rows']): ReadonlyMap<bigint, number> {
  return new Map(
    rows.map(({ key, value }) => [
      Buffer.from(key).readBigInt64BE(),
      Number(parseVarintFields(value).get(2n) ?? 0n),
    ]),
  );
}

export async function readNonKeyBuckets(snapshot: OpenedSnapshot): Promise<PlainBucket[]> {
  const openChunk = createChunkOpener(snapshot, mainThreadWork);
  const buckets: PlainBucket[] = [];
  for (const { digest } of snapshot.snapshotMap.bucketChunks) {
    const { index: chunkIndexSection, values: chunkValuesSection } = await openChunk(digest);
    buckets.push(...decodeBucketsPayload(chunkIndexSection, chunkValuesSection));
  }
  return buckets;
}

/** A member as recorded in etcd's database. A member that never started has no name. */
export interface KnownMember {
  /** The member id in hexadecimal. */
  readonly id: string;
  readonly name: string;
  readonly learner: boolean;
  readonly peerUrls: readonly string[];
}

/** A member in the format that etcd stores in its database (server/etcdserver/api/membership/member.go). */
interface StoredMember {
  readonly name?: string;
  readonly peerURLs?: string[] | null;
  readonly isLearner?: boolean;
}

interface Row {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** Parses the current members from a database. @param rowsOf returns the rows of a bucket by name */
export function parseMembers(rowsOf: (bucket: string) => Iterable<Row>): readonly KnownMember[] {
  // etcd 3.4 leaves removed members in the bucket `members`.
  const removedIds = new Set(Array.from(rowsOf('members_removed'), ({ key }) => decodeUtf8(key)));
  return Array.from(rowsOf('members'), ({ key, value }) => ({
    id: decodeUtf8(key),
    text: decodeUtf8(value),
  })).flatMap(({ id, text: memberJson }) => {
    if (removedIds.has(id)) return [];
    const { name = '', peerURLs, isLearner = false } = JSON.parse(memberJson) as StoredMember;
    return [{ id, name, learner: isLearner, peerUrls: peerURLs ?? [] }];
  });
}

/** A kind of record in a member's raft log or raft snapshots: the text that it starts with, and how to parse it. */
interface RaftRecord {
  readonly start: Buffer;
  readonly pattern: RegExp;
}

/**
 * Matches the name that a member has published. In the raft log the value follows the key directly. In a raft snapshot
 * it is a JSON string after some numbers.
 */
const PUBLISHED_NAME: RaftRecord = {
  start: Buffer.from('/0/members/'),
  pattern: /^\/0\/members\/([0-9a-f]+)\/attributes[^]{0,300}?\{\\?"name\\?":\\?"([^"\\]+)/,
};

/** A raft snapshot lists a voter without `isLearner`. The id is hexadecimal. */
const VOTER_IN_SNAPSHOT: RaftRecord = {
  start: PUBLISHED_NAME.start,
  pattern: /^\/0\/members\/([0-9a-f]+)\/raftAttributes"[^{]{0,300}\{\\"peerURLs\\":\[[^{}]*\]\}/,
};

/** The context of the configuration change that promotes a learner. The id is decimal. */
const PROMOTION_IN_LOG: RaftRecord = {
  start: Buffer.from('{"id":'),
  pattern: /^\{"id":(\d{1,20}),"peerURLs":null,"isPromote":true\}/,
};

const MAX_RECORD_BYTES = 600;

/**
 * Corrects the member list of a database from the member's raft log and raft snapshots. Up to 3.5, etcd does not write the name of a
 * member that joined later to the database. etcd 3.5.1 to 3.5.19 does not write promotions there either (etcd issue 19557), and kubeadm
 * adds every member but the first as a learner.
 */
export async function correctMembersFromRaft(
  members: readonly KnownMember[],
  dataDir: string,
  walDir = path.join(dataDir, 'member', 'wal'),
): Promise<readonly KnownMember[]> {
  if (members.every(({ name, learner }) => name !== '' && !learner)) return members;
  const namesByMemberId = new Map<string, string>();
  const voterIds = new Set<string>();
  // Read the raft snapshots first, because the raft log continues from them.
  for (const [folder, fileExtension] of [
    [path.join(dataDir, 'member', 'snap'), '.snap'] as const,
    [walDir, '.wal'] as const,
  ]) {
    const files = (await readdir(folder).catch(() => []))
      .filter((name) => name.endsWith(fileExtension))
      .sort();
    for (const file of files) {
      const bytes = await readFile(path.join(folder, file)).catch(() => Buffer.alloc(0));
      for (const [, id, name] of findRaftRecords(bytes, PUBLISHED_NAME)) namesByMemberId.set(id!, name!);
      for (const [, id] of findRaftRecords(bytes, VOTER_IN_SNAPSHOT)) voterIds.add(id!);
      for (const [, id] of findRaftRecords(bytes, PROMOTION_IN_LOG)) voterIds.add(BigInt(id!).toString(16));
    }
  }
  return members.map((member) => ({
    ...member,
    name: member.name || (namesByMemberId.get(member.id) ?? ''),
    learner: member.learner && !voterIds.has(member.id),
  }));
}

function* findRaftRecords(
  bytes: Buffer,
  { start: recordPrefix, pattern }: RaftRecord,
): Generator<RegExpExecArray> {
  for (
    let offset = bytes.indexOf(recordPrefix);
    offset >= 0;
    offset = bytes.indexOf(recordPrefix, offset + 1)
  ) {
    const match = pattern.exec(bytes.toString('utf8', offset, offset + MAX_RECORD_BYTES));
    if (match !== null) yield match;
  }
}

export interface StoredAlarm {
  /** The member id in hexadecimal, as etcd prints it. */
  readonly memberId: string;
  /** `NOSPACE`, `CORRUPT`, or the number of an unknown alarm type. */
  readonly alarm: string;
}

/** etcdserverpb.AlarmMember: 1 memberID, 2 alarm (1 NOSPACE, 2 CORRUPT). */
export function parseAlarm(message: Uint8Array): StoredAlarm {
  const valuesByFieldNumber = parseVarintFields(message);
  const alarmTypeNumber = valuesByFieldNumber.get(2n) ?? 0n;
  const name =
    alarmTypeNumber === 1n
      ? 'NOSPACE'
      : alarmTypeNumber === 2n
        ? 'CORRUPT'
        : `number ${alarmTypeNumber.toString()}`;
  return { memberId: (valuesByFieldNumber.get(1n) ?? 0n).toString(16), alarm: name };
}

/** Parses a protobuf message that has only varint fields. */
function parseVarintFields(message: Uint8Array): ReadonlyMap<bigint, bigint> {
  const valuesByFieldNumber = new Map<bigint, bigint>();
  let offset = 0;
  const readVarint = (): bigint => {
    let value = 0n;
    for (let shift = 0n; shift < 70n && offset < message.length; shift += 7n) {
      const byte = message[offset++]!;
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) break;
    }
    return value;
  };
  while (offset < message.length) {
    const tag = readVarint();
    // A wire type other than varint can only come from a newer etcd. Return the fields read so far.
    if ((tag & 7n) !== 0n) break;
    valuesByFieldNumber.set(tag >> 3n, readVarint());
  }
  return valuesByFieldNumber;
}

export function decodeUtf8(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('utf8');
}
