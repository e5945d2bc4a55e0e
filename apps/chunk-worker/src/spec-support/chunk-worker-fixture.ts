import { randomBytes, randomUUID } from 'node:crypto';
import { closeSync, openSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  backupsQueue,
  type BackupsQueue,
  connectRedis,
  type JobQueue,
  openQueue,
  putsQueue,
  type PutsQueue,
  type RedisHandle,
  type SealJob,
  Staging,
} from '@etcd-kloset/jobs/internal';
import { issueWriterCredential, type KeyRing, writeCredentialFile } from '@etcd-kloset/kloset';
import { newStore } from '@etcd-kloset/kloset/testing';
import { buildEncryptionTarget } from '@etcd-kloset/backup';
import { crc32c, WorkerThreads, buildStagingAad, deriveStagingKey } from '@etcd-kloset/snapshot-io';
import {
  buildConfigurationFromObject,
  createLogger,
  createStorePool,
  startTelemetry,
  type StorePool,
  openPerStoreQueues,
  type StoreQueues,
  type Telemetry,
} from '@etcd-kloset/platform';
import { openStorage } from '@etcd-kloset/storage';
import { RedisServer } from '@etcd-kloset/testing';
import { type EncryptionContext, createSharedThreadPool, type SharedThreads } from '../encrypt-chunk.ts';

const MIB = 1024 * 1024;
const log = createLogger({ service: 'test', level: 'error' });

interface Parts {
  readonly folder: string;
  readonly owner: KeyRing;
  readonly server: RedisServer;
  readonly redis: RedisHandle;
  readonly stores: StorePool;
  readonly telemetry: Telemetry;
}

/** A test fixture with a real Redis, a writer key and the context of a chunk worker. */
export class ChunkWorkerFixture {
  readonly staging: Staging;
  readonly threads: SharedThreads = createSharedThreadPool(1);
  readonly queues: StoreQueues<PutsQueue>;
  readonly backups: JobQueue<BackupsQueue>;
  readonly puts: JobQueue<PutsQueue>;
  readonly parts: Parts;
  readonly content: Buffer;
  readonly #spool: number;

  private constructor(parts: Parts) {
    const { folder, redis } = parts;
    this.parts = parts;
    this.staging = new Staging(redis, {
      totalBytes: 32 * MIB,
      perStoreBytes: 32 * MIB,
      perBackupBytes: 32 * MIB,
      expiryMs: 600_000,
    });
    this.queues = openPerStoreQueues({ ...parts, log }, putsQueue);
    this.backups = openQueue(redis, backupsQueue('main'));
    this.puts = openQueue(redis, putsQueue({ kind: 'local', store: 'main' }));
    const file = path.join(folder, 'spool');
    this.content = randomBytes(65_536);
    writeFileSync(file, this.content);
    this.#spool = openSync(file, 'r');
  }

  static async start(program: string): Promise<ChunkWorkerFixture> {
    const folder = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-seals-'));
    const url = path.join(folder, 'store');
    const writerKeyFile = path.join(folder, 'writer.key');
    const storage = await openStorage(url, { create: true });
    const { bundle, ring: owner } = await newStore(storage);
    await storage.close();
    await writeCredentialFile(writerKeyFile, issueWriterCredential(bundle));
    const { stores } = buildConfigurationFromObject({ stores: { main: { url, writerKeyFile } } });
    const server = await RedisServer.start(program);
    return new ChunkWorkerFixture({
      folder,
      owner,
      server,
      redis: connectRedis({ url: server.url }),
      stores: createStorePool({ stores }),
      telemetry: await startTelemetry('test', {}, log),
    });
  }

  get context(): EncryptionContext {
    const { redis, stores, telemetry } = this.parts;
    const { queues, staging, threads } = this;
    const { metrics } = telemetry;
    return { metrics, queues, redis, staging, stores, storeOutageMs: 3_600_000, threads };
  }

  /** Adds a backup job and stages one plain chunk for it. */
  async stagePlainChunk(): Promise<SealJob> {
    const { owner } = this.parts;
    const cluster = owner.getClusterId('prod');
    const chunk = { backup: randomUUID(), attempt: randomUUID(), sequence: 0 };
    await this.backups.add(
      'backup',
      {
        version: 1,
        backup: chunk.backup,
        cluster: 'prod',
        store: 'main',
        trigger: 'api',
        requestedAt: new Date().toISOString(),
        step: 'read',
      },
      { jobId: chunk.backup },
    );
    const target = buildEncryptionTarget({ ring: owner, id: cluster });
    const packing = new WorkerThreads(1);
    const bytes = await packing.packChunkForStaging({
      chunk: {
        kind: 'blocks',
        spool: this.#spool,
        numbers: Float64Array.of(0),
        lengths: Uint32Array.of(this.content.length),
        crcs: Uint32Array.of(crc32c(this.content)),
        target,
        level: 1,
      },
      key: deriveStagingKey(owner, cluster),
      aad: buildStagingAad({ ...chunk, kind: 'chunk' }),
    });
    await packing.close();
    await this.staging.beginAttempt(chunk.backup, chunk.attempt, 'main');
    await this.staging.reserveAndPut(chunk, 'main', bytes);
    return { version: 1, chunk, store: 'main', cluster, epoch: target.epoch, bytes: bytes.length, level: 1 };
  }

  async stop(): Promise<void> {
    const { folder, redis, server, stores, telemetry } = this.parts;
    closeSync(this.#spool);
    await Promise.all([this.threads.close(), this.queues.close(), this.backups.close(), this.puts.close()]);
    this.staging.close();
    await stores.close();
    await telemetry.shutdown();
    await redis.close();
    await server.stop();
    await rm(folder, { recursive: true, force: true });
  }
}
