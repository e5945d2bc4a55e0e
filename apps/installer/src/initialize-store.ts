/*
 * Creates a store and the Secrets with its writer key and maintenance key.
 *
 * Invariants:
 * - An existing store or Secret is never changed, and a missing store is never replaced by an empty one.
 * - The master keys exist only in this process's memory and, encrypted to the recipients, in the store's key files.
 * - The process can be killed at any point. It first saves everything that it derives from the master keys in one
 *   Secret, the journal, from which the next run continues.
 * - The Secrets with the keys appear after the store, so no service starts before the store exists.
 */
import {
  requireValidRecipient,
  CLUSTERS_PREFIX,
  createMasterBundle,
  createStore,
  encodeCredential,
  issueMaintenanceCredential,
  issueWriterCredential,
  KEY_FOLDER,
  keyFileName,
  openStore,
  requireNoFatalLifecycleRules,
  STORE_FILE,
  encryptMasterKeys,
} from '@etcd-kloset/kloset';
import { type Storage } from '@etcd-kloset/storage';
import { InstallerError } from './errors.ts';
import { type Secrets } from './secrets-client.ts';

export interface StoreSetup {
  /** Public age recipients, who become the owners of a new store. */
  readonly recipients: readonly string[];
  readonly secretNames: { readonly writer: string; readonly maintenance: string; readonly journal: string };
  readonly log: (line: string) => void;
}

interface Journal {
  readonly storeId: string;
  readonly keyFiles: readonly { readonly name: string; readonly base64: string }[];
  readonly writerKey: string;
  readonly keeperKey: string;
}

export async function initializeStore(storage: Storage, secrets: Secrets, setup: StoreSetup): Promise<void> {
  const { secretNames, log } = setup;
  const keyJournalSecretData = await secrets.read(secretNames.journal);
  if (keyJournalSecretData === undefined && (await isInitialized(storage, secrets, setup))) {
    log(`The store ${storage.url} and its keys exist already.`);
    return;
  }
  if (keyJournalSecretData === undefined) {
    (await requireNoFatalLifecycleRules(storage)).forEach(log);
    await secrets.create(secretNames.journal, { journal: JSON.stringify(await generateKeys(setup)) });
    // The journal is read back, because a concurrent run may have created it first.
    return initializeStore(storage, secrets, setup);
  }

  const {
    storeId,
    keyFiles,
    writerKey,
    keeperKey: maintenanceKey,
  } = JSON.parse(keyJournalSecretData['journal']!) as Journal;
  if (!(await hasStore(storage))) {
    const decodedKeyFiles = keyFiles.map(({ name, base64 }) => ({
      name,
      bytes: Buffer.from(base64, 'base64'),
    }));
    await createStore(storage, storeId, decodedKeyFiles, undefined, log);
  } else if ((await openStore(storage)).id !== storeId) {
    throw keysMissingError(storage, [secretNames.writer, secretNames.maintenance], secretNames.journal);
  }
  await secrets.create(secretNames.maintenance, { 'keeper.key': maintenanceKey });
  await secrets.create(secretNames.writer, { 'writer.key': writerKey });
  await secrets.remove(secretNames.journal);
  log(`Created the store ${storage.url} with the id ${storeId}. Keep the id with the owner key.`);
}

/** @returns whether the store and both keys exist. @throws InstallerError if only some of them do */
async function isInitialized(
  storage: Storage,
  secrets: Secrets,
  { secretNames }: StoreSetup,
): Promise<boolean> {
  const keySecretNames = [secretNames.writer, secretNames.maintenance];
  const missingSecretNames: string[] = [];
  for (const name of keySecretNames)
    if ((await secrets.read(name)) === undefined) missingSecretNames.push(name);
  if (await hasStore(storage)) {
    if (missingSecretNames.length > 0) throw keysMissingError(storage, missingSecretNames);
    return true;
  }
  if (missingSecretNames.length === keySecretNames.length) return false;
  throw new InstallerError(
    'installer.store-missing',
    `There is no store in ${storage.url}, but this namespace has Secrets with the keys of an earlier store.`,
    {
      advice: `Check the store's URL and its volume. To start over with an empty store, delete the Secrets ${keySecretNames.join(' and ')}.`,
    },
  );
}

async function hasStore(storage: Storage): Promise<boolean> {
  return (
    (await storage.stat(STORE_FILE)) !== undefined || (await storage.folders(CLUSTERS_PREFIX)).length > 0
  );
}

async function generateKeys({ recipients }: StoreSetup): Promise<Journal> {
  if (recipients.length === 0) throw new InstallerError('installer.usage', 'A new store needs a recipient.');
  const masterKeyBundle = createMasterBundle();
  const keyFiles = [];
  for (const recipient of recipients) {
    await requireValidRecipient(recipient);
    const encryptedMasterKeys = await encryptMasterKeys(masterKeyBundle, { recipient });
    const name = KEY_FOLDER + keyFileName(`recipient-${recipient.slice(-6)}`, encryptedMasterKeys);
    keyFiles.push({ name, base64: Buffer.from(encryptedMasterKeys).toString('base64') });
  }
  return {
    storeId: masterKeyBundle.store,
    keyFiles,
    writerKey: encodeCredential(issueWriterCredential(masterKeyBundle)),
    keeperKey: encodeCredential(issueMaintenanceCredential(masterKeyBundle)),
  };
}

function keysMissingError(storage: Storage, names: readonly string[], staleJournal?: string): InstallerError {
  const cleanupAdvice = staleJournal === undefined ? '' : ` Then delete the Secret ${staleJournal}.`;
  return new InstallerError(
    'installer.keys-missing',
    `The store ${storage.url} exists already, and these Secrets with its keys are missing: ${names.join(', ')}.`,
    {
      advice:
        'Only an owner can issue keys for an existing store. Run `etcd-kloset keys writer` and `etcd-kloset keys maintenance`, ' +
        `and create the Secrets from writer.key and keeper.key.${cleanupAdvice}`,
    },
  );
}
