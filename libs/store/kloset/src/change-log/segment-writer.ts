/*
 * Stores the segments of one follower, and the roll-ups and header indexes that keep readers fast.
 *
 * Invariants:
 * - A roll-up holds everything that was stored in its batch. If an upload fails, it may still have arrived, so its batch gets no roll-up.
 * - Nothing depends on a roll-up or an index being written. They are uploaded in the background, and are not retried.
 */
import { describeError } from '@etcd-kloset/errors';
import { type Cluster } from '../cluster/cluster-folder.ts';
import {
  type Batch,
  batchPrefix,
  isWithinSeriesPeriod,
  MAX_BATCHES,
  rollUpId,
} from '../format/change-log-names.ts';
import { newTimestampedId, getSegmentId, parseIdTime } from '../format/object-names.ts';
import { canAppendToRollUp, buildRollUp, type SegmentContent } from './roll-up.ts';
import { type SegmentDescription } from './segment-schema.ts';
import { putSegment, writeSegment, type WrittenSegment } from './segment.ts';
import { FollowerIndexer } from './follower-indexer.ts';

/**
 * The period of recent segments that one roll-up covers. It equals the default segment interval, so that a shorter
 * interval does not give readers more objects to read.
 */
const BATCH_MS = 60_000;
const BATCH_BYTES = 8 * 1024 * 1024;

export interface SegmentWriterOptions {
  /** Whether segments are stored as recent segments, and rolled up. */
  readonly rollsUp: boolean;
  /** Called with the bytes of rows that wait for their roll-up. It returns true if they must be released early. */
  readonly holdMemory?: ((bytes: number) => boolean) | undefined;
  /** Called with the id of each stored object that has segments. A roll-up has no description, because it has no new changes. */
  readonly onPut?: ((cluster: Cluster, id: string, description?: SegmentDescription) => void) | undefined;
  readonly limitConcurrency?: (<T>(work: () => Promise<T>) => Promise<T>) | undefined;
  /** Stops the writing of indexes. */
  readonly signal?: AbortSignal | undefined;
  readonly warn?: ((sentence: string) => void) | undefined;
}

interface OpenBatch extends Batch {
  readonly segments: (SegmentContent & { readonly id: string })[];
}

export class SegmentWriter {
  readonly #options: SegmentWriterOptions;
  readonly #backgroundUploads = new Set<Promise<void>>();

  #batch: OpenBatch | undefined;
  #isMemoryShort = false;
  readonly #indexer = new FollowerIndexer();
  readonly #failingUploadLabels = new Set<string>();

  constructor(options: SegmentWriterOptions) {
    this.#options = options;
  }

  /**
   * Stores a segment. Calls must not overlap.
   *
   * @param receivedAt the time in the segment's id
   * @returns the segment's id
   * @throws StorageError
   */
  async put(cluster: Cluster, content: SegmentContent, receivedAt: Date): Promise<string> {
    if (!this.#options.rollsUp) {
      const segment = await writeSegment(
        cluster,
        content.description,
        content.rows,
        newTimestampedId(receivedAt),
      );
      this.#options.onPut?.(cluster, segment.id, content.description);
      this.#writeHeaderIndexIfDue(cluster, segment);
      return segment.id;
    }
    const openBatch = this.#batch;
    const fitsCurrentSeries =
      openBatch !== undefined &&
      isWithinSeriesPeriod(openBatch.series, receivedAt) &&
      openBatch.number + 1 < MAX_BATCHES;
    const batchToRollUp =
      fitsCurrentSeries && this.#canAppendToBatch(openBatch, content, receivedAt) ? undefined : openBatch;
    const targetBatch: OpenBatch = !fitsCurrentSeries
      ? { series: newTimestampedId(receivedAt), number: 0, segments: [] }
      : batchToRollUp === undefined
        ? openBatch
        : { series: openBatch.series, number: openBatch.number + 1, segments: [] };
    const fullBatchRollUpId = batchToRollUp && buildRollUpId(batchToRollUp, !fitsCurrentSeries);
    // A new batch names the previous batch's roll-up as its predecessor, because a prune deletes the recent segments
    // that the roll-up replaces.
    const relinkedDescription =
      batchToRollUp !== undefined && isLastSegmentOfBatch(batchToRollUp, content.description.previous)
        ? { ...content.description, previous: fullBatchRollUpId }
        : content.description;
    const id = batchPrefix(targetBatch) + newTimestampedId(receivedAt);
    this.#batch = undefined;
    try {
      await putSegment(cluster, relinkedDescription, content.rows, receivedAt, id);
      targetBatch.segments.push({ id, description: relinkedDescription, rows: content.rows });
      this.#batch = targetBatch;
    } finally {
      this.#isMemoryShort = this.#options.holdMemory?.(countBatchRowBytes(this.#batch)) === true;
      if (batchToRollUp !== undefined)
        this.#putRollUpInBackground(cluster, batchToRollUp, fullBatchRollUpId!);
    }
    this.#options.onPut?.(cluster, id, relinkedDescription);
    return getSegmentId(id);
  }

  /** Stores the last roll-up, and waits for the uploads in the background. */
  async close(cluster: Cluster): Promise<void> {
    if (this.#batch !== undefined)
      this.#putRollUpInBackground(cluster, this.#batch, buildRollUpId(this.#batch, true));
    this.#batch = undefined;
    await this.waitForBackgroundUploads();
  }

  /** Waits for the uploads in the background. */
  async waitForBackgroundUploads(): Promise<void> {
    while (this.#backgroundUploads.size > 0) await Promise.all(this.#backgroundUploads);
  }

  #canAppendToBatch(batch: OpenBatch, { description, rows }: SegmentContent, receivedAt: Date): boolean {
    const { segments } = batch;
    return (
      !this.#isMemoryShort &&
      Math.abs(+receivedAt - +parseIdTime(segments[0]!.id)) < BATCH_MS &&
      countBatchRowBytes(batch) + rows.bytes.length <= BATCH_BYTES &&
      isLastSegmentOfBatch(batch, description.previous) &&
      canAppendToRollUp(
        segments.map((each) => each.description),
        description,
      )
    );
  }

  #putRollUpInBackground(cluster: Cluster, { segments }: OpenBatch, id: string): void {
    this.#runInBackground('a roll-up of the change log', async () => {
      const { description, rows } = buildRollUp(segments);
      const rollUp = await writeSegment(cluster, description, rows, id);
      this.#options.onPut?.(cluster, id);
      this.#writeHeaderIndexIfDue(cluster, rollUp);
    });
  }

  #writeHeaderIndexIfDue(cluster: Cluster, segment: WrittenSegment): void {
    const { limitConcurrency, signal = new AbortController().signal } = this.#options;
    const writeIndex = this.#indexer.addSegment(cluster, segment);
    if (writeIndex === undefined || signal.aborted) return;
    const updateIndexes = (): Promise<void> => writeIndex(signal);
    this.#runInBackground('an index of the change log', () =>
      (limitConcurrency?.(updateIndexes) ?? updateIndexes()).catch((error: unknown) => {
        if (!signal.aborted) throw error;
      }),
    );
  }

  #runInBackground(subject: string, work: () => Promise<void>): void {
    const backgroundTask = work()
      .then(
        () => void this.#failingUploadLabels.delete(subject),
        (error: unknown) => {
          if (!this.#failingUploadLabels.has(subject))
            this.#options.warn?.(
              `${subject} could not be stored. No change is lost, but restores may be slower until the next prune: ${describeError(error)}`,
            );
          this.#failingUploadLabels.add(subject);
        },
      )
      .finally(() => this.#backgroundUploads.delete(backgroundTask));
    this.#backgroundUploads.add(backgroundTask);
  }
}

/** Like every segment, a roll-up has the time of its last revision. */
function buildRollUpId({ segments }: OpenBatch, isLastInSeries: boolean): string {
  const timeSourceSegment =
    segments.findLast(({ description: { after, to } }) => to > after) ?? segments.at(-1)!;
  return rollUpId(timeSourceSegment.id, isLastInSeries);
}

function isLastSegmentOfBatch({ segments }: OpenBatch, segmentId: string | undefined): boolean {
  return getSegmentId(segments.at(-1)!.id) === segmentId;
}

function countBatchRowBytes(batch: OpenBatch | undefined): number {
  return batch?.segments.reduce((sum, { rows }) => sum + rows.bytes.length, 0) ?? 0;
}
