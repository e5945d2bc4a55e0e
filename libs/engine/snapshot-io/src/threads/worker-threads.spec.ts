import { hash } from 'node:crypto';
import { Worker } from 'node:worker_threads';
import { jest } from '@jest/globals';
import {
  createMasterBundle,
  decodeBlocksPayload,
  decodeRowsPayload,
  KlosetStoreError,
  createOwnerRing,
} from '@etcd-kloset/kloset';
import { crc32c } from '@etcd-kloset/mvcc';
import { encodeRow, type Row } from '../testing/etcd-file.ts';
import { ScratchFolder } from '../testing/scanned-file.ts';
import { WorkerThreads } from './worker-threads.ts';
import { type ChunkJob, type MadeChunk, type OpenJob } from './thread-messages.ts';

const ring = createOwnerRing(createMasterBundle());
const cluster = ring.getClusterId('prod');
const target = { publicKey: ring.dataPublicKey(1), store: ring.store, cluster, epoch: 1 };
const rows: Row[] = Array.from({ length: 20 }, (_, i) =>
  encodeRow({ main: 2 + i, key: `key-${i % 3}`, value: i % 5 === 4 ? undefined : `value ${i}` }),
);
/** The rows as in a spool file: some are adjacent, and some have other bytes between them. */
const pieces = rows.flatMap(([key, value], i) =>
  i % 4 === 3 ? [key, value, Buffer.from('gap')] : [key, value],
);

let scratch: ScratchFolder;
let spool: number;
let threads: WorkerThreads;
let listening: jest.SpiedFunction<Worker['on']>;
beforeAll(() => {
  scratch = new ScratchFolder();
  spool = scratch.openUnlinkedFile(Buffer.concat(pieces));
});
afterAll(() => scratch.remove());
beforeEach(() => {
  // The pool listens to the messages of every worker, so spying on `on` reveals the real workers.
  listening = jest.spyOn(Worker.prototype, 'on');
  threads = new WorkerThreads(2);
});
afterEach(async () => {
  jest.restoreAllMocks();
  await threads.close();
});

/** The threads that the test has used. An earlier test's idle thread can expire meanwhile, and is left out. */
function started(): Worker[] {
  const { contexts, calls } = listening.mock;
  return [...new Set(contexts.filter((_, index) => calls[index]![0] === 'message'))] as Worker[];
}

function rowsJob(from = 0, to = rows.length): Extract<ChunkJob, { kind: 'rows' }> {
  const lengths = rows.map(([key, value]) => key.length + value.length);
  const locations = lengths.map(
    (_, i) => lengths.slice(0, i).reduce((sum, each) => sum + each, 0) + 3 * Math.floor(i / 4),
  );
  return {
    kind: 'rows',
    spool,
    locations: Float64Array.from(locations.slice(from, to)),
    lengths: Uint32Array.from(lengths.slice(from, to)),
    crcs: Uint32Array.from(rows.slice(from, to), (row) => crc32c(Buffer.concat(row))),
    tombstones: Uint8Array.from(rows.slice(from, to), ([key]) => Number(key.length === 18)),
    target,
    level: 3,
  };
}

function openJob({ digest, bytes }: MadeChunk, changes: Partial<OpenJob> = {}): OpenJob {
  return {
    kind: 'open',
    // Copy the bytes, because they are transferred to the thread.
    bytes: Uint8Array.from(bytes),
    digest,
    name: 'clusters/x/chunks/y',
    store: ring.store,
    cluster,
    privateKeys: [[1, ring.dataPrivateKey(1)]],
    ...changes,
  };
}

describe('worker threads', () => {
  it('create row chunks that decode to the same rows', async () => {
    const made = await threads.makeChunk(rowsJob(3, 17));
    expect(made.digest).toBe(hash('sha256', made.bytes));
    const { kind, index, values } = await threads.openChunk(openJob(made));
    expect(kind).toBe('rows');
    const decoded = decodeRowsPayload(index, values);
    const all = rows.slice(3, 17).map((row, i) => {
      const out = Buffer.alloc(decoded.boltRowSize(i));
      decoded.writeBoltRow(i, out, 0);
      return out.equals(Buffer.concat(row));
    });
    expect(all).toEqual(new Array(14).fill(true));
  });

  it('create block chunks that decode to the same blocks', async () => {
    const file = Buffer.from(Array.from({ length: 200_000 }, (_, i) => (i * 7) % 251));
    const job: ChunkJob = {
      kind: 'blocks',
      spool: scratch.openUnlinkedFile(file),
      numbers: Float64Array.of(0, 2, 3),
      lengths: Uint32Array.of(65_536, 65_536, 200_000 - 3 * 65_536),
      crcs: Uint32Array.from([0, 2, 3], (n) => crc32c(file.subarray(n * 65_536, (n + 1) * 65_536))),
      target,
      level: 6,
    };
    const { kind, index, values } = await threads.openChunk(openJob(await threads.makeChunk(job)));
    expect(kind).toBe('blocks');
    for (const { number, bytes } of decodeBlocksPayload(index, values))
      expect(
        file
          .subarray(number * 65_536)
          .subarray(0, 65_536)
          .equals(bytes),
      ).toBe(true);
  });

  it('hash streams alongside other jobs, and return the buffers', async () => {
    const one = threads.startDigest();
    const other = threads.startDigest();
    const parts = Array.from({ length: 30 }, (_, i) => new Uint8Array(10_000 + i).fill(i));
    const work = Array.from({ length: 5 }, () => threads.makeChunk(rowsJob()));
    const back = await Promise.all(
      parts.flatMap((part) => [one.update(new Uint8Array(part)), other.update(Uint8Array.of(1))]),
    );
    expect(back.filter((_, i) => i % 2 === 0)).toEqual(parts);
    const all = Buffer.concat(parts);
    const { trailer, sha256 } = await one.finish();
    expect(Buffer.from(trailer).toString('hex')).toBe(hash('sha256', all));
    expect(sha256).toBe(hash('sha256', Buffer.concat([all, trailer])));
    expect(Buffer.from((await other.finish()).trailer).toString('hex')).toBe(
      hash('sha256', Buffer.alloc(30, 1)),
    );
    await Promise.all(work);
  });

  it('refuse to create a chunk from spool data that differs from the stream', async () => {
    const job = rowsJob();
    job.crcs[7]! ^= 1;
    await expect(threads.makeChunk(job)).rejects.toMatchObject({ code: 'backup.spool-failed' });
  });

  it('are started on demand, up to the limit', async () => {
    expect(started().length).toBe(0);
    await threads.makeChunk(rowsJob());
    expect(started().length).toBe(1);
    await threads.makeChunk(rowsJob());
    expect(started().length).toBe(1);
    const results = await Promise.all(
      Array.from({ length: 15 }, (_, i) => threads.makeChunk(rowsJob(i, i + 5))),
    );
    expect(started().length).toBe(2);
    const lengths = await Promise.all(
      results.map(async (made) => (await threads.openChunk(openJob(made))).index[0]),
    );
    expect(lengths).toEqual(new Array(15).fill(5));
  });

  it('fail only the faulty job and complete the others', async () => {
    const made = await threads.makeChunk(rowsJob());
    const corruptBytes = Uint8Array.from(made.bytes);
    corruptBytes[corruptBytes.length - 1]! ^= 1;
    const jobs = [
      threads.openChunk(openJob(made)),
      threads.openChunk(openJob(made, { bytes: corruptBytes })),
      threads.openChunk(openJob(made)),
      threads.makeChunk({ ...rowsJob(), spool: 9999 }),
      threads.openChunk(openJob(made, { cluster: ring.getClusterId('test') })),
      threads.openChunk(openJob(made, { privateKeys: [] })),
      threads.openChunk(openJob(made)),
    ];
    const results = await Promise.allSettled(jobs);
    expect(results.map((result) => result.status)).toEqual([
      'fulfilled',
      'rejected',
      'fulfilled',
      'rejected',
      'rejected',
      'rejected',
      'fulfilled',
    ]);
    const reasons = results.flatMap((result) =>
      result.status === 'rejected' ? [result.reason as Error] : [],
    );
    expect(reasons.map((reason) => (reason as { code?: unknown }).code)).toEqual([
      'object.rotten',
      'EBADF',
      'seal.does-not-open',
      'key.epoch',
    ]);
    const [first] = reasons;
    expect(first).toBeInstanceOf(KlosetStoreError);
    expect(first).toMatchObject({
      advice: expect.stringContaining('etcd-kloset repair') as string,
      retryable: false,
      context: { object: 'clusters/x/chunks/y' },
    });
    expect(first!.stack).toContain('decryptAndDecompressChunk');
    await threads.makeChunk(rowsJob());
  });

  it('transfer a chunk that has its own buffer, and copy one that shares a buffer', async () => {
    const made = await threads.makeChunk(rowsJob());
    const shared = Buffer.concat([made.bytes, made.bytes]).subarray(0, made.bytes.length);
    const before = Buffer.from(shared);
    await threads.openChunk(openJob(made, { bytes: shared }));
    expect(shared.equals(before)).toBe(true);
    const own = Uint8Array.from(made.bytes);
    await threads.openChunk(openJob(made, { bytes: own }));
    expect(own).toHaveLength(0);
    // A transferred buffer cannot be submitted again, and the attempt does not affect other jobs.
    await expect(threads.openChunk(openJob(made, { bytes: own }))).rejects.toThrow();
    await threads.openChunk(openJob(made));
  });

  it('report a read beyond the end of the spool file', async () => {
    await expect(
      threads.makeChunk({ ...rowsJob(), locations: new Float64Array(20).fill(1e6) }),
    ).rejects.toThrow('shorter than what was written');
  });

  it('fail all pending and later jobs when one thread dies', async () => {
    await threads.makeChunk(rowsJob());
    const [first] = started();
    const jobs = Promise.allSettled(Array.from({ length: 500 }, () => threads.makeChunk(rowsJob())));
    await first!.terminate();
    // On a busy machine, some jobs finish before the thread terminates.
    const undone = (await jobs).filter(({ status }) => status === 'rejected');
    expect(undone.length).toBeGreaterThan(0);
    for (const result of undone)
      expect(result).toMatchObject({ reason: { message: expect.stringContaining('ended early') as string } });
    const count = started().length;
    await expect(threads.makeChunk(rowsJob())).rejects.toThrow('ended early');
    expect(started().length).toBe(count);
  });

  it('reject running and queued jobs when closed, and start no new thread', async () => {
    const jobs = Promise.allSettled(Array.from({ length: 20 }, () => threads.makeChunk(rowsJob())));
    await threads.close();
    for (const result of await jobs)
      expect(result).toMatchObject({ status: 'rejected', reason: { message: 'the threads were closed' } });
    const count = started().length;
    await expect(threads.makeChunk(rowsJob())).rejects.toThrow('closed');
    expect(started().length).toBe(count);
    expect(started().map(({ threadId }) => threadId)).toEqual(new Array(count).fill(-1));
    await threads.close();
  });

  it('are never started if the pool is closed before its first job', async () => {
    await threads.close();
    await expect(threads.makeChunk(rowsJob())).rejects.toThrow('closed');
    expect(started().length).toBe(0);
  });

  it('are reused by the next pool without leftover state', async () => {
    const unfinished = threads.startDigest();
    await unfinished.update(Uint8Array.of(1));
    await threads.makeChunk(rowsJob());
    const before = started().map(({ threadId }) => threadId);
    await threads.close();
    await expect(threads.makeChunk(rowsJob())).rejects.toThrow('closed');
    threads = new WorkerThreads(2);
    const digest = threads.startDigest();
    await digest.update(Uint8Array.of(2));
    await threads.makeChunk(rowsJob());
    expect(started().map(({ threadId }) => threadId)).toEqual(before);
    const { trailer } = await digest.finish();
    expect(Buffer.from(trailer).toString('hex')).toBe(hash('sha256', Uint8Array.of(2)));
  });

  it('are terminated instead of reused if they retain much memory', async () => {
    const large = Buffer.concat(encodeRow({ main: 2, key: 'key', value: Buffer.alloc(40 * 1024 * 1024) }));
    await threads.makeChunk({
      ...rowsJob(0, 1),
      spool: scratch.openUnlinkedFile(large),
      locations: Float64Array.of(0),
      lengths: Uint32Array.of(large.length),
      crcs: Uint32Array.of(crc32c(large)),
    });
    expect(started()).toHaveLength(1);
    await threads.close();
    expect(started().map(({ threadId }) => threadId)).toEqual([-1]);
  });
});
