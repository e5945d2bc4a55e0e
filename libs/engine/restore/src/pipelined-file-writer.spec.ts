import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { open, type FileHandle } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { jest } from '@jest/globals';
import { PipelinedFileWriter } from './pipelined-file-writer.ts';

describe('the pipelined file writer', () => {
  let folder: string;
  let handle: FileHandle;
  beforeEach(async () => {
    folder = mkdtempSync(path.join(tmpdir(), 'writes-spec-'));
    handle = await open(path.join(folder, 'file'), 'wx');
  });
  afterEach(async () => {
    jest.restoreAllMocks();
    await handle.close();
    rmSync(folder, { recursive: true });
  });

  it('writes all parts in order, even when the system writes only some bytes per call', async () => {
    const short = (parts: readonly Buffer[], position: number): unknown =>
      handle.write(Buffer.concat(parts).subarray(0, 170_000), { position });
    jest.spyOn(handle, 'writev').mockImplementation(short as never);
    const writes = new PipelinedFileWriter(handle);
    const parts = Array.from({ length: 40 }, (_, i) => Buffer.alloc(100_000 + i, i));
    for (const part of parts) await writes.add(part);
    await writes.finish();
    const all = Buffer.concat(parts);
    expect(writes.bytes).toBe(all.length);
    expect(readFileSync(path.join(folder, 'file')).equals(all)).toBe(true);
  });

  it('fails if a background flush failed, although the system reports that only once', async () => {
    jest.spyOn(handle, 'datasync').mockRejectedValueOnce(new Error('EIO'));
    const part = Buffer.alloc(16 * 1024 * 1024);
    const writing = async (): Promise<void> => {
      const writes = new PipelinedFileWriter(handle);
      for (let i = 0; i < 12; i++) await writes.add(part);
      await writes.finish();
    };
    await expect(writing()).rejects.toThrow('EIO');
  });
});
