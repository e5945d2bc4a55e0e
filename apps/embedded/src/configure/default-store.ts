import { existsSync } from 'node:fs';
import { appendFile, readFile } from 'node:fs/promises';
import {
  CLUSTERS_PREFIX,
  createMasterBundle,
  createStore,
  generateIdentity,
  issueWriterCredential,
  KEY_FOLDER,
  keyFileName,
  decryptMasterKeysAsOwner,
  openStore,
  readIdentityFile,
  STORE_FILE,
  encryptMasterKeys,
  writeCredentialFile,
  writeIdentityFile,
  type MasterBundle,
} from '@etcd-kloset/kloset';
import { openStorageWithRetry, type Storage } from '@etcd-kloset/storage';
import { EmbeddedError } from '../errors.ts';
import { type StateFolder } from '../state/state-folder.ts';

/** The default store in the state folder, used if no store is configured. */
export interface OwnStore {
  readonly folder: string;
  /** The owner key. No backup can be restored without it. */
  readonly identityFile: string;
  readonly writerKeyFile: string;
  /** Whether this start created the store. */
  readonly isNew: boolean;
}

/** Opens the default store. It creates the store, its owner key and a writer key if they are missing. */
export async function openOrCreateDefaultStore(state: StateFolder): Promise<OwnStore> {
  const folder = state.resolvePath('store');
  const identityFile = state.resolvePath('identity.txt');
  const writerKeyFile = state.resolvePath('writer.key');
  const storage = await openStorageWithRetry(folder, { create: true });
  try {
    const isNew = (await storage.stat(STORE_FILE)) === undefined && !(await hasClusters(storage));
    const masterKeyBundle = isNew
      ? await createStoreAndOwnerKey(storage, identityFile)
      : existsSync(writerKeyFile)
        ? undefined
        : await openMasterKeys(storage, identityFile);
    if (masterKeyBundle !== undefined)
      await writeCredentialFile(writerKeyFile, issueWriterCredential(masterKeyBundle));
    return { folder, identityFile, writerKeyFile, isNew };
  } finally {
    await storage.close();
  }
}

/** A store with clusters is not new. If it has lost only `kloset.json`, that is repaired on use. */
async function hasClusters(storage: Storage): Promise<boolean> {
  for await (const _ of storage.list(CLUSTERS_PREFIX)) return true;
  return false;
}

async function createStoreAndOwnerKey(storage: Storage, identityFile: string): Promise<MasterBundle> {
  const masterKeyBundle = createMasterBundle();
  const recipient = await ensureIdentityAndGetRecipient(identityFile, masterKeyBundle.store);
  const encryptedMasterKeys = await encryptMasterKeys(masterKeyBundle, { recipient });
  await createStore(storage, masterKeyBundle.store, [
    { name: KEY_FOLDER + keyFileName('identity', encryptedMasterKeys), bytes: encryptedMasterKeys },
  ]);
  return masterKeyBundle;
}

/** The public key of a new identity, or of the one that an interrupted start left behind. */
async function ensureIdentityAndGetRecipient(identityFile: string, store: string): Promise<string> {
  if (!existsSync(identityFile)) {
    const identity = await generateIdentity('hybrid');
    await writeIdentityFile(identityFile, { ...identity, store });
    return identity.recipient;
  }
  const recipient = /^# public key: (\S+)$/m.exec(await readFile(identityFile, 'utf8'))?.[1];
  if (recipient !== undefined) {
    await appendFile(identityFile, `# store ${store}\n`);
    return recipient;
  }
  throw new EmbeddedError(
    'start.folder',
    `${identityFile} exists without a store, and contains no public key.`,
    {
      advice: 'Move the file elsewhere, or give an existing store with --store.',
    },
  );
}

export async function openMasterKeys(storage: Storage, identityFile: string): Promise<MasterBundle> {
  const store = await openStore(storage);
  const { identities } = await readIdentityFile(identityFile);
  return decryptMasterKeysAsOwner(store, { identities, passphrases: [] });
}
