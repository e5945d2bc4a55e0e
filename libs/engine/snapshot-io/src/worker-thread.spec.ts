import { hash, randomBytes } from 'node:crypto';
import { compress, createMasterBundle, createOwnerRing } from '@etcd-kloset/kloset';
import { crc32c } from '@etcd-kloset/mvcc';
import { encodeRow, type Row } from './testing/etcd-file.ts';
import { ScratchFolder } from './testing/scanned-file.ts';
import {
  decryptStaged,
  encryptStaged,
  buildStagingAad,
  deriveStagingKey,
} from './threads/staging-encryption.ts';
import { WorkerThreads } from './threads/worker-threads.ts';
import { type ChunkJob, type MadeChunk, type OpenedChunk } from './threads/thread-messages.ts';

const ring = createOwnerRing(createMasterBundle());
const cluster = ring.getClusterId('prod');
const target = { publicKey: ring.dataPublicKey(1), store: ring.store, cluster, epoch: 1 };
const key = deriveStagingKey(ring, cluster);
const aad = buildStagingAad({ backup: 'b', attempt: 'a', sequence: 0, kind: 'chunk' });

let scratch: ScratchFolder;
let reader: WorkerThreads;
let encryptionThreads: WorkerThreads;
beforeAll(() => {
  scratch = new ScratchFolder();
  reader = new WorkerThreads(1);
  encryptionThreads = new WorkerThreads(1);
});
afterAll(async () => {
  await Promise.all([reader.close(), encryptionThreads.close()]);
  scratch.remove();
});

function rowsJob(rows: readonly Row[]): ChunkJob {
  const lengths = rows.map(([rowKey, value]) => rowKey.length + value.length);
  return {
    kind: 'rows',
    spool: scratch.openUnlinkedFile(Buffer.concat(rows.flat())),
    locations: Float64Array.from(lengths, (_, i) => lengths.slice(0, i).reduce((sum, each) => sum + each, 0)),
    lengths: Uint32Array.from(lengths),
    crcs: Uint32Array.from(rows, (row) => crc32c(Buffer.concat(row))),
    tombstones: Uint8Array.from(rows, ([rowKey]) => Number(rowKey.length === 18)),
    target,
    level: 3,
  };
}

function blocksJob(file: Buffer): ChunkJob {
  const count = Math.ceil(file.length / 65_536);
  return {
    kind: 'blocks',
    spool: scratch.openUnlinkedFile(file),
    numbers: Float64Array.from({ length: count }, (_, i) => i),
    lengths: Uint32Array.from({ length: count }, (_, i) => Math.min(65_536, file.length - i * 65_536)),
    crcs: Uint32Array.from({ length: count }, (_, i) => crc32c(file.subarray(i * 65_536, (i + 1) * 65_536))),
    target,
    level: 3,
  };
}

const jobs: [string, () => ChunkJob][] = [
  [
    'rows',
    () =>
      rowsJob(
        Array.from({ length: 3000 }, (_, i) =>
          encodeRow({ main: 2 + i, key: `key-${i % 30}`, value: i % 5 === 4 ? undefined : `value ${i}` }),
        ),
      ),
  ],
  ['a single row', () => rowsJob([encodeRow({ main: 2, key: 'k', value: 'v' })])],
  ['incompressible rows', () => rowsJob([encodeRow({ main: 2, key: 'k', value: randomBytes(3_000_000) })])],
  ['blocks', () => blocksJob(Buffer.from(Array.from({ length: 200_000 }, (_, i) => (i * 7) % 251)))],
];

const opened = ({ digest, bytes }: MadeChunk): Promise<OpenedChunk> =>
  reader.openChunk({
    kind: 'open',
    bytes,
    digest,
    name: 'a chunk',
    store: ring.store,
    cluster,
    privateKeys: [[1, ring.dataPrivateKey(1)]],
  });
const encryptPacked = (bytes: Uint8Array, changes: { key?: Uint8Array; aad?: Uint8Array } = {}) =>
  encryptionThreads.encryptPackedChunk({
    bytes: Uint8Array.from(bytes),
    key,
    aad,
    target,
    level: 3,
    ...changes,
  });

/** Builds the packed form of a three-byte chunk. The arguments override individual fields. */
function packed({
  version = 2,
  kind = 1,
  indexBytes = 1,
  bytes = 3,
  frame = compress(Buffer.from('abc')),
} = {}): Buffer {
  const head = Buffer.from([version, kind, indexBytes, 0, 0, 0, bytes, 0, 0, 0]);
  return Buffer.concat([head, frame]);
}

describe('a chunk that one worker packs and another one encrypts', () => {
  it('may be packed as a single ordinary zstd frame, as other releases do', async () => {
    const { index, values } = await opened(await encryptPacked(encryptStaged(key, aad, [packed()])));
    expect([index, values].map((each) => Buffer.from(each).toString())).toEqual(['a', 'bc']);
  });

  it.each(jobs)('with %s has the same content and size as a chunk made in one step', async (_, job) => {
    const chunk = job();
    const packed = await reader.packChunkForStaging({ chunk, key, aad });
    const size = packed.length;
    const [two, one] = [await encryptPacked(packed), await reader.makeChunk(chunk)];
    expect(two.digest).toBe(hash('sha256', two.bytes));
    // A zstd frame header has several valid encodings.
    expect(Math.abs(two.bytes.length - one.bytes.length)).toBeLessThanOrEqual(4);
    // Each chunk is encrypted with its own key, so the digests differ.
    expect(two.digest).not.toBe(one.digest);
    const [a, b] = [await opened(two), await opened(one)];
    expect(a.kind).toBe(b.kind);
    expect(Buffer.from(a.index).equals(b.index)).toBe(true);
    expect(Buffer.from(a.values).equals(b.values)).toBe(true);
    // Packing adds little overhead to incompressible data.
    expect(size).toBeLessThan(1.001 * (a.index.length + a.values.length) + 100);
  });

  it('does not expose its rows while it is staged', async () => {
    const chunk = rowsJob([encodeRow({ main: 2, key: '/registry/secrets/a', value: 'hunter2'.repeat(50) })]);
    const packed = Buffer.from(await reader.packChunkForStaging({ chunk, key, aad }));
    for (const secret of ['/registry', 'hunter2']) expect(packed.includes(secret)).toBe(false);
    expect(Buffer.from(decryptStaged(key, aad, packed)).includes('hunter2')).toBe(true);
  });

  it('is rejected with a wrong key, in a wrong slot or when corrupt, and the thread keeps working', async () => {
    const packed = await reader.packChunkForStaging({ chunk: jobs[1]![1](), key, aad });
    const damaged = Uint8Array.from(packed);
    damaged[20]! ^= 1;
    const elsewhere = buildStagingAad({ backup: 'b', attempt: 'a', sequence: 1, kind: 'chunk' });
    const failures = [
      encryptPacked(packed, { key: deriveStagingKey(ring, ring.getClusterId('test')) }),
      encryptPacked(packed, { aad: elsewhere }),
      encryptPacked(damaged),
      encryptPacked(new Uint8Array(0)),
    ];
    for (const failure of await Promise.allSettled(failures))
      expect(failure).toMatchObject({ status: 'rejected', reason: { code: 'staging.does-not-open' } });
    expect((await encryptPacked(packed)).digest).toHaveLength(64);
    expect(encryptionThreads.failure).toBeUndefined();
  });

  it.each([
    ['nothing', Buffer.alloc(0)],
    ['another version', packed({ version: 1 })],
    ['another kind', packed({ kind: 3 })],
    ['no kind', packed({ kind: 0 })],
    ['an index longer than the whole chunk', packed({ indexBytes: 4 })],
    ['fewer bytes than it declares', packed({ bytes: 4 })],
    ['no frame', packed({ frame: Buffer.from('no frame') })],
  ])('is rejected when it contains %s', async (_, plain) => {
    await expect(encryptPacked(encryptStaged(key, aad, [plain]))).rejects.toMatchObject({
      code: 'staging.does-not-open',
      message: expect.stringContaining('not a chunk') as string,
    });
  });

  it('cannot be packed when the spool file is unreadable', async () => {
    const chunk = { ...jobs[0]![1](), spool: 9999 };
    await expect(reader.packChunkForStaging({ chunk, key, aad })).rejects.toMatchObject({ code: 'EBADF' });
  });

  it('cannot be packed by a closed thread pool, which reports its failure', async () => {
    const threads = new WorkerThreads(1);
    await threads.close();
    expect(threads.failure?.message).toBe('the threads were closed');
    await expect(threads.packChunkForStaging({ chunk: jobs[0]![1](), key, aad })).rejects.toBe(
      threads.failure,
    );
  });
});
