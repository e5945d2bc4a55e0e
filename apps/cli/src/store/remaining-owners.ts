import {
  decryptMasterKeys,
  deriveRecipient,
  encryptMasterKeys,
  KEY_FOLDER,
  type KeyFile,
  type KeyFileFor,
  keyFileName,
  KlosetStoreError,
  type MasterBundle,
  type NamedKeyFile,
  type OwnerSecrets,
  parseKeyFileLabel,
  type StoredKeyFile,
} from '@etcd-kloset/kloset';
import { CliError } from '../cli-error.ts';
import { findKeyFile, inspectKeyFile, type ListedKeyFile } from './key-files.ts';
import { type buildNotPostQuantumWarning, createOwnerKeyFile, type NewOwner } from './new-owners.ts';

interface RemainingOwner {
  readonly createKeyFile: (next: MasterBundle, onIdentity: (file: string) => void) => Promise<KeyFile>;
}

interface RemainingOwners {
  readonly owners: readonly RemainingOwner[];
  /** The names of the revoked owners' key files. */
  readonly revokedKeyFileNames: readonly string[];
  readonly nonPostQuantumOwners: Parameters<typeof buildNotPostQuantumWarning>[0];
}

/**
 * Determines the owners that get a key file for the new epoch when others are revoked.
 *
 * Creating a key file needs the owner's recipient or passphrase, and the store contains neither. The caller's own
 * recipient or passphrase is known from the key that opened the store. Every other owner must be either given again or
 * revoked explicitly, so that no owner loses access by accident, and at least one owner must remain.
 *
 * @throws CliError `keys.left-behind`, `keys.last`, `keys.not-found`, `keys.ambiguous`
 */
export async function planRemainingOwners({
  files: ownerKeyFiles,
  shutOut: revokedReferences,
  given: newOwners,
  secrets,
}: {
  readonly files: readonly StoredKeyFile[];
  readonly shutOut: readonly string[];
  readonly given: readonly NewOwner[];
  readonly secrets: OwnerSecrets;
}): Promise<RemainingOwners> {
  const inspectedKeyFiles = ownerKeyFiles.map(inspectKeyFile);
  const revokedKeyFileNames = new Set(
    revokedReferences.map((reference) => findKeyFile(inspectedKeyFiles, reference).name),
  );
  const owners: RemainingOwner[] = newOwners.map((owner) => ({
    createKeyFile: async (next, onIdentity) => (await createOwnerKeyFile(next, owner, onIdentity)).keyFile,
  }));
  const leftBehindFiles: ListedKeyFile[] = [];
  for (const file of ownerKeyFiles.filter(({ name }) => !revokedKeyFileNames.has(name))) {
    const label = parseKeyFileLabel(file.name);
    if (file.removalMarker !== undefined) continue;
    if (label === undefined || newOwners.some((owner) => owner.label === label)) continue;
    const newOwnerPassphrases = newOwners.flatMap((owner) =>
      owner.kind === 'passphrase' ? [owner.passphrase] : [],
    );
    if (
      (await identifyKeyFileOwner(file, { identities: [], passphrases: newOwnerPassphrases })) !== undefined
    )
      continue;
    const recipientOrPassphrase = await identifyKeyFileOwner(file, secrets);
    if (recipientOrPassphrase === undefined) leftBehindFiles.push(inspectKeyFile(file));
    else {
      owners.push({
        async createKeyFile(next) {
          const encryptedMasterKeys = await encryptMasterKeys(next, recipientOrPassphrase);
          return { name: KEY_FOLDER + keyFileName(label, encryptedMasterKeys), bytes: encryptedMasterKeys };
        },
      });
    }
  }
  if (leftBehindFiles.length > 0) {
    const missingOptions = leftBehindFiles.map(({ label, kinds }) =>
      kinds.includes('passphrase')
        ? `--new-passphrase-file FILE_OF_${label!}`
        : `--recipient ${label!}=PUBLIC_KEY`,
    );
    throw new CliError(
      'keys.left-behind',
      `These owners would lose access as well: ${leftBehindFiles.map(({ name }) => name).join(', ')}. Nothing was changed.`,
      {
        advice: `They need new key files, and the store has neither their public keys nor their passphrases. Run the command again with: ${missingOptions.join(' ')}\nTo remove several owners at once, use \`etcd-kloset keys rotate\` with --revoke for each.`,
      },
    );
  }
  if (owners.length === 0) {
    throw new CliError('keys.last', 'No owner would remain, so no backup could be restored again.', {
      advice: 'Give the remaining owners with --recipient, --new-passphrase-file or --generate-identity.',
    });
  }
  const isNotPostQuantum = (owner: NewOwner): boolean =>
    owner.kind === 'identity'
      ? owner.classic
      : owner.kind === 'recipient' && !owner.recipient.startsWith('age1pq1');
  return {
    owners,
    revokedKeyFileNames: [...revokedKeyFileNames],
    nonPostQuantumOwners: newOwners
      .filter(isNotPostQuantum)
      .map(({ label }) => ({ label, postQuantum: false })),
  };
}

/** Returns the recipient or passphrase of a key file, if one of the secrets opens it. */
async function identifyKeyFileOwner(
  file: NamedKeyFile,
  { identities, passphrases }: OwnerSecrets,
): Promise<KeyFileFor | undefined> {
  const canOpenKeyFile = async (secrets: OwnerSecrets): Promise<boolean> => {
    try {
      await decryptMasterKeys(file, secrets);
      return true;
    } catch (error) {
      if (error instanceof KlosetStoreError) return false;
      throw error;
    }
  };
  for (const identity of identities) {
    if (await canOpenKeyFile({ identities: [identity], passphrases: [] }))
      return { recipient: await deriveRecipient(identity) };
  }
  for (const passphrase of passphrases) {
    if (await canOpenKeyFile({ identities: [], passphrases: [passphrase] })) return { passphrase };
  }
  return undefined;
}
