import path from 'node:path';
import {
  openCredentialFile,
  decryptMasterKeysAsOwner,
  createOwnerRing,
  readKeyFiles,
  readOwnerSecrets as readOwnerFiles,
  type KeyRing,
  type MasterBundle,
  type OwnerSecrets,
  type Store,
  withCopyTimes,
} from '@etcd-kloset/kloset';
import { type Source } from '../options/resolve-options.ts';
import { type Report } from '../output/report.ts';
import { isKeyCommandPseudoFile } from './key-command.ts';
import { verifyStoreIdentity, addToKnownStores, requireStoreId } from './store-identity.ts';
import { UsageError } from '../usage-error.ts';
import { isApiAddress } from '../options/store-or-api.ts';

/** The key options of a command that needs the owner key. */
export interface GivenOwnerKeys {
  readonly identityFile: readonly string[];
  readonly passphraseFile: readonly string[];
  /** The expected id of the store. */
  readonly storeId: string | undefined;
}

/** The key options of a command that accepts several types of key. */
export interface GivenKeys extends GivenOwnerKeys {
  readonly writerKeyFile: string | undefined;
  readonly keeperKeyFile: string | undefined;
}

/**
 * What a command needs its key for. Every key can `read` (list snapshots and read records); `keep` means
 * forget and prune.
 */
export type KeyPurpose = 'read' | 'backup' | 'keep' | 'decrypt';

const MISSING_KEY_ADVICE: Readonly<Record<KeyPurpose, string>> = {
  read: 'Give any key of the store with --key-file, or --passphrase-file.',
  backup:
    'Give a writer key (see `etcd-kloset keys writer`) or the owner key with --key-file, or --passphrase-file.',
  keep: 'Give a maintenance key (see `etcd-kloset keys maintenance`) or the owner key with --key-file, or --passphrase-file.',
  decrypt: 'Give the owner key with --key-file or --passphrase-file.',
};

/**
 * Chooses which of the given keys to use. Keys on the command line take precedence over keys in the
 * environment, and among those the least privileged sufficient key wins. If none is sufficient, one is still
 * returned, so that its error can say which key is needed.
 */
export function chooseKeyRole(
  givenKeys: GivenKeys,
  sourceOf: (option: keyof GivenKeys) => Source,
  keyPurpose: KeyPurpose,
): 'writer' | 'keeper' | 'owner' | undefined {
  const isGiven = (option: keyof GivenKeys, source: Source): boolean => {
    const value = givenKeys[option];
    return value !== undefined && value.length > 0 && sourceOf(option) === source;
  };
  for (const source of ['command line', 'environment'] as const) {
    const isKeyGivenByRole = {
      writer: isGiven('writerKeyFile', source),
      keeper: isGiven('keeperKeyFile', source),
      owner: isGiven('identityFile', source) || isGiven('passphraseFile', source),
    };
    const rolePreferenceByPurpose = {
      read: ['keeper', 'writer', 'owner'],
      backup: ['writer', 'owner', 'keeper'],
      keep: ['keeper', 'owner', 'writer'],
      decrypt: ['owner', 'writer', 'keeper'],
    } as const;
    const chosenRole = rolePreferenceByPurpose[keyPurpose].find((role) => isKeyGivenByRole[role]);
    if (chosenRole !== undefined) return chosenRole;
  }
  return undefined;
}

/** The key options with their sources, and what else is needed to open a key. */
export interface KeyContext<Given extends GivenOwnerKeys = GivenKeys> {
  readonly given: Given;
  readonly sourceOf: (option: keyof Given) => Source;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly report: Report;
  readonly signal: AbortSignal;
  /** See {@link verifyStoreIdentity}. */
  readonly storeIdOption?: 'toStoreId' | undefined;
  /**
   * The owner's secrets, if they were read already. A key file may be a pipe, which can be read only once.
   */
  readonly secrets?: OwnerSecrets | undefined;
  /** See {@link prefetchKeyFiles}. */
  readonly keyFiles?: ReturnType<typeof readKeyFiles> | undefined;
}

/** Starts reading the store's key files while the store is still opening, if the owner key will be used. */
export function prefetchKeyFiles(
  storage: Store['storage'],
  keyPurpose: KeyPurpose,
  { given: keyOptions, sourceOf, signal }: KeyContext,
  onRecovered: Store['onRecovered'],
): KeyContext['keyFiles'] {
  if (chooseKeyRole(keyOptions, sourceOf, keyPurpose) !== 'owner') return undefined;
  const keyFilesPromise = readKeyFiles(storage, signal, onRecovered);
  // Prevent an unhandled rejection: if opening the store fails, nothing awaits this promise.
  keyFilesPromise.catch(() => undefined);
  return keyFilesPromise;
}

/** @throws UsageError when no key is given; KlosetStoreError `key.*` */
export async function openGivenKey(
  store: Store,
  keyPurpose: KeyPurpose,
  keyContext: KeyContext,
): Promise<KeyRing> {
  const ring = await openGivenKeyIfAny(store, keyPurpose, keyContext);
  if (ring === undefined) throw new UsageError('No key was given.', MISSING_KEY_ADVICE[keyPurpose]);
  return ring;
}

/** @returns undefined when no key is given */
export async function openGivenKeyIfAny(
  store: Store,
  keyPurpose: KeyPurpose,
  keyContext: KeyContext,
): Promise<KeyRing | undefined> {
  requireStoreId(store, keyContext.given.storeId);
  const role = chooseKeyRole(keyContext.given, keyContext.sourceOf, keyPurpose);
  const allowsRetiredKeys =
    'allowRetiredKeys' in keyContext.given && keyContext.given.allowRetiredKeys === true;
  switch (role) {
    case 'writer':
    case 'keeper': {
      const file = (role === 'writer' ? keyContext.given.writerKeyFile : keyContext.given.keeperKeyFile)!;
      const ring = await openCredentialFile(store, file, role, keyContext.report.warn);
      // A writer or maintenance key is valid for one store only, so this store is authentic.
      await addToKnownStores(store, keyContext.environment);
      await store.restoreRootFiles?.();
      return { ...(await withCopyTimes(store, ring)), allowsRetiredKeys };
    }
    case 'owner': {
      const ring = createOwnerRing(await openMasterKeysAsOwner(store, keyContext, keyPurpose === 'read'));
      return { ...(await withCopyTimes(store, ring)), allowsRetiredKeys };
    }
    case undefined:
      await verifyStoreIdentity(store, { ...keyContext, storeId: keyContext.given.storeId });
      return undefined;
  }
}

/**
 * Decrypts the store's master keys with the owner key.
 *
 * @param isReadOnlyCommand such a command does not write the store's lost root files again
 * @throws KlosetStoreError `key.*`; CliError `store.changed`
 */
export async function openMasterKeysAsOwner(
  store: Store,
  keyContext: KeyContext<GivenOwnerKeys>,
  isReadOnlyCommand = false,
): Promise<MasterBundle> {
  const secrets = keyContext.secrets ?? (await readOwnerSecrets(keyContext));
  const masterKeyBundle = await decryptMasterKeysAsOwner(
    store,
    secrets,
    keyContext.signal,
    keyContext.keyFiles,
  );
  await verifyStoreIdentity(store, {
    ...keyContext,
    storeId: keyContext.given.storeId,
    named: secrets.stores,
  });
  await addToKnownStores(store, keyContext.environment);
  if (!isReadOnlyCommand) await store.restoreRootFiles?.();
  return masterKeyBundle;
}

/** Reads the owner's identities and passphrases. @throws UsageError if no key is given */
export async function readOwnerSecrets({
  given: keyOptions,
  sourceOf,
  report,
}: Pick<KeyContext<GivenOwnerKeys>, 'given' | 'sourceOf' | 'report'>): Promise<OwnerSecrets> {
  const keySource = (['command line', 'environment'] as const).find((source) =>
    (['identityFile', 'passphraseFile'] as const).some(
      (option) => keyOptions[option].length > 0 && sourceOf(option) === source,
    ),
  );
  const listGivenFiles = (option: 'identityFile' | 'passphraseFile'): readonly string[] =>
    sourceOf(option) === keySource ? keyOptions[option] : [];
  const secrets = await readOwnerFiles(
    { identityFiles: listGivenFiles('identityFile'), passphraseFiles: listGivenFiles('passphraseFile') },
    report.warn,
  );
  if (secrets.identities.length + secrets.passphrases.length === 0) {
    throw new UsageError('No key was given.', MISSING_KEY_ADVICE.decrypt);
  }
  return secrets;
}

/**
 * Returns the `--store` or `--api` arguments for a suggested command. A folder becomes absolute, so that the command
 * works from anywhere.
 */
export function buildStoreArguments(store: string | undefined, asOf?: Date): string[] {
  const isFolder = store !== undefined && !/^[a-z][a-z0-9+.-]+:/i.test(store);
  return [
    isApiAddress(store) ? '--api' : '--store',
    isFolder ? path.resolve(store) : (store ?? 'STORE'),
    ...(asOf === undefined ? [] : ['--as-of', asOf.toISOString()]),
  ];
}

type OwnerKeyOptions = Pick<GivenOwnerKeys, 'identityFile' | 'passphraseFile'> & {
  readonly keyCommand?: string | undefined;
  readonly api?: string | undefined;
  readonly apiKeyFile?: string | undefined;
};

/** Returns the arguments that give the owner key or the API key to a suggested command, with absolute paths. */
export function buildOwnerKeyArguments(options: OwnerKeyOptions): string[] {
  const { keyFile, keyCommand, passphraseFile, apiKeyFile } = buildSuggestedOwnerKeyOptions(options);
  return [
    ...(apiKeyFile === undefined ? [] : ['--api-key-file', apiKeyFile]),
    ...keyFile.flatMap((file) => ['--key-file', file]),
    ...(keyCommand === undefined ? [] : ['--key-command', keyCommand]),
    ...passphraseFile.flatMap((file) => ['--passphrase-file', file]),
  ];
}

/** Returns the store and the owner key as options of `suggestCommand`, with absolute paths. */
export function buildSuggestedStoreAndKeyOptions(
  options: OwnerKeyOptions & { readonly store: string | undefined },
): ReturnType<typeof buildSuggestedOwnerKeyOptions> & { store?: string; api?: string } {
  const { api, store } = options;
  return {
    ...(api === undefined ? { store: buildStoreArguments(store)[1]! } : { api }),
    ...buildSuggestedOwnerKeyOptions(options),
  };
}

function buildSuggestedOwnerKeyOptions({
  identityFile,
  keyCommand,
  passphraseFile,
  api,
  apiKeyFile,
}: OwnerKeyOptions): {
  keyFile: string[];
  keyCommand?: string | undefined;
  passphraseFile: string[];
  apiKeyFile?: string | undefined;
} {
  if (api !== undefined)
    return { keyFile: [], passphraseFile: [], apiKeyFile: apiKeyFile && path.resolve(apiKeyFile) };
  return {
    keyFile: identityFile.filter((file) => !isKeyCommandPseudoFile(file)).map((file) => path.resolve(file)),
    keyCommand: identityFile.some(isKeyCommandPseudoFile) ? keyCommand : undefined,
    passphraseFile: passphraseFile.map((file) => path.resolve(file)),
  };
}
