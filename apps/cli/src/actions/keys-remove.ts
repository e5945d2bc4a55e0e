import {
  createOwnerRing,
  KlosetStoreError,
  type MasterBundle,
  type NamedKeyFile,
  openStore,
  type OwnerSecrets,
  parseKeyFileEpoch,
  readKeyFiles,
  recordKeyChange,
  removeKeyFiles,
  unlockNewestMasterKeys,
} from '@etcd-kloset/kloset';
import { DAY_MS } from '@etcd-kloset/timing';
import { CliError } from '../cli-error.ts';
import { type Action, type ExitCode } from '../commands/command.ts';
import { type keysRemoveOptions } from '../commands/keys.ts';
import { findKeyFile, inspectKeyFile, type ListedKeyFile } from '../store/key-files.ts';
import { parseAndValidateNewOwners } from '../store/new-owners.ts';
import { readOwnerSecrets } from '../store/open-keys-from-options.ts';
import { buildStoreOpeningOptions, verifyStoreIdentity } from '../store/store-identity.ts';
import { withStorage } from '../store/with-storage.ts';
import { describeRotation, rotateAndRevoke } from './keys-rotate.ts';

/** The backups continue for this long while the writers get their new keys. */
const DEFAULT_OVERLAP_MS = 7 * DAY_MS;

export const keysRemove: Action<typeof keysRemoveOptions> = async (invocation) => {
  const { options, sourceOf, environment, report, signal } = invocation;
  const [keyFileNameOrLabel] = invocation.arguments as [string];
  const newOwners = await parseAndValidateNewOwners(
    {
      recipient: options.recipient,
      passphraseFiles: options.newPassphraseFile,
      generateIdentity: [],
      classic: false,
    },
    report,
  );
  return withStorage<ExitCode>(
    options.store,
    { report, signal, retryTimeoutMs: options.retryTimeout },
    async (storage) => {
      const { storeId } = options;
      const store = await openStore(
        storage,
        buildStoreOpeningOptions(storage, { storeId, environment, report }),
      );
      await verifyStoreIdentity(store, { storeId, environment });
      const storedFiles = await readKeyFiles(storage, signal);
      const files = storedFiles.map(inspectKeyFile);
      const file = findKeyFile(files, keyFileNameOrLabel);
      const { name } = file;
      rejectEpochKeyFile(name);
      const otherUsableFiles = files.filter((other) => other !== file && other.unusableReason === undefined);
      if (otherUsableFiles.length === 0) {
        throw new CliError(
          'keys.last',
          `${name} is the last key file that can be used; without it, no backup could be restored.`,
          { advice: 'Add another owner first, with `etcd-kloset keys add`.' },
        );
      }
      const secrets = await readOwnerSecrets({ given: options, sourceOf, report });
      const masterKeys = await openWithRemainingOwner(
        name,
        storedFiles.filter((other) => other.name !== name && other.removalMarker === undefined),
        secrets,
        store.id,
      );
      const note = explainLeftover(file, otherUsableFiles);
      if (note === undefined) {
        const rotation = await rotateAndRevoke(store, invocation, {
          secrets,
          revoke: [name],
          newOwners,
          overlapMs: options.overlap ?? DEFAULT_OVERLAP_MS,
        });
        const description = describeRotation(rotation);
        report.done(
          { removed: name, epoch: rotation.epoch, begins: rotation.begins, note: description },
          () => `removed ${name}\n${description}`,
        );
        return rotation.exitCode;
      }
      (await removeKeyFiles(store, masterKeys, [name], { signal })).forEach(report.warn);
      await recordKeyChange(
        store,
        createOwnerRing(masterKeys),
        { detail: `removed the key file ${name}` },
        report,
      );
      report.done({ removed: name, epoch: null, begins: null, note }, () => `removed ${name}\n${note}`);
      return 0;
    },
  );
};

/** Says why deleting a key file ends no owner's access, and so needs no rotation. Undefined for every other file. */
function explainLeftover(
  file: ListedKeyFile,
  otherUsableFiles: readonly ListedKeyFile[],
): string | undefined {
  if (file.isRemoved) return 'The keys were not rotated, because an owner has removed this file before.';
  return file.unusableReason !== undefined && otherUsableFiles.some(({ label }) => label === file.label)
    ? 'The keys were not rotated, because this file was damaged, and its owner has an intact one.'
    : undefined;
}

/**
 * Opens the master keys with a key file other than the one being removed, to prove that an owner remains. An
 * intact key file is not enough: it may belong to another store, left by a failed `init` or planted there.
 */
async function openWithRemainingOwner(
  keyFileNameToRemove: string,
  remainingFiles: readonly NamedKeyFile[],
  secrets: OwnerSecrets,
  storeId: string,
): Promise<MasterBundle> {
  try {
    return await unlockNewestMasterKeys(remainingFiles, secrets, storeId);
  } catch (error) {
    if (!(error instanceof KlosetStoreError)) throw error;
    throw new CliError(
      'keys.no-other-owner',
      `${keyFileNameToRemove} was not removed, because no other key file is known to open this store: ${error.message}`,
      {
        advice: 'Give the identity or passphrase of a remaining owner, with --key-file or --passphrase-file.',
        cause: error,
      },
    );
  }
}

/** @throws CliError `keys.of-epoch` */
function rejectEpochKeyFile(name: string): void {
  const epoch = parseKeyFileEpoch(name);
  if (epoch === undefined) return;
  throw new CliError(
    'keys.of-epoch',
    `${name} does not belong to an owner: the owners need it to decrypt the backups of key epoch ${epoch}.`,
    {
      advice: 'Keep this file. `etcd-kloset keys list` shows the key files of the owners.',
    },
  );
}
