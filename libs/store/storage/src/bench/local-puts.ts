/**
 * Measures how fast a local folder stores objects, and how much of that time goes to fsync.
 *
 * Usage: npx node libs/store/storage/src/bench/local-puts.ts [FOLDER]
 *
 * It writes 0.6 MB objects (a typical compressed chunk), four at a time, with and without fsync. The figures
 * without fsync are only for comparison.
 */
import { randomBytes } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type Disk, type DiskFile, systemDisk } from '../local/disk.ts';
import { openLocal } from '../local/open-local.ts';
import { type Storage } from '../storage.ts';

const objectBytes = 600_000;
const objects = 300;
const concurrency = 4;
const rounds = 3;

interface Flushes {
  count: number;
  /** The total milliseconds that all concurrent puts waited for flushes. */
  waited: number;
}

async function timeFlush(flushStats: Flushes, flush: () => Promise<void>): Promise<void> {
  const startedAt = performance.now();
  await flush();
  flushStats.waited += performance.now() - startedAt;
  flushStats.count += 1;
}

/** The real disk, with its flushes either timed or skipped. */
function createBenchmarkDisk(flushStats: Flushes, isFlushing: boolean): Disk {
  const timeOrSkipFlush = (flush: () => Promise<void>): Promise<void> =>
    isFlushing ? timeFlush(flushStats, flush) : Promise.resolve();
  return {
    ...systemDisk,
    syncFolder: (folder) => timeOrSkipFlush(() => systemDisk.syncFolder(folder)),
    async create(file) {
      const handle = await systemDisk.create(file);
      const timedFileHandle = {
        writev: (parts: Uint8Array[]) => handle.writev(parts),
        chmod: (mode: number) => handle.chmod(mode),
        sync: () => timeOrSkipFlush(() => handle.sync()),
        stat: () => handle.stat(),
        close: () => handle.close(),
      };
      return timedFileHandle as unknown as DiskFile;
    },
  };
}

async function timeConcurrentWork(
  names: readonly string[],
  work: (name: string) => Promise<unknown>,
): Promise<number> {
  const startedAt = performance.now();
  let nextIndex = 0;
  const runWorkerLoop = async (): Promise<void> => {
    while (nextIndex < names.length) {
      const name = names[nextIndex]!;
      nextIndex += 1;
      await work(name);
    }
  };
  await Promise.all(Array.from({ length: concurrency }, runWorkerLoop));
  return performance.now() - startedAt;
}

async function measureListingMsPerObject(storage: Storage): Promise<number> {
  const startedAt = performance.now();
  let count = 0;
  for await (const _info of storage.list('')) count += 1;
  return (performance.now() - startedAt) / count;
}

const print = (text: string): void => void process.stdout.write(`${text}\n`);
const formatObjectsPerSecond = (ms: number): string => ((objects / ms) * 1000).toFixed(0).padStart(5);
const formatMegabytesPerSecond = (ms: number): string =>
  ((objects * objectBytes) / 1000 / ms).toFixed(0).padStart(5);

async function runBenchmark(folder: string, isFlushing: boolean): Promise<void> {
  const flushStats: Flushes = { count: 0, waited: 0 };
  const storage = await openLocal(folder, { create: true }, createBenchmarkDisk(flushStats, isFlushing));
  const parts = [randomBytes(objectBytes / 2), randomBytes(objectBytes / 2)];
  const names = Array.from({ length: objects }, (_, index) => `clusters/c/chunks/${index}`);

  const putMs = await timeConcurrentWork(names, (name) => storage.put(name, parts));
  const getMs = await timeConcurrentWork(names, (name) => storage.get(name));
  const flushTimeShareText = `${((flushStats.waited / concurrency / putMs) * 100).toFixed(0).padStart(3)} % of the time in flushes`;
  print(
    `${isFlushing ? 'durable ' : 'unflushed'}  put ${formatObjectsPerSecond(putMs)}/s ${formatMegabytesPerSecond(putMs)} MB/s, ${flushTimeShareText}, ` +
      `${(flushStats.count / objects).toFixed(2)} flushes a put; get ${formatMegabytesPerSecond(getMs)} MB/s; ` +
      `list ${((await measureListingMsPerObject(storage)) * 1000).toFixed(0)} µs an object`,
  );
  await storage.close();
}

const benchFolder = await mkdtemp(path.join(process.argv[2] ?? tmpdir(), 'kloset-bench-'));
try {
  print(
    `${objects} objects of ${objectBytes} bytes, ${concurrency} in flight, in ${path.dirname(benchFolder)}`,
  );
  for (let round = 0; round < rounds; round += 1) {
    for (const isFlushing of [true, false]) {
      await runBenchmark(path.join(benchFolder, `${round}-${isFlushing}`), isFlushing);
    }
  }
} finally {
  await rm(benchFolder, { recursive: true });
}
