import { isEncrypted } from '../decode/decode-object.ts';
import { getAtPath, getStringAtPath } from '../json.ts';
import { KubernetesError } from '../kubernetes-error.ts';
import { listSecretProviders, parseProviderKeys } from './encryption-config.ts';
import { createDecryptorForKeys } from './value-decryptor.ts';

/** Why an API server cannot read a Secret, or why that is unknown. */
export interface SecretReadProblem {
  readonly answer: 'no' | 'unknown';
  readonly reason: string;
}

/** Returns undefined if the Secret can be read. */
export type SecretReadCheck = (etcdKey: Uint8Array, value: Uint8Array) => SecretReadProblem | undefined;

/**
 * Reads stored Secrets as an API server would: only with the providers that its configuration lists for Secrets.
 *
 * @param encryptionConfig undefined for an API server without `--encryption-provider-config`
 * @throws {@link KubernetesError} `encryption-config.bad`
 */
export function createSecretReadCheck(encryptionConfig: string | undefined): SecretReadCheck {
  const providers = encryptionConfig === undefined ? [] : listSecretProviders(encryptionConfig);
  const keys = providers.flatMap(parseProviderKeys);
  const decryptor = createDecryptorForKeys(keys);
  const readsPlaintext =
    providers.length === 0 || providers.some((provider) => getAtPath(provider, 'identity') !== undefined);
  const kmsNames = providers.map((provider) => getStringAtPath(provider, 'kms', 'name'));
  return (etcdKey, value) => {
    if (!isEncrypted(value))
      return readsPlaintext
        ? undefined
        : { answer: 'no', reason: 'the provider identity, which reads unencrypted values, is missing' };
    try {
      decryptor.decrypt(etcdKey, value);
      return undefined;
    } catch (error) {
      if (!(error instanceof KubernetesError)) throw error;
      const { provider, key } = error.context;
      if (provider === undefined) return { answer: 'no', reason: 'the stored value names no key' };
      const keyTitle = `the ${provider === 'kms' ? 'KMS plugin' : `${String(provider)} key`} ${JSON.stringify(key)}`;
      if (provider === 'kms' && kmsNames.includes(String(key)))
        return { answer: 'unknown', reason: `only ${keyTitle} has the key` };
      const hasName = keys.some((each) => each.provider === provider && each.name === key);
      return {
        answer: 'no',
        reason: `${keyTitle} ${hasName ? 'has the right name, but another secret' : 'is missing'}`,
      };
    }
  };
}
