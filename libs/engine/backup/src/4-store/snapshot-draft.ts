import { type LoadTable, type RowChunk, type SnapshotSummary, type TableSection } from '@etcd-kloset/kloset';
import { type StoredChunk } from './chunk-sink.ts';

/** A new chunk that is not in a table yet, with the data for its table section. */
export interface DraftSection extends Omit<TableSection, 'digest' | 'objectSize'> {
  /** The sequence number that the sink assigned to the chunk. */
  readonly sequence: number;
  /** The stored object, or undefined if the chunk was not yet known to be stored. */
  readonly stored: StoredChunk | undefined;
}

/**
 * A snapshot that has been read but not committed. It holds, in a few megabytes, everything that
 * `commitDraft` needs besides the store. Its id and time are fixed, so any worker can commit it any number of
 * times.
 */
export interface SnapshotDraft {
  /** The store's id. Like the id in `cluster`, it has 32 hex digits. */
  readonly store: string;
  readonly cluster: string;
  /** The key epoch in which its chunks are encrypted. */
  readonly epoch: number;
  readonly startedAt: Date;
  /**
   * The summary so far. The commit adds the duration, and the sizes of `sections` and of its own objects to
   * `bytes.added`.
   */
  readonly summary: SnapshotSummary;
  /** The row chunks that are already in a table, from the parent or from this backup. */
  readonly rowChunks: readonly RowChunk[];
  /** The tables of `rowChunks`. */
  readonly tables: readonly StoredChunk[];
  /** The row chunks that are not in a table yet, in revision order. */
  readonly sections: readonly DraftSection[];
  readonly bucketChunks: readonly StoredChunk[];
  /** Chunks that only attachments use. */
  readonly attachmentChunks: readonly StoredChunk[];
  /** The number of the cluster's newest configuration at the time of the backup. */
  readonly newestConfig: string | undefined;
}

export interface MadeDraft {
  readonly draft: SnapshotDraft;
  /** Reads the parent's tables, some of which are still in memory. */
  readonly loadTable: LoadTable;
}
