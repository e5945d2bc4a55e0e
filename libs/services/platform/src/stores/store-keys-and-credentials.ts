import { existsSync } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import {
  createCredentialRing,
  type KeyRing,
  KEYS_PREFIX,
  KlosetStoreError,
  openCredentialFile,
  decryptMasterKeysAsOwner,
  createOwnerRing,
  readCredentialFile,
  readOwnerSecrets,
  requireKeyBelongsToStore,
  type Store,
  withCopyTimes,
  withWritingEpoch,
} from '@etcd-kloset/kloset';
import { decodeText, withoutLineEnding } from '@etcd-kloset/errors';
import { type S3Credentials, StorageError } from '@etcd-kloset/storage';
import { type S3SignIn, type StoreConfig } from '../config/configuration.ts';
import { PlatformError } from '../errors.ts';
import { type StoreNeed } from './store-pool.ts';

type Role = 'writer' | 'keeper' | 'owner';

interface KeptRing {
  /** Identifies the state of the key files when the ring was read. */
  readonly fingerprint: string;
  readonly ring: Promise<KeyRing>;
}

/** The owner's key files are in the store. They are listed at most this often to detect a rotation. */
const KEY_LISTING_INTERVAL_MS = 5 * 60_000;

/** The keys of one store that the configuration names: read when needed, and again when their files change. */
export class StoreKeys {
  readonly #config: StoreConfig;
  readonly #onWarning: (sentence: string) => void;
  readonly #cachedRings = new Map<Role, KeptRing>();
  #keyFiles: { readonly names: string; readonly listedAtMs: number } | undefined;
  #serviceEpochs: readonly number[] = [];

  constructor(config: StoreConfig, onWarning: (sentence: string) => void) {
    this.#config = config;
    this.#onWarning = onWarning;
  }

  /** Checks the files on every call, so that removing an owner key takes effect immediately. */
  hasKeyFor(purpose: StoreNeed): boolean {
    const role = this.#chooseKeyRole(purpose);
    if (role === undefined) return false;
    // For maintenance and decryption, also check that a key file exists, because services can share a configuration
    // without sharing all of its files.
    return (
      purpose === 'read' ||
      purpose === 'backup' ||
      this.#listKeyFilesForRole(role).some((file) => existsSync(file))
    );
  }

  async readKeyEpoch(purpose: StoreNeed): Promise<number | undefined> {
    return (await this.#readCredentialRing(purpose))?.epoch;
  }

  async readWritingEpoch(): Promise<number | undefined> {
    const ring = await this.#readCredentialRing('backup');
    return ring && this.#withSharedEpoch(ring).epoch;
  }

  /** The epochs come from Redis, so they can only select a key that is still valid. */
  #withSharedEpoch(ring: KeyRing): KeyRing {
    return withWritingEpoch(ring, Math.min(ring.epoch, ...this.#serviceEpochs), new Date());
  }

  /** Reads a writer or maintenance key from its file, without the store. */
  async #readCredentialRing(purpose: StoreNeed): Promise<KeyRing | undefined> {
    const role = this.#chooseKeyRole(purpose);
    if (role === undefined || role === 'owner') return undefined;
    const { credential } = await readCredentialFile(this.#listKeyFilesForRole(role)[0]!);
    return createCredentialRing(credential);
  }

  setServiceEpochs(epochs: readonly number[]): void {
    // A new epoch shows a rotation, which an owner key must not learn of minutes later.
    if (Math.max(...epochs) > Math.max(...this.#serviceEpochs)) this.#keyFiles = undefined;
    this.#serviceEpochs = epochs;
  }

  /** @throws PlatformError `store.no-key`, KlosetStoreError `key.*` */
  async openKeyRing(store: Store, purpose: StoreNeed): Promise<KeyRing> {
    const ring = await this.#openNewestKeyRing(store, purpose);
    return purpose === 'backup' ? this.#withSharedEpoch(ring) : ring;
  }

  async #openNewestKeyRing(store: Store, purpose: StoreNeed): Promise<KeyRing> {
    const role = this.#chooseKeyRole(purpose);
    if (purpose === 'decrypt' && !this.hasKeyFor(purpose)) throw this.#needsOwnerKeyError();
    if (purpose === 'keep' && !this.hasKeyFor(purpose)) throw this.#needsMaintenanceKeyError();
    if (role === undefined) throw this.#noKeyError();
    const keyFileNames = role === 'owner' ? await this.#readKeyFileNames(store) : '';
    const keyFilesFingerprint = `${await fingerprintFiles(this.#listKeyFilesForRole(role))} ${keyFileNames}`;
    const cachedRingEntry = this.#cachedRings.get(role);
    if (cachedRingEntry?.fingerprint === keyFilesFingerprint) return cachedRingEntry.ring;
    const newRingEntry: KeptRing = { fingerprint: keyFilesFingerprint, ring: this.#readRing(store, role) };
    this.#cachedRings.set(role, newRingEntry);
    try {
      return await newRingEntry.ring;
    } catch (error) {
      if (this.#cachedRings.get(role) === newRingEntry) this.#cachedRings.delete(role);
      throw error;
    }
  }

  async #readKeyFileNames({ storage }: Store): Promise<string> {
    const now = performance.now();
    if (this.#keyFiles === undefined || now - this.#keyFiles.listedAtMs > KEY_LISTING_INTERVAL_MS) {
      const names: string[] = [];
      for await (const { name } of storage.list(KEYS_PREFIX)) names.push(name);
      this.#keyFiles = { names: names.join(' '), listedAtMs: now };
    }
    return this.#keyFiles.names;
  }

  /**
   * The writer or maintenance ring, read without the store. Undefined if there is only an owner key, which
   * needs the store's key files.
   */
  async readWriterOrMaintenanceRing(): Promise<KeyRing | undefined> {
    const role = this.#chooseKeyRole('read');
    if (role === undefined || role === 'owner') return undefined;
    return this.#cachedRings.get(role)?.ring ?? this.#readCredentialRing('read');
  }

  /** The least privileged configured key that suffices. */
  #chooseKeyRole(purpose: StoreNeed): Role | undefined {
    const { writerKeyFile, maintenanceKeyFile, identityFile, passphraseFile } = this.#config;
    const fileExists = (file: string | undefined): boolean => file !== undefined && existsSync(file);
    const ownerRoleIfConfigured =
      identityFile !== undefined || passphraseFile !== undefined ? 'owner' : undefined;
    if (purpose === 'decrypt') return ownerRoleIfConfigured;
    const ownerKeyFileExists = fileExists(identityFile) || fileExists(passphraseFile);
    if (purpose === 'keep')
      return maintenanceKeyFile !== undefined && (fileExists(maintenanceKeyFile) || !ownerKeyFileExists)
        ? 'keeper'
        : ownerRoleIfConfigured;
    // Read with another key if the writer key file is missing. All services share one configuration, but the
    // maintenance and drill workers do not get the writer key.
    if (purpose === 'read' && !fileExists(writerKeyFile)) {
      if (fileExists(maintenanceKeyFile)) return 'keeper';
      if (ownerKeyFileExists) return 'owner';
    }
    return writerKeyFile !== undefined ? 'writer' : ownerRoleIfConfigured;
  }

  #listKeyFilesForRole(role: Role): string[] {
    const { writerKeyFile, maintenanceKeyFile, identityFile, passphraseFile } = this.#config;
    const keyFilesByRole = {
      writer: [writerKeyFile],
      keeper: [maintenanceKeyFile],
      owner: [identityFile, passphraseFile],
    };
    return keyFilesByRole[role].filter((file) => file !== undefined);
  }

  async #readRing(store: Store, role: Role): Promise<KeyRing> {
    const { identityFile, passphraseFile } = this.#config;
    if (role !== 'owner')
      return withCopyTimes(
        store,
        await openCredentialFile(store, this.#listKeyFilesForRole(role)[0]!, role, this.#onWarning),
      );
    const secrets = await readOwnerSecrets(
      { identityFiles: toFileList(identityFile), passphraseFiles: toFileList(passphraseFile) },
      this.#onWarning,
    );
    await this.#requireExpectedStore(store, secrets.stores);
    return withCopyTimes(store, createOwnerRing(await decryptMasterKeysAsOwner(store, secrets)));
  }

  /**
   * An owner key opens any store that was created for its public key, including an attacker's. So the store's
   * id must match another key, the configuration, or else the ids in the identity file.
   */
  async #requireExpectedStore(store: Store, namedIds: readonly string[] | undefined): Promise<void> {
    const { name, id, writerKeyFile, maintenanceKeyFile } = this.#config;
    const nonOwnerRing = await this.readWriterOrMaintenanceRing().catch(() => undefined);
    if (nonOwnerRing !== undefined)
      requireKeyBelongsToStore(
        store,
        nonOwnerRing,
        (nonOwnerRing.role === 'keeper' ? maintenanceKeyFile : writerKeyFile)!,
      );
    else if (id === undefined && namedIds?.includes(store.id) === false)
      throw new PlatformError(
        'store.changed',
        `The identity file was created for the store ${namedIds.join(', ')}, but the store ${name} is ${store.id}.`,
        {
          advice: `The store may have been replaced with a forged one. If it is a store of yours, add id: "${store.id}" to stores.${name}.`,
          context: { store: name },
        },
      );
    else if (id === undefined && namedIds === undefined) {
      this.#onWarning(
        `The id of the store is not pinned, so a substituted store would go unnoticed: add id: "${store.id}" to stores.${name}.`,
      );
    }
  }

  #needsOwnerKeyError(): KlosetStoreError {
    const { name } = this.#config;
    const ownerKeyFiles = this.#listKeyFilesForRole('owner');
    if (ownerKeyFiles.length > 0) {
      return new KlosetStoreError(
        'key.needs-owner',
        `This needs the owner's key of the store ${name}, which is not in ${ownerKeyFiles.join(' or ')}.`,
        {
          advice:
            'Put the owner key in that file for as long as it is needed, or restore with the command line.',
          context: { store: name },
        },
      );
    }
    return new KlosetStoreError(
      'key.needs-owner',
      `The store ${name} is configured without the owner's key, which this needs.`,
      {
        advice: `Restore with the command line, or give the service stores.${name}.identityFile or passphraseFile.`,
        context: { store: name },
      },
    );
  }

  #needsMaintenanceKeyError(): KlosetStoreError {
    const { name } = this.#config;
    return new KlosetStoreError(
      'key.needs-keeper',
      `This needs a maintenance key of the store ${name}, which this service does not have.`,
      {
        advice: `Make one with \`etcd-kloset keys maintenance\`, and name it in stores.${name}.maintenanceKeyFile.`,
        context: { store: name },
      },
    );
  }

  #noKeyError(): PlatformError {
    const { name } = this.#config;
    return new PlatformError('store.no-key', `The store ${name} is configured without a key.`, {
      advice: `Make a writer key with \`etcd-kloset keys writer\`, and name it in stores.${name}.writerKeyFile.`,
      context: { store: name },
    });
  }
}

function toFileList(file: string | undefined): string[] {
  return file === undefined ? [] : [file];
}

/** A text that changes with the files. An unreadable file is left to fail later with a better error. */
async function fingerprintFiles(files: readonly string[]): Promise<string> {
  const fingerprints = files.map(async (file) => {
    try {
      const { ino, mtimeMs, size } = await stat(file);
      return `${ino}:${mtimeMs}:${size}`;
    } catch {
      return 'missing';
    }
  });
  return (await Promise.all(fingerprints)).join(' ');
}

/** Credential files are reread at this interval, so that a changed secret takes effect quickly. */
const CREDENTIAL_REREAD_MS = 60_000;

/** The AWS client refreshes credentials this long before they expire. */
const AWS_REFRESH_MARGIN_MS = 5 * 60_000;

/**
 * Reads a store's S3 credentials. The AWS client calls it whenever it needs them.
 *
 * @throws StorageError `storage.bad-credentials`, which names the file or variable but never the value
 */
export async function readS3Credentials(
  {
    name,
    from: credentialSourceKind,
    accessKeyId,
    secretAccessKey,
    sessionToken,
  }: S3SignIn & Pick<StoreConfig, 'name'>,
  environment: Readonly<Record<string, string | undefined>> = process.env,
): Promise<S3Credentials> {
  const readCredential = (fileOrVariable: string): Promise<string> =>
    credentialSourceKind === 'files'
      ? readCredentialText(fileOrVariable, name)
      : Promise.resolve(readCredentialVariable(environment, fileOrVariable, name));
  return {
    accessKeyId: await readCredential(accessKeyId),
    secretAccessKey: await readCredential(secretAccessKey),
    ...(sessionToken === undefined ? {} : { sessionToken: await readCredential(sessionToken) }),
    ...(credentialSourceKind === 'files'
      ? { expiration: new Date(Date.now() + AWS_REFRESH_MARGIN_MS + CREDENTIAL_REREAD_MS) }
      : {}),
  };
}

async function readCredentialText(file: string, store: string): Promise<string> {
  let text: string;
  try {
    text = decodeText(await readFile(file)).trim();
  } catch (cause) {
    throw missingCredentialsError(
      store,
      `The file ${file} with the S3 credentials of the store ${store} cannot be read.`,
      cause,
    );
  }
  if (/^[^\0\ufffd]+$/.test(text)) return text;
  const problem = text === '' ? 'is empty' : 'is not text in UTF-8';
  throw missingCredentialsError(
    store,
    `The file ${file} with the S3 credentials of the store ${store} ${problem}.`,
  );
}

function readCredentialVariable(
  environment: Readonly<Record<string, string | undefined>>,
  variable: string,
  store: string,
): string {
  const value = withoutLineEnding(environment[variable] ?? '');
  if (value !== '') return value;
  throw missingCredentialsError(
    store,
    `The variable ${variable} with the S3 credentials of the store ${store} is not set.`,
  );
}

function missingCredentialsError(store: string, message: string, cause?: unknown): StorageError {
  return new StorageError('storage.bad-credentials', message, {
    advice: `See stores.${store}.s3 in the configuration, and check how the secret is provided to this service.`,
    context: { store },
    cause,
  });
}
