import { mkdtempSync, rmSync } from 'node:fs';
import { rename, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  encodeCredential,
  generateIdentity,
  issueMaintenanceCredential,
  issueWriterCredential,
  type MasterBundle,
  writeIdentityFile,
} from '@etcd-kloset/kloset';
import { newStore } from '@etcd-kloset/kloset/testing';
import { openStorage } from '@etcd-kloset/storage';
import { type StoreConfig } from '../config/configuration.ts';

/** A store on disk with its keys, for tests. */
export class LocalStore {
  readonly folder: string;
  readonly bundle: MasterBundle;

  private constructor(folder: string, bundle: MasterBundle) {
    this.folder = folder;
    this.bundle = bundle;
  }

  static async make(): Promise<LocalStore> {
    const folder = mkdtempSync(path.join(tmpdir(), 'kloset-pool-'));
    const identity = await generateIdentity('x25519');
    const storage = await openStorage(path.join(folder, 'store'), { create: true });
    const { bundle } = await newStore(storage, { recipient: identity.recipient });
    await storage.close();
    const made = new LocalStore(folder, bundle);
    await writeIdentityFile(made.pathInFolder('identity'), identity);
    await made.writeKey('writer');
    return made;
  }

  pathInFolder(name: string): string {
    return path.join(this.folder, name);
  }

  /** Replaces a key file with a new key. */
  async writeKey(file: string, kind: 'writer' | 'keeper' = 'writer', cluster?: string): Promise<string> {
    const credential =
      kind === 'writer'
        ? issueWriterCredential(this.bundle, cluster)
        : issueMaintenanceCredential(this.bundle);
    await writeFile(this.pathInFolder('new-key'), encodeCredential(credential), { mode: 0o600 });
    await rename(this.pathInFolder('new-key'), this.pathInFolder(file));
    return this.pathInFolder(file);
  }

  /** The store's configuration entry, with the writer key by default. */
  config(
    name: string,
    keys: Partial<StoreConfig> = { writerKeyFile: this.pathInFolder('writer') },
  ): StoreConfig {
    return {
      name,
      url: this.pathInFolder('store'),
      kind: 'local',
      writerKeyFile: undefined,
      maintenanceKeyFile: undefined,
      identityFile: undefined,
      passphraseFile: undefined,
      s3: undefined,
      replicateTo: [],
      retention: undefined,
      retentionFor: [],
      massDeletion: { minKeys: 20, minPercent: 2, hold: 0 },
      maintenance: {
        pruneEvery: 3_600_000,
        maxKeepFor: 90 * 86_400_000,
        recoveryWindow: 604_800_000,
        checkWithin: 86_400_000,
        drillEvery: 86_400_000,
        paused: false,
      },
      ...keys,
    };
  }

  remove(): void {
    rmSync(this.folder, { recursive: true, force: true });
  }
}

/** Stores by name, as a configuration has them. */
export function indexStoresByName(...configs: readonly StoreConfig[]): Record<string, StoreConfig> {
  return Object.fromEntries(configs.map((config) => [config.name, config]));
}
