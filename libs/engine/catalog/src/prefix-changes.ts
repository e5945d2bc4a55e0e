import { type ChangeLogVersions, readSnapshotRecords } from '@etcd-kloset/inspect';
import {
  type Cluster,
  type DecodedRows,
  decodeRowsPayload,
  getLastWriteTime,
  type SnapshotSummary,
  createTableLoader,
} from '@etcd-kloset/kloset';
import { abortableCluster, forEachKeyRow, startsWith } from '@etcd-kloset/snapshot-io';

/** The changes to the keys with a prefix during one period. */
export interface PrefixChanges {
  /** The base snapshot from which the revisions of this period can be restored. */
  readonly summary: SnapshotSummary;
  /** The start of the period, if it is known. */
  readonly after: string | undefined;
  readonly until: string;
  /** The first and the last revision that changed one of the keys. */
  readonly from: number;
  readonly to: number;
  /** The number of writes. Without continuous backup, writes that etcd compacted before the next snapshot are not counted. */
  readonly written: number;
  readonly deleted: number;
  /** The revision that deleted the most keys. The revision before it is the one to restore after a mistake. */
  readonly largestDeletion: { readonly revision: number; readonly keys: number } | undefined;
}

interface History {
  readonly cluster: Cluster;
  /** Oldest first. */
  readonly summaries: readonly SnapshotSummary[];
  readonly changeLog: ChangeLogVersions;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Lists when keys with a prefix were changed: for each change-log segment, and otherwise from one snapshot to the next. It reads only
 * the keys of chunks that are new in a snapshot, and no values.
 */
export async function* listPrefixChanges(
  { cluster, summaries, changeLog, signal }: History,
  prefix: Uint8Array,
): AsyncGenerator<PrefixChanges> {
  const clusterWithSignal = abortableCluster(cluster, signal);
  /** Yields the changes in the segments after a snapshot, and returns where they end. */
  async function* listChangeLogChanges(
    base: SnapshotSummary,
    upToRevision: number,
  ): AsyncGenerator<PrefixChanges, [number, string]> {
    let [reachedRevision, afterTime] = [base.revision, base.time];
    for await (const segment of changeLog.iterateSegmentKeysSince(base, upToRevision, signal)) {
      const counter = new ChangeCounter(prefix, segment.after, segment.to);
      const rows = decodeRowsPayload(segment.index, undefined);
      for (let rowIndex = 0; rowIndex < rows.count; rowIndex++) counter.countRowIfMatching(rows, rowIndex);
      const untilTime = getLastWriteTime(segment.head).toISOString();
      yield* counter.toPrefixChanges({ summary: base, after: afterTime, until: untilTime });
      [reachedRevision, afterTime] = [segment.to, untilTime];
    }
    return [reachedRevision, afterTime];
  }

  let previousSnapshot: SnapshotSummary | undefined;
  let previousChunkDigests = new Set<string>();
  for await (const { summary, snapshotMap } of readSnapshotRecords({ cluster, summaries, signal })) {
    if (summary.encoding !== 'rows') continue;
    const continuesPreviousTimeline =
      previousSnapshot !== undefined && changeLog.isSameTimeline(previousSnapshot, summary);
    const changeLogEnd =
      previousSnapshot &&
      (yield* listChangeLogChanges(
        previousSnapshot,
        continuesPreviousTimeline ? summary.revision : Infinity,
      ));
    const [sinceRevision, afterTime] = continuesPreviousTimeline
      ? changeLogEnd!
      : [summary.compactRevision, undefined];
    if (sinceRevision < summary.revision) {
      const newRowChunks = snapshotMap.rowChunks.filter(
        ({ digest }) => !continuesPreviousTimeline || !previousChunkDigests.has(digest),
      );
      const counter = new ChangeCounter(prefix, sinceRevision, summary.revision);
      await forEachKeyRow(
        { cluster: clusterWithSignal, snapshotMap: { ...snapshotMap, rowChunks: newRowChunks } },
        createTableLoader(clusterWithSignal, snapshotMap.tables),
        (rows, row) => counter.countRowIfMatching(rows, row),
        signal,
      );
      yield* counter.toPrefixChanges({ summary, after: afterTime, until: summary.time });
    }
    previousSnapshot = summary;
    previousChunkDigests = new Set(snapshotMap.rowChunks.map(({ digest }) => digest));
  }
  if (previousSnapshot !== undefined) yield* listChangeLogChanges(previousSnapshot, Infinity);
}

/** Counts the changes to keys with a prefix, in the revisions greater than `after` and up to `to`. Rows must come in revision order. */
class ChangeCounter {
  readonly #prefix: Uint8Array;
  readonly #afterRevision: number;
  readonly #toRevision: number;
  readonly #counts = { from: 0, to: 0, written: 0, deleted: 0 };
  #currentDeletion = { revision: 0, keys: 0 };
  #largestDeletion: PrefixChanges['largestDeletion'];

  constructor(prefix: Uint8Array, after: number, to: number) {
    this.#prefix = prefix;
    this.#afterRevision = after;
    this.#toRevision = to;
  }

  countRowIfMatching(rows: DecodedRows, row: number): void {
    const revision = rows.mainRevision(row);
    if (revision <= this.#afterRevision || revision > this.#toRevision) return;
    const key = rows.userKey(row);
    if (key === undefined || !startsWith(key, 0, key.length, this.#prefix)) return;
    this.#counts.from ||= revision;
    this.#counts.to = revision;
    this.#counts[rows.isTombstone(row) ? 'deleted' : 'written']++;
    if (!rows.isTombstone(row)) return;
    if (this.#currentDeletion.revision !== revision) this.#currentDeletion = { revision, keys: 0 };
    if (++this.#currentDeletion.keys > (this.#largestDeletion?.keys ?? 0))
      this.#largestDeletion = this.#currentDeletion;
  }

  /** @returns an empty list if nothing changed */
  toPrefixChanges(period: Pick<PrefixChanges, 'summary' | 'after' | 'until'>): readonly PrefixChanges[] {
    return this.#counts.to === 0
      ? []
      : [{ ...period, ...this.#counts, largestDeletion: this.#largestDeletion }];
  }
}
