import { parentPort } from 'node:worker_threads';
import {
  BLOCK_SIZE,
  type ChunkKind,
  compress,
  decompress,
  encodeBlocksPayload,
  encodeRowsPayload,
  type PrecompressedSections,
  prependUncompressedBytesToFrame,
  type PayloadSections,
  releaseBuffer,
  encryptChunk,
  joinPartsAndComputeDigest,
  type EncryptedObject,
  splitUncompressedBytesFromFrame,
} from '@etcd-kloset/kloset';
import { combineCrc32c, crc32c, readFully } from '@etcd-kloset/mvcc';
import { SLAB_BYTES, TrailerAwareHash } from './scan/scan-result.ts';
import { StreamScan } from './scan/stream-scan.ts';
import { updateStreamDigest, finishStreamDigest, discardUnfinishedDigests } from './threads/digest-job.ts';
import { hashChunkKeys } from './threads/key-hashes-job.ts';
import { toTransferable, decryptAndDecompressChunk } from './threads/decrypt-chunk-job.ts';
import { serializeError } from './threads/portable-error.ts';
import {
  type BlocksJob,
  type ChunkJob,
  type FromThread,
  type JobResult,
  type PackJob,
  type RowsJob,
  type EncryptPackedJob,
  type EncryptionTarget,
  type StreamSetup,
  type ThreadJob,
  type ToThread,
} from './threads/thread-messages.ts';
import { SnapshotOperationError, corruptSpoolError } from './errors.ts';
import { decryptStaged, encryptStaged } from './threads/staging-encryption.ts';

/**
 * The entry point of every worker thread. On request it scans a snapshot stream, creates chunks and opens
 * chunks. The thread that scanned also creates chunks afterwards, so a small backup needs only one thread.
 */
const port = parentPort!;
let slabs: StreamSetup['slabs'] | undefined;
let digest: TrailerAwareHash | undefined;
let scan: StreamScan | undefined;

port.on('message', (message: ToThread) => {
  try {
    handleMessage(message);
  } catch (error) {
    postToMainThread({
      kind: 'failed',
      id: message.kind === 'job' ? message.id : undefined,
      error: serializeError(error),
    });
  }
});

function handleMessage(message: ToThread): void {
  switch (message.kind) {
    case 'stream': {
      const { setup: streamSetup } = message;
      ({ slabs } = streamSetup);
      digest = streamSetup.digest ? new TrailerAwareHash() : undefined;
      scan =
        streamSetup.scan &&
        new StreamScan(streamSetup.scan.idKey, streamSetup.scan.spool, streamSetup.scan.spillFolder);
      break;
    }
    case 'slab': {
      const slabBytes = Buffer.from(
        slabs as unknown as ArrayBuffer,
        message.slab * SLAB_BYTES,
        message.length,
      );
      digest?.push(slabBytes);
      scan?.push(slabBytes);
      postToMainThread({ kind: 'free', slab: message.slab });
      break;
    }
    case 'end': {
      const scanResult = scan?.finish(message.trailer, (revision) =>
        postToMainThread({ kind: 'revision', revision }),
      );
      postToMainThread({ kind: 'scanned', result: { ...digest?.finish(message.trailer), ...scanResult } });
      break;
    }
    case 'job': {
      const { result, transfer: transferList } = runJob(message.job);
      postToMainThread({ kind: 'done', id: message.id, result }, transferList);
      break;
    }
    case 'rest': {
      // Close the row spill file now. Node would otherwise keep it open until the thread exits.
      scan?.close();
      scan = digest = slabs = undefined;
      discardUnfinishedDigests();
      const { heapTotal, external } = process.memoryUsage();
      postToMainThread({ kind: 'resting', bytes: heapTotal + external });
      break;
    }
  }
}

function runJob(job: ThreadJob): { result: JobResult; transfer: ArrayBuffer[] } {
  switch (job.kind) {
    case 'open': {
      const result = decryptAndDecompressChunk(job);
      return { result, transfer: [result.index.buffer as ArrayBuffer, result.values.buffer as ArrayBuffer] };
    }
    case 'key-hashes': {
      const result = hashChunkKeys(job);
      return { result, transfer: [result.hashes.buffer] };
    }
    case 'digest':
      updateStreamDigest(job);
      return { result: { bytes: job.bytes }, transfer: [job.bytes.buffer] };
    case 'end-digest':
      return { result: finishStreamDigest(job), transfer: [] };
    case 'pack': {
      const bytes = packChunkForStaging(job);
      return { result: { bytes }, transfer: [bytes.buffer] };
    }
    case 'encrypt-packed':
      return toJobResult(convertStagedChunkToObject(job));
    case 'rows':
    case 'blocks':
      return toJobResult(createChunk(job));
  }
}

function toJobResult({ digest, parts }: EncryptedObject): { result: JobResult; transfer: ArrayBuffer[] } {
  const bytes = toTransferable(parts[0]!);
  return { result: { digest, bytes }, transfer: [bytes.buffer] };
}

function postToMainThread(message: FromThread, transferList: ArrayBuffer[] = []): void {
  port.postMessage(message, transferList);
}

/**
 * Creates a chunk in one step: reads the job's data, encodes it in columns, then compresses and encrypts it.
 */
export function createChunk(job: ChunkJob): EncryptedObject {
  return encryptPayload(job.target, job.kind, readChunkPayloadFromSpool(job), job.level);
}

function encryptPayload(
  { publicKey, ...encryptionContext }: EncryptionTarget,
  kind: ChunkKind,
  payload: PayloadSections | PrecompressedSections,
  compressionLevel: number,
): EncryptedObject {
  const parts = encryptChunk(publicKey, encryptionContext, kind, payload, compressionLevel);
  const encryptedChunk = joinPartsAndComputeDigest(parts);
  parts.forEach(releaseBuffer);
  return encryptedChunk;
}

/** The CRC-32C of empty input. */
const EMPTY_CRC = 0;

const allocateRows = createReusableAllocator();
const allocateValues = createReusableAllocator();

/**
 * Reads a job's data from the spool file and encodes it in columns. The result is valid until the next call.
 *
 * @throws SnapshotOperationError `backup.spool-failed` if the data differs from the verified stream
 */
function readChunkPayloadFromSpool(job: ChunkJob): PayloadSections {
  return job.kind === 'rows' ? readAndEncodeRows(job) : readAndEncodeBlocks(job);
}

/** The rows of a leaf page are contiguous in the file, so each page takes one read. */
function readAndEncodeRows({
  spool,
  locations: rowFileOffsets,
  lengths,
  crcs,
  tombstones: tombstoneFlags,
}: RowsJob): PayloadSections {
  const bytes = allocateRows(lengths.reduce((sum, length) => sum + length, 0));
  let filledBytes = 0;
  for (let i = 0; i < lengths.length;) {
    const runFileOffset = rowFileOffsets[i]!;
    let runLengthBytes = 0;
    while (i < lengths.length && rowFileOffsets[i] === runFileOffset + runLengthBytes)
      runLengthBytes += lengths[i++]!;
    readFully(spool, bytes.subarray(filledBytes, filledBytes + runLengthBytes), runFileOffset);
    filledBytes += runLengthBytes;
  }
  requireCrc(
    bytes,
    crcs.reduce((crc, each, i) => combineCrc32c(crc, each, lengths[i]!), EMPTY_CRC),
  );
  return encodeRowsPayload({ bytes, lengths, tombstones: tombstoneFlags }, allocateValues);
}

function readAndEncodeBlocks({ spool, numbers: blockNumbers, lengths, crcs }: BlocksJob): PayloadSections {
  const blocks = Array.from(blockNumbers, (number, i) => {
    const bytes = Buffer.allocUnsafe(lengths[i]!);
    readFully(spool, bytes, number * BLOCK_SIZE);
    requireCrc(bytes, crcs[i]!);
    return { number, bytes };
  });
  return encodeBlocksPayload(blocks);
}

function requireCrc(bytes: Uint8Array, crc: number): void {
  if (crc32c(bytes) !== crc) throw corruptSpoolError();
}

/*
 * The services create a chunk in two steps, on two machines. The worker with the spool file packs it, and another worker
 * turns the packed chunk into an encrypted store object. A packed chunk has this layout, inside the staging encryption:
 *
 *  1  version 2
 *  1  kind: 1 rows, 2 blocks
 *  4  size of the index section (u32, little-endian)
 *  4  size of both sections (u32, little-endian)
 *  …  index section and values section, in one Zstandard frame
 *
 * The first worker compresses the values in their final form, because sending them uncompressed through Redis would take
 * longer. They still share one frame with the index, so that workers of all releases can read each other's chunks. A frame
 * that cannot be split is decompressed and compressed again.
 */
const VERSION = 2;
const KINDS = ['rows', 'blocks'] as const;
const HEAD_BYTES = 10;

const allocate = createReusableAllocator();

/** Reads a job's data, encodes it in columns, and encrypts it for staging. */
export function packChunkForStaging({
  chunk: chunkJob,
  key: stagingKey,
  aad,
}: PackJob): Uint8Array<ArrayBuffer> {
  const { index: indexSection, values: valuesSection } = readChunkPayloadFromSpool(chunkJob);
  const header = Buffer.alloc(HEAD_BYTES);
  header[0] = VERSION;
  header[1] = KINDS.indexOf(chunkJob.kind) + 1;
  header.writeUInt32LE(indexSection.length, 2);
  header.writeUInt32LE(indexSection.length + valuesSection.length, 6);
  const compressedValuesFrame = compress(valuesSection, chunkJob.level);
  const stagedCiphertext = encryptStaged(stagingKey, aad, [
    header,
    ...prependUncompressedBytesToFrame(indexSection, compressedValuesFrame),
  ]);
  releaseBuffer(compressedValuesFrame);
  return stagedCiphertext;
}

/**
 * Creates a store chunk from the output of {@link packChunkForStaging}. @throws SnapshotOperationError `staging.does-not-open`
 */
function convertStagedChunkToObject({
  bytes: stagedCiphertext,
  key: stagingKey,
  aad,
  target: encryptionTarget,
  level: compressionLevel,
}: EncryptPackedJob): EncryptedObject {
  const packedBytes = decryptStaged(stagingKey, aad, stagedCiphertext, allocate) as Buffer;
  const kind =
    packedBytes.length < HEAD_BYTES || packedBytes[0] !== VERSION ? undefined : KINDS[packedBytes[1]! - 1];
  if (kind === undefined) throw unknownFormatError();
  const [indexEnd, uncompressedSize] = [packedBytes.readUInt32LE(2), packedBytes.readUInt32LE(6)];
  if (indexEnd > uncompressedSize) throw unknownFormatError();
  const [zstdFrame, valuesLength] = [packedBytes.subarray(HEAD_BYTES), uncompressedSize - indexEnd];
  const indexAndValuesFrame = splitUncompressedBytesFromFrame(zstdFrame, [indexEnd, valuesLength]);
  if (indexAndValuesFrame !== undefined)
    return encryptPayload(
      encryptionTarget,
      kind,
      {
        index: indexAndValuesFrame.plain,
        values: { frame: indexAndValuesFrame.frame, length: valuesLength },
      },
      compressionLevel,
    );
  const decompressedSections = decompressFrame(zstdFrame, uncompressedSize);
  return encryptPayload(
    encryptionTarget,
    kind,
    { index: decompressedSections.subarray(0, indexEnd), values: decompressedSections.subarray(indexEnd) },
    compressionLevel,
  );
}

function decompressFrame(frame: Uint8Array, size: number): Buffer {
  try {
    return decompress(frame, size);
  } catch (cause) {
    throw unknownFormatError(cause);
  }
}

/**
 * Creates the error for a staged chunk in an unknown format. The chunk was encrypted with the right key, so a worker of
 * another version must have packed it.
 */
function unknownFormatError(cause?: unknown): SnapshotOperationError {
  return new SnapshotOperationError(
    'staging.does-not-open',
    'the staged data is not a chunk in the format of this version',
    {
      advice: 'Run the same version of etcd-kloset in all workers.',
      retryable: true,
      cause,
    },
  );
}

/**
 * Returns an allocator that reuses one large buffer. This is safe because a thread creates one chunk at a
 * time.
 */
function createReusableAllocator(): (bytes: number) => Buffer {
  let reusedBuffer = Buffer.alloc(0);
  return (bytes) => {
    if (reusedBuffer.length < bytes) reusedBuffer = Buffer.allocUnsafeSlow(bytes + (bytes >>> 3));
    return reusedBuffer.subarray(0, bytes);
  };
}
