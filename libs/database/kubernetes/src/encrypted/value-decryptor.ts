import { createDecipheriv } from 'node:crypto';
import { xsalsa20poly1305 } from '@noble/ciphers/salsa.js';
import { isEncrypted } from '../decode/decode-object.ts';
import { KubernetesError } from '../kubernetes-error.ts';
import { type EncryptionKey, parseEncryptionKeys, type KeyProvider } from './encryption-config.ts';

/** Decrypts values that the API server encrypted before storing them in etcd. */
export interface ValueDecryptor {
  /**
   * Returns an unencrypted value unchanged.
   * @param key The etcd key of the value. Some providers authenticate it together with the value.
   * @throws {@link KubernetesError} `value.encrypted`, which names the required provider and key.
   */
  decrypt(key: Uint8Array, value: Uint8Array): Uint8Array;
}

/**
 * @param encryptionConfigs The contents of current and earlier EncryptionConfiguration files. If the list is
 * empty, nothing can be decrypted.
 * @throws {@link KubernetesError} `encryption-config.bad`
 */
export function createDecryptor(encryptionConfigs: readonly string[]): ValueDecryptor {
  return createDecryptorForKeys(encryptionConfigs.flatMap(parseEncryptionKeys));
}

export function createDecryptorForKeys(encryptionKeys: readonly EncryptionKey[]): ValueDecryptor {
  return {
    decrypt: (etcdKey, value) => {
      if (!isEncrypted(value)) return value;
      const bytes = Buffer.from(value.buffer, value.byteOffset, value.byteLength);
      let hasKeyWithName = false;
      for (const key of encryptionKeys) {
        const encryptionPrefix = `k8s:enc:${key.provider}:v1:${key.name}:`;
        if (!bytes.subarray(0, encryptionPrefix.length).equals(Buffer.from(encryptionPrefix))) continue;
        hasKeyWithName = true;
        const plaintext = tryDecrypt(key, bytes.subarray(encryptionPrefix.length), etcdKey);
        if (plaintext !== undefined) return plaintext;
      }
      throw missingKeyError(bytes, hasKeyWithName);
    },
  };
}

/** The formats are those of apiserver/pkg/storage/value/encrypt in Kubernetes. */
const DECRYPT: Readonly<
  Record<KeyProvider, (key: Buffer, ciphertext: Buffer, etcdKey: Uint8Array) => Uint8Array>
> = {
  aescbc: (key, ciphertext) => {
    const decipher = createDecipheriv(`aes-${key.length * 8}-cbc`, key, ciphertext.subarray(0, 16));
    return Buffer.concat([decipher.update(ciphertext.subarray(16)), decipher.final()]);
  },
  aesgcm: (key, ciphertext, etcdKey) => {
    const algorithmName = `aes-${key.length * 8}-gcm` as 'aes-256-gcm';
    const decipher = createDecipheriv(algorithmName, key, ciphertext.subarray(0, 12), { authTagLength: 16 });
    decipher.setAAD(etcdKey).setAuthTag(ciphertext.subarray(-16));
    return Buffer.concat([decipher.update(ciphertext.subarray(12, -16)), decipher.final()]);
  },
  secretbox: (key, ciphertext) =>
    xsalsa20poly1305(key, ciphertext.subarray(0, 24)).decrypt(ciphertext.subarray(24)),
};

/** @returns undefined if the value was encrypted with a different key that has the same name. */
function tryDecrypt(
  { provider, secret }: EncryptionKey,
  ciphertext: Buffer,
  etcdKey: Uint8Array,
): Uint8Array | undefined {
  let plaintext: Uint8Array;
  try {
    plaintext = DECRYPT[provider](secret, ciphertext, etcdKey);
  } catch {
    return undefined;
  }
  // CBC is not authenticated: about one wrong key in 256 produces valid padding.
  return provider !== 'aescbc' || startsLikeKubernetesObject(plaintext) ? plaintext : undefined;
}

/** An API server writes only protobuf, JSON or CBOR. */
function startsLikeKubernetesObject(value: Uint8Array): boolean {
  const head = Buffer.from(value.subarray(0, 4)).toString('latin1');
  return head === 'k8s\0' || head.startsWith('{') || head.startsWith('\xd9\xd9\xf7');
}

const HEAD = /^k8s:enc:([^:]+):(v\d+):([^:]+):/;
const MAX_HEADER_BYTES = 300;

function missingKeyError(value: Buffer, hasKeyWithName: boolean): KubernetesError {
  const [, provider, version, keyName] =
    HEAD.exec(value.subarray(0, MAX_HEADER_BYTES).toString('latin1')) ?? [];
  const [message, advice] = describeMissingKey(provider, version, keyName, hasKeyWithName);
  return new KubernetesError('value.encrypted', message, { advice, context: { provider, key: keyName } });
}

function describeMissingKey(
  provider: string | undefined,
  version: string | undefined,
  keyName: string | undefined,
  hasKeyWithName: boolean,
): readonly [message: string, advice: string] {
  if (provider === undefined)
    return [
      'The value is encrypted, but its header does not name a key.',
      'Inspect the raw value. It may be corrupt.',
    ];
  if (provider === 'kms')
    return [
      `The value is encrypted by the KMS plugin "${keyName}" (${version}).`,
      'Only that KMS can decrypt it. Restore the cluster and read the value through an API server that uses this plugin.',
    ];
  const messageStart = `The value is encrypted with the ${provider} key "${keyName}"`;
  return hasKeyWithName
    ? [
        `${messageStart}, but the given key with that name does not decrypt it.`,
        'Provide the EncryptionConfiguration that the API server used when the value was written.',
      ]
    : [`${messageStart}.`, "Provide the API server's EncryptionConfiguration, which contains this key."];
}
