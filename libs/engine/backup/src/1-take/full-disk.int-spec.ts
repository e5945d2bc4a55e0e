import { readdirSync, statfsSync } from 'node:fs';
import { mountSmallDisk, needs, type SmallDisk } from '@etcd-kloset/testing';
import { buildBboltFile, buildEtcdFile, ID_KEY, type Row, encodeRow } from '@etcd-kloset/snapshot-io/testing';
import { WorkerThreads } from '@etcd-kloset/snapshot-io';
import { StreamIntake } from './stream-intake.ts';

const MIB = 1024 * 1024;

function thrownBy(work: () => unknown): Error {
  try {
    work();
  } catch (error) {
    return error as Error;
  }
  throw new Error('nothing was thrown');
}

needs('mount').describe('a spool folder that is full', () => {
  let disk: SmallDisk;
  let threads: WorkerThreads;
  const mount = (mebibytes: number): void => {
    disk = mountSmallDisk(mebibytes)!;
    threads = new WorkerThreads(2);
  };
  afterEach(async () => {
    await threads.close();
    disk.remove();
  });
  const open = (expected?: number): StreamIntake =>
    StreamIntake.open({ threads, idKey: ID_KEY, folder: disk.folder, expected });
  const free = (): number => {
    const { bavail, bsize } = statfsSync(disk.folder);
    return bavail * bsize;
  };
  const give = async (intake: StreamIntake, bytes: Uint8Array): Promise<void> => {
    for (let at = 0; at < bytes.length; at += 100_000) await intake.write(bytes.subarray(at, at + 100_000));
  };
  const full = { code: 'backup.spool-full', advice: expect.stringContaining('--spool-dir') as string };

  it('is reported before the stream starts if the size is known', () => {
    mount(8);
    expect(() => open(20 * MIB)).toThrow(expect.objectContaining(full) as Error);
    // The free space exceeds the database, but not the database plus its headroom for growth.
    const { message } = thrownBy(() => open(free() - MIB));
    const [has, needs] = [.../ ([\d,]+) bytes free and needs ([\d,]+):/.exec(message)!]
      .slice(1)
      .map((digits) => Number(digits.replaceAll(',', '')));
    expect(has).toBeLessThan(needs!);
    expect(readdirSync(disk.folder)).toEqual([]);
  });

  it('is reported in mid-stream, and nothing is left behind', async () => {
    mount(8);
    const before = free();
    const intake = open();
    await expect(give(intake, Buffer.alloc(30 * MIB, 1))).rejects.toMatchObject(full);
    await intake.abort();
    await threads.close();
    expect(readdirSync(disk.folder)).toEqual([]);
    expect(free()).toBe(before);
  });

  it('is reported at the end if only the last bytes do not fit', async () => {
    mount(4);
    const intake = open();
    let failure: unknown;
    try {
      await give(intake, Buffer.alloc(5 * MIB, 1));
      await intake.finish(false);
    } catch (error) {
      failure = error;
    }
    expect(failure).toMatchObject(full);
    await intake.abort();
  });

  it('is reported if the row metadata that spills from memory does not fit', async () => {
    // The metadata of rows beyond the first 262,144 goes to a file in the same folder.
    const value = encodeRow({ main: 2, key: 'k', value: '' })[1];
    const rows = Array.from({ length: 400_000 }, (_, i): Row => {
      const key = Buffer.alloc(17);
      key.writeUInt32BE(i + 2, 4);
      key[8] = 0x5f;
      return [key, value];
    });
    const file = buildBboltFile({ key: rows });
    mount(Math.ceil(file.length / MIB) + 2);
    const intake = open();
    let failure: unknown;
    try {
      await give(intake, file);
      await intake.finish(false);
    } catch (error) {
      failure = error;
    }
    expect(failure).toMatchObject(full);
    await intake.abort();
    await threads.close();
    expect(readdirSync(disk.folder)).toEqual([]);
  });

  it('causes no error when the stream just fits', async () => {
    const file = buildEtcdFile(
      Array.from({ length: 100 }, (_, i) => ({ main: 2 + i, key: 'k', value: 'v'.repeat(5000) })),
    );
    mount(2);
    const intake = open();
    await give(intake, file);
    const taken = await intake.finish(false);
    expect(taken.analysis.decoded).toBe(true);
    await taken.close();
  });
});
