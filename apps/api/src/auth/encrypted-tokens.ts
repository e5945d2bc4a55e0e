import { hkdfSync, randomBytes, type KeyObject } from 'node:crypto';
import { EncryptJWT, jwtDecrypt, type JWTPayload } from 'jose';

/** Encrypted and authenticated tokens for cookies. The browser can neither read nor change them. */
export interface Tokens {
  /** @param endsAt when the token expires, in milliseconds since 1970 */
  encrypt(content: JWTPayload, endsAt: number): Promise<string>;
  /** Decrypts a token. Undefined if it has expired or was not issued with the same key. */
  decrypt(token: string): Promise<JWTPayload | undefined>;
}

const ENCRYPTION = { alg: 'dir', enc: 'A256GCM' };

/**
 * @param signingKey the API's signing key, shared by all replicas; without it, tokens are valid only in this
 * process
 * @param purpose separates the keys, so that a token cannot be used for another purpose
 */
export function createTokenCipher(signingKey: KeyObject | undefined, purpose: string): Tokens {
  const keyMaterial = signingKey?.export({ format: 'der', type: 'pkcs8' }) ?? randomBytes(32);
  const encryptionKey = new Uint8Array(hkdfSync('sha256', keyMaterial, '', `etcd-kloset ${purpose} v1`, 32));
  return {
    encrypt: (content, endsAt) =>
      new EncryptJWT(content)
        .setProtectedHeader(ENCRYPTION)
        .setExpirationTime(Math.floor(endsAt / 1000))
        .encrypt(encryptionKey),
    async decrypt(token) {
      try {
        const { payload } = await jwtDecrypt(token, encryptionKey, {
          keyManagementAlgorithms: [ENCRYPTION.alg],
          contentEncryptionAlgorithms: [ENCRYPTION.enc],
          requiredClaims: ['exp'],
        });
        return payload;
      } catch {
        return undefined;
      }
    },
  };
}
