import { randomBytes, randomUUID } from 'node:crypto';
import { closeSync, openSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  type ChunkRef,
  connectRedis,
  type RedisHandle,
  type SealJob,
  Staging,
} from '@etcd-kloset/jobs/internal';
import { type Cluster, createMasterBundle, createOwnerRing } from '@etcd-kloset/kloset';
import { computeChunkMac, buildEncryptionTarget } from '@etcd-kloset/backup';
import { type ChunkJob, crc32c, WorkerThreads } from '@etcd-kloset/snapshot-io';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { createStagingChunkSink, type RemoteSinkOptions } from './chunk-sinks.ts';

const CHUNK = 65_536;
const content = randomBytes(CHUNK);
const ring = createOwnerRing(createMasterBundle());
const cluster = { ring, id: ring.getClusterId('prod') } as Pick<Cluster, 'ring' | 'id'> as Cluster;

await describeWith(requireRedis(), 'the remote sink', (program) => {
  let server: RedisServer;
  let redis: RedisHandle;
  let staging: Staging;
  let folder: string;
  let spool: number;
  const threads = new WorkerThreads(1);
  let stop: AbortController;
  const attempts: { backup: string; attempt: string }[] = [];

  beforeAll(async () => {
    server = await RedisServer.start(program);
    redis = connectRedis({ url: server.url });
    folder = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-sink-'));
    writeFileSync(path.join(folder, 'spool'), content);
    spool = openSync(path.join(folder, 'spool'), 'r');
  });
  afterAll(async () => {
    closeSync(spool);
    await threads.close();
    await redis.close();
    await server.stop();
    await rm(folder, { recursive: true });
  });
  beforeEach(() => {
    // Three chunks and a bit.
    const bytes = 3.5 * CHUNK;
    staging = new Staging(redis, {
      totalBytes: bytes,
      perStoreBytes: bytes,
      perBackupBytes: bytes,
      expiryMs: 600_000,
    });
    stop = new AbortController();
  });
  afterEach(async () => {
    stop.abort();
    for (const { backup, attempt } of attempts.splice(0)) await staging.endAttempt(backup, attempt);
    staging.close();
  });

  const chunk = (): ChunkJob => ({
    kind: 'blocks',
    spool,
    numbers: Float64Array.of(0),
    lengths: Uint32Array.of(CHUNK),
    crcs: Uint32Array.of(crc32c(content)),
    target: buildEncryptionTarget(cluster),
    level: 3,
  });
  const open = async (changes: Partial<RemoteSinkOptions> = {}) => {
    const attempt = { backup: randomUUID(), attempt: randomUUID() };
    attempts.push(attempt);
    await staging.beginAttempt(attempt.backup, attempt.attempt, 'main');
    const jobs: SealJob[] = [];
    const sink = createStagingChunkSink({
      staging,
      attempt,
      store: 'main',
      cluster,
      threads,
      addEncryptionJob: (job) => Promise.resolve(jobs.push(job)),
      signal: stop.signal,
      ...changes,
    });
    return { sink, attempt, jobs };
  };

  /** Does the bookkeeping of the chunk worker and the storage writer for a chunk. */
  const store = async (ref: ChunkRef, size: number, reported = size): Promise<void> => {
    const owner = { ring, id: cluster.id, epoch: ring.epoch };
    const mac = computeChunkMac(owner, ref, { digest: 'ab', size });
    await staging.replaceBySealed(ref, Buffer.alloc(size), 'ab', mac);
    await staging.stored(ref, { digest: 'ab', size: reported });
  };

  it('adds a job for each chunk after staging it, and reports when it is stored', async () => {
    const { sink, jobs } = await open();
    const [first, second] = [await sink.put(chunk()), await sink.put(chunk())];
    await untilIdle(jobs, 2);
    for (const { chunk: ref, bytes } of jobs) {
      expect((await staging.getPlain(ref))!.length).toBe(bytes);
      await store(ref, 10 + ref.sequence);
    }
    expect(await first.stored).toEqual({ digest: 'ab', size: 10 });
    expect(await second.stored).toEqual({ digest: 'ab', size: 11 });
    await sink.drain();
  });

  it('accepts more chunks after draining, as needed for a database that cannot be decoded', async () => {
    const { sink, jobs } = await open();
    await sink.put(chunk());
    await sink.drain();
    const { stored } = await sink.put(chunk());
    await untilIdle(jobs, 2);
    await store(jobs[1]!.chunk, 11);
    expect(await stored).toEqual({ digest: 'ab', size: 11 });
  });

  it('applies backpressure when the staging area is full', async () => {
    const { sink, jobs } = await open();
    for (let i = 0; i < 5; i++) await sink.put(chunk());
    const sixth = sink.put(chunk());
    await expect(Promise.race([sixth.then(() => 'taken'), untilIdle(jobs, 3)])).resolves.toBe('idle');
    for (const { chunk: ref } of jobs) await store(ref, 1);
    await sixth;
    await sink.drain();
    expect(jobs).toHaveLength(6);
  });

  it('fails, with all pending chunks, when its attempt is superseded', async () => {
    const { sink, attempt, jobs } = await open();
    const { stored } = await sink.put(chunk());
    await untilAdded(jobs, 1);
    await staging.endAttempt(attempt.backup, attempt.attempt);
    await sink.put(chunk());
    await expect(sink.drain()).rejects.toMatchObject({ code: 'staging.superseded' });
    await expect(stored).rejects.toMatchObject({ code: 'staging.superseded' });
    await expect(sink.put(chunk())).rejects.toMatchObject({ code: 'staging.superseded' });
  });

  it('fails if a stored chunk does not match its MAC', async () => {
    const { sink, jobs } = await open();
    const { stored } = await sink.put(chunk());
    await untilAdded(jobs, 1);
    await store(jobs[0]!.chunk, 10, 11);
    await expect(stored).rejects.toMatchObject({ code: 'staging.not-authentic', retryable: true });
    await expect(sink.put(chunk())).rejects.toMatchObject({ code: 'staging.not-authentic' });
  });

  it('stops waiting for space when it is aborted', async () => {
    const { sink, jobs } = await open();
    for (let i = 0; i < 5; i++) await sink.put(chunk());
    await untilIdle(jobs, 3);
    stop.abort(new Error('told to stop'));
    await expect(sink.drain()).rejects.toThrow('told to stop');
  });
});

async function untilAdded(jobs: readonly SealJob[], count: number): Promise<void> {
  while (jobs.length < count) await sleep(5);
}

/** Waits for `count` jobs, and then long enough for any further job to appear. */
async function untilIdle(jobs: readonly SealJob[], count: number): Promise<'idle'> {
  await untilAdded(jobs, count);
  await new Promise((resolve) => setTimeout(resolve, 300));
  expect(jobs).toHaveLength(count);
  return 'idle';
}
