import { hash, randomBytes, timingSafeEqual } from 'node:crypto';
// The CLI loads this file at every start, so `import type` keeps the dependencies of these modules out.
import type { ApiKeyConfig } from '../config/configuration.ts';
import type { Principal } from '../config/principal.ts';

/** The API keys of the configuration. */
export interface ApiKeys {
  readonly size: number;
  /** The key's principal, or undefined for an unknown key. The comparison takes constant time. */
  authenticate(token: string): Principal | undefined;
  /** Looks up a key by the hash that the configuration stores. */
  findPrincipalByHash(hash: string): Principal | undefined;
}

/** Longer tokens are rejected without being hashed. */
const LONGEST_TOKEN = 256;

export function createApiKeyAuthenticator(configs: readonly ApiKeyConfig[]): ApiKeys {
  const knownKeys = configs.map(({ hash, clusters, ...principalFields }) => ({
    hash: Buffer.from(hash),
    principal: { ...principalFields, clusters } satisfies Principal,
  }));
  return {
    size: knownKeys.length,
    authenticate(token) {
      if (token.length > LONGEST_TOKEN) return undefined;
      const givenHash = Buffer.from(hashApiKey(token));
      let foundPrincipal: Principal | undefined;
      // Compare all hashes in constant time, so that timing does not reveal a near match.
      for (const { hash, principal } of knownKeys) {
        if (hash.length === givenHash.length && timingSafeEqual(hash, givenHash)) foundPrincipal = principal;
      }
      return foundPrincipal;
    },
    findPrincipalByHash: (requestedHash) =>
      knownKeys.find(({ hash }) => hash.toString() === requestedHash)?.principal,
  };
}

/** 256 bits: 43 characters of base64url. */
const SECRET_BYTES = 32;

interface NewApiKey {
  /** The API key's token, which is shown once and never stored. */
  readonly token: string;
  /** The hash of the token, which the configuration stores. */
  readonly hash: string;
}

/**
 * Generates an API key of the form `ek_<name>_<43 characters>`. The prefix helps secret scanners, and the
 * name identifies the owner. Neither is secret.
 */
export function newApiKey(name?: string): NewApiKey {
  const sanitizedName = name?.replace(/[^A-Za-z0-9]+/g, '-').replace(/^-|-$/g, '') ?? '';
  const secret = randomBytes(SECRET_BYTES).toString('base64url');
  const token = sanitizedName === '' ? `ek_${secret}` : `ek_${sanitizedName}_${secret}`;
  return { token, hash: hashApiKey(token) };
}

/**
 * The hash that the configuration stores: `sha256:` and 64 hex digits.
 *
 * A fast hash is enough, because a random 256-bit token cannot be guessed. A slow hash on every request would
 * only enable denial of service.
 */
export function hashApiKey(token: string): string {
  return `sha256:${hash('sha256', token, 'hex')}`;
}

export { isCanonicalRelativePath } from '../config/file-paths.ts';
