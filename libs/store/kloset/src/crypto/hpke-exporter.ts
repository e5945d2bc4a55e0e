import { createHmac, createSecretKey } from 'node:crypto';

/**
 * The subset of HPKE (RFC 9180) that this project uses: base mode with HKDF-SHA256.
 *
 * Chunks use only the exporter (AEAD 0xFFFF, section 5.3), because their sections are decrypted separately
 * and in any order, which HPKE's message sequence does not allow. age key files use a single HPKE message.
 */

const VERSION = Buffer.from('HPKE-v1');
const EMPTY = new Uint8Array(0);
const MODE_BASE = 0x00;
const HASH_BYTES = 32;

interface HpkeSuite {
  readonly kem: number;
  readonly aead: number;
}

/** The suite for chunks: X-Wing, HKDF-SHA256, export only. */
export const CHUNK_SUITE: HpkeSuite = { kem: 0x647a, aead: 0xffff };

const KDF_HKDF_SHA256 = 0x0001;

/** The suite of age's hybrid recipients: X-Wing, HKDF-SHA256, ChaCha20-Poly1305. */
export const AGE_SUITE: HpkeSuite = { kem: 0x647a, aead: 0x0003 };

/** Returns a 32-byte key for an exporter context. */
export type HpkeExporter = (exporterContext: Uint8Array) => Uint8Array;

/** Derives the exporter of RFC 9180, section 5.3, from the KEM's shared secret. */
export function createHpkeExporter(
  suite: HpkeSuite,
  sharedSecret: Uint8Array,
  info: Uint8Array,
): HpkeExporter {
  const { suiteId, expand } = computeKeySchedule(suite, sharedSecret, info);
  const exporterSecret = expand('exp', HASH_BYTES);
  return (exporterContext) => labeledExpand(suiteId, exporterSecret, 'sec', exporterContext, HASH_BYTES);
}

/** Derives the key and nonce of the first message (RFC 9180, section 5.2) from the KEM's shared secret. */
export function deriveHpkeKeyAndNonce(
  suite: HpkeSuite,
  sharedSecret: Uint8Array,
  info: Uint8Array,
): { key: Uint8Array; nonce: Uint8Array } {
  const { expand } = computeKeySchedule(suite, sharedSecret, info);
  return { key: expand('key', 32), nonce: expand('base_nonce', 12) };
}

/** RFC 9180, section 5.1. */
function computeKeySchedule(suite: HpkeSuite, sharedSecret: Uint8Array, info: Uint8Array) {
  const suiteId = Buffer.alloc(10, 'HPKE');
  suiteId.writeUInt16BE(suite.kem, 4);
  suiteId.writeUInt16BE(KDF_HKDF_SHA256, 6);
  suiteId.writeUInt16BE(suite.aead, 8);

  const pskIdHash = labeledExtract(suiteId, EMPTY, 'psk_id_hash', EMPTY);
  const infoHash = labeledExtract(suiteId, EMPTY, 'info_hash', info);
  const keyScheduleContext = Buffer.concat([Buffer.of(MODE_BASE), pskIdHash, infoHash]);
  const secret = labeledExtract(suiteId, sharedSecret, 'secret', EMPTY);
  const expandScheduleSecret = (label: string, length: number): Uint8Array =>
    labeledExpand(suiteId, secret, label, keyScheduleContext, length);
  return { suiteId, expand: expandScheduleSecret };
}

function labeledExtract(suiteId: Uint8Array, salt: Uint8Array, label: string, ikm: Uint8Array): Uint8Array {
  return createHmac('sha256', createSecretKey(salt))
    .update(VERSION)
    .update(suiteId)
    .update(label)
    .update(ikm)
    .digest();
}

/** For outputs up to one hash length, HKDF-Expand is a single HMAC with block counter 1. */
function labeledExpand(
  suiteId: Uint8Array,
  key: Uint8Array,
  label: string,
  info: Uint8Array,
  length: number,
): Uint8Array {
  return createHmac('sha256', createSecretKey(key))
    .update(Buffer.of(0, length))
    .update(VERSION)
    .update(suiteId)
    .update(label)
    .update(info)
    .update(Buffer.of(1))
    .digest()
    .subarray(0, length);
}
