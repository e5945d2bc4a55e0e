/* The services' access to a model of a bucket, and the maintenance worker's jobs, with a clock that only the benchmark moves. */
/* eslint-disable @nx/enforce-module-boundaries -- The benchmark runs the worker's jobs without NestJS. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { mock } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { type ClusterTask } from '@etcd-kloset/jobs/internal';
import {
  type Cluster,
  clusterByName,
  encodeCredential,
  issueMaintenanceCredential,
  issueWriterCredential,
} from '@etcd-kloset/kloset';
import { createMemoryStorage, type MemoryStorage, newStore } from '@etcd-kloset/kloset/testing';
import {
  type Boot,
  buildConfigurationFromObject,
  createLogger,
  createServiceInfrastructure,
} from '@etcd-kloset/platform';
import { STORAGE_BACKENDS } from '@etcd-kloset/storage/backends';
import { RedisServer, requireRedis } from '@etcd-kloset/testing';
import { DAY_MS } from '@etcd-kloset/timing';
import { ClusterTaskRunner } from '../../../apps/store-keeper/src/cluster-task-runner.ts';

export const STORE = 'main';
export const CLUSTER = 'prod';

export interface ModelOptions {
  readonly lockDays?: number | undefined;
  /** Sets `limits.cacheFolder`. */
  readonly hasCache?: boolean | undefined;
  /** Further settings of the cluster in the configuration file. */
  readonly clusterSettings?: object | undefined;
}

export interface ModelServices {
  /** Midnight before the first backup. */
  readonly startMs: number;
  readonly folder: string;
  readonly bucket: MemoryStorage;
  readonly boot: Boot;
  /** The cluster as its owner opens it. */
  readonly owner: Cluster;
  readonly runTask: (task: ClusterTask) => Promise<void>;
}

/** Runs `work` with one cluster that has the schedule and the retention of the manual's values for Kubernetes. */
export async function withModelServices<Result>(
  { lockDays, hasCache = false, clusterSettings }: ModelOptions,
  work: (services: ModelServices) => Promise<Result>,
): Promise<Result> {
  const folder = mkdtempSync(path.join(tmpdir(), 'maintenance-'));
  const redis = await RedisServer.start(await requireRedis());
  const startMs = Math.ceil(Date.now() / DAY_MS) * DAY_MS;
  mock.timers.enable({ apis: ['Date'], now: startMs });
  const bucket = createMemoryStorage({
    lockDays,
    isVersioned: lockDays !== undefined,
    // Node.js releases the memory of finished compressions only between two turns of the event loop.
    send: (handle) => setImmediate().then(handle),
    onPut: () => mock.timers.tick(1),
  });
  mock.method(STORAGE_BACKENDS.s3, 'open', () => Promise.resolve(bucket));
  const { store, ring, bundle } = await newStore(bucket);
  const [maintenanceKeyFile, writerKeyFile] = [path.join(folder, 'keeper'), path.join(folder, 'writer')];
  writeFileSync(maintenanceKeyFile, encodeCredential(issueMaintenanceCredential(bundle)), { mode: 0o600 });
  writeFileSync(writerKeyFile, encodeCredential(issueWriterCredential(bundle)), { mode: 0o600 });
  const lockParameter = lockDays === undefined ? '' : `&lock=compliance:${lockDays}d`;
  const boot = await createServiceInfrastructure({
    service: 'store-keeper',
    log: createLogger({ service: 'store-keeper', level: 'error', destination: process.stderr }),
    config: buildConfigurationFromObject({
      redis: { url: redis.url, allowNoPersistence: true },
      limits: hasCache ? { cacheFolder: path.join(folder, 'cache') } : {},
      stores: {
        [STORE]: {
          url: `s3://bucket?region=none&endpoint=http://127.0.0.1:1${lockParameter}`,
          writerKeyFile,
          maintenanceKeyFile,
          retention: { keepHourly: 48, keepDaily: 30, keepMonthly: 12 },
        },
      },
      clusters: {
        [CLUSTER]: {
          store: STORE,
          endpoints: ['127.0.0.1:1'],
          schedule: { cron: '0 * * * *' },
          ...clusterSettings,
        },
      },
    }),
  });
  try {
    const owner = clusterByName(store, ring, CLUSTER);
    const runner = new ClusterTaskRunner(boot, STORE);
    const runTask = (task: ClusterTask): Promise<void> => {
      const data = { version: 1, store: STORE, task, folder: owner.id, cluster: CLUSTER } as const;
      return runner.run({ data, updateData: () => Promise.resolve() }, new AbortController().signal);
    };
    return await work({ startMs, folder, bucket, boot, owner, runTask });
  } finally {
    mock.reset();
    await boot.close();
    await redis.stop();
    rmSync(folder, { recursive: true });
  }
}
