import { hash } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  chunkName,
  clusterByName,
  createMasterBundle,
  createOwnerRing,
  encryptChunk,
  joinPartsAndComputeDigest,
} from '@etcd-kloset/kloset';
import { openStorage, type Storage } from '@etcd-kloset/storage';
import { WorkerThreads } from '../threads/worker-threads.ts';
import { createChunkOpener, withHashingThread, mainThreadWork } from './chunk-opener.ts';
import { type OpenJob } from '../threads/thread-messages.ts';

describe('createChunkOpener', () => {
  let folder: string;
  let storage: Storage;
  let threads: WorkerThreads;
  const ring = createOwnerRing(createMasterBundle());
  beforeEach(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'kloset-opener-'));
    storage = await openStorage(folder);
    threads = new WorkerThreads(1);
  });
  afterEach(async () => {
    await threads.close();
    await storage.close();
    await rm(folder, { recursive: true });
  });
  const clusterFor = () => clusterByName({ storage, id: ring.store, created: '' }, ring, 'prod');

  it('rejects a chunk that would not fit in memory, but reports a corrupt one as corrupt', async () => {
    const { id } = clusterFor();
    // Both section headers declare the largest possible size.
    const chunk = Buffer.alloc(2000, 0xff);
    const [intactDigest, damaged] = [hash('sha256', chunk, 'hex'), 'b'.repeat(64)];
    for (const digest of [intactDigest, damaged]) await storage.put(chunkName(id, digest), chunk);
    const open = createChunkOpener(
      { cluster: clusterFor(), snapshotMap: { tables: [], rowChunks: [], bucketChunks: [] } },
      threads,
    );
    await expect(open(intactDigest)).rejects.toMatchObject({
      code: 'object.too-large',
      message: expect.stringContaining(`decompresses to ${2 * (2 ** 32 - 1)} bytes`) as string,
    });
    await expect(open(damaged)).rejects.toMatchObject({ code: 'object.rotten' });
  });

  it('does not read an object that is larger than the record says', async () => {
    const cluster = clusterFor();
    const [row, bucket] = ['a'.repeat(64), 'b'.repeat(64)];
    for (const digest of [row, bucket]) await storage.put(chunkName(cluster.id, digest), Buffer.alloc(100));
    const chunk = { digest: row, objectSize: 99, table: '', section: 0, rows: 1, plainBytes: 1 };
    const map = {
      tables: [],
      rowChunks: [{ ...chunk, firstMain: 1, firstSub: 0, live: undefined }],
      bucketChunks: [{ digest: bucket, size: 99 }],
    };
    const open = createChunkOpener({ cluster, snapshotMap: map }, threads);
    for (const digest of [row, bucket]) {
      await expect(open(digest)).rejects.toMatchObject({
        code: 'object.rotten',
        message: expect.stringContaining('more than the 99 bytes') as string,
        context: { object: chunkName(cluster.id, digest) },
      });
    }
  });
});

const ring = createOwnerRing(createMasterBundle());

const key = { store: ring.store, cluster: ring.getClusterId('prod'), epoch: 1 };

function sampleJob(index: Uint8Array, values: Uint8Array): OpenJob {
  const { digest, parts } = joinPartsAndComputeDigest(
    encryptChunk(ring.dataPublicKey(1), key, 'rows', { index, values }),
  );
  const { store, cluster } = key;
  const privateKeys = [[1, ring.dataPrivateKey(1)]] as const;
  return { kind: 'open', bytes: Buffer.concat(parts), digest, name: 'a/chunk', store, cluster, privateKeys };
}

describe('opening chunks in the main thread', () => {
  it.each([0, 1, 100, 20_000, 9_000_000])(
    'opens a chunk with %d bytes of values into transferable buffers',
    async (size) => {
      const index = Buffer.from('index');
      const values = Buffer.alloc(size, 'some values, ');
      const opened = await mainThreadWork.openChunk(sampleJob(index, values));
      expect(opened.kind).toBe('rows');
      expect(index.equals(opened.index)).toBe(true);
      expect(values.equals(opened.values)).toBe(true);
      for (const { buffer } of [opened.index, opened.values]) (buffer as ArrayBuffer).transfer(0);
    },
  );

  it('rejects a corrupt chunk', async () => {
    const job = sampleJob(Buffer.from('index'), Buffer.alloc(100_000));
    job.bytes[job.bytes.length - 1]! ^= 1;
    await expect(mainThreadWork.openChunk(job)).rejects.toMatchObject({ code: 'object.rotten' });
  });

  it.each([1, 1_000_000_000])('hashes a stream of %d bytes, with and without its trailing checksum', (size) =>
    withHashingThread(async (work) => {
      const digest = work.startDigest(size);
      const part = (): Uint8Array<ArrayBuffer> => Uint8Array.from(Buffer.from('part'));
      const given = await digest.update(part());
      expect(Buffer.from(given).toString()).toBe('part');
      await digest.update(part());
      const { trailer, sha256 } = await digest.finish();
      expect(Buffer.from(trailer).toString('hex')).toBe(hash('sha256', 'partpart'));
      expect(sha256).toBe(hash('sha256', Buffer.concat([Buffer.from('partpart'), trailer])));
    }),
  );

  it('passes on an error that leaves a hash unfinished', async () => {
    const failure = new Error('the file has no room');
    const restoring = withHashingThread(async (work) => {
      await work.startDigest(1_000_000_000).update(new Uint8Array(10));
      throw failure;
    });
    await expect(restoring).rejects.toBe(failure);
  });
});
