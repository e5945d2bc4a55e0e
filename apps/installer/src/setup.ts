import { parseArgs } from 'node:util';
import { buildConfiguredStorageOptions, loadConfiguration } from '@etcd-kloset/platform';
import { openStorageWithRetry, withRetryWarnings } from '@etcd-kloset/storage';
import { InstallerError } from './errors.ts';
import { initializeStore } from './initialize-store.ts';
import { type SecretData, type Secrets } from './secrets-client.ts';
import {
  generateApiKeySecret,
  generateDefinitionKeysSecret,
  generateRedisSecret,
} from './service-secrets.ts';

const text = { type: 'string' } as const;
const OPTIONS = {
  store: text,
  recipient: { type: 'string', multiple: true },
  'redis-address': text,
  'redis-secret': text,
  'api-keys-secret': text,
  'definitions-secret': text,
  'writer-secret': text,
  'keeper-secret': text,
  'journal-secret': text,
} as const;

/** The retry timeout is shorter than Helm's default timeout of five minutes, so that the job's own error is reported. */
const RETRY_TIMEOUT_MS = 60_000;

/** Creates whatever is missing of the services' Secrets and the store. Running it again changes nothing. */
export async function ensureSecretsAndStore(
  argv: readonly string[],
  env: NodeJS.ProcessEnv,
  secrets: Secrets,
  log: (line: string) => void,
): Promise<void> {
  const { values: parsedOptions } = parseArgs({ args: [...argv], options: OPTIONS });
  const requireOption = (name: Exclude<keyof typeof OPTIONS, 'recipient'>): string => {
    const value = parsedOptions[name];
    if (value === undefined) throw new InstallerError('installer.usage', `--${name} is required.`);
    return value;
  };
  const ensureSecret = async (name: string, data: SecretData): Promise<void> => {
    const isNew = (await secrets.read(name)) === undefined && (await secrets.create(name, data));
    log(isNew ? `Created the Secret ${name}.` : `The Secret ${name} exists already.`);
  };

  const redisAddress = parsedOptions['redis-address'];
  if (redisAddress !== undefined)
    await ensureSecret(requireOption('redis-secret'), generateRedisSecret(redisAddress));
  const apiKeySecretData = generateApiKeySecret();
  await ensureSecret(requireOption('api-keys-secret'), apiKeySecretData);
  await ensureSecret(requireOption('definitions-secret'), generateDefinitionKeysSecret());

  // Use placeholders, because the configuration refers to Secrets that this pod cannot mount before they exist. The
  // setup uses neither value.
  const placeholderEnvVars = { REDIS_URL: 'rediss://unused', ADMIN_KEY_HASH: apiKeySecretData['admin-hash'] };
  const storeConfig = loadConfiguration(undefined, { ...env, ...placeholderEnvVars }).stores[
    requireOption('store')
  ];
  if (storeConfig === undefined)
    throw new InstallerError(
      'installer.usage',
      `The configuration has no store named ${requireOption('store')}.`,
    );
  const storage = await openStorageWithRetry(
    storeConfig.url,
    { ...buildConfiguredStorageOptions(storeConfig), create: true },
    withRetryWarnings({ giveUpAfterMs: RETRY_TIMEOUT_MS }, log),
  );
  try {
    await initializeStore(storage, secrets, {
      recipients: parsedOptions.recipient ?? [],
      secretNames: {
        writer: requireOption('writer-secret'),
        maintenance: requireOption('keeper-secret'),
        journal: requireOption('journal-secret'),
      },
      log,
    });
  } finally {
    await storage.close();
  }
}
