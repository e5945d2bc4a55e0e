import { mkdtemp, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { runAndMeasure } from '../../bench/measured-run.ts';
import { PROGRAM, runCommand } from './command.ts';
import { writeLargeFile, type LargeFile } from './large-file.ts';

export const MIB = 1024 * 1024;

/** Measures the peak resident memory, in bytes, of importing and restoring a file of the given shape. */
export async function peakMemory(
  shape: LargeFile,
): Promise<{ backup: number; restore: number; size: number }> {
  const folder = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-memory-'));
  try {
    const [file, store, identity, output] = ['db', 'store', 'identity', 'out'].map((name) =>
      path.join(folder, name),
    ) as [string, string, string, string];
    writeLargeFile(file, shape);
    expect((await runCommand(['init', store, '--generate-identity', identity])).code).toBe(0);
    const measurePeak = async (...words: readonly string[]): Promise<number> => {
      const where = ['--store', store, '--key-file', identity, '--quiet'];
      return (await runAndMeasure(process.execPath, [PROGRAM, ...words, ...where])).peakRss;
    };
    const backup = await measurePeak('import', file, '--cluster', 'c');
    const restore = await measurePeak('restore', 'latest', '--output', output);
    const { size } = await stat(file);
    expect((await stat(output)).size).toBeGreaterThan(size * 0.9);
    return { backup, restore, size };
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}
