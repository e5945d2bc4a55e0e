import { type RowChunk } from '../format/snapshot-map.ts';
import { type ChunkUse } from '../rows/live-map.ts';
import { chooseChunksToRewrite, DEFAULT_REWRITE } from '../rows/choose-chunks-to-rewrite.ts';

export const MEBIBYTE = 1024 * 1024;
export const POLICY = { ...DEFAULT_REWRITE, chunkBytes: 8 * MEBIBYTE, chunkRows: 8192 };

/** A group of rows that are created and superseded together. */
export interface Cohort {
  readonly bytes: number;
  readonly rows: number;
  /** The first hour in which they are gone. */
  readonly dies: number;
}

interface HeldChunk {
  readonly cohorts: readonly (Cohort & { readonly born: number })[];
  readonly bytes: number;
  readonly rows: number;
  /** The hour of the backup that wrote it. */
  readonly written: number;
}

/** The totals and worst values of a simulation. */
interface SimulationResult {
  readonly newBytes: number;
  readonly rewrittenBytes: number;
  /** The rewritten bytes that came from young chunks. */
  readonly earlyBytes: number;
  readonly most: {
    /** The number of chunks beyond what half-full chunks would need. */
    readonly excessChunks: number;
    /** The number of chunks whose live rows are less than half a full chunk. */
    readonly small: number;
    readonly chunks: number;
    /** The bytes that a restore of the newest snapshot reads per byte that it needs. */
    readonly read: number;
    readonly deadShare: number;
    readonly rewrittenAtOnce: number;
  };
}

/**
 * Simulates hourly backups of a changing database, with `chooseChunksToRewrite` as the policy.
 *
 * @param youngHours the minimum storage duration of a chunk
 */
export function simulateHourlyBackups(
  hours: number,
  bornIn: (hour: number) => readonly Cohort[],
  youngHours = 0,
): SimulationResult {
  let held: HeldChunk[] = [];
  let born = 0;
  let newBytes = 0;
  let rewrittenBytes = 0;
  let earlyBytes = 0;
  const most = { excessChunks: 0, small: 0, chunks: 0, read: 0, deadShare: 0, rewrittenAtOnce: 0 };
  for (let hour = 0; hour < hours; hour++) {
    const fresh = bornIn(hour)
      .filter(({ dies }) => dies > hour)
      .map((cohort) => ({ ...cohort, born: born++ }));
    const uses = held.map((chunk) => {
      const cohorts = chunk.cohorts.filter(({ dies }) => dies > hour);
      return { chunk, cohorts, ...sumCohorts(cohorts) };
    });
    const freshBytes = sumCohorts(fresh).bytes;
    const isYoung = (at: string): boolean => hour - held[Number(at)]!.written < youngHours;
    const rewrite = chooseChunksToRewrite(uses.map(toChunkUse), freshBytes, POLICY, isYoung);
    const again = uses.filter((_, i) => rewrite[i]);
    const againBytes = again.reduce((sum, { bytes }) => sum + bytes, 0);
    newBytes += freshBytes;
    rewrittenBytes += againBytes;
    uses.forEach(({ bytes }, i) => {
      if (rewrite[i] && isYoung(String(i))) earlyBytes += bytes;
    });

    const kept = uses.filter(({ rows }, i) => rows > 0 && !rewrite[i]);
    const written = splitIntoChunks(
      [...fresh, ...again.flatMap(({ cohorts }) => cohorts)].sort((a, b) => a.born - b.born),
      hour,
    );
    held = [...kept.map(({ chunk, cohorts }) => ({ ...chunk, cohorts })), ...written];
    const live = held.map(({ cohorts }) => sumCohorts(cohorts).bytes);
    const liveBytes = live.reduce((sum, bytes) => sum + bytes, 0);
    const heldBytes = held.reduce((sum, { bytes }) => sum + bytes, 0);
    most.excessChunks = Math.max(most.excessChunks, held.length - liveBytes / (POLICY.chunkBytes / 2));
    most.small = Math.max(most.small, live.filter((bytes) => bytes < POLICY.chunkBytes / 2).length);
    most.deadShare = Math.max(most.deadShare, heldBytes === 0 ? 0 : 1 - liveBytes / heldBytes);
    most.chunks = Math.max(most.chunks, held.length);
    most.read = Math.max(most.read, liveBytes === 0 ? 0 : heldBytes / liveBytes);
    most.rewrittenAtOnce = Math.max(most.rewrittenAtOnce, againBytes);
  }
  return { newBytes, rewrittenBytes, earlyBytes, most };
}

function sumCohorts(cohorts: readonly Cohort[]): { bytes: number; rows: number } {
  let bytes = 0;
  let rows = 0;
  for (const cohort of cohorts) {
    bytes += cohort.bytes;
    rows += cohort.rows;
  }
  return { bytes, rows };
}

function toChunkUse(
  { chunk, bytes, rows }: { chunk: HeldChunk; bytes: number; rows: number },
  at: number,
): ChunkUse {
  const listed: RowChunk = {
    digest: String(at),
    objectSize: 0,
    table: '',
    section: 0,
    rows: chunk.rows,
    plainBytes: chunk.bytes,
    firstMain: chunk.cohorts[0]?.born ?? 0,
    firstSub: 0,
    live: undefined,
  };
  return { chunk: listed, bits: new Uint8Array(0), rows, bytes };
}

/** Splits rows into full chunks and a last partial one, as a backup does. */
function splitIntoChunks(cohorts: HeldChunk['cohorts'], written: number): HeldChunk[] {
  const chunks: HeldChunk[] = [];
  let start = 0;
  let sum = { bytes: 0, rows: 0 };
  cohorts.forEach((cohort, i) => {
    sum = { bytes: sum.bytes + cohort.bytes, rows: sum.rows + cohort.rows };
    const full = sum.bytes >= POLICY.chunkBytes || sum.rows >= POLICY.chunkRows;
    if (!full && i < cohorts.length - 1) return;
    chunks.push({ cohorts: cohorts.slice(start, i + 1), ...sum, written });
    start = i + 1;
    sum = { bytes: 0, rows: 0 };
  });
  return chunks;
}
