// Import the whole module. On an old Node.js, a named import of a missing function fails with a confusing
// error.
import crypto, { type KeyObject } from 'node:crypto';
import { KlosetStoreError } from '../errors.ts';

/**
 * X-Wing (draft-connolly-cfrg-xwing-kem, HPKE KEM 0x647A) combines ML-KEM-768 and X25519, and is secure as
 * long as either one is. This module builds it from OpenSSL's two primitives, which node:crypto has had since
 * 24.7. That is twenty times faster than the JavaScript implementations, and OpenSSL handles side channels.
 * The tests compare it with the draft's vectors and two other implementations.
 *
 * - Private key: a 32-byte seed. SHAKE-256 expands it to the ML-KEM seed (d ‖ z, 64 bytes) and the X25519 key
 *   (32).
 * - Public key: the ML-KEM-768 key (1,184 bytes) ‖ the X25519 key (32).
 * - Encapsulation: the ML-KEM-768 ciphertext (1,088 bytes) ‖ an ephemeral X25519 public key (32).
 */
export const X_WING = { privateKeyBytes: 32, publicKeyBytes: 1216, encapsulationBytes: 1120 } as const;

const ML_KEM_PUBLIC_BYTES = 1184;
const ML_KEM_CIPHERTEXT_BYTES = 1088;
const ML_KEM_SEED_BYTES = 64;

/** The draft's label, six bytes that draw an X-wing: `\./` above `/^\`. */
const LABEL = Buffer.from('5c2e2f2f5e5c', 'hex');

/** The DER prefixes of raw keys: X25519 from RFC 8410, ML-KEM-768 from RFC 9935. */
const DER = {
  x25519Public: Buffer.from('302a300506032b656e032100', 'hex'),
  x25519Private: Buffer.from('302e020100300506032b656e04220420', 'hex'),
  mlKemPublic: Buffer.from('308204b2300b0609608648016503040402038204a100', 'hex'),
  mlKemSeed: Buffer.from('3054020100300b06096086480165030404020442' + '8040', 'hex'),
} as const;

/** A parsed public key, reusable for many encapsulations. */
export interface XWingPublicKey {
  readonly mlKem: KeyObject;
  readonly x25519: KeyObject;
  readonly x25519Bytes: Uint8Array;
}

/** A parsed private key, reusable for many decapsulations. */
export interface XWingPrivateKey {
  readonly mlKem: KeyObject;
  readonly x25519: KeyObject;
  readonly x25519PublicBytes: Uint8Array;
}

export function generateXWingSeed(): Uint8Array {
  return new Uint8Array(crypto.randomBytes(X_WING.privateKeyBytes));
}

/** @throws RangeError for a wrong length, and OpenSSL's error for an invalid ML-KEM key. */
export function parseXWingPublicKey(publicKey: Uint8Array): XWingPublicKey {
  requireMlKemSupport();
  requireLength('an X-Wing public key', publicKey, X_WING.publicKeyBytes);
  const x25519Bytes = publicKey.slice(ML_KEM_PUBLIC_BYTES);
  return {
    mlKem: importPublicKey(DER.mlKemPublic, publicKey.subarray(0, ML_KEM_PUBLIC_BYTES)),
    x25519: importPublicKey(DER.x25519Public, x25519Bytes),
    x25519Bytes,
  };
}

/** @throws RangeError for a wrong length. */
export function expandXWingSeed(seed: Uint8Array): XWingPrivateKey {
  requireMlKemSupport();
  requireLength('an X-Wing private key', seed, X_WING.privateKeyBytes);
  const expandedSeed = crypto
    .createHash('shake256', { outputLength: ML_KEM_SEED_BYTES + 32 })
    .update(seed)
    .digest();
  const mlKemPrivateKey = importPrivateKey(DER.mlKemSeed, expandedSeed.subarray(0, ML_KEM_SEED_BYTES));
  const x25519PrivateKey = importPrivateKey(DER.x25519Private, expandedSeed.subarray(ML_KEM_SEED_BYTES));
  return {
    mlKem: mlKemPrivateKey,
    x25519: x25519PrivateKey,
    x25519PublicBytes: exportRawPublicKey(x25519PrivateKey, DER.x25519Public),
  };
}

/** The public key (1,216 bytes) that belongs to a seed. */
export function deriveXWingPublicKey(seed: Uint8Array): Uint8Array {
  const { mlKem: mlKemPrivateKey, x25519PublicBytes } = expandXWingSeed(seed);
  return new Uint8Array(
    Buffer.concat([exportRawPublicKey(mlKemPrivateKey, DER.mlKemPublic), x25519PublicBytes]),
  );
}

/** Returns a new shared secret (32 bytes) and its encapsulation (1,120 bytes). */
export function xWingEncapsulate(publicKey: XWingPublicKey): {
  sharedSecret: Uint8Array;
  encapsulation: Uint8Array;
} {
  const mlKemEncapsulation = crypto.encapsulate(publicKey.mlKem);
  const ephemeralKeyPair = crypto.generateKeyPairSync('x25519');
  const ephemeralPublic = exportRawPublicKey(ephemeralKeyPair.publicKey, DER.x25519Public);
  const x25519Secret = crypto.diffieHellman({
    privateKey: ephemeralKeyPair.privateKey,
    publicKey: publicKey.x25519,
  });
  return {
    sharedSecret: combineSharedSecrets(
      mlKemEncapsulation.sharedKey,
      x25519Secret,
      ephemeralPublic,
      publicKey.x25519Bytes,
    ),
    encapsulation: Buffer.concat([mlKemEncapsulation.ciphertext, ephemeralPublic]),
  };
}

/**
 * Recovers the shared secret (32 bytes) from an encapsulation. An altered encapsulation yields a different
 * secret rather than an error (ML-KEM's implicit rejection), unless OpenSSL rejects a low-order X25519 point.
 *
 * @throws RangeError for a wrong length.
 */
export function xWingDecapsulate(privateKey: XWingPrivateKey, encapsulation: Uint8Array): Uint8Array {
  requireLength('an X-Wing encapsulation', encapsulation, X_WING.encapsulationBytes);
  const ephemeralPublic = encapsulation.subarray(ML_KEM_CIPHERTEXT_BYTES);
  const mlKemSecret = crypto.decapsulate(
    privateKey.mlKem,
    encapsulation.subarray(0, ML_KEM_CIPHERTEXT_BYTES),
  );
  const x25519Secret = crypto.diffieHellman({
    privateKey: privateKey.x25519,
    // This runs for every chunk, and OpenSSL imports JWK ten times faster than DER.
    publicKey: crypto.createPublicKey({
      key: { kty: 'OKP', crv: 'X25519', x: Buffer.from(ephemeralPublic).toString('base64url') },
      format: 'jwk',
    }),
  });
  return combineSharedSecrets(mlKemSecret, x25519Secret, ephemeralPublic, privateKey.x25519PublicBytes);
}

function combineSharedSecrets(
  mlKemSecret: Uint8Array,
  x25519Secret: Uint8Array,
  ephemeralPublic: Uint8Array,
  recipientPublic: Uint8Array,
): Uint8Array {
  const input = Buffer.concat([mlKemSecret, x25519Secret, ephemeralPublic, recipientPublic, LABEL]);
  return crypto.hash('sha3-256', input, 'buffer');
}

function importPublicKey(prefix: Uint8Array, raw: Uint8Array): KeyObject {
  return crypto.createPublicKey({ key: Buffer.concat([prefix, raw]), format: 'der', type: 'spki' });
}

function importPrivateKey(prefix: Uint8Array, raw: Uint8Array): KeyObject {
  return crypto.createPrivateKey({ key: Buffer.concat([prefix, raw]), format: 'der', type: 'pkcs8' });
}

function exportRawPublicKey(key: KeyObject, prefix: Uint8Array): Uint8Array {
  const publicKey = key.type === 'private' ? crypto.createPublicKey(key) : key;
  return publicKey.export({ format: 'der', type: 'spki' }).subarray(prefix.length);
}

function requireLength(description: string, bytes: Uint8Array, length: number): void {
  if (bytes.length !== length)
    throw new RangeError(`${description} has ${length} bytes, not ${bytes.length}`);
}

let hasMlKem = false;

/** @throws `key.needs-newer-node` */
function requireMlKemSupport(): void {
  if (hasMlKem) return;
  try {
    crypto.encapsulate(crypto.generateKeyPairSync('ml-kem-768').publicKey);
  } catch (error) {
    throw new KlosetStoreError(
      'key.needs-newer-node',
      `This Node.js (${process.version}, OpenSSL ${process.versions.openssl}) does not support ML-KEM, which is needed to encrypt backups.`,
      { advice: 'Use Node.js 26 or newer with OpenSSL 3.5, or the bundle of etcd-kloset.', cause: error },
    );
  }
  hasMlKem = true;
}
