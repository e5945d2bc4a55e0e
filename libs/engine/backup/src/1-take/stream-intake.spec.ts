import { hash } from 'node:crypto';
import { fstatSync, readdirSync, readSync } from 'node:fs';
import path from 'node:path';
import { jest } from '@jest/globals';
import * as fc from 'fast-check';
import {
  buildEtcdFile,
  ID_KEY,
  listOpenFiles,
  listScannedRows,
  ScratchFolder,
  readAllBucketsAndRows,
  type Write,
} from '@etcd-kloset/snapshot-io/testing';
import { WorkerThreads } from '@etcd-kloset/snapshot-io';
import { SpoolFile } from './spool-file.ts';
import { StreamIntake, type Intake, type IntakeOptions } from './stream-intake.ts';

const MIB = 1024 * 1024;

let scratch: ScratchFolder;
let threads: WorkerThreads;
const intakes: StreamIntake[] = [];
beforeEach(() => {
  scratch = new ScratchFolder();
  threads = new WorkerThreads(2);
});
afterEach(async () => {
  jest.restoreAllMocks();
  await threads.close();
  // An intake left running by a failed test would count against the limit in the next test.
  for (const intake of intakes.splice(0)) await intake.abort();
  scratch.remove();
});

function open(options: Partial<IntakeOptions> = {}): StreamIntake {
  const intake = StreamIntake.open({ threads, idKey: ID_KEY, folder: scratch.folder, ...options });
  intakes.push(intake);
  return intake;
}

/** Writes a stream in pieces, cycling through the sizes and respecting backpressure. */
async function give(intake: StreamIntake, bytes: Uint8Array, sizes: readonly number[]): Promise<void> {
  for (let at = 0, turn = 0; at < bytes.length; turn++) {
    const size = sizes[turn % sizes.length]!;
    await intake.write(bytes.subarray(at, at + size));
    at += size;
  }
}

function spooled({ spool }: Intake): Buffer {
  const bytes = Buffer.alloc(fstatSync(spool).size);
  for (let done = 0; done < bytes.length;) done += readSync(spool, bytes, done, bytes.length - done, done);
  return bytes;
}

/** Larger than all slabs together. */
const NOISE = Buffer.from(
  Uint32Array.from({ length: 5 * MIB }, (_, i) => Math.imul(i, 2_654_435_761)).buffer,
);
const noise = (length: number): Buffer => NOISE.subarray(0, length);
const writes = (count: number): Write[] =>
  Array.from({ length: count }, (_, i) => ({ main: 2 + i, key: `key-${i}`, value: Buffer.alloc(3000, i) }));

describe('a received stream', () => {
  it('reuses the shared memory of finished and aborted streams, and never that of a running one', async () => {
    const started = jest.spyOn(threads, 'startStreamThread');
    const slabsOfLast = (): SharedArrayBuffer => started.mock.lastCall![0].slabs;
    const finished = open();
    const slabs = slabsOfLast();
    await give(finished, noise(MIB + 1), [MIB]);
    await (await finished.finish(false)).close();
    const aborted = open();
    expect(slabsOfLast()).toBe(slabs);
    await aborted.abort();
    const running = open();
    expect(slabsOfLast()).toBe(slabs);
    const beside = open();
    expect(slabsOfLast()).not.toBe(slabs);
    await Promise.all([running.abort(), beside.abort()]);
  });

  it('yields the rows, checksum and trailer of the database, and reports its revision early', async () => {
    const file = buildEtcdFile(writes(1500));
    const sha256 = hash('sha256', file);
    const order: string[] = [];
    const intake = open({
      expected: file.length,
      onRevision: (revision) => order.push(`revision ${revision}`),
    });
    await give(intake, Buffer.concat([file, Buffer.from(sha256, 'hex')]), [32 * 1024]);
    const taken = await intake.finish(true);
    order.push('taken');
    expect(order).toEqual(['revision 1501', 'taken']);
    expect(taken).toMatchObject({ sha256, trailer: sha256, size: file.length });
    expect(spooled(taken).subarray(0, file.length).equals(file)).toBe(true);
    expect(taken.analysis.decoded && listScannedRows(taken.analysis, file).length).toBe(1500);
    expect(readAllBucketsAndRows(file).find(({ name }) => name === 'key')!.rows).toHaveLength(1500);
    await taken.close();
  });

  it('is spooled byte for byte, whatever the sizes of its pieces', async () => {
    const stream = noise(18 * MIB + 12_345);
    const sha256 = hash('sha256', stream);
    for (const sizes of [[32 * 1024], [stream.length], [MIB - 1, 1, 2, MIB + 1, 700_000, 5 * MIB]]) {
      const intake = open();
      await give(intake, stream, sizes);
      const taken = await intake.finish(false);
      expect(taken).toMatchObject({
        sha256,
        size: stream.length,
        trailer: undefined,
        analysis: { decoded: false },
      });
      expect(spooled(taken).equals(stream)).toBe(true);
      await taken.close();
      await threads.close();
      threads = new WorkerThreads(1);
    }
  });

  it('is copied, so that the caller can reuse a buffer once the write has settled', async () => {
    const stream = noise(18 * MIB);
    const piece = Buffer.alloc(3 * MIB);
    const intake = open();
    for (let at = 0; at < stream.length; at += piece.length) {
      const length = stream.copy(piece, 0, at, at + piece.length);
      await intake.write(piece.subarray(0, length));
      piece.fill(0);
    }
    const taken = await intake.finish(false);
    expect(taken.sha256).toBe(hash('sha256', stream));
    expect(spooled(taken).equals(stream)).toBe(true);
    await taken.close();
  });

  it.each([0, 31, 33])('may have %d bytes', async (length) => {
    const stream = noise(64).subarray(0, length);
    const intake = open();
    await give(intake, stream, [7]);
    const taken = await intake.finish(true);
    const body = length < 32 ? stream : stream.subarray(0, -32);
    expect(taken).toMatchObject({
      size: body.length,
      sha256: hash('sha256', body),
      trailer: length < 32 ? undefined : stream.subarray(-32).toString('hex'),
      analysis: { decoded: false },
    });
    await taken.close();
  });

  it.each([1, 2])('of a large database is hashed correctly with %d threads', async (count) => {
    const own = new WorkerThreads(count);
    const intake = open({ threads: own, expected: 100 * MIB });
    const bytes = noise(3 * MIB + 5);
    const trailer = hash('sha256', bytes, 'buffer');
    await give(intake, Buffer.concat([bytes, trailer]), [MIB]);
    const taken = await intake.finish(true);
    expect([taken.sha256, taken.trailer, taken.size]).toEqual([
      trailer.toString('hex'),
      trailer.toString('hex'),
      bytes.length,
    ]);
    await own.close();
    await taken.close();
  });

  it('uses an unlinked file, which is gone after closing', async () => {
    const intake = open();
    await give(intake, noise(3 * MIB), [MIB]);
    expect(readdirSync(scratch.folder)).toEqual([]);
    expect(listOpenFiles(scratch.folder)).toHaveLength(1);
    const taken = await intake.finish(false);
    await taken.close();
    expect(listOpenFiles(scratch.folder)).toEqual([]);
  });
});

describe('an aborted stream', () => {
  it('leaves nothing behind, at whatever point it is aborted', async () => {
    await fc.assert(
      fc.property(fc.nat({ max: 20 * MIB }), fc.boolean(), async (length, waits) => {
        const own = new WorkerThreads(1);
        const intake = open({ threads: own });
        const giving = give(intake, noise(length), [700_000]);
        if (waits) await giving;
        else giving.catch(() => undefined);
        await intake.abort();
        await own.close();
        await giving.catch(() => undefined);
        expect(listOpenFiles(scratch.folder)).toEqual([]);
        expect(readdirSync(scratch.folder)).toEqual([]);
        await expect(Promise.resolve(intake.write(Buffer.alloc(1)))).rejects.toThrow('was aborted');
        await expect(intake.finish(true)).rejects.toThrow('was aborted');
      }),
      { numRuns: 4 },
    );
  });

  it('fails at the next wait or at the end if its threads were closed', async () => {
    const intake = open();
    await give(intake, noise(2 * MIB), [MIB]);
    await threads.close();
    await expect(give(intake, noise(20 * MIB), [MIB])).rejects.toThrow('closed');
    await expect(intake.finish(false)).rejects.toThrow('closed');
    await intake.abort();
    expect(listOpenFiles(scratch.folder)).toEqual([]);
  });

  it('fails while waiting for a slab or for the scan result if its threads are closed', async () => {
    const intake = open();
    // The thread has not started yet, so all slabs are handed out and none is returned.
    const giving = give(intake, noise(18 * MIB), [MIB]);
    await threads.close();
    await expect(giving).rejects.toThrow('closed');
    await intake.abort();

    threads = new WorkerThreads(1);
    const start = threads.startStreamThread.bind(threads);
    const ended = Promise.withResolvers<undefined>();
    // Withhold the end message, so that the thread never answers.
    threads.startStreamThread = (...args) => {
      const tell = start(...args);
      return (message) => {
        if (message.kind === 'end') ended.resolve(undefined);
        else tell(message);
      };
    };
    const other = open();
    await give(other, noise(1000), [1000]);
    const finishing = other.finish(false);
    await ended.promise;
    await threads.close();
    await expect(finishing).rejects.toThrow('closed');
    await other.abort();
    expect(listOpenFiles(scratch.folder)).toEqual([]);
  });

  it('closes its spool file even if it had already finished', async () => {
    const intake = open();
    await give(intake, noise(1000), [1000]);
    await intake.finish(true);
    await intake.abort();
    expect(listOpenFiles(scratch.folder)).toEqual([]);
  });
});

describe('a stream that cannot be spooled', () => {
  const opening = (options: Partial<IntakeOptions>) => () => open(options);

  it('is rejected at the start if the disk has too little space', () => {
    expect(opening({ expected: 2 ** 50 })).toThrow(
      expect.objectContaining({
        code: 'backup.spool-full',
        advice: expect.stringContaining('--spool-dir') as string,
        context: expect.objectContaining({ folder: scratch.folder, expected: 2 ** 50 }) as object,
      }) as Error,
    );
    expect(listOpenFiles(scratch.folder)).toEqual([]);
  });

  it('is rejected if it would exceed the limit of this process, counting the other streams', async () => {
    const full = (retryable: boolean): Error =>
      expect.objectContaining({
        code: 'backup.spool-full',
        retryable,
        advice: expect.stringContaining('limits.spoolBytes') as string,
      }) as Error;
    expect(opening({ expected: 30 * MIB, maxBytes: 40 * MIB })).toThrow(full(false));
    const other = open({ expected: 15 * MIB, maxBytes: 40 * MIB });
    const next = { expected: 15 * MIB, maxBytes: 40 * MIB };
    expect(opening(next)).toThrow(full(true));
    await give(other, noise(15 * MIB), [MIB]);
    expect(opening(next)).toThrow(full(true));
    await other.abort();
    const after = open(next);
    await after.abort();
  });

  it('counts the bytes that another stream has received but not yet written to a slow disk', async () => {
    const disk = Promise.withResolvers<undefined>();
    jest.spyOn(SpoolFile.prototype, 'write').mockReturnValue(disk.promise);
    const options = { expected: 15 * MIB, maxBytes: 40 * MIB };
    try {
      await give(open(options), noise(15 * MIB), [MIB]);
      expect(opening(options)).toThrow(expect.objectContaining({ code: 'backup.spool-full' }) as Error);
    } finally {
      disk.resolve(undefined);
    }
  });

  it('of unknown size fails once it exceeds the limit', async () => {
    const intake = open({ maxBytes: 20 * MIB });
    const taking = async (): Promise<void> => {
      for (let turn = 0; turn < 4; turn++) await give(intake, noise(16 * MIB), [MIB]);
    };
    await expect(taking()).rejects.toMatchObject({ code: 'backup.spool-full', retryable: false });
    expect(listOpenFiles(scratch.folder).length).toBeGreaterThan(0);
    await intake.abort();
  });

  it('is rejected at the start if the folder does not exist', () => {
    for (const folder of [
      path.join(scratch.folder, 'missing'),
      scratch.writeNamedFile('file', Buffer.alloc(0)),
    ])
      expect(opening({ folder })).toThrow(expect.objectContaining({ code: 'backup.spool-failed' }) as Error);
  });
});
