import { BoltError } from '../bolt-error.ts';
import { compareBytes, toDataView, writeU64 } from '../format/bytes.ts';
import { BUCKET_ELEMENT, BUCKET_HEADER_BYTES } from '../format/layout.ts';
import { writeMeta } from '../format/meta.ts';
import { type BoltPlan } from './page-layout-planner.ts';
import { PageOutput, type BatchMemory, type BoltSink } from './page-output.ts';
import { planMismatchError, TreeWriter, type WriteRow } from './tree-writer.ts';
import { outOfOrderError } from './write-checks.ts';

/**
 * The second of two passes. It writes the file that a {@link BoltPlan} describes, sequentially from the first
 * byte to the last. Any difference from the plan throws, at the latest in `finish`, so the file is complete
 * only after `finish` has returned. The output depends only on the buckets and rows.
 * The file consists of two valid meta pages (transactions 0 and 1), the tree of buckets, and then the buckets
 * in order. It has no free pages and no freelist, which bbolt rebuilds when it opens the file. Unused bytes
 * are zero. Memory use: one batch, and one branch page per level.
 */
export class BoltWriter {
  private readonly plan: BoltPlan;
  private readonly output: PageOutput;
  private startedBucketCount = 0;
  private tree: TreeWriter | undefined;

  /** Errors from `sink` propagate to the caller, and the writer cannot be used afterwards. */
  constructor(plan: BoltPlan, sink: BoltSink, memory?: BatchMemory) {
    this.plan = plan;
    this.output = new PageOutput(sink, memory);
    this.writeMetaPages();
    this.writeRootBucket();
  }

  /** @throws BoltError `bbolt.plan-mismatch` */
  startBucket(name: Uint8Array): void {
    this.tree?.finish();
    this.tree = undefined;
    const plannedBucket = this.plan.buckets[this.startedBucketCount++];
    if (plannedBucket === undefined || compareBytes(plannedBucket.name, name) !== 0)
      throw planMismatchError();
    this.tree = new TreeWriter(this.plan.pageSize, plannedBucket, this.output);
  }

  /**
   * Writes the bucket's next row. The caller may reuse `key` and `value` afterwards.
   * @throws BoltError `bbolt.write-order`, `bbolt.plan-mismatch`
   */
  writeRow(key: Uint8Array, value: Uint8Array): void {
    if (this.tree === undefined) throw outOfOrderError('A row was written before its bucket was started.');
    this.tree.writeRow(key, value, 0);
  }

  /**
   * Writes the bucket's next row without an intermediate copy: `write` puts the key and then the value
   * directly into the output.
   * @throws BoltError `bbolt.write-order`, `bbolt.plan-mismatch`, and any error from `write`
   */
  writeRowInPlace(keyBytes: number, valueBytes: number, write: WriteRow): void {
    if (this.tree === undefined) throw outOfOrderError('A row was written before its bucket was started.');
    this.tree.writeRowInPlace(keyBytes, valueBytes, 0, write);
  }

  /** Flushes the remaining output. @throws BoltError `bbolt.plan-mismatch` */
  finish(): void {
    this.tree?.finish();
    this.tree = undefined;
    this.output.flush();
    if (this.output.emitted !== this.plan.size) {
      throw new BoltError('bbolt.plan-mismatch', 'The written file does not have the planned size.', {
        advice: 'Discard the output.',
        context: { emitted: this.output.emitted, size: this.plan.size },
      });
    }
  }

  private writeMetaPages(): void {
    const { pageSize, pageCount: highWater, top: rootTree } = this.plan;
    for (const metaPageId of [0, 1] as const) {
      const start = this.output.reserve(pageSize);
      const page = this.output.buffer.subarray(start, start + pageSize).fill(0);
      writeMeta(page, {
        slot: metaPageId,
        pageSize,
        root: rootTree.root,
        highWater,
        txid: BigInt(metaPageId),
      });
    }
  }

  private writeRootBucket(): void {
    const rootTreeWriter = new TreeWriter(this.plan.pageSize, this.plan.top, this.output);
    const bucketHeader = new Uint8Array(BUCKET_HEADER_BYTES);
    const view = toDataView(bucketHeader);
    for (const { name, root, sequence } of this.plan.buckets) {
      writeU64(view, 0, root);
      view.setBigUint64(8, sequence, true);
      rootTreeWriter.writeRow(name, bucketHeader, BUCKET_ELEMENT);
    }
    rootTreeWriter.finish();
  }
}
