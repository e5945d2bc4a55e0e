/* Opens or creates the store with the operator's keys. The owner key never leaves the operator's machine. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { isKlosetError } from '@etcd-kloset/errors';
import {
  deriveRecipient,
  listClusters,
  listClusterIds,
  createCredentialRing,
  type Credential,
  readCredentialFile,
  requireKeyBelongsToStore,
  openStore,
  readIdentityFile,
  requireNoFatalLifecycleRules,
  requireNewestEpoch,
  requireRequestedLocksEnforced,
  type Store,
  testLockEnforcement,
} from '@etcd-kloset/kloset';
import { deriveSetupKeys, type SetupKeys, type StoreSurvey } from '@etcd-kloset/setup';
import { type Storage } from '@etcd-kloset/storage';
import { isBucketAddress } from '@etcd-kloset/storage/backends';
import { CliError } from '../cli-error.ts';
import { type Invocation } from '../commands/command.ts';
import { type setupOptions } from '../commands/setup.ts';
import { listKeyFiles } from '../remembered/cluster-files.ts';
import { createStoreForOwners, prepareEmptyLocation, RETRY_TIMEOUT_MS } from '../store/create-store.ts';
import { isKeyCommandPseudoFile, isReusableKeyPath } from '../store/key-command.ts';
import { labelFromFileName, type NewOwner, parseAndValidateNewOwners } from '../store/new-owners.ts';
import {
  chooseKeyRole,
  type GivenOwnerKeys,
  openMasterKeysAsOwner,
} from '../store/open-keys-from-options.ts';
import { requireStoreId, buildStoreOpeningOptions } from '../store/store-identity.ts';
import { withStorage } from '../store/with-storage.ts';
import { UsageError } from '../usage-error.ts';

const DEFAULT_KEY_FILE = 'identity.txt';

type SetupInvocation = Invocation<typeof setupOptions>;

/** Finds out what is at an address. It writes only the hidden object of the lock test. */
export async function surveyStore(
  invocation: SetupInvocation,
  address: string,
  mayCreate: boolean,
): Promise<StoreSurvey> {
  const { options, report, signal } = invocation;
  const describeOwners = (
    keys: SetupKeys | undefined,
    newOwners: readonly NewOwner[],
  ): Pick<StoreSurvey, 'keys' | 'newKeyFiles' | 'keyOption' | 'withStore'> => ({
    keys,
    newKeyFiles: newOwners.flatMap((owner) => (owner.kind === 'identity' ? owner.file : [])),
    keyOption: usesIssuedKeys(invocation) ? undefined : findKeyOption(invocation),
    withStore: (finalAddress, work) => withOwnerStore(invocation, finalAddress, keys, newOwners, work),
  });
  const inspectStorage = async (storage: Storage): Promise<StoreSurvey> => {
    const store = await openStoreIfAny(invocation, storage);
    const keys = store && (await openKeys(invocation, store));
    const newOwners = store === undefined ? await planNewOwners(invocation, mayCreate) : [];
    (await requireNoFatalLifecycleRules(storage, signal)).forEach(report.warn);
    const objectLockReport = await testLockEnforcement(storage, signal);
    requireRequestedLocksEnforced(storage, objectLockReport);
    const clusters = store && keys ? await listClusters(store, keys.ring) : [];
    return {
      ...describeOwners(keys, newOwners),
      clusters: clusters.map(({ name }) => name),
      clusterIds: store === undefined ? [] : await listClusterIds(store),
      locks: objectLockReport,
      requestedLock: storage.lock?.requestedTerms,
    };
  };
  try {
    return await withStorage(
      address,
      { report, signal, retryTimeoutMs: options.retryTimeout ?? RETRY_TIMEOUT_MS },
      inspectStorage,
    );
  } catch (error) {
    if (!isMissingFolder(error, address)) throw error;
    const newOwners = await planNewOwners(invocation, mayCreate);
    return {
      ...describeOwners(undefined, newOwners),
      clusters: [],
      clusterIds: [],
      locks: undefined,
      requestedLock: undefined,
    };
  }
}

/** A folder is created together with the store, but a bucket is not. */
export function isMissingFolder(error: unknown, address: string): boolean {
  return isKlosetError(error) && error.code === 'storage.missing' && !isBucketAddress(address);
}

/** Runs `work` with the surveyed store, and creates it first if it is new. */
function withOwnerStore<Result>(
  invocation: SetupInvocation,
  address: string,
  keys: SetupKeys | undefined,
  newOwners: readonly NewOwner[],
  work: (store: Store, keys: SetupKeys) => Promise<Result>,
): Promise<Result> {
  const { options, report, signal } = invocation;
  const storageOptions = {
    report,
    signal,
    create: keys === undefined,
    retryTimeoutMs: options.retryTimeout,
  };
  return withStorage(address, storageOptions, async (storage) => {
    if (keys !== undefined) return work(await openExpectedStore(invocation, storage), keys);
    await prepareEmptyLocation(storage, report);
    const createdStore = await createStoreForOwners(storage, newOwners, invocation);
    return work(createdStore.store, deriveSetupKeys(createdStore.bundle));
  });
}

/** The files of the owner key. Without a key option, that is `identity.txt` in the current folder. */
function listOwnerKeyFiles({ options }: SetupInvocation): GivenOwnerKeys {
  const hasKeyOption = options.identityFile.length + options.passphraseFile.length > 0;
  return { ...options, identityFile: hasKeyOption ? options.identityFile : [DEFAULT_KEY_FILE] };
}

/** The key files with which this run opens the store. */
export function listUsedKeyFiles(invocation: SetupInvocation): ReturnType<typeof listKeyFiles> {
  return listKeyFiles(
    usesIssuedKeys(invocation)
      ? { ...invocation.options, identityFile: [], passphraseFile: [] }
      : {
          ...invocation.options,
          ...listOwnerKeyFiles(invocation),
          writerKeyFile: undefined,
          keeperKeyFile: undefined,
        },
  );
}

/** A key command is not repeated, because its text may contain a secret. */
function findKeyOption(invocation: SetupInvocation): StoreSurvey['keyOption'] {
  const { identityFile, passphraseFile } = listOwnerKeyFiles(invocation);
  const findName = (files: readonly string[]): string | undefined =>
    files.filter(isReusableKeyPath).map((file) => path.basename(file))[0];
  const [keyName, passphraseName] = [findName(identityFile), findName(passphraseFile)];
  if (keyName !== undefined) return { keyFile: keyName };
  return passphraseName === undefined ? undefined : { passphraseFile: passphraseName };
}

function openExpectedStore(
  { options, environment, report }: SetupInvocation,
  storage: Storage,
): Promise<Store> {
  return openStore(
    storage,
    buildStoreOpeningOptions(storage, { storeId: options.storeId, environment, report }),
  );
}

export async function openStoreIfAny(
  invocation: SetupInvocation,
  storage: Storage,
): Promise<Store | undefined> {
  try {
    return await openExpectedStore(invocation, storage);
  } catch (error) {
    const isStoreMissing =
      isKlosetError(error) && error.code === 'store.not-a-store' && error.context['object'] === undefined;
    if (!isStoreMissing) throw error;
    return undefined;
  }
}

/** Whether the operator has only writer or maintenance keys. Such a key in the environment does not displace identity.txt. */
function usesIssuedKeys({ options, sourceOf }: SetupInvocation): boolean {
  const role = chooseKeyRole(options, sourceOf, 'decrypt');
  if (role === undefined || role === 'owner') return false;
  return sourceOf(`${role}KeyFile`) === 'command line' || !existsSync(DEFAULT_KEY_FILE);
}

/** @param store the store to which the keys must belong */
async function readIssuedKeys({ options, report }: SetupInvocation, store?: Store): Promise<SetupKeys> {
  const credentials: Credential[] = [];
  for (const file of [options.keeperKeyFile, options.writerKeyFile].filter((each) => each !== undefined)) {
    const { credential, warnings } = await readCredentialFile(file);
    warnings.forEach(report.warn);
    if (store !== undefined) requireKeyBelongsToStore(store, createCredentialRing(credential), file);
    credentials.push(credential);
  }
  return {
    ring: createCredentialRing(credentials[0]!),
    writer: credentials.find(({ role }) => role === 'writer'),
    maintenance: credentials.find(({ role }) => role === 'keeper'),
  };
}

function openKeys(invocation: SetupInvocation, store: Store): Promise<SetupKeys> {
  requireStoreId(store, invocation.options.storeId);
  return usesIssuedKeys(invocation) ? readIssuedKeys(invocation, store) : openOwnerKey(invocation, store);
}

/** Opens the keys from which the folders of `--cluster` follow. It returns undefined without a key or a store. */
export async function openGivenKeys(
  invocation: SetupInvocation,
  address: string,
): Promise<SetupKeys | undefined> {
  const { options, sourceOf, report, signal } = invocation;
  if (usesIssuedKeys(invocation)) return readIssuedKeys(invocation);
  if (options.cluster === undefined || chooseKeyRole(options, sourceOf, 'decrypt') === undefined)
    return undefined;
  return withStorage(address, { report, signal, retryTimeoutMs: RETRY_TIMEOUT_MS }, async (storage) => {
    const store = await openStoreIfAny(invocation, storage);
    return store && openOwnerKey(invocation, store);
  });
}

async function openOwnerKey(invocation: SetupInvocation, store: Store): Promise<SetupKeys> {
  const ownerKeyFiles = listOwnerKeyFiles(invocation);
  const usesDefaultKeyFile = ownerKeyFiles.identityFile !== invocation.options.identityFile;
  if (usesDefaultKeyFile && !existsSync(DEFAULT_KEY_FILE)) {
    throw new UsageError(
      `${store.storage.url} is a store already, and its owner key is not in ${path.resolve(DEFAULT_KEY_FILE)}.`,
      'Give the owner key with --key-file, --key-command or --passphrase-file. To add a cluster, a writer key is enough.',
    );
  }
  const sourceOf = usesDefaultKeyFile ? () => 'command line' as const : invocation.sourceOf;
  const bundle = await openMasterKeysAsOwner(store, {
    ...invocation,
    given: ownerKeyFiles,
    sourceOf,
  });
  await requireNewestEpoch(store, bundle);
  return deriveSetupKeys(bundle);
}

async function planNewOwners(invocation: SetupInvocation, mayCreate: boolean): Promise<NewOwner[]> {
  const { options, report } = invocation;
  // Do not create a store if an existing one is expected. A second, empty store would hide that the backups are gone,
  // or that the address is wrong.
  if (!mayCreate || usesIssuedKeys(invocation) || options.storeId !== undefined) {
    throw new CliError('setup.no-store', 'there is no store at this address', {
      advice:
        'Check the address. To create a new store, give --store without --store-id, --retention-only and writer or maintenance keys.',
    });
  }
  const { identityFile: identityFiles, passphraseFile } = listOwnerKeyFiles(invocation);
  const existingIdentityFiles = identityFiles.filter(
    (file) => isKeyCommandPseudoFile(file) || existsSync(file),
  );
  const recipients = [];
  for (const file of existingIdentityFiles) {
    for (const identity of (await readIdentityFile(file)).identities)
      recipients.push(`${labelFromFileName(file)}=${await deriveRecipient(identity)}`);
  }
  const identityFilesToGenerate = identityFiles.filter((file) => !existingIdentityFiles.includes(file));
  return parseAndValidateNewOwners(
    {
      recipient: recipients,
      passphraseFiles: passphraseFile,
      generateIdentity: identityFilesToGenerate,
      classic: false,
    },
    report,
  );
}
