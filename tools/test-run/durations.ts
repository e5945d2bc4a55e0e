import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';

const ROOT = path.resolve(import.meta.dirname, '../..');
/** The durations that decide the order and the shards. `tools/update-durations.ts` writes this file. */
export const COMMITTED_DURATIONS = path.join(import.meta.dirname, 'durations.json');
/** The latest duration of every test file that has run in this clone. */
export const MEASURED_DURATIONS = path.join(ROOT, '.cache/test-durations.json');
/** The assumed duration of a file that is new, or too short to be listed. */
const DEFAULT_SECONDS = 2;

/** Seconds by test file, whose path starts at the repository's root. */
type Durations = Readonly<Record<string, number>>;

interface TestFile {
  /** The absolute path. */
  readonly path: string;
}

/** The times of one file in Jest's `--json` report. */
export interface TimedFile {
  readonly name: string;
  readonly startTime: number;
  readonly endTime: number;
}

export function readDurations(file: string): Durations {
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Durations) : {};
}

export function writeDurations(file: string, durations: Durations): void {
  mkdirSync(path.dirname(file), { recursive: true });
  writeFileSync(file, `${JSON.stringify(durations, Object.keys(durations).sort(), 2)}\n`);
}

export function recordDurations(files: readonly TimedFile[]): void {
  const durations = { ...readDurations(MEASURED_DURATIONS) };
  for (const { name, startTime, endTime } of files)
    durations[path.relative(ROOT, name)] = (endTime - startTime) / 1000;
  writeDurations(MEASURED_DURATIONS, durations);
}

const committedDurations = readDurations(COMMITTED_DURATIONS);

function estimateSeconds(file: TestFile): number {
  return committedDurations[path.relative(ROOT, file.path)] ?? DEFAULT_SECONDS;
}

/** Long files start first, so that no CPU is idle at the end of a run. The result does not depend on the given order. */
export function sortLongestFirst<File extends TestFile>(files: readonly File[]): File[] {
  return files.toSorted((a, b) => estimateSeconds(b) - estimateSeconds(a) || (a.path < b.path ? -1 : 1));
}

/** Divides the files into shards of about the same duration. */
export function divideIntoShards<File extends TestFile>(files: readonly File[], count: number): File[][] {
  const shards = Array.from({ length: count }, () => ({ seconds: 0, files: [] as File[] }));
  for (const file of sortLongestFirst(files)) {
    const shortest = shards.reduce((a, b) => (b.seconds < a.seconds ? b : a));
    shortest.files.push(file);
    shortest.seconds += estimateSeconds(file);
  }
  return shards.map((shard) => shard.files);
}
