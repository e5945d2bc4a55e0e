import { createPublicKey } from 'node:crypto';
import { existsSync } from 'node:fs';
import { open, readFile } from 'node:fs/promises';
import { openCredentialFile, openStore, writePublicFile, writeSecretFile } from '@etcd-kloset/kloset';
import { type ApiKeyConfig, type Configuration, hashApiKey, newApiKey } from '@etcd-kloset/platform';
import {
  generateDefinitionKeyPair,
  signAndStoreDefinition,
  parseSigningKey,
  listUnsignedDefinitions,
} from '@etcd-kloset/platform/definitions';
import { openStorageWithRetry } from '@etcd-kloset/storage';
import { type StateFolder } from '../state/state-folder.ts';
import { type OwnStore } from './default-store.ts';

/** The generated administrator key, stored in a file that only its owner can read. */
export interface FirstKey {
  readonly config: ApiKeyConfig;
  readonly file: string;
  /** Present only if this start generated the key. */
  readonly token: string | undefined;
}

const NAME = 'first';

export async function readOrCreateAdminKey(state: StateFolder): Promise<FirstKey> {
  const { file, storedToken } = await readAdminKeyFile(state);
  if (storedToken !== '')
    return { config: buildAdminKeyConfig(hashApiKey(storedToken)), file, token: undefined };
  const { token, hash } = newApiKey(NAME);
  const handle = await open(file, 'w', 0o600);
  try {
    await handle.writeFile(`${token}\n`);
    await handle.sync();
  } finally {
    await handle.close();
  }
  return { config: buildAdminKeyConfig(hash), file, token };
}

export interface FormerKey {
  readonly file: string;
  /** The hash to add to `api.keys` to make the key valid again. */
  readonly hash: string;
}

/**
 * Finds a generated key that the configured API keys have replaced. Once API keys are configured, only those are valid,
 * so the generated key must no longer grant access.
 */
export async function findReplacedAdminKey(
  state: StateFolder,
  keys: readonly Pick<ApiKeyConfig, 'hash'>[],
): Promise<FormerKey | undefined> {
  const { file, storedToken } = await readAdminKeyFile(state);
  const hash = hashApiKey(storedToken);
  return storedToken === '' || keys.some((key) => key.hash === hash) ? undefined : { file, hash };
}

async function readAdminKeyFile(
  state: StateFolder,
): Promise<{ readonly file: string; readonly storedToken: string }> {
  const file = state.resolvePath('api-key');
  try {
    return { file, storedToken: (await readFile(file, 'utf8')).trim() };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return { file, storedToken: '' };
    throw error;
  }
}

/** This API key is the only one at first, so it has the permissions to handle a whole incident. */
function buildAdminKeyConfig(hash: string): ApiKeyConfig {
  return { name: NAME, role: ['admin', 'reader'], showSecrets: true, hash, clusters: undefined };
}

/**
 * Opens or creates the key pair that signs cluster definitions in the default store. Existing definitions are
 * signed once, when the keys are created. Unsigned definitions that appear later are ignored.
 */
export async function readOrCreateDefinitionKeys(
  state: StateFolder,
  ownStore: OwnStore,
): Promise<Configuration['definitions']> {
  const signingKeyFile = state.resolvePath('signing.key');
  const publicKeyFile = state.resolvePath('signing.key.pub');
  // The public key is written last, so its presence means that the setup is complete.
  if (existsSync(publicKeyFile)) return { signingKeyFile, publicKeyFile };
  if (!existsSync(signingKeyFile))
    await writeSecretFile(signingKeyFile, generateDefinitionKeyPair().signingKey);
  const signingKey = parseSigningKey(await readFile(signingKeyFile, 'utf8'));
  const publicKey = createPublicKey(signingKey);
  const storage = await openStorageWithRetry(ownStore.folder);
  try {
    const store = await openStore(storage);
    const ring = await openCredentialFile(store, ownStore.writerKeyFile, 'writer', () => undefined);
    for (const unsignedDefinition of await listUnsignedDefinitions(store, ring, [publicKey]))
      await signAndStoreDefinition(store, ring, unsignedDefinition, signingKey, new Date());
  } finally {
    await storage.close();
  }
  await writePublicFile(publicKeyFile, publicKey.export({ type: 'spki', format: 'pem' }));
  return { signingKeyFile, publicKeyFile };
}
