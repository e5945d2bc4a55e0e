import {
  chunkName,
  chunkUses,
  type Cluster,
  columnsOf,
  decodeRowsPayload,
  followedSince,
  markLive,
  openChunk,
  type PathHead,
  pathHeads,
  pathTowards,
  readRowsOfAll,
  type RowChunk,
  sealTable,
  sectionOf,
  tableName,
  type TableSection,
  unlessOfObject,
  withLiveMap,
} from '@etcd-kloset/kloset';
import { type Storage } from '@etcd-kloset/storage';
import { PipelineError } from '../errors.ts';
import { storageWith } from './followed-storage.ts';
import { lastRowOf } from './key-rows.ts';
import { type OpenedSnapshot } from './opened-snapshot.ts';

/**
 * The state that the cluster had at a revision after a snapshot: the rows of the snapshot, and of what was followed since. All but the keys is as
 * it was when the snapshot was taken.
 *
 * What was followed lies in chunks as all rows do. The cluster that comes with the result has a storage that finds them, with tables that are made
 * here: whoever reads the snapshot need not know.
 *
 * @throws PipelineError `moment.ahead`; KlosetStoreError
 */
export async function withFollowed(
  snapshot: OpenedSnapshot,
  revision: number,
  signal?: AbortSignal,
): Promise<OpenedSnapshot> {
  const { cluster, summary, map } = snapshot;
  const unreadable = new Set<string>();
  let found: FollowedChunks | undefined;
  let path: readonly PathHead[] = [];
  while (found === undefined) {
    path = await pathTo(snapshot, revision, unreadable, signal);
    found = await chunksOf(snapshot, path, revision, unreadable, signal);
  }
  return {
    ...snapshot,
    cluster: { ...cluster, store: { ...cluster.store, storage: found.storage() } },
    summary: {
      ...summary,
      // Between two writes there may be revisions that nobody wrote at.
      revision: Math.max(summary.revision, found.last),
      rows: { ...summary.rows, total: summary.rows.total + found.rows },
    },
    map: {
      ...map,
      tables: [...map.tables, ...found.tables],
      rowChunks: [...map.rowChunks, ...found.chunks],
    },
    whole: { summary, map },
    followed: path,
  };
}

/**
 * The same for a restore: compacted as etcd had it by then. Else a day behind a snapshot would be a database of gigabytes, above etcd's quota.
 *
 * @param moment as {@link withFollowed} gives it
 * @throws StorageError; the signal's reason
 */
export async function asEtcdHadIt(moment: OpenedSnapshot, signal?: AbortSignal): Promise<OpenedSnapshot> {
  const { cluster, summary, followed = [], whole = moment } = moment;
  const { revision } = summary;
  let { compactRevision } = summary;
  for (const { compacted: [at, upTo] = [0, 0] } of followed)
    if (at < revision) compactRevision = Math.max(compactRevision, Math.min(at, upTo));
  let missed: OpenedSnapshot['missed'];
  // It shows when the key is written again, and so a later stretch says it.
  for await (const head of followedSince(cluster, new Date(followed.at(-1)!.seen), signal)) {
    if (head.etcdCluster !== summary.etcd.clusterId || head.missed === undefined) continue;
    const [after, before] = head.missed;
    if (after < revision && before - 1 > whole.summary.revision) missed ??= head.missed;
  }
  return { ...moment, summary: { ...summary, compactRevision }, missed };
}

/** @throws PipelineError `moment.ahead` */
async function pathTo(
  snapshot: OpenedSnapshot,
  revision: number,
  without: ReadonlySet<string>,
  signal: AbortSignal | undefined,
): Promise<readonly PathHead[]> {
  const { cluster, summary } = snapshot;
  const heads = pathHeads(cluster, new Date(summary.time), signal);
  const { path, reached, next } = await pathTowards(summary, revision, heads, without);
  if (reached >= revision) return path;
  throw notFollowed(snapshot, revision, { from: reached + 1, to: Math.min(revision, next) });
}

/** @returns undefined where some of them cannot be read, or are of another history: these are noted */
async function chunksOf(
  snapshot: OpenedSnapshot,
  path: readonly PathHead[],
  revision: number,
  unreadable: Set<string>,
  signal: AbortSignal | undefined,
): Promise<FollowedChunks | undefined> {
  const { cluster, summary } = snapshot;
  const last = await unlessOfObject(lastRowOf(snapshot), signal);
  const found = new FollowedChunks(cluster, revision, Math.max(1, summary.revision), last?.crc);
  const before = unreadable.size;
  for await (const { head, chunk } of readRowsOfAll(cluster, path, signal)) {
    const isFirst = unreadable.size === before;
    if (chunk === undefined || (isFirst && !found.add(head, chunk))) unreadable.add(head.id);
  }
  return unreadable.size === before ? found : undefined;
}

/** Chunks of stretches that follow each other, and which of their rows are wanted. */
class FollowedChunks {
  readonly #cluster: Cluster;
  readonly #until: number;
  /** By name. */
  readonly #tables = new Map<string, Uint8Array>();
  /** By name: the stretch that it is in. */
  readonly #stretches = new Map<string, PathHead>();
  readonly chunks: RowChunk[] = [];
  readonly tables: { readonly digest: string; readonly size: number }[] = [];
  /** All up to this revision is there. */
  #reached: number;
  /** CRC-32C of the first row of that revision. */
  #end: number | undefined;
  /** The revision of the last row. */
  last = 0;
  rows = 0;

  constructor(cluster: Cluster, until: number, reached: number, end: number | undefined) {
    this.#cluster = cluster;
    this.#until = until;
    this.#reached = reached;
    this.#end = end;
  }

  /**
   * @param stretch goes on from what is there
   * @returns false where the revision between them has another row for it: the cluster was restored
   */
  add(stretch: PathHead, chunk: Uint8Array): boolean {
    const { digest, to } = stretch;
    const { section, revisions, crcs } = tellOf(this.#cluster, digest, chunk);
    const crcAt = (revision: number): number | undefined => crcs[revisions.indexOf(revision)];
    const end = stretch.after === this.#reached ? stretch.before : crcAt(this.#reached);
    if (end !== undefined && this.#end !== undefined && end !== this.#end) return false;
    this.#end = crcAt(to);
    const { columns: _columns, ...told } = section;
    const table = sealTable(this.#cluster, [section]);
    const [use] = chunkUses([{ ...told, table: table.digest, section: 0, live: undefined }]);
    for (const [row, revision] of revisions.entries()) {
      // Stretches overlap: what an earlier one had is passed over.
      if (revision <= this.#reached || revision > Math.min(to, this.#until)) continue;
      markLive(use!, row, 0);
      this.last = revision;
    }
    this.#reached = to;
    if (use!.rows === 0) return true;
    this.rows += use!.rows;
    this.chunks.push(withLiveMap(use!));
    this.tables.push(table);
    this.#tables.set(tableName(this.#cluster.id, table.digest), Buffer.concat(table.parts));
    this.#stretches.set(chunkName(this.#cluster.id, digest), stretch);
    return true;
  }

  /** The cluster's storage, in which these chunks and their tables are as well. */
  storage(): Storage {
    return storageWith(this.#cluster, this.#stretches, this.#tables);
  }
}

/** What a table tells of a chunk. Hashes are left out: they are for backups, which compare rows by them. */
function tellOf(
  { ring, id: cluster }: Cluster,
  digest: string,
  chunk: Uint8Array,
): { readonly section: TableSection; readonly revisions: Float64Array; readonly crcs: Uint32Array } {
  const opened = openChunk(
    chunk,
    (epoch) => ring.dataPrivateKey(epoch),
    { store: ring.store, cluster },
    chunkName(cluster, digest),
  );
  const columns = columnsOf(decodeRowsPayload(opened.index(), opened.values()));
  return {
    section: sectionOf({ digest, size: chunk.length }, columns),
    revisions: columns.main.subarray(0, columns.count),
    crcs: columns.crc,
  };
}

function notFollowed(
  { summary: { id, cluster, compactRevision, revision: last } }: OpenedSnapshot,
  revision: number,
  { from, to }: { readonly from: number; readonly to: number },
): PipelineError {
  const missing = from === to ? `revision ${from} is missing` : `revisions ${from} to ${to} are missing`;
  return new PipelineError(
    'moment.ahead',
    `neither snapshot ${id} nor what was followed since holds revision ${revision}: ${missing}`,
    {
      advice:
        `It holds the revisions from ${Math.max(1, compactRevision)} to ${Math.max(1, last)}` +
        `${from - 1 > last ? `, and what was followed leads on to ${from - 1}` : ''}. ` +
        `\`etcd-kloset moments --revision ${revision}\` looks for another snapshot of ${cluster} that has this one.`,
      context: { snapshot: id, revision, from, to },
    },
  );
}
