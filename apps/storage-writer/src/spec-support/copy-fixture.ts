import { cp, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { backupCluster } from '@etcd-kloset/backup';
import {
  type CloudEvent,
  connectRedis,
  type CopyJob,
  keys,
  parseEvent,
  type RedisHandle,
} from '@etcd-kloset/jobs/internal';
import {
  clusterByName,
  type createMasterBundle,
  KEY_FOLDER,
  keyFileName,
  openStore,
  createOwnerRing,
  snapshotRecordName,
  encryptMasterKeys,
} from '@etcd-kloset/kloset';
import { newStore } from '@etcd-kloset/kloset/testing';
import {
  type ArrivedSnapshot,
  buildConfigurationFromObject,
  createLogger,
  createStorePool,
  type Logger,
  startTelemetry,
  type StorePool,
  type Telemetry,
} from '@etcd-kloset/platform';
import { openStorage } from '@etcd-kloset/storage';
import { EtcdCluster, RedisServer } from '@etcd-kloset/testing';
import { type CopyContext } from '../copies/replicate-snapshot.ts';

/**
 * A test fixture with a real Redis, an etcd, two stores with the same keys, and the context of a copy worker.
 */
export class CopyFixture {
  readonly folder: string;
  readonly stores: StorePool;
  readonly announced: ArrivedSnapshot[] = [];
  readonly warnings: string[] = [];
  readonly warned = new Set<string>();
  readonly #server: RedisServer;
  readonly #etcd: EtcdCluster;
  readonly #redis: RedisHandle;
  readonly #telemetry: Telemetry;
  readonly #log: Logger;
  readonly #config: CopyContext['config'];
  readonly #bundle: ReturnType<typeof createMasterBundle>;

  private constructor(
    folder: string,
    bundle: ReturnType<typeof createMasterBundle>,
    parts: { server: RedisServer; etcd: EtcdCluster; telemetry: Telemetry; log: Logger },
  ) {
    this.folder = folder;
    this.#bundle = bundle;
    this.#server = parts.server;
    this.#etcd = parts.etcd;
    this.#telemetry = parts.telemetry;
    this.#log = parts.log;
    this.#redis = connectRedis({ url: parts.server.url });
    const { stores } = buildConfigurationFromObject({
      stores: {
        main: { url: this.pathInFolder('main'), replicateTo: ['offsite'] },
        offsite: { url: this.pathInFolder('offsite') },
      },
    });
    this.#config = stores;
    this.stores = createStorePool({ stores });
  }

  static async start(program: string): Promise<CopyFixture> {
    const folder = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-copies-'));
    const storage = await openStorage(path.join(folder, 'main'), { create: true });
    const { bundle } = await newStore(storage);
    await storage.close();
    await cp(path.join(folder, 'main'), path.join(folder, 'offsite'), { recursive: true });
    const log = createLogger({ service: 'test', level: 'error' });
    const [server, etcd, telemetry] = await Promise.all([
      RedisServer.start(program),
      EtcdCluster.start({ fsync: false }),
      startTelemetry('test', {}, log),
    ]);
    return new CopyFixture(folder, bundle, { server, etcd, telemetry, log });
  }

  pathInFolder(name: string): string {
    return path.join(this.folder, name);
  }

  get context(): CopyContext {
    return {
      log: {
        debug: (...logArguments) => this.#log.debug(...logArguments),
        info: (...logArguments) => this.#log.info(...logArguments),
        warn: (...logArguments) => {
          this.warnings.push(logArguments[0]);
          this.#log.warn(...logArguments);
        },
      },
      config: this.#config,
      warned: this.warned,
      metrics: this.#telemetry.metrics,
      redis: this.#redis,
      stores: this.stores,
      queues: { enqueueReplication: (arrived) => Promise.resolve(void this.announced.push(arrived)) },
    };
  }

  /** Backs the cluster up into the store `main`. @returns the job that copies it */
  async backUp(): Promise<CopyJob> {
    await this.#etcd.etcdctl(['put', '/registry/pods/x', new Date().toISOString()]);
    const storage = await openStorage(this.pathInFolder('main'));
    const [store, ring] = [await openStore(storage), createOwnerRing(this.#bundle)];
    const connection = { endpoints: this.#etcd.endpoints };
    const { id } = await backupCluster({ store, ring, cluster: 'prod', connection });
    await storage.close();
    const folder = clusterByName(store, ring, 'prod').id;
    return { version: 1, from: 'main', to: 'offsite', cluster: 'prod', folder, snapshot: id };
  }

  /** Adds an owner key to one of the stores. @returns the name of the key file */
  async addOwner(name: string, label: string): Promise<string> {
    const bytes = await encryptMasterKeys(this.#bundle, { passphrase: label, workFactor: 4 });
    const file = KEY_FOLDER + keyFileName(label, bytes);
    await (await this.stores.openWithoutKey(name)).storage.put(file, bytes);
    return file;
  }

  async hasObject(name: string, object: string): Promise<boolean> {
    return (await (await this.stores.openWithoutKey(name)).storage.stat(object)) !== undefined;
  }

  async hasSnapshot(name: string, { folder, snapshot }: CopyJob): Promise<boolean> {
    const { storage } = await this.stores.openWithoutKey(name);
    return (await storage.stat(snapshotRecordName(folder, snapshot))) !== undefined;
  }

  /** Writes other bytes over an object of the store `main`. */
  async corruptObject(name: string): Promise<void> {
    const file = path.join(this.pathInFolder('main'), name);
    const { storage } = await this.stores.openWithoutKey('main');
    const bytes = await storage.get(name);
    bytes[bytes.length - 1]! ^= 1;
    await rm(file);
    await writeFile(file, bytes);
  }

  async events(): Promise<CloudEvent[]> {
    const entries = await this.#redis.client.xrange(keys.events(this.#redis.prefix), '-', '+');
    return entries.map(([, fields]) => parseEvent(JSON.parse(fields[fields.indexOf('event') + 1]!)));
  }

  metrics(): Promise<string> {
    return this.#telemetry.renderPrometheusMetrics();
  }

  async stop(): Promise<void> {
    await this.stores.close();
    await this.#redis.close();
    await Promise.all([this.#server.stop(), this.#etcd.stop()]);
    await rm(this.folder, { recursive: true, force: true });
  }
}
