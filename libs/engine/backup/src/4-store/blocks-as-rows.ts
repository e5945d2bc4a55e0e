import { createHash } from 'node:crypto';
import { BLOCK_SIZE, createRowHasher } from '@etcd-kloset/kloset';
import {
  CRC,
  crc32c,
  FLAGS,
  HASH,
  LENGTH,
  LOCATION,
  MAIN,
  openAnonymousTempFile,
  readFully,
  ROW_F64,
  ROW_U32,
  RowLog,
  RowRuns,
  SUB,
  type RowSequence,
} from '@etcd-kloset/mvcc';
import { createEventLoopYielder, corruptSpoolError } from '@etcd-kloset/snapshot-io';
import { type Intake } from '../1-take/stream-intake.ts';

type SpooledFile = Pick<Intake, 'spool' | 'size' | 'sha256'>;

/**
 * Presents an opaque file as rows, where row n is the nth block of 64 KiB. Deduplication, live maps and
 * rewriting then work for blocks as they do for rows.
 *
 * @throws SnapshotOperationError `backup.spool-failed` if the spool file differs from the stream
 */
export async function convertBlocksToRows(
  file: SpooledFile,
  rowHashKey: Uint8Array,
  folder: string,
  signal?: AbortSignal,
): Promise<{ rows: RowSequence; close: () => void }> {
  const rowLog = new RowLog({ openSpillFile: () => openAnonymousTempFile(folder) });
  try {
    await appendBlockRowsAndVerifySpool(rowLog, file, rowHashKey, signal);
  } catch (error) {
    rowLog.close();
    throw error;
  }
  const rows = new RowRuns(rowLog);
  if (rowLog.count > 0) rows.add(0, rowLog.count);
  return {
    rows,
    close: () => {
      rowLog.close();
    },
  };
}

async function appendBlockRowsAndVerifySpool(
  rowLog: RowLog,
  { spool, size, sha256 }: SpooledFile,
  rowHashKey: Uint8Array,
  signal: AbortSignal | undefined,
): Promise<void> {
  const yieldIfDue = createEventLoopYielder(signal);
  const rowHasher = createRowHasher(rowHashKey);
  const fileHash = createHash('sha256');
  const block = Buffer.allocUnsafe(BLOCK_SIZE);
  for (let blockNumber = 0; blockNumber * BLOCK_SIZE < size; blockNumber++) {
    await yieldIfDue();
    const length = Math.min(BLOCK_SIZE, size - blockNumber * BLOCK_SIZE);
    readFully(spool, block.subarray(0, length), blockNumber * BLOCK_SIZE);
    fileHash.update(block.subarray(0, length));
    const { batch, index } = rowLog.appendEmptyRow();
    const u32Offset = index * ROW_U32;
    batch.f64[index * ROW_F64 + MAIN] = blockNumber;
    batch.f64[index * ROW_F64 + LOCATION] = blockNumber * BLOCK_SIZE;
    batch.u32[u32Offset + SUB] = 0;
    batch.u32[u32Offset + LENGTH] = length;
    batch.u32[u32Offset + CRC] = crc32c(block.subarray(0, length));
    batch.u32[u32Offset + FLAGS] = 0;
    rowHasher(block, 0, length, batch.bytes, (u32Offset + HASH) * 4);
  }
  if (fileHash.digest('hex') !== sha256) throw corruptSpoolError();
}
