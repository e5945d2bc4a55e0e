/* Opens or creates the store with the owner key, which never leaves the operator's machine. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { isKlosetError } from '@etcd-kloset/errors';
import {
  deriveRecipient,
  listClusters,
  type MasterBundle,
  openStore,
  createOwnerRing,
  readIdentityFile,
  requireNoFatalLifecycleRules,
  requireNewestEpoch,
  requireRequestedLocksEnforced,
  type Store,
  testLockEnforcement,
} from '@etcd-kloset/kloset';
import { type StoreSurvey } from '@etcd-kloset/setup';
import { type Storage } from '@etcd-kloset/storage';
import { isBucketAddress } from '@etcd-kloset/storage/backends';
import { CliError } from '../cli-error.ts';
import { type Invocation } from '../commands/command.ts';
import { type setupOptions } from '../commands/setup.ts';
import { createStoreForOwners, prepareEmptyLocation, RETRY_TIMEOUT_MS } from '../store/create-store.ts';
import { isKeyCommandPseudoFile } from '../store/key-command.ts';
import { labelFromFileName, type NewOwner, parseAndValidateNewOwners } from '../store/new-owners.ts';
import { type GivenOwnerKeys, openMasterKeysAsOwner } from '../store/open-keys-from-options.ts';
import { buildStoreOpeningOptions } from '../store/store-identity.ts';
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
    bundle: MasterBundle | undefined,
    newOwners: readonly NewOwner[],
  ): Pick<StoreSurvey, 'bundle' | 'newKeyFiles' | 'keyOption' | 'withStore'> => ({
    bundle,
    newKeyFiles: newOwners.flatMap((owner) => (owner.kind === 'identity' ? owner.file : [])),
    keyOption: findKeyOption(invocation),
    withStore: (finalAddress, work) => withOwnerStore(invocation, finalAddress, bundle, newOwners, work),
  });
  const inspectStorage = async (storage: Storage): Promise<StoreSurvey> => {
    const store = await openStoreIfAny(invocation, storage);
    const masterKeyBundle = store && (await openOwnerKey(invocation, store));
    const newOwners = store === undefined ? await planNewOwners(invocation, mayCreate) : [];
    (await requireNoFatalLifecycleRules(storage, signal)).forEach(report.warn);
    const objectLockReport = await testLockEnforcement(storage, signal);
    requireRequestedLocksEnforced(storage, objectLockReport);
    const clusters =
      store && masterKeyBundle ? await listClusters(store, createOwnerRing(masterKeyBundle)) : [];
    return {
      ...describeOwners(masterKeyBundle, newOwners),
      clusters: clusters.map(({ name }) => name),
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
    // A folder is created together with the store, but a bucket is not.
    if (!isKlosetError(error) || error.code !== 'storage.missing' || isBucketAddress(address)) throw error;
    const newOwners = await planNewOwners(invocation, mayCreate);
    return {
      ...describeOwners(undefined, newOwners),
      clusters: [],
      locks: undefined,
      requestedLock: undefined,
    };
  }
}

/** Runs `work` with the surveyed store, and creates it first if it is new. */
function withOwnerStore<Result>(
  invocation: SetupInvocation,
  address: string,
  masterKeyBundle: MasterBundle | undefined,
  newOwners: readonly NewOwner[],
  work: (store: Store, bundle: MasterBundle) => Promise<Result>,
): Promise<Result> {
  const { options, report, signal } = invocation;
  const storageOptions = {
    report,
    signal,
    create: masterKeyBundle === undefined,
    retryTimeoutMs: options.retryTimeout,
  };
  return withStorage(address, storageOptions, async (storage) => {
    if (masterKeyBundle !== undefined)
      return work(await openExpectedStore(invocation, storage), masterKeyBundle);
    await prepareEmptyLocation(storage, report);
    const createdStore = await createStoreForOwners(storage, newOwners, invocation);
    return work(createdStore.store, createdStore.bundle);
  });
}

/** The files of the owner key. Without a key option, that is `identity.txt` in the current folder. */
function listOwnerKeyFiles({ options }: SetupInvocation): GivenOwnerKeys {
  const hasKeyOption = options.identityFile.length + options.passphraseFile.length > 0;
  return { ...options, identityFile: hasKeyOption ? options.identityFile : [DEFAULT_KEY_FILE] };
}

/** A key command is not repeated, because its text may contain a secret. */
function findKeyOption(invocation: SetupInvocation): StoreSurvey['keyOption'] {
  const { identityFile, passphraseFile } = listOwnerKeyFiles(invocation);
  const findName = (files: readonly string[]): string | undefined =>
    files
      .filter((file) => !isKeyCommandPseudoFile(file) && !/^(-$|\/dev\/(fd|stdin)|\/proc\/)/.test(file))
      .map((file) => path.basename(file))[0];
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

async function openStoreIfAny(invocation: SetupInvocation, storage: Storage): Promise<Store | undefined> {
  try {
    return await openExpectedStore(invocation, storage);
  } catch (error) {
    const isStoreMissing =
      isKlosetError(error) && error.code === 'store.not-a-store' && error.context['object'] === undefined;
    if (!isStoreMissing) throw error;
    return undefined;
  }
}

async function openOwnerKey(invocation: SetupInvocation, store: Store): Promise<MasterBundle> {
  const ownerKeyFiles = listOwnerKeyFiles(invocation);
  const usesDefaultKeyFile = ownerKeyFiles.identityFile !== invocation.options.identityFile;
  if (usesDefaultKeyFile && !existsSync(DEFAULT_KEY_FILE)) {
    throw new UsageError(
      `${store.storage.url} is a store already, and its owner key is not in ${path.resolve(DEFAULT_KEY_FILE)}.`,
      'Give the owner key with --key-file, --key-command or --passphrase-file.',
    );
  }
  const sourceOf = usesDefaultKeyFile ? () => 'command line' as const : invocation.sourceOf;
  const masterKeyBundle = await openMasterKeysAsOwner(store, {
    ...invocation,
    given: ownerKeyFiles,
    sourceOf,
  });
  await requireNewestEpoch(store, masterKeyBundle);
  return masterKeyBundle;
}

async function planNewOwners(invocation: SetupInvocation, mayCreate: boolean): Promise<NewOwner[]> {
  const { options, report } = invocation;
  // Do not create a store if an existing one is expected. A second, empty store would hide that the backups are gone,
  // or that the address is wrong.
  if (!mayCreate || options.storeId !== undefined) {
    throw new CliError('setup.no-store', 'there is no store at this address', {
      advice:
        'Check the address. To create a new store, give --store without --store-id and --retention-only.',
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
