/*
 * TLS through a tunnel uses a pre-shared key, which both sides compute from their X25519 keys. No certificate can expire,
 * and the relay and the gateways learn only public keys.
 */
import { createPrivateKey, createPublicKey, diffieHellman, hash, type KeyObject } from 'node:crypto';

/** Node offers pre-shared keys in TLS 1.3 only with SHA-256. */
export const TUNNEL_TLS = { minVersion: 'TLSv1.3', ciphers: 'TLS_AES_128_GCM_SHA256' } as const;

/** The DER encoding of an X25519 private key, up to its 32 bytes (RFC 8410, 7). */
const PKCS8_PREFIX = Buffer.from('302e020100300506032b656e04220420', 'hex');

/** One side's key pair. All keys are 32 bytes in Base64url. */
export class TunnelKey {
  readonly publicKey: string;
  readonly #privateKey: KeyObject;

  constructor(privateKey: string) {
    const key = Buffer.concat([PKCS8_PREFIX, Buffer.from(privateKey, 'base64url')]);
    this.#privateKey = createPrivateKey({ key, format: 'der', type: 'pkcs8' });
    this.publicKey = createPublicKey(this.#privateKey).export({ format: 'jwk' }).x!;
  }

  /** @throws OpenSSL's error if the other side's key is not a usable X25519 key */
  deriveSharedKey(otherPublicKey: string): Buffer {
    const publicKey = createPublicKey({
      key: { kty: 'OKP', crv: 'X25519', x: otherPublicKey },
      format: 'jwk',
    });
    const secret = diffieHellman({ privateKey: this.#privateKey, publicKey });
    return hash('sha256', Buffer.concat([Buffer.from('etcd-kloset tunnel v1'), secret]), 'buffer');
  }
}
