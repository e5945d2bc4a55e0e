import {
  readEpochStartTimes,
  type Credential,
  type KeyFileKind,
  openStore,
  readCredentialFile,
  readKeyFiles,
  requireNewestEpoch,
  describeRole,
  createOwnerRing,
  recordKeyChange,
} from '@etcd-kloset/kloset';
import { type Action, type ExitCode } from '../commands/command.ts';
import { type keysAddOptions, type keysListOptions } from '../commands/keys.ts';
import { inspectKeyFile } from '../store/key-files.ts';
import { formatTime, formatCountWithNoun } from '../output/format.ts';
import { formatTable } from '../output/table.ts';
import {
  verifyStoreIdentity,
  buildStoreOpeningOptions,
  formatStoreIdAdvice,
} from '../store/store-identity.ts';
import { openMasterKeysAsOwner } from '../store/open-keys-from-options.ts';
import {
  buildNotPostQuantumWarning,
  type CreatedOwner,
  createOwnerKeyFile,
  toOwnerDocument,
  parseAndValidateNewOwners,
} from '../store/new-owners.ts';
import { withStorage } from '../store/with-storage.ts';
import { UsageError } from '../usage-error.ts';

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
