import { buffer } from 'node:stream/consumers';
import { hash } from 'node:crypto';
import { type Identity } from 'age-encryption';
import { isKlosetError, findPasteMistakes } from '@etcd-kloset/errors';
import { KlosetStoreError, joinWithAnd } from '../errors.ts';
import {
  requireValidRecipient,
  DEFAULT_WORK_FACTOR,
  createHybridIdentity,
  isHybridIdentity,
  createScryptIdentity,
  createScryptRecipient,
} from './age.ts';
import { deriveNextEpochPassphrase } from './derivations.ts';
import { needsOwnerError } from './key-ring.ts';
import { encodeMasterBundle, type MasterBundle, parseMasterBundle } from './master-bundle.ts';

/** The folder of the key files, next to `kloset.json`. */
export const KEY_FOLDER = 'keys/';

/** The recipient or passphrase of a key file. Each needs its own file, because age cannot mix the two. */
export type KeyFileFor =
  | { readonly recipient: string }
  /** `workFactor`: log2 of scrypt's cost. Default: 18, which takes 256 MiB and about a second. */
  | { readonly passphrase: string; readonly workFactor?: number };

/** The secrets that an owner provides to open key files. */
export interface OwnerSecrets {
  /** `AGE-SECRET-KEY-…` */
  readonly identities: readonly string[];
  readonly passphrases: readonly string[];
  /** Ids of the stores that the identity files name. */
  readonly stores?: readonly string[];
}

/** The kind of secret that opens a key file. `other` needs the `age` command with a plugin. */
export type KeyFileKind = 'passphrase' | 'hybrid' | 'x25519' | 'other';

export interface NamedKeyFile {
  /** The name within `keys/`; see {@link keyFileName}. */
  readonly name: string;
  readonly bytes: Uint8Array;
}

/**
 * Encrypts the master keys as an age file (C2SP age v1, binary), which `age -d` can decrypt.
 *
 * @throws `key.bad-recipient`
 */
export async function encryptMasterKeys(bundle: MasterBundle, keyFor: KeyFileFor): Promise<Uint8Array> {
  const { Encrypter, Stanza } = await import('age-encryption');
  const encrypter = new Encrypter();
  if ('recipient' in keyFor) {
    await requireValidRecipient(keyFor.recipient);
    encrypter.addRecipient(keyFor.recipient);
  } else {
    const { passphrase, workFactor = DEFAULT_WORK_FACTOR } = keyFor;
    encrypter.addRecipient(createScryptRecipient(Stanza, passphrase, workFactor));
  }
  return encrypter.encrypt(encodeMasterBundle(bundle));
}

/**
 * Reads the kinds of recipient from a key file's unencrypted header.
 * @throws `key.unreadable`
 */
export function readRecipientKinds({ name, bytes }: NamedKeyFile): KeyFileKind[] {
  const header = Buffer.from(bytes).toString('latin1').split('\n--- ', 1)[0]!;
  const stanzaTypes = [...header.matchAll(/^-> (\S+)/gm)].map(([, type]) => type);
  if (!header.startsWith('age-encryption.org/v1\n') || stanzaTypes.length === 0) {
    throw damagedFileError(name, 'it is not an age file');
  }
  return stanzaTypes.map((type) => KIND_OF_STANZA.get(type!) ?? 'other');
}

const KIND_OF_STANZA: ReadonlyMap<string, KeyFileKind> = new Map([
  ['scrypt', 'passphrase'],
  ['mlkem768x25519', 'hybrid'],
  ['X25519', 'x25519'],
]);

/**
 * Decrypts one key file with whichever of the secrets matches.
 *
 * @throws `object.rotten`, `key.unreadable`, `key.wrong-passphrase`, `key.wrong-identity`, and the errors of
 * {@link parseMasterBundle}
 */
export async function decryptMasterKeys(file: NamedKeyFile, secrets: OwnerSecrets): Promise<MasterBundle> {
  requireKeyFileMatchesDigest(file.name, file.bytes);
  const { Decrypter } = await import('age-encryption');
  const decrypter = new Decrypter();
  const usesPassphrase = readRecipientKinds(file).includes('passphrase');
  if (usesPassphrase) {
    // Try all normalization forms. Depending on the system, ü is typed as one character or as u plus an
    // accent.
    const passphraseVariants = secrets.passphrases.flatMap((passphrase) => [
      passphrase,
      passphrase.normalize('NFC'),
      passphrase.normalize('NFD'),
    ]);
    for (const passphrase of new Set(passphraseVariants))
      decrypter.addIdentity(createScryptIdentity(passphrase));
  } else {
    for (const [index, identity] of secrets.identities.entries()) {
      try {
        // The age library validates the identity's checksum.
        new Decrypter().addIdentity(identity);
        // Try our faster implementation first. The age library's implementation is the fallback, so that a bug in ours cannot
        // lock an owner out.
        if (isHybridIdentity(identity)) decrypter.addIdentity(createHybridIdentity(identity));
        decrypter.addIdentity(identity);
      } catch (error) {
        throw badIdentityError(index, error);
      }
    }
  }
  // This identity is tried last. If it is reached, no secret matched, which distinguishes a wrong key from a
  // damaged file.
  const identitiesTriedFlag = { all: false };
  const sentinelIdentity: Identity = {
    unwrapFileKey() {
      identitiesTriedFlag.all = true;
      return null;
    },
  };
  decrypter.addIdentity(sentinelIdentity);
  let plaintext: Uint8Array;
  try {
    // Pass a stream instead of bytes. Given bytes, the age library loads Node's HTTP stack, which takes a third of a
    // command's start-up time.
    plaintext = await buffer(await decrypter.decrypt(new Blob([Buffer.from(file.bytes)]).stream()));
  } catch (error) {
    if (identitiesTriedFlag.all) throw wrongSecretError([file], usesPassphrase, secrets);
    throw damagedFileError(file.name, isKlosetError(error) ? error.message : 'it is damaged', error);
  }
  return parseMasterBundle(plaintext, file.name);
}

/** An epoch's passphrase has 256 random bits, so it needs no expensive scrypt. */
const EPOCH_WORK_FACTOR = 4;

/**
 * Creates the key file of a new epoch, which contains the keys of all epochs so far.
 *
 * @param recipientBundle the owners of this bundle's current epoch can open the file. To revoke owners, pass `bundle`
 * itself: the file then only shows by its name that the epoch exists
 */
export function createEpochKeyFile(bundle: MasterBundle, recipientBundle: MasterBundle): Promise<Uint8Array> {
  return encryptMasterKeys(bundle, {
    passphrase: derivePassphraseForNextEpoch(recipientBundle),
    workFactor: EPOCH_WORK_FACTOR,
  });
}

function derivePassphraseForNextEpoch({ storeSecret, epochs }: MasterBundle): string {
  return deriveNextEpochPassphrase(storeSecret, epochs.at(-1)!.dataPrivateKey);
}

/**
 * Returns the newest master keys that the secrets can reach. It opens a matching key file, and then follows
 * the chain of epoch key files.
 *
 * @param storeId the store id from `kloset.json`
 * @param verify throws for keys that may be forged
 * @throws `key.needs-owner` without secrets; `key.wrong-store` for keys of another store;
 * `key.wrong-passphrase` or `key.wrong-identity` if no file opens; otherwise the error of a damaged file
 */
export async function unlockNewestMasterKeys(
  files: readonly NamedKeyFile[],
  secrets: OwnerSecrets,
  storeId: string,
  verify: (bundle: MasterBundle, file: string) => Promise<void> = () => Promise.resolve(),
): Promise<MasterBundle> {
  if (secrets.identities.length + secrets.passphrases.length === 0) throw needsOwnerError();
  const epochKeyFiles = files.filter(({ name }) => parseKeyFileEpoch(name) !== undefined);
  const newestEpoch = Math.max(1, ...epochKeyFiles.map(({ name }) => parseKeyFileEpoch(name)!));
  const errorsByFile = new Map<NamedKeyFile, KlosetStoreError>();
  const tryOpenKeyFile = async (
    file: NamedKeyFile,
    ownerSecrets: OwnerSecrets,
  ): Promise<MasterBundle | undefined> => {
    try {
      const bundle = await decryptMasterKeys(file, ownerSecrets);
      if (bundle.store !== storeId) throw wrongStoreError(file, bundle.store, storeId);
      await verify(bundle, file.name);
      return bundle;
    } catch (error) {
      // Another file may open. The errors are reported below only if none does.
      if (!(error instanceof KlosetStoreError)) throw error;
      errorsByFile.set(file, error);
      return undefined;
    }
  };
  let newestBundle: MasterBundle | undefined;
  // Try the epoch files with the secrets too, because an owner's label may look like `epoch-2`.
  for (const file of [...files.filter((each) => !epochKeyFiles.includes(each)), ...epochKeyFiles]) {
    let bundle = await tryOpenKeyFile(file, secrets);
    while (bundle !== undefined) {
      if (newestBundle === undefined || bundle.current > newestBundle.current) newestBundle = bundle;
      bundle = await decryptNextEpochKeys(bundle, epochKeyFiles, tryOpenKeyFile);
    }
    // Keep searching until the newest epoch is reached. An owner may have both an outdated key file and a
    // newer one.
    if (newestBundle !== undefined && newestBundle.current >= newestEpoch) return newestBundle;
  }
  if (newestBundle !== undefined) return newestBundle;
  const ownerFileErrors = new Map([...errorsByFile].filter(([file]) => !epochKeyFiles.includes(file)));
  throw noKeyFileOpensError(ownerFileErrors.size === 0 ? errorsByFile : ownerFileErrors, secrets);
}

/**
 * Opens the next epoch's key file with the keys in `bundle`. Returns undefined if there is none or its owners
 * were revoked.
 */
async function decryptNextEpochKeys(
  bundle: MasterBundle,
  epochKeyFiles: readonly NamedKeyFile[],
  open: (file: NamedKeyFile, ownerSecrets: OwnerSecrets) => Promise<MasterBundle | undefined>,
): Promise<MasterBundle | undefined> {
  const nextEpochSecrets = { identities: [], passphrases: [derivePassphraseForNextEpoch(bundle)] };
  for (const file of epochKeyFiles) {
    if (parseKeyFileEpoch(file.name) !== bundle.current + 1) continue;
    const nextEpochKeys = await open(file, nextEpochSecrets);
    if (nextEpochKeys !== undefined && nextEpochKeys.current > bundle.current) return nextEpochKeys;
  }
  return undefined;
}

function noKeyFileOpensError(
  errorsByFile: ReadonlyMap<NamedKeyFile, KlosetStoreError>,
  secrets: OwnerSecrets,
): KlosetStoreError {
  const errors = [...errorsByFile.values()];
  const errorAfterDecryption = errors.find(
    ({ code }) => !WRONG_SECRET_CODES.has(code) && !DAMAGED_CODES.has(code),
  );
  if (errorAfterDecryption !== undefined) return errorAfterDecryption;
  const damageErrors = errors.filter(({ code }) => DAMAGED_CODES.has(code));
  if (damageErrors.length > 0 && damageErrors.length === errors.length) return damageErrors[0]!;
  const intactFiles = [...errorsByFile]
    .filter(([, { code }]) => WRONG_SECRET_CODES.has(code))
    .map(([file]) => file);
  return wrongSecretError(intactFiles, secrets.identities.length === 0, secrets, damageErrors);
}

const WRONG_SECRET_CODES: ReadonlySet<string> = new Set(['key.wrong-passphrase', 'key.wrong-identity']);

const DAMAGED_CODES: ReadonlySet<string> = new Set(['object.rotten', 'key.unreadable']);

function wrongSecretError(
  files: readonly NamedKeyFile[],
  byPassphrase: boolean,
  secrets: OwnerSecrets,
  damaged: readonly KlosetStoreError[] = [],
): KlosetStoreError {
  const givenSecretKindsText = [
    ...(secrets.identities.length > 0 ? ['identity'] : []),
    ...(secrets.passphrases.length > 0 ? ['passphrase'] : []),
  ].join(' or ');
  const fileNamesText = files.map(({ name }) => name).join(', ');
  const message =
    files.length === 0
      ? 'The store has no key file'
      : files.length === 1
        ? `The key file ${fileNamesText} does not open with the ${givenSecretKindsText} that was given`
        : `None of the ${files.length} key files (${fileNamesText}) opens with the ${givenSecretKindsText} that was given`;
  const damageMessagesText = damaged.map(({ message }) => ` ${message}`).join('');
  const code = byPassphrase ? 'key.wrong-passphrase' : 'key.wrong-identity';
  return new KlosetStoreError(code, `${message}.${damageMessagesText}`, {
    advice: formatWrongSecretAdvice(files, secrets),
  });
}

function formatWrongSecretAdvice(files: readonly NamedKeyFile[], secrets: OwnerSecrets): string {
  const recipientKinds = files.flatMap(readRecipientKinds);
  if (!recipientKinds.includes('passphrase') && secrets.identities.length === 0) {
    return 'These key files are for identities: give one with --key-file.';
  }
  if (recipientKinds.every((kind) => kind === 'passphrase') && secrets.passphrases.length === 0) {
    return 'These key files are for passphrases: give --passphrase-file.';
  }
  const pasteMistakes = [...new Set(secrets.passphrases.flatMap(findPasteMistakes))];
  return [
    'Make sure that it is the right one for this store.',
    ...(pasteMistakes.length === 0
      ? []
      : [`The passphrase is used exactly as it is in its file; it ${joinWithAnd(pasteMistakes)}.`]),
  ].join(' ');
}

function wrongStoreError(file: NamedKeyFile, actualId: string, expectedId: string): KlosetStoreError {
  return new KlosetStoreError(
    'key.wrong-store',
    `The key file ${file.name} holds the keys of store ${actualId}, but this is store ${expectedId}.`,
    { advice: 'Use the key files that belong to this store.' },
  );
}

function badIdentityError(index: number, cause: unknown): KlosetStoreError {
  return new KlosetStoreError('key.unreadable', `Identity number ${index + 1} is mistyped or truncated.`, {
    advice: 'Use another copy of the identity file.',
    cause,
  });
}

function damagedFileError(name: string, reason: string, cause?: unknown): KlosetStoreError {
  return new KlosetStoreError('key.unreadable', `The key file ${name} cannot be read: ${reason}`, {
    advice: 'Open the store with another key and add this one again.',
    cause,
  });
}

const LABEL = /^[a-z0-9][a-z0-9._-]{0,62}$/;

const FILE_NAME = /^([a-z0-9][a-z0-9._-]{0,62})-([0-9a-f]{16})\.age$/;

/**
 * Returns a key file's name within {@link KEY_FOLDER}: `<label>-<16 hex digits>.age`. The digits are the
 * start of the file's SHA-256, so that corruption can be detected without a key.
 *
 * @param label identifies the owner: up to 63 lowercase letters, digits, `.`, `_` and `-`. Anyone who can
 * list the store can read it
 * @throws `key.bad-label`
 */
export function keyFileName(label: string, bytes: Uint8Array): string {
  if (!LABEL.test(label)) {
    throw new KlosetStoreError(
      'key.bad-label',
      `${JSON.stringify(label)} cannot be the name of a key file.`,
      {
        advice: 'Use up to 63 of the characters a-z, 0-9, ".", "_" and "-", a letter or digit first.',
      },
    );
  }
  return `${label}-${computeShortDigest(bytes)}.age`;
}

/** Returns the label in a key file's name, or undefined if the name is not that of a key file. */
export function parseKeyFileLabel(name: string): string | undefined {
  return FILE_NAME.exec(name)?.[1];
}

/** Returns the label of an epoch's key file. */
export function formatEpochLabel(epoch: number): string {
  return `epoch-${epoch}`;
}

/** Returns the epoch of an epoch key file, or undefined for an owner's key file. */
export function parseKeyFileEpoch(name: string): number | undefined {
  const epochNumberText = /^epoch-([1-9][0-9]{0,8})$/.exec(parseKeyFileLabel(name) ?? '')?.[1];
  return epochNumberText === undefined ? undefined : Number(epochNumberText);
}

/** Returns the digest in a key file's name. It identifies the file under any label. */
export function digestInKeyFileName(name: string): string | undefined {
  return FILE_NAME.exec(name)?.[2];
}

/** @throws `object.rotten` if the bytes do not match the digest in the name */
export function requireKeyFileMatchesDigest(name: string, bytes: Uint8Array): void {
  if (FILE_NAME.exec(name)?.[2] === computeShortDigest(bytes)) return;
  throw new KlosetStoreError(
    'object.rotten',
    `The key file ${name} is damaged: its SHA-256 does not match its name.`,
    {
      advice: 'Restore an intact copy, or open the store with another key and add this one again.',
      context: { object: `${KEY_FOLDER}${name}` },
    },
  );
}

function computeShortDigest(bytes: Uint8Array): string {
  return hash('sha256', bytes, 'hex').slice(0, 16);
}
