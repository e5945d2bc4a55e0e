/*
 * The units that `setup` installs on three hosts, with a real etcd and a model of a locked bucket. The units run in this
 * process, whose clock only the benchmark moves.
 */
/* eslint-disable @nx/enforce-module-boundaries -- The benchmark runs the CLI in its own process, and replaces the S3 backend. */
import { randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { Writable } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { deserialize, serialize } from 'node:v8';
import {
  type Cluster,
  clusterByName,
  createCredentialRing,
  DEFAULT_SETUP_POLICY,
  openStore,
  parseCredential,
  recordPolicy,
  writeMonitoringRecord,
} from '@etcd-kloset/kloset';
import { createMemoryStorage, type MemoryStorage, newStore } from '@etcd-kloset/kloset/testing';
import { runCommandLine } from '../../../apps/cli/src/run.ts';
import { HostRounds } from '../../../libs/control-plane/setup/src/unit-tasks/host-rounds.ts';
import { UNIT_TASKS } from '../../../libs/control-plane/setup/src/unit-tasks/run-unit.ts';
import { STORAGE_BACKENDS } from '../../../libs/store/storage/src/backends.ts';
import { Meter } from './meter.ts';

export const MINUTE_MS = 60_000;
export const HOUR_MS = 60 * MINUTE_MS;
export const DAY_MS = 24 * HOUR_MS;
export const HOSTS = ['cp1', 'cp2', 'cp3'] as const;
export const LOCK_DAYS = 30;

interface SavedInstallation {
  readonly startMs: number;
  readonly nowMs: number;
  readonly files: readonly (readonly [name: string, text: string])[];
  readonly versions: readonly NonNullable<ReturnType<MemoryStorage['objects']['get']>>[];
}

export class Installation {
  /** Midnight before the first backup. */
  startMs = Math.ceil(Date.now() / DAY_MS + 1) * DAY_MS;
  readonly bucket: MemoryStorage;
  readonly meter: Meter;
  readonly folder: string;
  /** The cluster as its owner and as a follower open it. */
  owner!: Cluster;
  writer!: Cluster;
  #nowMs = this.startMs - MINUTE_MS;
  readonly #variables: Record<string, string>;

  constructor(folder: string, endpoint: string) {
    Date.now = () => this.#nowMs;
    globalThis.Date = new Proxy(Date, {
      construct: (RealDate, values: unknown[]) =>
        Reflect.construct(RealDate, values.length === 0 ? [this.#nowMs] : values) as Date,
    });
    this.folder = folder;
    this.bucket = createMemoryStorage({
      lockDays: LOCK_DAYS,
      // Node.js releases the memory of finished compressions only between two turns of the event loop.
      send: (handle) => setImmediate().then(handle),
      onPut: ({ name }) => {
        this.#nowMs++;
        this.meter.notePut(name);
      },
    });
    this.meter = new Meter(this.bucket);
    const readRules = (): Promise<[]> => {
      this.bucket.requests.push('get lifecycle');
      return Promise.resolve([]);
    };
    const open = (url: string) => Promise.resolve({ ...this.bucket, url, lifecycle: { readRules } });
    Object.assign(STORAGE_BACKENDS.s3, { open });
    // The service's timers cannot run on this clock, so each start of its unit has one round of the same service.
    const roundsByHost = new Map<string, HostRounds>();
    (UNIT_TASKS as Map<string, NonNullable<ReturnType<typeof UNIT_TASKS.get>>>).set(
      'follow',
      async (context) => {
        const rounds = roundsByHost.get(context.settings.name) ?? new HostRounds(context);
        roundsByHost.set(context.settings.name, rounds);
        const { role, hasSucceeded } = await rounds.run({ canFollow: true });
        return hasSucceeded && (role === 'active') === (context.settings.name === HOSTS[0]);
      },
    );
    this.#variables = {
      HOME: folder,
      ETCD_KLOSET_STORE: `s3://bucket?endpoint=http://127.0.0.1:1&region=none&lock=compliance:${LOCK_DAYS}d`,
      ETCD_KLOSET_CLUSTER: 'prod',
      ETCD_KLOSET_ENDPOINTS: endpoint,
    };
  }

  advanceTo(timeMs: number): void {
    this.#nowMs = Math.max(this.#nowMs, timeMs);
  }

  async putBackdated(name: string, parts: readonly Uint8Array[], timeMs: number): Promise<void> {
    const nowMs = this.#nowMs;
    this.#nowMs = timeMs;
    await this.bucket.put(name, parts);
    this.#nowMs = nowMs;
  }

  async install(hostFileCount: number): Promise<void> {
    const passphrase = randomBytes(16).toString('hex');
    const { store, ring } = await newStore(this.bucket, { passphrase, workFactor: 4 });
    this.#variables['ETCD_KLOSET_STORE_ID'] = store.id;
    this.#writeFile('passphrase', passphrase);
    await this.runAsOwner(['keys', 'writer', '-o', this.#locate('writer.key')]);
    await this.runAsOwner(['keys', 'maintenance', '-o', this.#locate('keeper.key')]);
    const credential = parseCredential(readFileSync(this.#locate('writer.key'), 'utf8'), 'writer.key');
    this.owner = clusterByName(store, ring, 'prod');
    this.writer = clusterByName(store, createCredentialRing(credential), 'prod');
    await recordPolicy(this.owner, {
      ...DEFAULT_SETUP_POLICY,
      lock: { mode: 'compliance', days: LOCK_DAYS },
    });
    await writeMonitoringRecord(this.writer, 'follower', { host: HOSTS[0], atMs: Date.now() });
    for (let index = 0; index < hostFileCount; index++)
      this.#writeFile(`pki/${index}.crt`, randomBytes(900).toString('base64'));
    if (hostFileCount > 0) this.#variables['ETCD_KLOSET_ATTACH'] = this.#locate('pki');
    const retention = Object.entries(DEFAULT_SETUP_POLICY.retention).map(
      ([rule, count]) => `--keep-${rule}=${count}`,
    );
    for (const name of HOSTS) {
      const settings = {
        role: 'member',
        name,
        program: 'etcd-kloset',
        retention,
        prunes: true,
        extendsLocks: true,
        channels: [],
      };
      this.#writeFile(`${name}/setup.json`, JSON.stringify(settings));
    }
  }

  /** Saves the bucket, the clock and the hosts' keys. The keys protect only this model. */
  save(file: string): void {
    const names = ['passphrase', 'writer.key', 'keeper.key', ...HOSTS.map((host) => `${host}/setup.json`)];
    const saved: SavedInstallation = {
      startMs: this.startMs,
      nowMs: this.#nowMs,
      files: names.map((name) => [name, readFileSync(this.#locate(name), 'utf8')]),
      versions: [...this.bucket.objects.values()].sort((a, b) => (a.name < b.name ? -1 : 1)),
    };
    writeFileSync(file, serialize(saved));
  }

  /** Takes the place of {@link install}. The owner's handle then has only the maintenance key. */
  async load(file: string): Promise<void> {
    const { startMs, nowMs, files, versions } = deserialize(readFileSync(file)) as SavedInstallation;
    [this.startMs, this.#nowMs] = [startMs, nowMs];
    for (const [name, text] of files) this.#writeFile(name, text);
    for (const { name, bytes, modified, lockedUntil } of versions)
      Object.assign(this.bucket.overwrite(name, bytes), { modified, lockedUntil });
    const store = await openStore(this.bucket);
    this.#variables['ETCD_KLOSET_STORE_ID'] = store.id;
    const credential = parseCredential(readFileSync(this.#locate('keeper.key'), 'utf8'), 'keeper.key');
    this.owner = clusterByName(store, createCredentialRing(credential), 'prod');
  }

  /** As under systemd, each unit of each host has its own state and cache. */
  runUnit(host: string, unit: 'backup' | 'follow' | 'maintenance'): Promise<string> {
    const stateFolder = this.#locate(`${host}/${unit}`);
    mkdirSync(stateFolder, { recursive: true });
    const accounts = {
      backup: 'backup',
      follow: host === HOSTS[0] ? 'status' : 'standby',
      maintenance: 'lock extension',
    };
    return this.meter.charge(accounts[unit], () =>
      this.runOnHost(host, ['run-unit', unit], {
        STATE_DIRECTORY: stateFolder,
        ETCD_KLOSET_CACHE_DIR: path.join(stateFolder, 'cache'),
      }),
    );
  }

  runOnHost(host: string, words: readonly string[], variables: Record<string, string> = {}): Promise<string> {
    return this.#run(words, {
      ETCD_KLOSET_HOST_CONFIG: this.#locate(host),
      ETCD_KLOSET_WRITER_KEY_FILE: this.#locate('writer.key'),
      ETCD_KLOSET_KEY_FILE: this.#locate('keeper.key'),
      ETCD_KLOSET_VERIFY_CHANGE_LOG: 'true',
      ...variables,
    });
  }

  /** Runs a command on a machine without a cache. */
  runAsOwner(words: readonly string[]): Promise<string> {
    return this.#run(words, {
      ETCD_KLOSET_HOST_CONFIG: this.#locate('no-host'),
      ETCD_KLOSET_PASSPHRASE_FILE: this.#locate('passphrase'),
      ETCD_KLOSET_CACHE: 'false',
    });
  }

  /** @returns all output @throws if the command fails */
  async #run(words: readonly string[], variables: Record<string, string>): Promise<string> {
    let output = '';
    const stream = new Writable({
      write(chunk: Buffer, _encoding, done) {
        output += chunk.toString();
        done();
      },
    });
    const exitCode = await runCommandLine(words, {
      stdout: stream,
      stderr: stream,
      environment: { ...this.#variables, ...variables },
      signal: new AbortController().signal,
    });
    if (exitCode !== 0)
      throw new Error(`${words.join(' ')} failed at ${new Date().toISOString()}:\n${output.slice(-3000)}`);
    return output;
  }

  #locate(name: string): string {
    return path.join(this.folder, name);
  }

  #writeFile(name: string, text: string): void {
    mkdirSync(path.dirname(this.#locate(name)), { recursive: true });
    writeFileSync(this.#locate(name), text, { mode: 0o600 });
  }
}
