/* Everything that exists in one history: two etcd clusters, three stores, their keys, and the running processes. */
import { hash } from 'node:crypto';
import { describeError, isKlosetError } from '@etcd-kloset/errors';
import {
  type Cluster,
  clusterByName,
  createCredentialRing,
  createMasterBundle,
  createStore,
  issueMaintenanceCredential,
  issueWriterCredential,
  type KeyRing,
  type MasterBundle,
  createOwnerRing,
  type Store,
  withCopyTimes,
} from '@etcd-kloset/kloset';
import { type Disk, EtcdModel } from './model/etcd-model.ts';
import { HostProcess } from './model/host-process.ts';
import { createSimulatedBucket, type SimulatedBucket } from './model/simulated-bucket.ts';
import { Inventory } from './oracle/inventory.ts';
import { Random } from './runtime/random.ts';
import { scheduler } from './runtime/scheduler.ts';
import { Promises } from './oracle/promises.ts';

export const CLUSTER_NAME = 'prod';
export const LOCK_DAYS = 30;

/** Histories from this seed on have short intervals and a low replay limit. The stored regressions rely on this number. */
export const FIRST_EXTENDED_SEED = 5_000_000;

/** Two of three histories from this seed on have a stored policy. */
export const FIRST_POLICY_SEED = 2_000_000_000;

/** The simulation passes its keys directly, so the key file is a placeholder that only matches the digest in its name. */
const KEY_FILE = { name: `keys/owner-${hash('sha256', 'key').slice(0, 16)}.age`, bytes: Buffer.from('key') };

export type StoreName = 'primary' | 'copy' | 'reencrypted';

/** A way in which the product broke a promise. Violations of the same rule count as the same fault while a history is shrunk. */
export interface Violation {
  readonly rule: string;
  readonly detail: string;
}

export class Keys {
  readonly bundle: MasterBundle;
  readonly owner: KeyRing;
  readonly keeper: KeyRing;
  readonly writer: KeyRing;

  /** @param copyTimes when the key epochs reached a copy of the store */
  constructor(bundle: MasterBundle, copyTimes?: Pick<KeyRing, 'epochs'>) {
    this.bundle = bundle;
    this.owner = { ...createOwnerRing(bundle), ...copyTimes };
    this.keeper = { ...createCredentialRing(issueMaintenanceCredential(bundle)), ...copyTimes };
    this.writer = { ...createCredentialRing(issueWriterCredential(bundle)), ...copyTimes };
  }
}

export class SimulatedStore {
  readonly name: StoreName;
  readonly storage: SimulatedBucket;
  store!: Store;
  keys: Keys;
  /** When the last check or repair of the whole store began. */
  checkedAt = 0;
  /** When the last repair ended. It records the losses that it cannot repair, so that checks pass again. */
  repairedAt = 0;
  /** When the last complete copy to this store began. */
  copiedAt = 0;

  constructor(name: StoreName, keys: Keys, isLocked: boolean) {
    this.storage = createSimulatedBucket(isLocked ? { lockDays: LOCK_DAYS } : { isVersioned: false });
    this.name = name;
    this.keys = keys;
  }

  /** Opens the keys for this store again, as each command does. */
  async openKeys(): Promise<void> {
    const { bundle } = this.keys;
    const { epochs } = await withCopyTimes(this.store, createOwnerRing(bundle));
    if (this.keys.bundle === bundle) this.keys = new Keys(bundle, { epochs });
  }

  cluster(ring = this.keys.owner): Cluster {
    return clusterByName(this.store, ring, CLUSTER_NAME);
  }
}

export interface Follower {
  readonly process: HostProcess;
  readonly intervalSeconds: number;
  readonly ended: Promise<unknown>;
}

export class World {
  readonly random: Random;
  /** In an extended history, about eight revisions exceed the replay limit. */
  readonly minReplayLimitBytes: number | undefined;
  /** Without UIDs in its namespaces, a cluster is recognised only by its keys. */
  readonly hasUids: boolean;
  readonly etcd = new EtcdModel(0xa1);
  readonly otherEtcd = new EtcdModel(0xb1);
  readonly stores: Readonly<Record<StoreName, SimulatedStore>>;
  readonly inventory = new Inventory();
  readonly promises = new Promises();
  /** When an operator last changed the policy or a pin. */
  decidedAt = 0;
  /** The eras that began with a recorded restore. */
  readonly recordedEras = new Set<number>();
  /** Whether the clock of the store was ever wrong. Stored times then mean nothing. */
  hadWrongStoreClock = false;
  /** When each key rotation took place, and the time that it has recorded. */
  readonly rotations: { readonly atMs: number; readonly datedAtMs: number }[] = [];
  readonly followers = new Map<number, Follower>();
  readonly commands = new Map<HostProcess, Promise<unknown>>();
  startedCommands = 0;
  /** A virtual machine that runs etcd and a follower, saved with its memory. */
  savedMachine: { readonly follower: Follower; readonly period: number; readonly at: number } | undefined;
  backupClockErrorMs = 0;
  /** The files that were imported. */
  readonly imports = new Map<HostProcess, { readonly disk: Disk; readonly isDated: boolean }>();
  /** The snapshots with which an operator declared that the name refers to a new cluster. */
  readonly declaredSnapshotIds = new Set<string>();
  /** Whether an operator has begun such a declaration. */
  wasNewClusterConfirmed = false;
  readonly violations: Violation[] = [];
  readonly log: string[] = [];
  /** Makes every value unique. */
  writes = 0;

  /** @param isLocked without locks, the stores have no versions either, like a folder */
  constructor(seed: number, isLocked = true) {
    this.random = new Random(`world ${seed}`);
    this.hasUids = seed % 2 === 0;
    this.minReplayLimitBytes = seed >= FIRST_EXTENDED_SEED ? 4000 : undefined;
    const keys = new Keys(createMasterBundle());
    this.stores = {
      primary: new SimulatedStore('primary', keys, isLocked),
      copy: new SimulatedStore('copy', keys, isLocked),
      reencrypted: new SimulatedStore('reencrypted', new Keys(createMasterBundle()), isLocked),
    };
  }

  async createStores(): Promise<void> {
    for (const each of Object.values(this.stores)) {
      each.storage.onPut = (object) => this.inventory.record(this, each, object);
      const store = await this.instantly(() => createStore(each.storage, each.keys.bundle.store, [KEY_FILE]));
      // Like the command line, the simulation reads an older version if the current one is damaged.
      each.store = { ...store, onRecovered: () => undefined };
    }
  }

  note(line: string): void {
    this.log.push(`${new Date(scheduler.now).toISOString().slice(8, 23)} ${line}`);
  }

  report(rule: string, detail: string): void {
    this.note(`VIOLATION ${rule}: ${detail}`);
    this.violations.push({ rule, detail });
  }

  /** Runs code while time stands still, on a host that reaches the stores even during an outage. */
  instantly<T>(main: () => Promise<T>): Promise<T> {
    return scheduler.spawn(new HostProcess(this.etcd, this.random, 0), main);
  }

  /** Runs a command of the product. It may fail, but only with one of the product's own errors. */
  async run(name: string, process: HostProcess, main: () => Promise<unknown>): Promise<void> {
    try {
      await scheduler.spawn(process, main);
    } catch (error) {
      if (process.isKilled) return;
      this.note(`  ${name} failed: ${describeError(error)}`);
      if (!isKlosetError(error)) this.report('a command crashes', `${name}: ${(error as Error).stack}`);
    }
  }
}
