import { hash, randomBytes } from 'node:crypto';
import { rename } from 'node:fs/promises';
import { openQueue, type PutJob, putsQueue, requestCancel } from '@etcd-kloset/jobs/internal';
import { describeWith, requireRedis } from '@etcd-kloset/testing';
import { type Job } from 'bullmq';
import { putChunk, type PutResult } from './put-chunk.ts';
import { PutFixture } from './spec-support/put-fixture.ts';

await describeWith(requireRedis(), 'an encrypted chunk', (program) => {
  let bench: PutFixture;
  beforeAll(async () => (bench = await PutFixture.start(program)));
  afterAll(() => bench.stop());

  const run = (job: Parameters<typeof putChunk>[1]): Promise<PutResult> =>
    putChunk(bench.context, job, new AbortController().signal);
  const put = (data: PutJob): Promise<PutResult> => run({ data, updateData: () => Promise.resolve() });

  it('is stored under its digest, recorded, and removed from the staging area', async () => {
    const job = await bench.stageEncryptedChunk();
    expect(await put(job)).toEqual({ outcome: 'stored' });
    expect(hash('sha256', await bench.storage.get(bench.chunkObjectName(job)))).toBe(job.digest);
    const { backup, attempt } = job.chunk;
    expect([...(await bench.staging.results(backup, attempt))]).toEqual([
      [0, { digest: job.digest, size: job.size, mac: 'a mac' }],
    ]);
    expect((await bench.staging.usage()).total).toBe(0);
  });

  it('is stored once, however often its job is run', async () => {
    const job = await bench.stageEncryptedChunk();
    await put(job);
    expect(await put(job)).toEqual({ outcome: 'stored' });
    // Simulate a worker that died after the write but before recording it.
    const again = await bench.stageEncryptedChunk();
    await bench.storage.put(
      bench.chunkObjectName(again),
      (await bench.staging.getSealed(again.chunk, again.digest))!,
    );
    expect(await put(again)).toEqual({ outcome: 'stored' });
    expect(await bench.telemetry.renderPrometheusMetrics()).toMatch(
      new RegExp(`kloset_stored_bytes_total ${2 * job.size}\\b`),
    );
  });

  it('is skipped if its attempt was superseded', async () => {
    const job = await bench.stageEncryptedChunk();
    await bench.staging.endAttempt(job.chunk.backup, job.chunk.attempt);
    expect(await put(job)).toEqual({ outcome: 'superseded' });
    expect(await bench.storage.stat(bench.chunkObjectName(job))).toBeUndefined();
  });

  it('ends its attempt if it is missing or corrupt in the staging area', async () => {
    const damaged = await bench.stageEncryptedChunk();
    const { backup, attempt } = damaged.chunk;
    const key = `${bench.redis.prefix}:staging:data:${backup}/${attempt}/0:${damaged.digest}`;
    await bench.redis.client.set(key, randomBytes(damaged.size));
    const missing = await bench.stageEncryptedChunk();
    await bench.redis.client.del(
      `${bench.redis.prefix}:staging:data:${missing.chunk.backup}/${missing.chunk.attempt}/0:${missing.digest}`,
    );
    for (const job of [damaged, missing]) {
      expect(await put(job)).toEqual({ outcome: 'lost' });
      expect(await bench.staging.isCurrent(job.chunk)).toBe(false);
      expect(await bench.storage.stat(bench.chunkObjectName(job))).toBeUndefined();
    }
  });

  it('is not stored if its backup was cancelled', async () => {
    const job = await bench.stageEncryptedChunk();
    await requestCancel(bench.redis, job.chunk.backup);
    await expect(put(job)).rejects.toMatchObject({ code: 'backup.cancelled', retryable: false });
    expect(await bench.storage.stat(bench.chunkObjectName(job))).toBeUndefined();
  });

  it('is retried for the full outage timeout while its store is unavailable, and then fails with the error of the store', async () => {
    const { storeOutageMs } = bench.context;
    const queue = openQueue(bench.redis, putsQueue({ kind: 'local', store: 'main' }));
    const { id } = await queue.add('put', await bench.stageEncryptedChunk(), {
      timestamp: Date.now() - 2 * storeOutageMs,
    });
    const take = async (): Promise<Job<PutJob>> => (await queue.getJob(id!))!;
    const movedFolder = `${bench.storeFolder}-away`;
    await rename(bench.storeFolder, movedFolder);
    try {
      await expect(run(await take())).rejects.toMatchObject({ code: 'storage.missing', retryable: true });
      const job = await take();
      const outageSince = new Date(Date.parse(job.data.outageSince!) - storeOutageMs).toISOString();
      await job.updateData({ ...job.data, outageSince });
      await expect(run(await take())).rejects.toMatchObject({ code: 'storage.missing', retryable: false });
    } finally {
      await rename(movedFolder, bench.storeFolder);
    }
    expect(await run(await take())).toEqual({ outcome: 'stored' });
    await queue.close();
  });

  it('fails with advice if an object of another size has its name', async () => {
    const job = await bench.stageEncryptedChunk();
    await bench.storage.put(bench.chunkObjectName(job), randomBytes(job.size - 1));
    await expect(put(job)).rejects.toMatchObject({
      code: 'object.malformed',
      retryable: false,
      advice: expect.stringContaining('check') as string,
    });
  });
});
