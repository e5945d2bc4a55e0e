import { describeError } from '@etcd-kloset/errors';
import {
  parseKeyFileEpoch,
  KEY_FOLDER,
  type KeyFile,
  type KeyFileFor,
  keyFileName,
  KlosetStoreError,
  parseKeyFileLabel,
  type MasterBundle,
  type NamedKeyFile,
  decryptMasterKeys,
  openStore,
  type OwnerSecrets,
  readKeyFiles,
  deriveRecipient,
  removeKeyFiles,
  rotateKeys,
  type Store,
  encryptMasterKeys,
  createOwnerRing,
  recordKeyChange,
} from '@etcd-kloset/kloset';
import { CliError } from '../cli-error.ts';
import { type Action, type ExitCode } from '../commands/command.ts';
import { type keysRotateOptions } from '../commands/keys.ts';
import { openMasterKeysAsOwner, readOwnerSecrets } from '../store/open-keys-from-options.ts';
import {
  buildNotPostQuantumWarning,
  createOwnerKeyFile,
  type NewOwner,
  parseAndValidateNewOwners,
} from '../store/new-owners.ts';
import { withStorage } from '../store/with-storage.ts';
import { UsageError } from '../usage-error.ts';
import { findKeyFile, inspectKeyFile } from './keys.ts';

export const keysRotate: Action<typeof keysRotateOptions> = async ({
  options,
  sourceOf,
  environment,
  report,
  signal,
}) => {
  const { revoke: ownerReferencesToRevoke, overlap: oldKeyValidityMs } = options;
  const newOwners = await parseAndValidateNewOwners(
    {
      recipient: options.recipient,
      passphraseFiles: options.newPassphraseFile,
      generateIdentity: options.generateIdentity,
      classic: options.classic === true,
    },
    report,
  );
  if (newOwners.length > 0 && ownerReferencesToRevoke.length === 0) {
    throw new UsageError(
      'Owners can be given only together with --revoke.',
      'Without --revoke, all owners keep their access. Add new owners with `etcd-kloset keys add`.',
    );
  }
  return withStorage<ExitCode>(
    options.store,
    { report, signal, retryTimeoutMs: options.retryTimeout },
    async (storage) => {
      const store = await openStore(storage, { warn: report.warn });
      const ownerSecrets = await readOwnerSecrets({ given: options, sourceOf, report });
      const keyOpeningContext = {
        given: options,
        sourceOf,
        environment,
        report,
        signal,
        secrets: ownerSecrets,
      };
      const masterKeys = await openMasterKeysAsOwner(store, keyOpeningContext);
      const previousKeyFiles =
        ownerReferencesToRevoke.length === 0 ? [] : await readOwnerKeyFiles(store, signal);
      const remainingOwnersPlan =
        ownerReferencesToRevoke.length === 0
          ? undefined
          : await planRemainingOwners({
              files: previousKeyFiles,
              shutOut: ownerReferencesToRevoke,
              given: newOwners,
              secrets: ownerSecrets,
            });
      const notPostQuantumWarning = buildNotPostQuantumWarning(
        remainingOwnersPlan?.nonPostQuantumOwners ?? [],
      );
      if (notPostQuantumWarning !== undefined) report.warn(notPostQuantumWarning);
      const rotatedMasterKeys = await rotateKeys(store, masterKeys, {
        overlapMs: oldKeyValidityMs,
        signal,
        createRemainingKeyFiles:
          remainingOwnersPlan &&
          ((rotated) =>
            Promise.all(
              remainingOwnersPlan.owners.map((owner) =>
                owner.createKeyFile(rotated, (file) => {
                  report.note(`wrote the identity file ${file}`);
                }),
              ),
            )),
      });
      const previousKeyFileNames = previousKeyFiles.map(({ name }) => name);
      let exitCode: ExitCode = 0;
      try {
        if (previousKeyFileNames.length > 0)
          (await removeKeyFiles(store, rotatedMasterKeys, previousKeyFileNames, { signal })).forEach(
            report.warn,
          );
      } catch (error) {
        exitCode = 1;
        report.warn(
          `An old key file could not be removed, and still opens the older backups: ${describeError(error)}`,
        );
      }
      const { epoch, created: epochStart } = rotatedMasterKeys.epochs.at(-1)!;
      const revocations = remainingOwnersPlan?.revokedKeyFileNames.map((name) => `revoked ${name}`) ?? [];
      const detail = [`rotated to epoch ${epoch}`, ...revocations].join(', ');
      await recordKeyChange(store, createOwnerRing(rotatedMasterKeys), { detail }, report);
      report.done(
        {
          store: store.id,
          epoch,
          begins: epochStart,
          shutOut: remainingOwnersPlan?.revokedKeyFileNames ?? [],
        },
        () =>
          [
            `started key epoch ${epoch}`,
            oldKeyValidityMs === undefined
              ? 'The old writer and maintenance keys are no longer valid.'
              : `The old writer and maintenance keys are valid until ${epochStart}.`,
            'Create new ones with `etcd-kloset keys writer` and `etcd-kloset keys maintenance`.',
            ...(remainingOwnersPlan?.revokedKeyFileNames ?? []).map(
              (name) => `${name} is revoked and cannot decrypt new backups.`,
            ),
          ].join('\n'),
      );
      return exitCode;
    },
  );
};

async function readOwnerKeyFiles(store: Store, signal: AbortSignal): Promise<NamedKeyFile[]> {
  const files = await readKeyFiles(store.storage, signal, store.onRecovered);
  return files.filter(({ name }) => parseKeyFileEpoch(name) === undefined);
}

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
async function planRemainingOwners({
  files: ownerKeyFiles,
  shutOut: revokedReferences,
  given: newOwners,
  secrets,
}: {
  readonly files: readonly NamedKeyFile[];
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
  const leftBehindKeyFileNames: string[] = [];
  for (const file of ownerKeyFiles.filter(({ name }) => !revokedKeyFileNames.has(name))) {
    const label = parseKeyFileLabel(file.name);
    if (label === undefined || newOwners.some((owner) => owner.label === label)) continue;
    const newOwnerPassphrases = newOwners.flatMap((owner) =>
      owner.kind === 'passphrase' ? [owner.passphrase] : [],
    );
    if (
      (await identifyKeyFileOwner(file, { identities: [], passphrases: newOwnerPassphrases })) !== undefined
    )
      continue;
    const recipientOrPassphrase = await identifyKeyFileOwner(file, secrets);
    if (recipientOrPassphrase === undefined) leftBehindKeyFileNames.push(file.name);
    else {
      owners.push({
        async createKeyFile(next) {
          const encryptedMasterKeys = await encryptMasterKeys(next, recipientOrPassphrase);
          return { name: KEY_FOLDER + keyFileName(label, encryptedMasterKeys), bytes: encryptedMasterKeys };
        },
      });
    }
  }
  if (leftBehindKeyFileNames.length > 0) {
    throw new CliError(
      'keys.left-behind',
      `These owners would lose access as well: ${leftBehindKeyFileNames.join(', ')}. Nothing was changed.`,
      {
        advice:
          'Give each of them with --recipient LABEL=AGE1… or --new-passphrase-file, or revoke them with --revoke.',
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
