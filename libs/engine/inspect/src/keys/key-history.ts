import { mapConcurrently, mapConcurrentlyInOrder } from '@etcd-kloset/timing';
import {
  type Cluster,
  isContradicted,
  isRowLive,
  listClusterObjects,
  type ResolvedSnapshot,
  readSnapshotWithRepairs,
  readChunkIndexSection,
  iterateRowsOfKey,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { abortableCluster } from '@etcd-kloset/snapshot-io';
import { type WantedChunks } from '@etcd-kloset/restore';
import { ChangeLogVersions } from './change-log-versions.ts';
import { decodeLatin1, type ValueCallback } from './key-view.ts';
import { isSameRow, RowEntry } from './row-entry.ts';
import { readValues } from './read-chunk-values.ts';

/** One change in the history of a key. */
export interface KeyEvent {
  /** Undefined if the key was deleted and etcd compacted the tombstone before the next snapshot. */
  readonly entry: RowEntry | undefined;
  /** The last snapshot before the change, if known. */
  readonly after: SnapshotSummary | undefined;
  /**
   * The first snapshot that shows the change. For a change after the last snapshot, it is that last snapshot.
   */
  readonly until: SnapshotSummary;
  /** The time of the write, to the second, if the change log recorded it. */
  readonly written: Date | undefined;
  /** Set if only the change log has this version: the base snapshot from which it can be replayed. */
  readonly from: SnapshotSummary | undefined;
  /** Whether a restore reinstated this earlier version. */
  readonly isBack: boolean;
}

interface KeyHistory {
  /** Oldest first. */
  readonly events: readonly KeyEvent[];
  /** One sentence for each snapshot or part of the change log from which versions may be missing. */
  readonly omissions: readonly string[];
  readonly readValues: (entries: readonly RowEntry[], take: ValueCallback) => Promise<void>;
}

const RECORDS_AT_ONCE = 8;
const SECTIONS_AT_ONCE = 16;

/**
 * Collects every version of a key across the snapshots of a cluster. Each chunk's index is scanned once,
 * however many snapshots share the chunk. Values are read only to tell versions with the same revision apart.
 */
export async function readKeyHistory(
  { cluster, summaries, signal }: Snapshots,
  key: Uint8Array,
): Promise<KeyHistory> {
  const changeLog = await ChangeLogVersions.read(cluster, summaries, signal);
  const chunkSizesByDigest = new Map<string, number>();
  const keyRowsByChunkDigest = new Map<string, readonly Ranked[]>();
  const readEntryValues = (entries: readonly RowEntry[], take: ValueCallback): Promise<void> =>
    readValues(changeLog.cluster, chunkSizesByDigest, entries, take, signal);
  const eventCollector = new KeyEventCollector(readEntryValues, changeLog);
  const readChangeLogVersions = async (
    since: State,
    next: State | undefined,
  ): Promise<readonly RowEntry[]> => {
    if (next !== undefined && !mayLackVersions(since, next)) return [];
    const versions = await changeLog.readKeyVersionsSince(key, since.summary, next?.summary, signal);
    for (const { source: chunkDigest } of versions)
      chunkSizesByDigest.set(chunkDigest, changeLog.chunkSize(chunkDigest)!);
    const revisionsInNextSnapshot = new Set(
      next?.versions.map(({ modRevision, sub }) => `${modRevision} ${sub}`),
    );
    return versions.filter(({ modRevision, sub }) => !revisionsInNextSnapshot.has(`${modRevision} ${sub}`));
  };
  const addVersionsAfterLastSnapshot = async (state: State | undefined): Promise<void> => {
    const laterVersions = state === undefined ? [] : await readChangeLogVersions(state, undefined);
    if (laterVersions.length > 0)
      await eventCollector.addSnapshotVersions(state!.versions, state!.summary, laterVersions);
  };
  let lastSnapshotKeyVersions: State | undefined;
  const omissions: string[] = [];
  for await (const { summary, snapshotMap, loss: permanentLoss } of readSnapshotRecords({
    cluster,
    summaries,
    signal,
  })) {
    if (summary.encoding !== 'rows') {
      omissions.push(`snapshot ${summary.id} is stored as an opaque file`);
      continue;
    }
    if (isContradicted(summary)) {
      omissions.push(`the members contradicted snapshot ${summary.id}`);
      continue;
    }
    if ((permanentLoss?.rows ?? 0) > 0) omissions.push(`snapshot ${summary.id} has lost rows`);
    const unreadChunks = snapshotMap.rowChunks.filter(({ digest }) => !keyRowsByChunkDigest.has(digest));
    const keyRowsPerUnreadChunk = await mapConcurrently(unreadChunks, SECTIONS_AT_ONCE, async (chunk) => {
      const indexSection = await readChunkIndexSection(abortableCluster(cluster, signal), chunk, signal);
      return Array.from(
        iterateRowsOfKey(indexSection, decodeLatin1(key)),
        ({ row, rank: rowRankInChunk }): Ranked => ({
          entry: new RowEntry(row, chunk.digest, row.key),
          rank: rowRankInChunk,
        }),
      );
    });
    for (const [index, { digest, objectSize }] of unreadChunks.entries()) {
      keyRowsByChunkDigest.set(digest, keyRowsPerUnreadChunk[index]!);
      chunkSizesByDigest.set(digest, objectSize);
    }
    const snapshotVersions = snapshotMap.rowChunks
      .flatMap(({ digest, live: liveRowMap }) =>
        keyRowsByChunkDigest
          .get(digest)!
          .filter(({ rank: rowRankInChunk }) => isRowLive(liveRowMap, rowRankInChunk)),
      )
      .map(({ entry }) => entry)
      .sort((a, b) => a.modRevision - b.modRevision || a.sub - b.sub);
    // The key may have been among the rows that this snapshot lost, so its absence does not imply a deletion.
    if (permanentLoss !== undefined && snapshotVersions.length === 0) continue;
    const currentSnapshotKeyVersions = { versions: snapshotVersions, summary };
    const previousOnSameTimeline =
      lastSnapshotKeyVersions !== undefined &&
      changeLog.isSameTimeline(lastSnapshotKeyVersions.summary, summary)
        ? lastSnapshotKeyVersions
        : undefined;
    if (previousOnSameTimeline === undefined) await addVersionsAfterLastSnapshot(lastSnapshotKeyVersions);
    await eventCollector.addSnapshotVersions(
      snapshotVersions,
      summary,
      previousOnSameTimeline &&
        (await readChangeLogVersions(previousOnSameTimeline, currentSnapshotKeyVersions)),
    );
    lastSnapshotKeyVersions = currentSnapshotKeyVersions;
  }
  await addVersionsAfterLastSnapshot(lastSnapshotKeyVersions);
  for (const id of changeLog.unreadableSegmentIds) omissions.push(`change-log segment ${id} cannot be read`);
  return { events: eventCollector.all, omissions, readValues: readEntryValues };
}

/** Lists all chunks that `readKeyHistory` may read. */
export async function listChunksForHistory(snapshots: Snapshots): Promise<WantedChunks> {
  const chunkSizesByDigest = new Map<string, number>();
  for await (const { snapshotMap } of readSnapshotRecords(snapshots))
    for (const { digest, objectSize } of snapshotMap.rowChunks) chunkSizesByDigest.set(digest, objectSize);
  return chunkSizesByDigest;
}

export interface Snapshots {
  readonly cluster: Cluster;
  /** Oldest first. */
  readonly summaries: readonly SnapshotSummary[];
  readonly signal?: AbortSignal | undefined;
}

/** Reads the records of the snapshots, in order. */
export async function* readSnapshotRecords({
  cluster,
  summaries,
  signal,
}: Snapshots): AsyncGenerator<ResolvedSnapshot> {
  const { markers } = await listClusterObjects(cluster, signal);
  const clusterWithSignal = abortableCluster(cluster, signal);
  const readSnapshot = ({ id }: SnapshotSummary): Promise<ResolvedSnapshot> =>
    readSnapshotWithRepairs({ cluster: clusterWithSignal, id, markers }, true);
  for await (const { result: resolvedSnapshot } of mapConcurrentlyInOrder(
    summaries,
    RECORDS_AT_ONCE,
    readSnapshot,
  ))
    yield resolvedSnapshot;
}

interface Ranked {
  readonly entry: RowEntry;
  readonly rank: number;
}

/** The versions of the key that one snapshot contains. */
interface State {
  readonly versions: readonly RowEntry[];
  readonly summary: SnapshotSummary;
}

/**
 * Whether the later snapshot may lack versions written between the two, judging by etcd's version counter.
 */
function mayLackVersions(before: State, after: State): boolean {
  const lastVersion = before.versions.at(-1);
  if (lastVersion === undefined || lastVersion.isDeleted) return true;
  const nextVersion = after.versions.find(({ modRevision }) => modRevision > before.summary.revision);
  if (nextVersion === undefined) return after.versions.at(-1)?.modRevision !== lastVersion.modRevision;
  return (
    nextVersion.createRevision !== lastVersion.createRevision ||
    nextVersion.version !== lastVersion.version + 1
  );
}

interface KnownVersion {
  readonly entry: RowEntry;
  /** The number of the timeline in which the revision identifies this version. */
  readonly timelineNumber: number;
}

/** Builds the list of events by separating each snapshot's new versions from those already seen. */
class KeyEventCollector {
  readonly all: KeyEvent[] = [];
  readonly #knownVersions = new Map<string, KnownVersion[]>();
  readonly #readValues: KeyHistory['readValues'];
  readonly #changeLog: ChangeLogVersions;
  #previousSnapshot: SnapshotSummary | undefined;
  #timelineNumber = 0;

  constructor(readValues: KeyHistory['readValues'], changeLog: ChangeLogVersions) {
    this.#readValues = readValues;
    this.#changeLog = changeLog;
  }

  /**
   * @param snapshotVersions all versions in the snapshot, oldest first
   * @param changeLogVersions versions since the previous snapshot that only the change log has
   */
  async addSnapshotVersions(
    snapshotVersions: readonly RowEntry[],
    until: SnapshotSummary,
    changeLogVersions: readonly RowEntry[] = [],
  ): Promise<void> {
    const previousSnapshot = this.#previousSnapshot;
    this.#previousSnapshot = until;
    const isSameTimeline =
      previousSnapshot !== undefined && this.#changeLog.isSameTimeline(previousSnapshot, until);
    if (!isSameTimeline) this.#timelineNumber++;
    let currentVersion: RowEntry | undefined;
    const allVersions = [...snapshotVersions, ...changeLogVersions].sort(
      (a, b) => a.modRevision - b.modRevision || a.sub - b.sub,
    );
    const onlyInChangeLog = new Set(changeLogVersions);
    for (const entry of allVersions) {
      currentVersion = await this.#findOrRegisterVersion(entry);
      if (currentVersion !== undefined) continue;
      currentVersion = entry;
      const isAfterPreviousSnapshot = isSameTimeline && entry.modRevision > previousSnapshot.revision;
      const lastSnapshotBeforeWrite = isAfterPreviousSnapshot ? previousSnapshot : undefined;
      const writeTime = this.#changeLog.findWriteTime(until, entry.modRevision);
      const baseSnapshot = onlyInChangeLog.has(entry) ? previousSnapshot : undefined;
      this.all.push({
        entry,
        after: lastSnapshotBeforeWrite,
        until,
        written: writeTime,
        from: baseSnapshot,
        isBack: false,
      });
    }
    const lastEvent = this.all.at(-1);
    if (lastEvent === undefined || lastEvent.entry === currentVersion) return;
    const isKeyAbsent = currentVersion === undefined;
    if (isKeyAbsent && lastEvent.entry?.isDeleted !== false) return;
    const unknownWriteTimeAndBase = { written: undefined, from: undefined };
    this.all.push({
      entry: currentVersion,
      after: previousSnapshot,
      until,
      ...unknownWriteTimeAndBase,
      isBack: !isKeyAbsent,
    });
  }

  /**
   * Finds the same version among those already seen. Within one timeline the revision identifies it. Across
   * timelines the values are compared, because etcd reuses revisions after a restore, and a backup may have
   * stored an old row in a new chunk.
   */
  async #findOrRegisterVersion(entry: RowEntry): Promise<RowEntry | undefined> {
    const { modRevision, sub, createRevision, version, valueSize, isDeleted } = entry;
    const versionSignature = [modRevision, sub, createRevision, version, valueSize, isDeleted].join();
    const versionsWithSameSignature = this.#knownVersions.get(versionSignature) ?? [];
    this.#knownVersions.set(versionSignature, versionsWithSameSignature);
    const timelineNumber = this.#timelineNumber;
    const matchByTimelineOrRow = versionsWithSameSignature.find(
      (candidate) => candidate.timelineNumber === timelineNumber || isSameRow(candidate.entry, entry),
    );
    const matchingVersion =
      matchByTimelineOrRow ?? (await this.#findWithSameValue(versionsWithSameSignature, entry));
    if (matchingVersion?.timelineNumber !== timelineNumber)
      versionsWithSameSignature.push({ entry: matchingVersion?.entry ?? entry, timelineNumber });
    return matchingVersion?.entry;
  }

  async #findWithSameValue(
    candidates: readonly KnownVersion[],
    entry: RowEntry,
  ): Promise<KnownVersion | undefined> {
    for (const candidate of candidates) {
      const values: Buffer[] = [];
      await this.#readValues([candidate.entry, entry], (at, value) => void (values[at] = Buffer.from(value)));
      if (values[0]!.equals(values[1]!)) return candidate;
    }
    return undefined;
  }
}
