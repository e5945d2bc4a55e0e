import { randomBytes } from 'node:crypto';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import { streamThroughSpool, type SpoolOptions } from './stream-through-spool.ts';

const PARTS = Array.from({ length: 10 }, () => randomBytes(100_000));
const WHOLE = Buffer.concat(PARTS);

describe('spooling a snapshot for a slow receiver', () => {
  let folder: string;
  let made: number;
  let releaseRequest: AbortController;
  let reserved: number;
  let isSpooled: PromiseWithResolvers<undefined>;
  beforeEach(() => {
    folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-parts-'));
    made = reserved = 0;
    releaseRequest = new AbortController();
    isSpooled = Promise.withResolvers();
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  async function* source(failAt = Infinity): AsyncGenerator<Uint8Array> {
    for (const part of PARTS) {
      await turn();
      if (made === failAt) throw new Error('not equal');
      made++;
      yield part;
    }
  }
  const open = (more: Partial<SpoolOptions> = {}, parts = source()): AsyncGenerator<Uint8Array> =>
    streamThroughSpool(
      { size: WHOLE.length, parts },
      {
        folder: path.join(folder, 'spool'),
        releaseRequest: releaseRequest.signal,
        reserveDiskSpace: (bytes) => {
          reserved += bytes;
          return () => (reserved -= bytes);
        },
        onSpooled: () => isSpooled.resolve(undefined),
        ...more,
      },
    );
  const rest = async (parts: AsyncGenerator<Uint8Array>, before: Uint8Array[] = []): Promise<Buffer> => {
    for await (const part of parts) before.push(part);
    return Buffer.concat(before);
  };

  it('produces parts on demand while no other request waits', async () => {
    const parts = open();
    await parts.next();
    await turn();
    expect(made).toBe(1);
    await parts.return(undefined);
    expect(reserved).toBe(0);
  });

  it('spools all remaining parts as soon as another request waits, and delivers them unchanged', async () => {
    const parts = open();
    const first = (await parts.next()).value as Uint8Array;
    releaseRequest.abort();
    await isSpooled.promise;
    expect(made).toBe(PARTS.length);
    expect(reserved).toBe(WHOLE.length - first.length);
    // The spool file is unlinked, so no other process can open it.
    expect(readdirSync(path.join(folder, 'spool'))).toEqual([]);
    expect((await rest(parts, [first])).equals(WHOLE)).toBe(true);
    expect(reserved).toBe(0);
  });

  it('spools all remaining parts if another request was already waiting', async () => {
    releaseRequest.abort();
    const parts = open();
    const first = (await parts.next()).value as Uint8Array;
    await isSpooled.promise;
    expect((await rest(parts, [first])).equals(WHOLE)).toBe(true);
  });

  it('delivers the right bytes if another request waits from the start or arrives during a part', async () => {
    const late = open();
    const first = late.next();
    releaseRequest.abort();
    expect((await rest(late, [(await first).value as Uint8Array])).equals(WHOLE)).toBe(true);
    made = 0;
    expect((await rest(open())).equals(WHOLE)).toBe(true);
  });

  it('keeps streaming directly until disk space becomes available', async () => {
    let hasSpace = false;
    const parts = open({ reserveDiskSpace: () => (hasSpace ? () => undefined : undefined) });
    const before = [(await parts.next()).value as Uint8Array];
    releaseRequest.abort();
    before.push((await parts.next()).value as Uint8Array);
    await turn();
    expect(made).toBe(2);
    hasSpace = true;
    before.push((await parts.next()).value as Uint8Array);
    await isSpooled.promise;
    expect((await rest(parts, before)).equals(WHOLE)).toBe(true);
  });

  it('keeps streaming directly if the folder is not writable', async () => {
    const file = path.join(folder, 'file');
    writeFileSync(file, '');
    const parts = open({ folder: file });
    const first = (await parts.next()).value as Uint8Array;
    releaseRequest.abort();
    expect((await rest(parts, [first])).equals(WHOLE)).toBe(true);
  });

  it('passes on an error of the source and releases the reserved space', async () => {
    const parts = open({}, source(5));
    await parts.next();
    releaseRequest.abort();
    await expect(rest(parts)).rejects.toThrow('not equal');
    expect(reserved).toBe(0);
  });
});
