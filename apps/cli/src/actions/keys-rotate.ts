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
  const { revoke: revokedKeys, overlap } = options;
  const newOwners = await parseAndValidateNewOwners(
    {
      recipient: options.recipient,
      passphraseFiles: options.newPassphraseFile,
      generateIdentity: options.generateIdentity,
      classic: options.classic === true,
    },
    report,
  );
  if (newOwners.length > 0 && revokedKeys.length === 0) {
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
      const secrets = await readOwnerSecrets({ given: options, sourceOf, report });
      const keyContext = { given: options, sourceOf, environment, report, signal, secrets };
      const bundle = await openMasterKeysAsOwner(store, keyContext);
      const previousKeyFiles = revokedKeys.length === 0 ? [] : await readOwnerKeyFiles(store, signal);
      const remainingOwners =
        revokedKeys.length === 0
          ? undefined
          : await planRemainingOwners({
              files: previousKeyFiles,
              shutOut: revokedKeys,
              given: newOwners,
              secrets,
            });
      const warning = buildNotPostQuantumWarning(remainingOwners?.nonPostQuantumOwners ?? []);
      if (warning !== undefined) report.warn(warning);
      const rotatedBundle = await rotateKeys(store, bundle, {
        overlapMs: overlap,
        signal,
        createRemainingKeyFiles:
          remainingOwners &&
          ((rotated) =>
            Promise.all(
              remainingOwners.owners.map((owner) =>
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
          (await removeKeyFiles(store, rotatedBundle, previousKeyFileNames, { signal })).forEach(report.warn);
      } catch (error) {
        exitCode = 1;
        report.warn(
          `An old key file could not be removed, and still opens the older backups: ${describeError(error)}`,
        );
      }
      const { epoch, created: epochStart } = rotatedBundle.epochs.at(-1)!;
      report.done(
        { store: store.id, epoch, begins: epochStart, shutOut: remainingOwners?.revokedKeyFileNames ?? [] },
        () =>
          [
            `started key epoch ${epoch}`,
            overlap === undefined
              ? 'The old writer and maintenance keys are no longer valid.'
              : `The old writer and maintenance keys are valid until ${epochStart}.`,
            'Create new ones with `etcd-kloset keys writer` and `etcd-kloset keys maintenance`.',
            ...(remainingOwners?.revokedKeyFileNames ?? []).map(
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
  files,
  shutOut: revokedReferences,
  given: newOwners,
  secrets,
}: {
  readonly files: readonly NamedKeyFile[];
  readonly shutOut: readonly string[];
  readonly given: readonly NewOwner[];
  readonly secrets: OwnerSecrets;
}): Promise<RemainingOwners> {
  const keyFiles = files.map(inspectKeyFile);
  const removedNames = new Set(revokedReferences.map((reference) => findKeyFile(keyFiles, reference).name));
  const owners: RemainingOwner[] = newOwners.map((owner) => ({
    createKeyFile: async (next, onIdentity) => (await createOwnerKeyFile(next, owner, onIdentity)).keyFile,
  }));
  const unmatchedNames: string[] = [];
  for (const file of files.filter(({ name }) => !removedNames.has(name))) {
    const label = parseKeyFileLabel(file.name);
    if (label === undefined || newOwners.some((owner) => owner.label === label)) continue;
    const passphrases = newOwners.flatMap((owner) => (owner.kind === 'passphrase' ? [owner.passphrase] : []));
    if ((await identifyKeyFileOwner(file, { identities: [], passphrases })) !== undefined) continue;
    const fileOwner = await identifyKeyFileOwner(file, secrets);
    if (fileOwner === undefined) unmatchedNames.push(file.name);
    else {
      owners.push({
        async createKeyFile(next) {
          const bytes = await encryptMasterKeys(next, fileOwner);
          return { name: KEY_FOLDER + keyFileName(label, bytes), bytes };
        },
      });
    }
  }
  if (unmatchedNames.length > 0) {
    throw new CliError(
      'keys.left-behind',
      `These owners would lose access as well: ${unmatchedNames.join(', ')}. Nothing was changed.`,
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
    revokedKeyFileNames: [...removedNames],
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
