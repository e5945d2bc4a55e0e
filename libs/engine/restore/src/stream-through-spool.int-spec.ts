import { randomBytes } from 'node:crypto';
import { mountSmallDisk, needs, type SmallDisk } from '@etcd-kloset/testing';
import { streamThroughSpool } from './stream-through-spool.ts';

needs('mount').describe('spooling a snapshot to a disk that is too small', () => {
  let disk: SmallDisk;
  beforeEach(() => (disk = mountSmallDisk(1)!));
  afterEach(() => disk.remove());

  it('delivers all parts unchanged, and does not report the stream as spooled', async () => {
    const all = Array.from({ length: 40 }, () => randomBytes(100_000));
    async function* source(): AsyncGenerator<Uint8Array> {
      for (const part of all) yield await Promise.resolve(part);
    }
    let spooled = 0;
    const parts = streamThroughSpool(
      { size: 4_000_000, parts: source() },
      {
        folder: disk.folder,
        releaseRequest: AbortSignal.abort(),
        reserveDiskSpace: () => () => undefined,
        onSpooled: () => spooled++,
      },
    );
    const taken: Uint8Array[] = [];
    for await (const part of parts) taken.push(part);
    expect(Buffer.concat(taken).equals(Buffer.concat(all))).toBe(true);
    expect(spooled).toBe(0);
  });
});
