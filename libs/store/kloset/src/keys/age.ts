import { createCipheriv, createDecipheriv, randomBytes, scrypt } from 'node:crypto';
import { type Identity, type Recipient, type Stanza } from 'age-encryption';
import { KlosetStoreError } from '../errors.ts';
import { AGE_SUITE, deriveHpkeKeyAndNonce } from '../crypto/hpke-exporter.ts';
import { expandXWingSeed, X_WING, xWingDecapsulate } from '../crypto/x-wing.ts';

/**
 * The label of age's passphrase recipient (C2SP age, "The scrypt recipient type"), which this module
 * implements with OpenSSL. The age library's JavaScript scrypt blocks the process for a second or two and
 * holds 256 MiB until the next garbage collection, too much for a backup limited to 350 MB. OpenSSL's scrypt runs on
 * another thread and frees its memory immediately.
 */
const LABEL = Buffer.from('age-encryption.org/v1/scrypt');

const SALT_BYTES = 16;

const NONCE = new Uint8Array(12);

/** age's own default scrypt work factor. Each passphrase guess takes 256 MiB and about a second. */
export const DEFAULT_WORK_FACTOR = 18;

/** The highest accepted scrypt work factor. A higher factor needs 2 GiB of memory or more, and etcd-kloset never writes one. */
const HIGHEST_WORK_FACTOR = 20;

/**
 * The HPKE info of age's hybrid identity (C2SP age, "The mlkem768x25519 recipient type"), which this module
 * implements with OpenSSL. The age library's JavaScript version starts cold and took a fifth of the time to
 * open an owner key.
 */
const INFO = Buffer.from('age-encryption.org/mlkem768x25519');

const FILE_KEY_BYTES = 16;

const TAG_BYTES = 16;

const PREFIX = 'AGE-SECRET-KEY-PQ-1';

/** Bech32 (BIP 173): five bits a character, and six characters of checksum at the end. */
const BECH32 = 'QPZRY9X8GF2TVDW0S3JN54KHCE6MUA7L';

const CHECKSUM_CHARACTERS = 6;

/** A generous upper bound. A hybrid recipient has 1,958 characters. */
const MAX_RECIPIENT_LENGTH = 4096;

/**
 * Whether a recipient is post-quantum. A single classic recipient is enough for an attacker with a quantum
 * computer and a copy of the store to get its master keys. Passphrases are symmetric and are not affected.
 */
export function isPostQuantum(recipient: string): boolean {
  return recipient.startsWith('age1pq1');
}

/**
 * Validates a recipient. Only age's two native types are accepted, because this program cannot use other
 * identities.
 *
 * @throws `key.bad-recipient`
 */
export async function requireValidRecipient(recipient: string): Promise<void> {
  const { Encrypter } = await import('age-encryption');
  if (recipient.startsWith('AGE-SECRET-KEY-')) {
    throw badRecipientError('it is a secret identity, not a public key');
  }
  if (recipient.length > MAX_RECIPIENT_LENGTH || !/^age1(pq1)?[02-9ac-hj-np-z]+$/.test(recipient)) {
    const truncatedRecipient = recipient.length > 40 ? `${recipient.slice(0, 40)}…` : recipient;
    throw badRecipientError(
      `${JSON.stringify(truncatedRecipient)} is not a native age recipient (age1… or age1pq1…)`,
    );
  }
  try {
    new Encrypter().addRecipient(recipient);
  } catch (error) {
    throw badRecipientError(`${recipient.slice(0, 12)}… is mistyped or truncated`, error);
  }
}

function badRecipientError(reason: string, cause?: unknown): KlosetStoreError {
  return new KlosetStoreError('key.bad-recipient', `This recipient cannot be used: ${reason}.`, {
    advice: 'Use the value after "# public key:" in the identity file.',
    cause,
  });
}

export function isHybridIdentity(identity: string): boolean {
  return identity.startsWith(PREFIX);
}

/** @param identity `AGE-SECRET-KEY-PQ-1…`. The caller must have had the age library verify its checksum */
export function createHybridIdentity(identity: string): Identity {
  const xWingPrivateKey = expandXWingSeed(decodeSeed(identity));
  return {
    unwrapFileKey(stanzas) {
      for (const { args: stanzaArgs, body: wrappedFileKey } of stanzas) {
        if (stanzaArgs[0] !== 'mlkem768x25519') continue;
        const encapsulation = Buffer.from(stanzaArgs[1] ?? '', 'base64');
        if (
          stanzaArgs.length !== 2 ||
          encapsulation.length !== X_WING.encapsulationBytes ||
          encapsulation.toString('base64').replace(/=+$/, '') !== stanzaArgs[1] ||
          wrappedFileKey.length !== FILE_KEY_BYTES + TAG_BYTES
        ) {
          // Skip the malformed stanza. The age library reports it afterwards.
          continue;
        }
        const fileKey = unwrapHybridFileKey(xWingDecapsulate(xWingPrivateKey, encapsulation), wrappedFileKey);
        if (fileKey !== undefined) return fileKey;
      }
      return null;
    },
  };
}

function unwrapHybridFileKey(sharedSecret: Uint8Array, wrappedFileKey: Uint8Array): Uint8Array | undefined {
  const { key: wrappingKey, nonce } = deriveHpkeKeyAndNonce(AGE_SUITE, sharedSecret, INFO);
  const decipher = createDecipheriv('chacha20-poly1305', wrappingKey, nonce, { authTagLength: TAG_BYTES });
  decipher.setAuthTag(wrappedFileKey.subarray(FILE_KEY_BYTES));
  const fileKey = decipher.update(wrappedFileKey.subarray(0, FILE_KEY_BYTES));
  try {
    decipher.final();
  } catch {
    // The tag does not match, so the stanza is for another identity.
    return undefined;
  }
  return fileKey;
}

function decodeSeed(identity: string): Uint8Array {
  const binaryDigitString = Array.from(identity.slice(PREFIX.length, -CHECKSUM_CHARACTERS), (character) =>
    BECH32.indexOf(character).toString(2).padStart(5, '0'),
  ).join('');
  return Uint8Array.from({ length: X_WING.privateKeyBytes }, (_, i) =>
    Number.parseInt(binaryDigitString.slice(i * 8, i * 8 + 8), 2),
  );
}

/** @param StanzaClass passed in because the age library is loaded lazily */
export function createScryptRecipient(
  StanzaClass: typeof Stanza,
  passphrase: string,
  workFactor: number,
): Recipient {
  return {
    async wrapFileKey(fileKey) {
      const salt = randomBytes(SALT_BYTES);
      const cipher = createCipheriv(
        'chacha20-poly1305',
        await deriveWrappingKey(passphrase, salt, workFactor),
        NONCE,
        { authTagLength: TAG_BYTES },
      );
      const wrappedFileKey = Buffer.concat([cipher.update(fileKey), cipher.final(), cipher.getAuthTag()]);
      return [new StanzaClass(['scrypt', toUnpaddedBase64(salt), String(workFactor)], wrappedFileKey)];
    },
  };
}

/** Returns an age identity that tries one passphrase. */
export function createScryptIdentity(passphrase: string): Identity {
  return {
    async unwrapFileKey(stanzas) {
      const stanza = stanzas.find(({ args: stanzaArgs }) => stanzaArgs[0] === 'scrypt');
      if (stanza === undefined) return null;
      const { salt, workFactor } = parseScryptStanza(stanza, stanzas.length);
      const wrappingKey = await deriveWrappingKey(passphrase, salt, workFactor);
      const decipher = createDecipheriv('chacha20-poly1305', wrappingKey, NONCE, {
        authTagLength: TAG_BYTES,
      });
      decipher.setAuthTag(stanza.body.subarray(FILE_KEY_BYTES));
      const fileKey = decipher.update(stanza.body.subarray(0, FILE_KEY_BYTES));
      try {
        decipher.final();
      } catch {
        // The tag does not match, so the passphrase is wrong.
        return null;
      }
      return fileKey;
    },
  };
}

function parseScryptStanza(
  { args: stanzaArgs, body: wrappedFileKey }: Stanza,
  stanzaCount: number,
): { salt: Uint8Array; workFactor: number } {
  const [, saltText = '', factorText = ''] = stanzaArgs;
  const salt = Buffer.from(saltText, 'base64');
  const workFactor = Number(factorText);
  if (
    stanzaCount !== 1 ||
    stanzaArgs.length !== 3 ||
    salt.length !== SALT_BYTES ||
    toUnpaddedBase64(salt) !== saltText ||
    !/^[1-9][0-9]*$/.test(factorText) ||
    wrappedFileKey.length !== FILE_KEY_BYTES + TAG_BYTES
  ) {
    throw new KlosetStoreError('key.unreadable', 'Its passphrase entry is malformed.');
  }
  if (workFactor > HIGHEST_WORK_FACTOR) {
    throw new KlosetStoreError(
      'key.unreadable',
      `It asks for a scrypt work factor of ${factorText}; up to ${HIGHEST_WORK_FACTOR} is accepted, which takes 1 GiB.`,
    );
  }
  return { salt, workFactor };
}

function deriveWrappingKey(passphrase: string, salt: Uint8Array, workFactor: number): Promise<Uint8Array> {
  const cost = 2 ** workFactor;
  const blockSize = 8;
  const memoryBytes = 128 * cost * blockSize;
  return new Promise((resolve, reject) => {
    scrypt(
      passphrase,
      Buffer.concat([LABEL, salt]),
      32,
      { cost, blockSize, parallelization: 1, maxmem: 2 * memoryBytes },
      (error, key) => (error === null ? resolve(key) : reject(error)),
    );
  });
}

/** age writes base64 without padding. */
function toUnpaddedBase64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64').replace(/=+$/, '');
}
