import { constants } from 'node:fs';
import { access, lstat } from 'node:fs/promises';
import path from 'node:path';
import {
  requireValidRecipient,
  generateIdentity,
  isPostQuantum,
  KEY_FOLDER,
  keyFileName,
  KlosetStoreError,
  readPassphraseFile,
  encryptMasterKeys,
  writeIdentityFile,
  type KeyFile,
  type MasterBundle,
} from '@etcd-kloset/kloset';
import { type Report } from '../output/report.ts';
import { UsageError } from '../usage-error.ts';

/** The new owners as given on the command line. */
export interface OwnerOptions {
  /** `age1…`, or `label=age1…`. */
  readonly recipient: readonly string[];
  readonly passphraseFiles: readonly string[];
  readonly generateIdentity: readonly string[];
  readonly classic: boolean;
}

/** A new owner whose input has been validated. */
export type NewOwner =
  | { readonly kind: 'recipient'; readonly label: string; readonly recipient: string }
  | {
      readonly kind: 'passphrase';
      readonly label: string;
      readonly passphrase: string;
      readonly file: string;
    }
  | { readonly kind: 'identity'; readonly label: string; readonly file: string; readonly classic: boolean };

/** An owner for whom a key file has been created. */
export interface CreatedOwner {
  readonly keyFile: KeyFile;
  readonly label: string;
  readonly kind: NewOwner['kind'];
  /** Undefined for a passphrase. */
  readonly recipient: string | undefined;
  /** The identity file that was written, or the passphrase file that was read. */
  readonly file: string | undefined;
  readonly postQuantum: boolean;
}

export function toOwnerDocument({ keyFile, label, kind, recipient, file, postQuantum }: CreatedOwner) {
  return {
    name: keyFile.name,
    label,
    kind,
    recipient: recipient ?? null,
    file: file ?? null,
    postQuantum,
  };
}

/**
 * Validates the new owners before anything is created.
 *
 * @throws KlosetStoreError `key.bad-recipient`, `key.bad-label`, `key.file-exists`, `key.file-failed`,
 * `key.unreadable`
 */
export async function parseAndValidateNewOwners(
  ownerOptions: OwnerOptions,
  report: Report,
): Promise<NewOwner[]> {
  const owners: NewOwner[] = [];
  for (const recipientArgument of ownerOptions.recipient)
    owners.push(await parseRecipient(recipientArgument));
  for (const file of ownerOptions.passphraseFiles) {
    const { passphrase, warnings } = await readPassphraseFile(file);
    warnings.forEach(report.warn);
    owners.push({ kind: 'passphrase', label: labelFromFileName(file), passphrase, file: path.resolve(file) });
  }
  for (const file of ownerOptions.generateIdentity) {
    await requireFileCanBeCreated(file);
    owners.push({
      kind: 'identity',
      label: labelFromFileName(file),
      file: path.resolve(file),
      classic: ownerOptions.classic,
    });
  }
  const identityFilesToGenerate = owners.flatMap((owner) => (owner.kind === 'identity' ? [owner.file] : []));
  if (new Set(identityFilesToGenerate).size < identityFilesToGenerate.length) {
    throw new UsageError('--generate-identity names the same file twice.');
  }
  return owners;
}

/**
 * Encrypts the master keys for an owner. If an identity is to be generated, it is written first.
 *
 * @param onIdentity called as soon as an identity file exists, because the file remains if a later step fails
 */
export async function createOwnerKeyFile(
  bundle: MasterBundle,
  owner: NewOwner,
  onIdentity: (file: string) => void,
): Promise<CreatedOwner> {
  const { kind, label } = owner;
  if (owner.kind === 'passphrase') {
    const keyFile = toKeyFile(label, await encryptMasterKeys(bundle, { passphrase: owner.passphrase }));
    return { keyFile, label, kind, recipient: undefined, file: owner.file, postQuantum: true };
  }
  let recipient: string;
  let generatedIdentityFile: string | undefined;
  if (owner.kind === 'identity') {
    const identity = await generateIdentity(owner.classic ? 'x25519' : 'hybrid');
    await writeIdentityFile(owner.file, { ...identity, store: bundle.store });
    onIdentity(owner.file);
    ({ recipient } = identity);
    ({ file: generatedIdentityFile } = owner);
  } else {
    ({ recipient } = owner);
  }
  const keyFile = toKeyFile(label, await encryptMasterKeys(bundle, { recipient }));
  return {
    keyFile,
    label,
    kind,
    recipient,
    file: generatedIdentityFile,
    postQuantum: isPostQuantum(recipient),
  };
}

/** Returns a warning if any of the owners has a key that is not post-quantum. */
export function buildNotPostQuantumWarning(
  owners: readonly Pick<CreatedOwner, 'label' | 'postQuantum'>[],
): string | undefined {
  const classicalOwnerLabels = owners.filter(({ postQuantum }) => !postQuantum).map(({ label }) => label);
  if (classicalOwnerLabels.length === 0) return undefined;
  return (
    `the key of ${classicalOwnerLabels.join(', ')} is classic (X25519): an attacker who copies the store today could decrypt it with a future ` +
    'quantum computer, whatever keys the other owners have. Recipients that start with age1pq1 are post-quantum'
  );
}

async function parseRecipient(argument: string): Promise<NewOwner> {
  const text = argument.trim();
  const separatorIndex = text.indexOf('=');
  const recipient = text.slice(separatorIndex + 1);
  await requireValidRecipient(recipient);
  // All recipients start alike, so the label uses the last characters.
  const label = separatorIndex < 0 ? `recipient-${recipient.slice(-6)}` : text.slice(0, separatorIndex);
  keyFileName(label, new Uint8Array(0));
  return { kind: 'recipient', label, recipient };
}

/** `/home/me/Etcd Backups.key` becomes `etcd-backups`. */
export function labelFromFileName(file: string): string {
  const { name } = path.parse(file);
  const label = name
    .toLowerCase()
    .replace(/[^a-z0-9._-]+/g, '-')
    .replace(/^[^a-z0-9]+/, '')
    .slice(0, 63);
  return label === '' ? 'key' : label;
}

/**
 * Fails early, before anything is created. The file is later created with O_EXCL, which is the real guard.
 */
async function requireFileCanBeCreated(file: string): Promise<void> {
  try {
    await lstat(file);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT')
      return requireWritableFolder(path.dirname(file), file);
    throw new KlosetStoreError('key.file-failed', `The file ${file} cannot be created`, {
      advice: 'Check the path and the permissions.',
      cause: error,
    });
  }
  throw new KlosetStoreError(
    'key.file-exists',
    `The file ${file} exists already and is not overwritten, because it may contain a key.`,
    { advice: 'Give another name, or give its public key with --recipient.' },
  );
}

async function requireWritableFolder(folder: string, file: string): Promise<void> {
  try {
    await access(folder, constants.W_OK);
  } catch (error) {
    throw new KlosetStoreError('key.file-failed', `The file ${file} cannot be created`, {
      advice: 'Create its folder first, or choose a folder that you can write to.',
      cause: error,
    });
  }
}

function toKeyFile(label: string, bytes: Uint8Array): KeyFile {
  return { name: KEY_FOLDER + keyFileName(label, bytes), bytes };
}
