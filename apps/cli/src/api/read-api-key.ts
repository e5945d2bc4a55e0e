import { readSecretFile } from '@etcd-kloset/kloset';
import { type Environment } from '../options/resolve-options.ts';
import { UsageError } from '../usage-error.ts';

const API_KEY_VARIABLE = 'ETCD_KLOSET_API_KEY';

/**
 * Returns the key in `--api-key-file`, or else the one in the environment.
 *
 * @throws UsageError; KlosetStoreError `key.file-failed`, `key.unreadable`
 */
export async function readApiKey(
  apiKeyFile: string | undefined,
  environment: Environment,
  warn: (sentence: string) => void,
): Promise<string> {
  const { text, warnings } =
    apiKeyFile === undefined
      ? { text: environment[API_KEY_VARIABLE] ?? '', warnings: [] }
      : await readSecretFile(apiKeyFile, 'API key file', { isPhrase: true });
  warnings.forEach(warn);
  const key = text.trim();
  if (/^[\x21-\x7e]+$/.test(key)) return key;
  throw new UsageError(
    apiKeyFile === undefined && key === ''
      ? 'No API key was given.'
      : `${apiKeyFile ?? API_KEY_VARIABLE} does not contain an API key.`,
    `Give --api-key-file FILE, or set ${API_KEY_VARIABLE}. The file or variable must contain only the key.`,
  );
}
