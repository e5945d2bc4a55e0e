import { listClusterObjects, readTable } from '@etcd-kloset/kloset';
import {
  CRC,
  FLAG_TOMBSTONE,
  FLAGS,
  HASH,
  LENGTH,
  LOCATION,
  MAIN,
  ROW_F64,
  ROW_U32,
  type RowBatch,
  RowLog,
  SUB,
} from '@etcd-kloset/mvcc';
import { makeTestStore, type TestStore } from '@etcd-kloset/snapshot-io/testing';
import { type ChunkJob } from '@etcd-kloset/snapshot-io';
import { type ChunkSink, type StoredChunk } from './chunk-sink.ts';
import { sampleStoredChunk } from '../spec-support/sample-draft.ts';
import {
  CHUNK_BYTES,
  CHUNK_ROWS,
  ChunkCutter,
  ChunkWriter,
  type CutChunk,
  type WrittenChunks,
} from './store-rows.ts';
import { FULL_TABLE_ROWS } from './store-tables.ts';

/** How many chunks of minimal rows fill a table. */
const FULL = FULL_TABLE_ROWS / CHUNK_ROWS;

let test: TestStore;
beforeEach(async () => (test = await makeTestStore()));
afterEach(() => test.remove());

/** A sink that only assigns sequence numbers. The test decides whether and when each chunk is stored. */
class ManualSink implements ChunkSink {
  readonly news: PromiseWithResolvers<StoredChunk>[] = [];
  readonly jobs: ChunkJob[] = [];
  drained = false;
  refuse: Error | undefined;

  put(job: ChunkJob): ReturnType<ChunkSink['put']> {
    if (this.refuse !== undefined) return Promise.reject(this.refuse);
    this.jobs.push(job);
    const news = Promise.withResolvers<StoredChunk>();
    const sequence = this.news.push(news) - 1;
    return Promise.resolve({ sequence, stored: news.promise });
  }

  drain(): Promise<void> {
    this.drained = true;
    return Promise.resolve();
  }

  store(sequence: number): StoredChunk {
    const chunk = sampleStoredChunk(`chunk ${sequence}`, 1000 + sequence);
    this.news[sequence]!.resolve(chunk);
    return chunk;
  }
}

function rowsFrom(first: number, count: number): RowBatch {
  const log = new RowLog({ openSpillFile: () => NaN });
  for (let n = 0; n < count; n++) {
    const { batch, index } = log.appendEmptyRow();
    batch.f64[index * ROW_F64 + MAIN] = first + n;
    batch.u32[index * ROW_U32 + SUB] = 0;
    batch.u32[index * ROW_U32 + LENGTH] = 30;
    batch.u32[index * ROW_U32 + FLAGS] = 0;
  }
  return log.read(0, count);
}

const sampleJob = ({ rows }: CutChunk): ChunkJob => ({
  kind: 'rows',
  spool: 0,
  locations: new Float64Array(rows.count),
  lengths: rows.length.slice(0, rows.count),
  crcs: rows.crc.slice(0, rows.count),
  tombstones: rows.tombstone.slice(0, rows.count),
  target: test.target,
  level: 3,
});

interface Writing {
  readonly writer: ChunkWriter;
  readonly sink: ManualSink;
  /** Writes whole chunks, counting the accepted ones in `taken`. */
  readonly give: (chunks: number) => Promise<void>;
  taken: number;
  readonly reported: { rows: number; bytes: number }[];
}

function writing(signal?: AbortSignal): Writing {
  const sink = new ManualSink();
  const reported: { rows: number; bytes: number }[] = [];
  const writer = new ChunkWriter({
    cluster: test.cluster,
    sink,
    buildChunkJob: sampleJob,
    signal,
    onChunk: (progress) => reported.push(progress),
  });
  let first = 1;
  const at: Writing = {
    writer,
    sink,
    reported,
    taken: 0,
    async give(chunks) {
      for (let i = 0; i < chunks; i++) {
        const batch = rowsFrom(first, CHUNK_ROWS);
        first += CHUNK_ROWS;
        for (let row = 0; row < batch.count; row++) await writer.add(batch, row);
        at.taken++;
      }
    },
  };
  return at;
}

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await turn();
}
const sequences = ({ sections }: WrittenChunks): number[] => sections.map(({ sequence }) => sequence);

describe('ChunkWriter', () => {
  it('lists all chunks in the draft by sequence number if none is stored yet', async () => {
    const { writer, sink, give } = writing();
    await give(3);
    const last = rowsFrom(100_000, 10);
    for (let row = 0; row < 10; row++) await writer.add(last, row);
    const written = await writer.finish();
    expect(sink.drained).toBe(true);
    expect(sequences(written)).toEqual([0, 1, 2, 3]);
    expect(written.sections.map((section) => [section.stored, section.rows, section.firstMain])).toEqual([
      [undefined, CHUNK_ROWS, 1],
      [undefined, CHUNK_ROWS, 1 + CHUNK_ROWS],
      [undefined, CHUNK_ROWS, 1 + 2 * CHUNK_ROWS],
      [undefined, 10, 100_000],
    ]);
    expect(written).toMatchObject({ tabled: [], tables: new Map() });
    // Results that arrive after `finish` are ignored and write nothing.
    sink.store(0);
    sink.news[1]!.reject(new Error('never'));
    await turn();
    expect((await listClusterObjects(test.cluster)).tables.size).toBe(0);
    expect(written.sections.every((section) => section.stored === undefined)).toBe(true);
  });

  it('writes a full table in revision order as soon as its first chunk is stored', async () => {
    const { writer, sink, give, reported } = writing();
    await give(FULL);
    for (let sequence = FULL - 1; sequence > 0; sequence--) sink.store(sequence);
    await turn();
    expect((await listClusterObjects(test.cluster)).tables.size).toBe(0);
    sink.store(0);
    await give(2);
    sink.store(FULL + 1);
    await until(() => reported.length === FULL + 1);
    const written = await writer.finish();
    expect(written.tables.size).toBe(1);
    const [[digest, size]] = [...written.tables] as [[string, number]];
    expect((await listClusterObjects(test.cluster)).tables).toEqual(new Map([[digest, size]]));
    const names = Array.from({ length: FULL }, (_, i) => sampleStoredChunk(`chunk ${i}`).digest);
    expect((await readTable(test.cluster, digest)).map((section) => section.digest)).toEqual(names);
    expect(written.tabled.map((chunk) => [chunk.digest, chunk.section])).toEqual(
      names.map((name, i) => [name, i]),
    );
    expect(written.sections.map((section) => [section.sequence, section.stored?.size])).toEqual([
      [FULL, undefined],
      [FULL + 1, 1000 + FULL + 1],
    ]);
    expect(reported.reduce((sum, { rows }) => sum + rows, 0)).toBe((FULL + 1) * CHUNK_ROWS);
  });

  it('waits for the first chunk to be stored when the draft would grow too large', async () => {
    const at = writing();
    const giving = at.give(FULL + 2);
    await until(() => at.sink.jobs.length === FULL + 1);
    for (let i = 0; i < 5; i++) await turn();
    expect(at.sink.jobs).toHaveLength(FULL + 1);
    // Storing only the second chunk frees nothing, because tables take chunks in order.
    at.sink.store(1);
    for (let i = 0; i < 5; i++) await turn();
    expect(at.sink.jobs).toHaveLength(FULL + 1);
    at.sink.store(0);
    await giving;
    expect(at.taken).toBe(FULL + 2);
    expect(sequences(await at.writer.finish())).toHaveLength(FULL + 2);
  });
});

describe('a chunk that fails', () => {
  it('fails the backup at the next chunk', async () => {
    const { sink, give } = writing();
    await give(1);
    sink.news[0]!.reject(new Error('the store is full'));
    await turn();
    await expect(give(1)).rejects.toThrow('the store is full');
    expect(sink.jobs).toHaveLength(1);
  });

  it('fails the backup while the writer waits, and at the end', async () => {
    const waiting = writing();
    const giving = waiting.give(FULL + 2);
    await until(() => waiting.sink.jobs.length === FULL + 1);
    waiting.sink.news[7]!.reject(new Error('the seventh'));
    await expect(giving).rejects.toThrow('the seventh');

    const ending = writing();
    await ending.give(1);
    ending.sink.news[0]!.reject(new Error('the last'));
    await expect(ending.writer.finish()).rejects.toThrow('the last');
  });

  it('fails the backup when the sink rejects it', async () => {
    const { sink, give } = writing();
    sink.refuse = new Error('staging is gone');
    await expect(give(1)).rejects.toThrow('staging is gone');
  });
});

describe('an aborted backup', () => {
  const reason = new Error('told to stop');

  it('stops while the writer waits for chunks to be stored', async () => {
    const controller = new AbortController();
    const at = writing(controller.signal);
    const giving = at.give(FULL + 2);
    await until(() => at.sink.jobs.length === FULL + 1);
    controller.abort(reason);
    await expect(giving).rejects.toBe(reason);
    // A later chunk failure causes no unhandled rejection.
    at.sink.news[0]!.reject(new Error('late'));
    await turn();
  });

  it.each(['put', 'drain'] as const)('stops when the sink does not answer (%s)', async (method) => {
    const controller = new AbortController();
    const at = writing(controller.signal);
    const asked = Promise.withResolvers<undefined>();
    at.sink[method] = () => {
      asked.resolve(undefined);
      return new Promise<never>(() => undefined);
    };
    const going = at.give(1).then(() => at.writer.finish());
    going.catch(() => undefined);
    await asked.promise;
    controller.abort(reason);
    await expect(going).rejects.toBe(reason);
  });
});

/** Builds rows 0 to `count - 1` whose columns all derive from the row number. */
function sampleBatch(count: number, lengthOf: (n: number) => number): RowBatch {
  const log = new RowLog({ openSpillFile: () => NaN });
  for (let n = 0; n < count; n++) {
    const { batch, index } = log.appendEmptyRow();
    const u = index * ROW_U32;
    batch.f64[index * ROW_F64 + MAIN] = 2 ** 40 + n;
    batch.f64[index * ROW_F64 + LOCATION] = 1000 * n;
    batch.u32[u + SUB] = n % 3;
    batch.u32[u + LENGTH] = lengthOf(n);
    batch.u32[u + CRC] = ~n >>> 0;
    batch.u32[u + FLAGS] = (9 << 8) | (n % 4 === 0 ? FLAG_TOMBSTONE : 0);
    for (let word = 0; word < 4; word++) batch.u32[u + HASH + word] = n * 4 + word;
  }
  return log.read(0, count);
}

function cut(batch: RowBatch): CutChunk[] {
  const cutter = new ChunkCutter();
  const chunks: CutChunk[] = [];
  for (let i = 0; i < batch.count; i++) {
    const full = cutter.add(batch, i);
    if (full !== undefined) chunks.push(full);
  }
  const last = cutter.flush();
  expect(cutter.flush()).toBeUndefined();
  return last === undefined ? chunks : [...chunks, last];
}

/** Asserts that every column of the chunks matches the rows of `sampleBatch`. */
function expectRows(chunks: readonly CutChunk[], lengthOf: (n: number) => number): void {
  let n = 0;
  for (const { rows, locations, bytes } of chunks) {
    const hash = new Uint32Array(rows.hash.buffer, rows.hash.byteOffset);
    let sum = 0;
    let right = true;
    for (let i = 0; i < rows.count; i++, n++) {
      sum += lengthOf(n);
      right &&=
        rows.main[i] === 2 ** 40 + n &&
        rows.sub[i] === n % 3 &&
        rows.length[i] === lengthOf(n) &&
        rows.crc[i] === ~n >>> 0 &&
        rows.tombstone[i] === Number(n % 4 === 0) &&
        locations[i] === 1000 * n &&
        [0, 1, 2, 3].every((word) => hash[i * 4 + word] === n * 4 + word);
    }
    expect(right).toBe(true);
    expect(bytes).toBe(sum);
  }
}

describe('ChunkCutter', () => {
  it('ends a chunk with the row that reaches the size limit', () => {
    // The first chunk reaches the limit exactly.
    const lengthOf = (n: number): number => CHUNK_BYTES / 64 + (n < 64 ? 0 : n % 2);
    const chunks = cut(sampleBatch(200, lengthOf));
    expect(chunks.map(({ rows }) => rows.count)).toEqual([64, 64, 64, 8]);
    expectRows(chunks, lengthOf);
  });

  it('ends a chunk at the row limit, however short the rows are', () => {
    const lengthOf = (n: number): number => 20 + (n % 5);
    const chunks = cut(sampleBatch(2 * CHUNK_ROWS, lengthOf));
    expect(chunks.map(({ rows }) => rows.count)).toEqual([CHUNK_ROWS, CHUNK_ROWS]);
    expectRows(chunks, lengthOf);
  });

  it('gives each oversized row its own chunk', () => {
    const chunks = cut(sampleBatch(3, () => CHUNK_BYTES + 5));
    expect(chunks.map(({ rows, bytes }) => [rows.count, bytes])).toEqual(
      new Array(3).fill([1, CHUNK_BYTES + 5]),
    );
  });

  it('produces no chunk without rows', () => {
    expect(cut(sampleBatch(0, () => 0))).toEqual([]);
  });
});
