import { describeError } from '@etcd-kloset/errors';
import {
  readEpochStartTimes,
  requireKeyFileMatchesDigest,
  type Credential,
  parseKeyFileEpoch,
  type StoredKeyFile,
  type KeyFileKind,
  readRecipientKinds,
  KEYS_PREFIX,
  KlosetStoreError,
  parseKeyFileLabel,
  type MasterBundle,
  type NamedKeyFile,
  unlockNewestMasterKeys,
  openStore,
  type OwnerSecrets,
  readCredentialFile,
  readKeyFiles,
  removeKeyFiles,
  requireNewestEpoch,
  describeRole,
  createOwnerRing,
  recordKeyChange,
} from '@etcd-kloset/kloset';
import { CliError } from '../cli-error.ts';
import { type Action, type ExitCode } from '../commands/command.ts';
import { type keysAddOptions, type keysListOptions, type keysRemoveOptions } from '../commands/keys.ts';
import { formatTime, formatCountWithNoun } from '../output/format.ts';
import { formatTable } from '../output/table.ts';
import {
  buildStoreOpeningOptions,
  verifyStoreIdentity,
  formatStoreIdAdvice,
} from '../store/store-identity.ts';
import { openMasterKeysAsOwner, readOwnerSecrets } from '../store/open-keys-from-options.ts';
import {
  buildNotPostQuantumWarning,
  type CreatedOwner,
  createOwnerKeyFile,
  toOwnerDocument,
  parseAndValidateNewOwners,
} from '../store/new-owners.ts';
import { withStorage } from '../store/with-storage.ts';
import { UsageError } from '../usage-error.ts';

export interface ListedKeyFile {
  readonly name: string;
  readonly label: string | undefined;
  readonly kinds: readonly KeyFileKind[];
  /** Set for an epoch file, which gives the owners of the previous key epoch access to this one. */
  readonly epoch: number | undefined;
  /** Why the file cannot be used. Undefined if it is intact. */
  readonly unusableReason: string | undefined;
}

const KINDS: Readonly<Record<KeyFileKind, string>> = {
  passphrase: 'a passphrase',
  hybrid: 'an identity (post-quantum)',
  x25519: 'an identity (classic)',
  other: 'something else (use the age command)',
};

export const keysList: Action<typeof keysListOptions> = async ({ options, environment, report, signal }) => {
  const { files: inspectedKeyFiles, begun: startTimeByEpoch } = await withStorage(
    options.store,
    { report, signal, retryTimeoutMs: options.retryTimeout },
    async (storage) => {
      const expected = { storeId: options.storeId, environment, report };
      const store = await openStore(storage, buildStoreOpeningOptions(storage, expected));
      await verifyStoreIdentity(store, expected);
      const keyFiles = (await readKeyFiles(storage, signal)).map(inspectKeyFile);
      const epochs = keyFiles.flatMap(({ epoch }) => (epoch === undefined ? [] : [epoch]));
      return { files: keyFiles, begun: await readEpochStartTimes(store, epochs) };
    },
  );
  const newestEpoch = Math.max(1, ...inspectedKeyFiles.map(({ epoch = 1 }) => epoch));
  const writerAndMaintenanceKeys: ListedCredential[] = [];
  for (const file of options.credential) {
    const { credential, warnings } = await readCredentialFile(file);
    warnings.forEach(report.warn);
    if (credential.announcingPublicKey === undefined) {
      report.warn(
        `${file} was created by an earlier release, so a stolen maintenance key could disable it. Create it again with \`etcd-kloset keys ${describeRole(credential.role)}\``,
      );
    }
    writerAndMaintenanceKeys.push({ file, credential, isNewestEpoch: credential.current >= newestEpoch });
  }
  for (const { unusableReason } of inspectedKeyFiles)
    if (unusableReason !== undefined) report.warn(unusableReason);
  report.answer(
    [
      ...inspectedKeyFiles.map(({ name, label, kinds: recipientKinds, epoch, unusableReason }) => ({
        name,
        label: label ?? null,
        kinds: recipientKinds,
        postQuantum: !recipientKinds.includes('x25519'),
        sound: unusableReason === undefined,
        epoch: epoch ?? null,
        begins: (epoch === undefined ? undefined : startTimeByEpoch.get(epoch)) ?? null,
      })),
      ...writerAndMaintenanceKeys.map(toCredentialDocument),
    ],
    () =>
      formatTable(
        [{ title: 'KEYFILE' }, { title: 'OPENS WITH' }, { title: 'STATE' }],
        [
          ...inspectedKeyFiles.map(({ name, kinds: recipientKinds, epoch, unusableReason }) => [
            name,
            epoch === undefined
              ? recipientKinds.map((kind) => KINDS[kind]).join(', ') || '-'
              : 'the key of any remaining owner',
            unusableReason !== undefined
              ? 'DAMAGED'
              : epoch === undefined
                ? 'intact'
                : formatEpochState(startTimeByEpoch.get(epoch)),
          ]),
          ...writerAndMaintenanceKeys.map(toCredentialRow),
        ],
      ),
  );
  const damagedCount = inspectedKeyFiles.filter(({ unusableReason }) => unusableReason !== undefined).length;
  const isWithoutOwner = inspectedKeyFiles.every(({ epoch }) => epoch !== undefined);
  if (isWithoutOwner) report.warn('the store has no owner key file, so no backup can be restored');
  else if (damagedCount > 0) report.warn(`${formatCountWithNoun(damagedCount, 'key file')} cannot be used`);
  return isWithoutOwner || damagedCount > 0 ? 1 : 0;
};

interface ListedCredential {
  readonly file: string;
  readonly credential: Credential;
  /** Whether the key belongs to the newest epoch. */
  readonly isNewestEpoch: boolean;
}

function toCredentialDocument({ file, credential, isNewestEpoch }: ListedCredential) {
  return {
    name: file,
    label: null,
    kinds: [credential.role],
    postQuantum: true,
    sound: true,
    epoch: credential.current,
    issued: credential.issued ?? null,
    newest: isNewestEpoch,
  };
}

function toCredentialRow({ file, credential, isNewestEpoch }: ListedCredential): string[] {
  const { role, current: currentEpoch, issued: issuedAt } = credential;
  const onlyCluster =
    credential.role === 'writer' && credential.reach.to === 'cluster' ? credential.reach.name : undefined;
  const creationNote = issuedAt === undefined ? '' : `, created ${formatTime(issuedAt)}`;
  return [
    file,
    `${describeRole(role)} key${onlyCluster === undefined ? '' : ` for ${onlyCluster}`}, epoch ${currentEpoch}${creationNote}`,
    isNewestEpoch ? 'newest' : 'REPLACED',
  ];
}

function formatEpochState(epochStartTime: string | undefined): string {
  if (epochStartTime === undefined) return 'intact';
  return `intact, ${Date.parse(epochStartTime) > Date.now() ? 'from' : 'since'} ${formatTime(epochStartTime)}`;
}

export function inspectKeyFile(file: StoredKeyFile): ListedKeyFile {
  const label = parseKeyFileLabel(file.name);
  const epoch = parseKeyFileEpoch(file.name);
  if (file.removalMarker !== undefined) {
    const reappearedFileMessage = `${file.name} was removed by an owner but has reappeared, and is ignored. Remove it again`;
    return { name: file.name, label, kinds: [], epoch, unusableReason: reappearedFileMessage };
  }
  try {
    requireKeyFileMatchesDigest(file.name, file.bytes);
    return { name: file.name, label, kinds: readRecipientKinds(file), epoch, unusableReason: undefined };
  } catch (error) {
    return { name: file.name, label, kinds: [], epoch, unusableReason: describeError(error) };
  }
}

export const keysAdd: Action<typeof keysAddOptions> = async ({
  options,
  sourceOf,
  environment,
  report,
  signal,
}) => {
  const requestedOwners = await parseAndValidateNewOwners(
    {
      recipient: options.recipient,
      passphraseFiles: options.newPassphraseFile,
      generateIdentity: options.generateIdentity,
      classic: options.classic === true,
    },
    report,
  );
  if (requestedOwners.length === 0) {
    throw new UsageError(
      'No new owner is given.',
      'Give --recipient, --new-passphrase-file or --generate-identity.',
    );
  }
  return withStorage<ExitCode>(
    options.store,
    { report, signal, retryTimeoutMs: options.retryTimeout },
    async (storage) => {
      const store = await openStore(
        storage,
        buildStoreOpeningOptions(storage, { storeId: options.storeId, environment, report }),
      );
      const masterKeys = await openMasterKeysAsOwner(store, {
        given: options,
        sourceOf,
        environment,
        report,
        signal,
      });
      await requireNewestEpoch(store, masterKeys);
      const createdOwners: CreatedOwner[] = [];
      for (const owner of requestedOwners) {
        const newOwner = await createOwnerKeyFile(masterKeys, owner, (file) =>
          report.note(`wrote the identity file ${file}`),
        );
        await storage.put(newOwner.keyFile.name, newOwner.keyFile.bytes);
        createdOwners.push(newOwner);
        await recordKeyChange(
          store,
          createOwnerRing(masterKeys),
          { detail: `added the owner ${newOwner.label}` },
          report,
        );
      }
      const notPostQuantumWarning = buildNotPostQuantumWarning(createdOwners);
      if (notPostQuantumWarning !== undefined) report.warn(notPostQuantumWarning);
      report.done(createdOwners.map(toOwnerDocument), () =>
        [
          ...createdOwners.map(({ label, keyFile }) => `added the owner ${label}: ${keyFile.name}`),
          formatStoreIdAdvice(store),
        ].join('\n'),
      );
      return 0;
    },
  );
};

const REMOVAL_WARNING =
  'this does not change the master keys: anyone who opened or copied that key file earlier still has them';

export const keysRemove: Action<typeof keysRemoveOptions> = async ({
  options,
  arguments: positional,
  sourceOf,
  environment,
  report,
  signal,
}) => {
  const [keyFileNameOrLabel] = positional as [string];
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
      const keyFileContents = await readKeyFiles(storage, signal);
      const inspectedKeyFiles = keyFileContents.map(inspectKeyFile);
      const keyFileToRemove = findKeyFile(inspectedKeyFiles, keyFileNameOrLabel);
      rejectEpochKeyFile(keyFileToRemove.name);
      if (
        !inspectedKeyFiles.some(
          (otherFile) => otherFile !== keyFileToRemove && otherFile.unusableReason === undefined,
        )
      ) {
        throw new CliError(
          'keys.last',
          `${keyFileToRemove.name} is the last key file that can be used; without it, no backup could be restored.`,
          { advice: 'Add another owner first, with `etcd-kloset keys add`.' },
        );
      }
      const masterKeys = await openWithRemainingOwner(
        keyFileToRemove.name,
        keyFileContents.filter(
          ({ name, removalMarker }) => name !== keyFileToRemove.name && removalMarker === undefined,
        ),
        await readOwnerSecrets({ given: options, sourceOf, report }),
        store.id,
      );
      const removalWarnings = await removeKeyFiles(store, masterKeys, [keyFileToRemove.name], { signal });
      removalWarnings.forEach(report.warn);
      await recordKeyChange(
        store,
        createOwnerRing(masterKeys),
        { detail: `removed the key file ${keyFileToRemove.name}` },
        report,
      );
      report.warn(REMOVAL_WARNING);
      report.done(
        { removed: keyFileToRemove.name, note: REMOVAL_WARNING },
        () => `removed ${keyFileToRemove.name}`,
      );
      return 0;
    },
  );
};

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
      advice: 'Keep this file. To revoke an owner, use `etcd-kloset keys rotate --revoke`.',
    },
  );
}

/** @throws CliError `keys.not-found`, `keys.ambiguous` */
export function findKeyFile(files: readonly ListedKeyFile[], reference: string): ListedKeyFile {
  const requestedName = reference.startsWith(KEYS_PREFIX) ? reference.slice(KEYS_PREFIX.length) : reference;
  const exactMatches = files.filter(({ name, label }) => name === requestedName || label === requestedName);
  const matches =
    exactMatches.length > 0 ? exactMatches : files.filter(({ name }) => name.startsWith(requestedName));
  const [keyFile, ...otherMatches] = matches;
  if (keyFile !== undefined && otherMatches.length === 0) return keyFile;
  throw new CliError(
    keyFile === undefined ? 'keys.not-found' : 'keys.ambiguous',
    keyFile === undefined
      ? `No key file of the store begins with ${JSON.stringify(requestedName)}.`
      : `${JSON.stringify(requestedName)} could be any of ${matches.map(({ name }) => name).join(', ')}.`,
    { advice: 'See `etcd-kloset keys list` for their names.' },
  );
}
