import { readdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createKeyHashStore } from './verify-chunks.ts';

describe('the key hashes of chunks', () => {
  let folder: string;
  beforeEach(async () => (folder = await mkdtemp(path.join(tmpdir(), 'kloset-keys-'))));
  afterEach(() => rm(folder, { recursive: true }));

  it.each([0, 16, 1024])('are read back as written with a memory limit of %d bytes', async (mostHeld) => {
    const hashes = createKeyHashStore(folder, mostHeld);
    const chunks = [3, 0, 5, 1].map((rows, i) => ({
      chunk: `chunk ${i}`,
      put: Uint32Array.from({ length: rows * 2 }, (_, at) => (i + 1) * 1000 + at),
    }));
    for (const { chunk, put } of chunks) hashes.put(chunk, put);
    for (const { chunk, put } of [...chunks].reverse()) expect(hashes.get(chunk)).toEqual(put);
    expect(hashes.get('another')).toBeUndefined();
    expect(await readdir(folder)).toEqual([]);
    hashes.close();
  });
});
