import {
  fetchChunkKey,
  chunkName,
  type Cluster,
  openChunk,
  readChunksOfSegments,
  iterateRowsOfKey,
  type SnapshotSummary,
  decodeWriteTimes,
  planReplay,
  readTimelines,
  type SegmentOutline,
  type Timeline,
  type WriteTime,
} from '@etcd-kloset/kloset';
import { withSegmentChunks } from '@etcd-kloset/change-log';
import { decodeLatin1 } from './key-view.ts';
import { RowEntry } from './row-entry.ts';

/** The keys of one segment. Only rows with a revision in (`after`, `to`] are valid. */
interface SegmentKeys {
  readonly head: SegmentOutline;
  /** The index section of the segment's chunk. */
  readonly index: Uint8Array;
  readonly after: number;
  readonly to: number;
}

/**
 * Finds versions of a key in the change log. It supplies the versions that etcd compacted between two
 * snapshots, and the time of each write.
 */
export class ChangeLogVersions {
  /** The segments at which a search has stopped. */
  readonly unreadableSegmentIds = new Set<string>();
  readonly #cluster: Cluster;
  /** By snapshot id. */
  readonly #timelines: ReadonlyMap<string, Timeline>;
  /** The segment whose write times were decoded last. A Lease object has many versions in each. */
  #decoded:
    | { readonly snapshot: string; readonly segment: SegmentOutline; readonly times: readonly WriteTime[] }
    | undefined;
  /** The segments in which a version was found, by chunk name. */
  readonly #outlines = new Map<string, SegmentOutline>();

  private constructor(cluster: Cluster, timelines: readonly Timeline[]) {
    this.#cluster = cluster;
    this.#timelines = new Map(
      timelines.flatMap((timeline) => timeline.snapshots.map(({ id }) => [id, timeline])),
    );
  }

  /**
   * @param snapshots of the cluster, oldest first
   * @throws StorageError; the signal's reason
   */
  static async read(
    cluster: Cluster,
    snapshots: readonly SnapshotSummary[],
    signal: AbortSignal | undefined,
  ): Promise<ChangeLogVersions> {
    return new ChangeLogVersions(cluster, await readTimelines(cluster, snapshots, signal));
  }

  isSameTimeline(a: SnapshotSummary, b: SnapshotSummary): boolean {
    return this.#timelines.get(a.id) === this.#timelines.get(b.id);
  }

  /** The cluster, with a storage that also serves the chunks of all versions found so far. */
  get cluster(): Cluster {
    const { store } = this.#cluster;
    return {
      ...this.#cluster,
      store: { ...store, storage: withSegmentChunks(this.#cluster, this.#outlines) },
    };
  }

  /** The size of a chunk in which a version was found. */
  chunkSize(digest: string): number | undefined {
    return this.#outlines.get(chunkName(this.#cluster.id, digest))?.chunkLocation.size;
  }

  /**
   * Returns the versions of a key written after the snapshot `since`, as far as the change log is continuous
   * from there.
   *
   * @param next the following snapshot; versions after its compaction revision are omitted because it
   * contains them
   */
  async readKeyVersionsSince(
    key: Uint8Array,
    since: SnapshotSummary,
    next: SnapshotSummary | undefined,
    signal: AbortSignal | undefined,
  ): Promise<readonly RowEntry[]> {
    const endRevision = next?.compactRevision ?? Infinity;
    const versions: RowEntry[] = [];
    for await (const segmentKeys of this.iterateSegmentKeysSince(since, endRevision, signal)) {
      for (const { row } of iterateRowsOfKey(segmentKeys.index, decodeLatin1(key))) {
        if (row.main <= segmentKeys.after || row.main > segmentKeys.to) continue;
        versions.push(new RowEntry(row, segmentKeys.head.digest, row.key));
        this.#outlines.set(chunkName(this.#cluster.id, segmentKeys.head.digest), segmentKeys.head);
      }
    }
    return versions;
  }

  /**
   * Yields the keys written after the snapshot `since` and up to `revision`. It stops at the first gap or
   * unreadable segment.
   */
  async *iterateSegmentKeysSince(
    since: SnapshotSummary,
    revision: number,
    signal: AbortSignal | undefined,
  ): AsyncGenerator<SegmentKeys> {
    const { segments, reachedRevision } = planReplay(
      since,
      revision,
      this.#timelines.get(since.id)?.segments ?? [],
    );
    const { ring, id: clusterId } = this.#cluster;
    let afterRevision = since.revision;
    for await (const { head: segmentOutline, chunk } of readChunksOfSegments(
      this.#cluster,
      segments,
      signal,
    )) {
      // The revisions after an unreadable segment cannot be replayed.
      if (chunk === undefined) {
        this.unreadableSegmentIds.add(segmentOutline.id);
        return;
      }
      const chunkContext = { store: ring.store, cluster: clusterId };
      const openedChunk = openChunk(
        chunk,
        await fetchChunkKey(ring, chunk),
        chunkContext,
        chunkName(clusterId, segmentOutline.digest),
      );
      yield {
        head: segmentOutline,
        index: openedChunk.decryptIndex(),
        after: afterRevision,
        to: Math.min(revision, reachedRevision, segmentOutline.to),
      };
      afterRevision = segmentOutline.to;
    }
  }

  /** Returns when a revision of a snapshot's timeline was written, unless the follower missed it or received it late. */
  findWriteTime({ id }: SnapshotSummary, revision: number): Date | undefined {
    const hasWriteTimeForRevision = ({ after, to, writeTimes }: SegmentOutline): boolean =>
      after < revision && revision <= to && writeTimes !== '';
    if (
      this.#decoded === undefined ||
      !hasWriteTimeForRevision(this.#decoded.segment) ||
      this.#decoded.snapshot !== id
    ) {
      const segment = this.#timelines.get(id)?.segments.find(hasWriteTimeForRevision);
      if (segment === undefined) return undefined;
      this.#decoded = { snapshot: id, segment, times: decodeWriteTimes(segment.writeTimes) };
    }
    const revisionAndWriteTime = this.#decoded.times.find(([writtenRevision]) => writtenRevision >= revision);
    return revisionAndWriteTime && new Date(revisionAndWriteTime[1]);
  }
}
