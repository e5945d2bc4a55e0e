/*
 * A model of a single-member etcd 3.5 that remembers every state that it ever had. `model.chaos-spec.ts` compares it with real etcd.
 *
 * The states form a tree: a rollback continues from an earlier state, so one revision can have several.
 */
import { createHash } from 'node:crypto';
import { buildBboltFile } from '@etcd-kloset/snapshot-io/testing';
import { scheduler } from '../runtime/scheduler.ts';
import { bigEndian, checksumRows, encodeProtobuf, type RawRow, revisionKey } from './encoding.ts';

export interface Row extends RawRow {
  readonly userKey: string;
  readonly revision: number;
  readonly isTombstone: boolean;
  readonly createRevision: number;
  readonly version: number;
  readonly lease: number;
  readonly userValue: string;
}

/** The keyspace at one revision. */
export interface State {
  readonly revision: number;
  readonly parent: State | undefined;
  /** The changes of this revision. */
  readonly rows: readonly Row[];
  readonly keys: ReadonlyMap<string, Row>;
  readonly writtenAt: number;
}

/** The content of a data directory. It is immutable, so keeping a reference is taking a copy. */
export interface Disk {
  readonly state: State;
  /** The rows that are not compacted. */
  readonly rows: readonly Row[];
  readonly compactRevision: number;
  readonly leases: readonly number[];
  readonly clusterId: number;
  readonly raftIndex: number;
}

/** The state of the cluster from a time on. A new era begins whenever the data directory is replaced. */
export interface Period {
  readonly disk: Disk;
  readonly era: number;
  readonly since: number;
}

/** A null value deletes the key. */
export type Change = readonly [key: string, value: string | null, lease?: number];

/** What can happen to a cluster. `period` is an index into {@link EtcdModel.periods}. */
export type Operation =
  | { readonly type: 'transaction'; readonly changes: readonly Change[] }
  | { readonly type: 'grant' | 'revoke'; readonly lease: number }
  | { readonly type: 'compact'; readonly revision: number }
  | { readonly type: 'restart' | 'wipe' }
  | { readonly type: 'restore disk'; readonly period: number }
  | {
      readonly type: 'restore snapshot';
      readonly period: number;
      readonly clusterId: number;
      readonly bump: number;
    };

export interface Hash {
  readonly hash: number;
  readonly compactRevision: number;
}

export const LEASE_TTL = 3600;
/** The Raft index of a new or restored member. */
const FIRST_RAFT_INDEX = 4;

export class EtcdModel {
  readonly periods: Period[] = [];
  readonly operations: Operation[] = [];
  /** Every hash that was handed out, with the state that it covers. */
  readonly hashes: (Hash & { readonly state: State })[] = [];
  /** The open watches. Each is called with a new state, or with undefined when the server stops. */
  watchers = new Set<(state: State | undefined) => void>();
  isRunning = true;
  readonly hostName: string;
  readonly #firstClusterId: number;
  #compactionHashes = new Map<number, Hash>();

  constructor(clusterId: number) {
    this.#firstClusterId = clusterId;
    this.hostName = `host-${clusterId}`;
    this.periods.push({ disk: emptyDisk(clusterId), era: 0, since: scheduler.now });
  }

  get period(): Period {
    return this.periods.at(-1)!;
  }

  get disk(): Disk {
    return this.period.disk;
  }

  /** Each operation adds exactly one period. */
  apply(operation: Operation): void {
    const before = this.period;
    const isReplaced = operation.type === 'wipe' || operation.type.startsWith('restore');
    if (isReplaced || operation.type === 'restart') {
      this.closeWatches();
      this.#compactionHashes = new Map();
    }
    const disk = this.#nextDisk(operation);
    this.operations.push(operation);
    this.periods.push({
      disk: { ...disk, raftIndex: disk.raftIndex + 1 },
      era: before.era + Number(isReplaced),
      since: scheduler.now,
    });
    if (disk.state !== before.disk.state) for (const watcher of this.watchers) watcher(disk.state);
  }

  closeWatches(): void {
    for (const watcher of this.watchers) watcher(undefined);
    this.watchers = new Set();
  }

  #nextDisk(operation: Operation): Disk {
    const { disk } = this;
    switch (operation.type) {
      case 'transaction':
        return write(disk, operation.changes);
      case 'grant':
        return { ...disk, leases: [...disk.leases, operation.lease] };
      case 'revoke': {
        const keys = [...disk.state.keys.values()].filter(({ lease }) => lease === operation.lease);
        const deletions = keys.map(({ userKey }) => userKey).sort();
        const leases = disk.leases.filter((lease) => lease !== operation.lease);
        return write(
          { ...disk, leases },
          deletions.map((key) => [key, null]),
        );
      }
      case 'compact':
        this.#compactionHashes.set(operation.revision, computeHash(disk, operation.revision));
        return compact(disk, operation.revision);
      case 'restart':
        return disk;
      case 'wipe':
        return emptyDisk(this.#firstClusterId);
      case 'restore disk':
        return this.periods[operation.period]!.disk;
      case 'restore snapshot': {
        const { period, clusterId, bump } = operation;
        const restored = { ...this.periods[period]!.disk, clusterId, raftIndex: FIRST_RAFT_INDEX };
        return bump === 0 ? restored : bumpRevision(restored, bump);
      }
    }
  }

  /** Answers HashKV. Revision 0 means the current one. */
  hashKV(requested: number): Hash | 'compacted' | 'future' {
    const { disk } = this;
    const revision = requested === 0 ? disk.state.revision : requested;
    const stored = this.#compactionHashes.get(requested);
    if (stored === undefined && revision < disk.compactRevision) return 'compacted';
    if (revision > disk.state.revision) return 'future';
    const hash = stored ?? computeHash(disk, revision);
    this.hashes.push({ ...hash, state: stateAt(disk.state, revision) });
    return hash;
  }
}

function emptyDisk(clusterId: number): Disk {
  const state = { revision: 1, parent: undefined, rows: [], keys: new Map(), writtenAt: scheduler.now };
  return { state, rows: [], compactRevision: 0, leases: [], clusterId, raftIndex: FIRST_RAFT_INDEX };
}

function write(disk: Disk, changes: readonly Change[]): Disk {
  const revision = disk.state.revision + 1;
  const keys = new Map(disk.state.keys);
  const rows: Row[] = [];
  for (const [userKey, userValue, lease = 0] of changes) {
    const previous = keys.get(userKey);
    const isTombstone = userValue === null;
    if (isTombstone && previous === undefined) continue;
    const [createRevision, version] = [previous?.createRevision ?? revision, (previous?.version ?? 0) + 1];
    const name = [1, Buffer.from(userKey)] as const;
    const value = encodeProtobuf(
      isTombstone
        ? [name]
        : [name, [2, createRevision], [3, revision], [4, version], [5, Buffer.from(userValue)], [6, lease]],
    );
    const key = revisionKey(revision, rows.length, isTombstone);
    const row = {
      key,
      value,
      userKey,
      revision,
      isTombstone,
      createRevision,
      version,
      lease,
      userValue: userValue ?? '',
    };
    rows.push(row);
    if (isTombstone) keys.delete(userKey);
    else keys.set(userKey, row);
  }
  if (rows.length === 0) return disk;
  const state = { revision, parent: disk.state, rows, keys, writtenAt: scheduler.now };
  return { ...disk, state, rows: [...disk.rows, ...rows] };
}

/** A compaction keeps the deletions of its own revision, so that a watch from there is complete. */
function compact(disk: Disk, revision: number): Disk {
  const { keys } = stateAt(disk.state, revision);
  const isKept = (row: Row): boolean =>
    row.revision > revision ||
    keys.get(row.userKey) === row ||
    (row.isTombstone && row.revision === revision);
  return { ...disk, rows: disk.rows.filter(isKept), compactRevision: revision };
}

/** `etcdutl` adds an empty row and schedules a compaction there. etcd then indexes the row under the empty key. */
function bumpRevision(disk: Disk, bump: number): Disk {
  const revision = (disk.rows.at(-1)?.revision ?? 0) + bump;
  const row: Row = {
    key: revisionKey(revision),
    value: Buffer.alloc(0),
    userKey: '',
    userValue: '',
    revision,
    isTombstone: false,
    createRevision: 0,
    version: 0,
    lease: 0,
  };
  const keys = new Map(disk.state.keys).set('', row);
  const state = { revision, parent: disk.state, rows: [row], keys, writtenAt: scheduler.now };
  return compact({ ...disk, state, rows: [...disk.rows, row] }, revision);
}

function computeHash({ state, rows, compactRevision }: Disk, revision: number): Hash {
  const { keys } = stateAt(state, revision);
  const isHashed = (row: Row): boolean =>
    row.revision <= revision &&
    (row.revision > compactRevision ||
      keys.get(row.userKey) === row ||
      (keys.size === 0 && !(row.isTombstone && row.revision === compactRevision)));
  return { hash: checksumRows(rows.filter(isHashed), 'key'), compactRevision };
}

/** Returns the newest of a state and its ancestors that has at most this revision. */
export function stateAt(state: State, revision: number): State {
  let found = state;
  while (found.revision > revision && found.parent !== undefined) found = found.parent;
  return found;
}

export function isAncestorOrSelf(ancestor: State, state: State): boolean {
  return stateAt(state, ancestor.revision) === ancestor;
}

/** Returns the states after `revision` that lead to a state, oldest first. */
export function statesAfter(state: State, revision: number): State[] {
  const states: State[] = [];
  for (
    let each: State | undefined = state;
    each !== undefined && each.revision > revision;
    each = each.parent
  )
    states.unshift(each);
  return states;
}

/** Returns what `etcdctl snapshot save` would write. */
export function snapshotFile({ rows, compactRevision, leases, raftIndex }: Disk): Buffer {
  const compacted = compactRevision === 0 ? [] : ['finishedCompactRev', 'scheduledCompactRev'];
  const database = buildBboltFile({
    alarm: [],
    cluster: [[Buffer.from('clusterVersion'), Buffer.from('3.5.0')]],
    key: rows.map(({ key, value }) => [key, value]),
    lease: leases.map((id) => [
      bigEndian(id),
      encodeProtobuf([
        [1, id],
        [2, LEASE_TTL],
      ]),
    ]),
    meta: [
      [Buffer.from('consistent_index'), bigEndian(raftIndex)],
      ...compacted.map((name) => [Buffer.from(name), revisionKey(compactRevision)] as const),
    ],
  });
  return Buffer.concat([database, createHash('sha256').update(database).digest()]);
}
