import { hash } from 'node:crypto';
import { rename } from 'node:fs/promises';
import path from 'node:path';
import { requestCancel, type SealJob } from '@etcd-kloset/jobs/internal';
import { openChunk, decodeBlocksPayload } from '@etcd-kloset/kloset';
import { verifyChunkMac } from '@etcd-kloset/backup';
import { StorageError } from '@etcd-kloset/storage';
import { describeWith, requireRedis } from '@etcd-kloset/testing';
import { encryptChunkAndQueuePut, type EncryptionResult } from './encrypt-chunk.ts';
import { ChunkWorkerFixture } from './spec-support/chunk-worker-fixture.ts';

await describeWith(requireRedis(), 'a plain chunk', (program) => {
  let bench: ChunkWorkerFixture;
  beforeAll(async () => (bench = await ChunkWorkerFixture.start(program)));
  afterAll(() => bench.stop());

  const encrypt = (data: SealJob): Promise<EncryptionResult> =>
    encryptChunkAndQueuePut(bench.context, { data }, new AbortController().signal);
  const putJobFor = ({ chunk }: SealJob) => bench.puts.getJob(`${chunk.attempt}-${chunk.sequence}`);
  const countDependencies = async ({ chunk }: SealJob): Promise<number> => {
    const backup = await bench.backups.getJob(chunk.backup);
    return (await backup!.getDependenciesCount()).unprocessed ?? 0;
  };

  it('is encrypted in the staging area, and gets a put job that its backup waits for', async () => {
    const job = await bench.stagePlainChunk();
    const before = (await bench.staging.usage()).total;
    expect(await encrypt(job)).toEqual({ outcome: 'sealed' });
    const { data } = (await putJobFor(job))!;
    const bytes = (await bench.staging.getSealed(job.chunk, data.digest))!;
    expect(data).toMatchObject({ chunk: job.chunk, store: 'main', cluster: job.cluster, size: bytes.length });
    expect(hash('sha256', bytes)).toBe(data.digest);
    expect(await bench.staging.getPlain(job.chunk)).toBeUndefined();
    expect((await bench.staging.usage()).total).toBeLessThan(1.5 * before);
    expect(await countDependencies(job)).toBe(1);

    const { owner } = bench.parts;
    const place = { store: owner.store, cluster: job.cluster };
    const opened = openChunk(bytes, (epoch) => owner.dataPrivateKey(epoch), place, 'the chunk');
    const [block] = [...decodeBlocksPayload(opened.decryptIndex(), opened.decryptValues())];
    expect(Buffer.from(block!.bytes).equals(bench.content)).toBe(true);
  });

  it('gets a MAC that the committing worker can verify', async () => {
    const {
      chunk,
      cluster: id,
      epoch,
    } = await bench.stagePlainChunk().then(async (job) => {
      await encrypt(job);
      const { digest, size } = (await putJobFor(job))!.data;
      await bench.staging.stored(job.chunk, { digest, size });
      return job;
    });
    const reported = (await bench.staging.results(chunk.backup, chunk.attempt)).get(0)!;
    const { digest, size } = reported;
    expect(verifyChunkMac({ ring: bench.parts.owner, id, epoch }, chunk, reported)).toEqual({ digest, size });
  });

  it('is encrypted once, however often its job runs', async () => {
    const job = await bench.stagePlainChunk();
    await encrypt(job);
    const { digest } = (await putJobFor(job))!.data;
    // Simulate a worker that died before it added the put job.
    await (await putJobFor(job))!.remove();
    expect(await encrypt(job)).toEqual({ outcome: 'sealed' });
    expect(await encrypt(job)).toEqual({ outcome: 'sealed' });
    expect((await putJobFor(job))!.data.digest).toBe(digest);
    expect(await countDependencies(job)).toBe(1);
    await bench.staging.stored(job.chunk, { digest, size: 1 });
    expect(await encrypt(job)).toEqual({ outcome: 'stored' });
  });

  it('is skipped if its attempt was superseded', async () => {
    const job = await bench.stagePlainChunk();
    await bench.staging.endAttempt(job.chunk.backup, job.chunk.attempt);
    expect(await encrypt(job)).toEqual({ outcome: 'superseded' });
    expect(await putJobFor(job)).toBeUndefined();
  });

  it('ends its attempt if it is missing from the staging area', async () => {
    const job = await bench.stagePlainChunk();
    const { redis } = bench.parts;
    await redis.client.del(`${redis.prefix}:staging:data:${job.chunk.backup}/${job.chunk.attempt}/0`);
    expect(await encrypt(job)).toEqual({ outcome: 'lost' });
    expect(await bench.staging.isCurrent(job.chunk)).toBe(false);
  });

  it('fails with a retryable error if it was staged for another position', async () => {
    const job = await bench.stagePlainChunk();
    const moved = { ...job, cluster: bench.parts.owner.getClusterId('other') };
    await expect(encrypt(moved)).rejects.toMatchObject({ code: 'staging.does-not-open', retryable: true });
  });

  it('is not encrypted if its backup was cancelled', async () => {
    const job = await bench.stagePlainChunk();
    await requestCancel(bench.parts.redis, job.chunk.backup);
    await expect(encrypt(job)).rejects.toMatchObject({ code: 'backup.cancelled', retryable: false });
    expect(await putJobFor(job)).toBeUndefined();
  });

  it('is encrypted while its store is unavailable', async () => {
    const job = await bench.stagePlainChunk();
    const folder = path.join(bench.parts.folder, 'store');
    await rename(folder, `${folder}-away`);
    try {
      expect(await encrypt(job)).toEqual({ outcome: 'sealed' });
    } finally {
      await rename(`${folder}-away`, folder);
    }
  });

  it('is retried while the store key is unavailable, however long it has waited', async () => {
    const missing = new StorageError('storage.missing', 'The store is away.');
    const stores = { ...bench.context.stores, loadKeyRingForReading: () => Promise.reject(missing) };
    const job = { data: await bench.stagePlainChunk(), timestamp: 0 };
    await expect(
      encryptChunkAndQueuePut({ ...bench.context, stores }, job, new AbortController().signal),
    ).rejects.toMatchObject({ code: 'storage.missing', retryable: true });
  });

  it('is encrypted by new threads after one has died', async () => {
    const before = bench.threads.getOrRecreatePool();
    await before.close();
    expect(await encrypt(await bench.stagePlainChunk())).toEqual({ outcome: 'sealed' });
    expect(bench.threads.getOrRecreatePool()).not.toBe(before);
  });
});
