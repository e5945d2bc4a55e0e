import { openStore, requireNoFatalLifecycleRules, type Store } from '@etcd-kloset/kloset';
import { type StoreLike } from '@etcd-kloset/replication';
import { type Action, type ExitCode, type Invocation } from '../commands/command.ts';
import { type initOptions } from '../commands/init.ts';
import { type LocksDocument, formatLocks, testObjectLocks } from '../store/object-locks.ts';
import { formatCountWithNoun } from '../output/format.ts';
import { formatShellCommand } from '../output/shell-command.ts';
import { formatFields } from '../output/table.ts';
import {
  createStoreForOwners,
  createStoreWithKeysOf,
  prepareEmptyLocation,
  RETRY_TIMEOUT_MS,
} from '../store/create-store.ts';
import { buildStoreOpeningOptions, formatStoreIdAdvice } from '../store/store-identity.ts';
import {
  type CreatedOwner,
  toOwnerDocument,
  type OwnerOptions,
  parseAndValidateNewOwners,
} from '../store/new-owners.ts';
import {
  toServerCapabilitiesDocument,
  formatServerCapabilities,
  withStorage,
} from '../store/with-storage.ts';
import { createRecoveredObjectWarner } from '../store/with-store.ts';
import { UsageError } from '../usage-error.ts';

export const init: Action<typeof initOptions> = async (invocation) => {
  const { options, report, signal } = invocation;
  const url = resolveStoreUrl(invocation);
  if (options.copyKeysFrom !== undefined) return initWithCopiedKeys(url, options.copyKeysFrom, invocation);
  if (options.asOf !== undefined)
    throw new UsageError('--as-of needs --copy-keys-from.', 'Leave it out for a store with new keys.');
  const requestedOwners = await parseAndValidateNewOwners(
    {
      ...selectOwnerOptions(invocation),
      classic: options.classic === true,
    },
    report,
  );
  if (requestedOwners.length === 0) {
    throw new UsageError(
      'A store needs an owner who can decrypt it.',
      'Give at least one of --recipient, --passphrase-file and --generate-identity.',
    );
  }
  return withStorage<ExitCode>(
    url,
    { report, signal, create: true, retryTimeoutMs: options.retryTimeout ?? RETRY_TIMEOUT_MS },
    async (storage) => {
      await prepareEmptyLocation(storage, report);
      (await requireNoFatalLifecycleRules(storage, signal)).forEach(report.warn);
      const objectLockStatus = await testObjectLocks(storage, { report, signal, isNew: true });
      const { store, createdOwners } = await createStoreForOwners(storage, requestedOwners, invocation);
      report.done({ ...toNewStoreDocument(store, createdOwners), locks: objectLockStatus }, () =>
        formatNewStore(store, createdOwners, objectLockStatus),
      );
      return 0;
    },
  );
};

function resolveStoreUrl({
  arguments: [storeArgument],
  options,
  sourceOf,
}: Invocation<typeof initOptions>): string {
  if (
    storeArgument !== undefined &&
    sourceOf('store') === 'command line' &&
    options.store !== storeArgument
  ) {
    throw new UsageError(
      'The location of the store is given twice, as the argument and with --store.',
      'Give it once.',
    );
  }
  const url = storeArgument ?? options.store;
  if (url === undefined) {
    throw new UsageError(
      'The location of the new store is missing.',
      'Give a folder or a URL: etcd-kloset init STORE.',
    );
  }
  return url;
}

/**
 * Returns the owners for the new store. The environment is used only if the command line names no owner,
 * because it may hold the keys of other stores.
 */
function selectOwnerOptions({
  options,
  sourceOf,
}: Invocation<typeof initOptions>): Pick<OwnerOptions, 'recipient' | 'passphraseFiles' | 'generateIdentity'> {
  const ownerOptionNames = ['recipient', 'passphraseFile', 'generateIdentity'] as const;
  const hasOwnerOnCommandLine = ownerOptionNames.some((name) => sourceOf(name) === 'command line');
  const getEffectiveOwnerOption = (name: (typeof ownerOptionNames)[number]): readonly string[] =>
    hasOwnerOnCommandLine && sourceOf(name) !== 'command line' ? [] : options[name];
  return {
    recipient: getEffectiveOwnerOption('recipient'),
    passphraseFiles: getEffectiveOwnerOption('passphraseFile'),
    generateIdentity: getEffectiveOwnerOption('generateIdentity'),
  };
}

function toNewStoreDocument(
  { storage, id, created: createdAt }: Store,
  createdOwners: readonly CreatedOwner[],
) {
  return {
    store: storage.url,
    id,
    created: createdAt,
    keyFiles: createdOwners.map(toOwnerDocument),
    server: toServerCapabilitiesDocument(storage),
    postQuantum: createdOwners.every(({ postQuantum }) => postQuantum),
  };
}

function formatNewStore(
  store: Store,
  createdOwners: readonly CreatedOwner[],
  objectLockStatus: LocksDocument,
): string {
  const { storage, id } = store;
  const serverCapabilities = toServerCapabilitiesDocument(storage);
  return [
    `created the store ${storage.url}`,
    formatFields([
      ['id', id],
      ...(serverCapabilities === null
        ? []
        : [['server', formatServerCapabilities(serverCapabilities)] as [string, string]]),
      ...(objectLockStatus === null
        ? []
        : [['Object Lock', formatLocks(objectLockStatus)] as [string, string]]),
      ...createdOwners.map(({ label, kind, recipient }): [string, string] => [
        'owner',
        kind === 'passphrase' ? `${label} (a passphrase)` : `${label} (${shortenRecipient(recipient!)})`,
      ]),
    ]),
    '',
    'Keep these safe, and separate from the store. Without one of them, no backup can be restored:',
    ...createdOwners.map((owner) => `  ${describeOwnerSecretToKeep(owner)}`),
    formatStoreIdAdvice(store),
  ].join('\n');
}

function describeOwnerSecretToKeep({ kind, file, recipient }: CreatedOwner): string {
  switch (kind) {
    case 'identity':
      return `the identity file ${file!}`;
    case 'passphrase':
      return `the passphrase in ${file!}`;
    case 'recipient':
      return `the identity of ${shortenRecipient(recipient!)}`;
  }
}

/** Abbreviates a post-quantum recipient, which has about two thousand characters. */
function shortenRecipient(recipient: string): string {
  return recipient.length <= 70 ? recipient : `${recipient.slice(0, 16)}…${recipient.slice(-8)}`;
}

/** Creates a store with the keys of an existing one. */
async function initWithCopiedKeys(
  url: string,
  sourceStoreUrl: string,
  { options, sourceOf, environment, report, signal }: Invocation<typeof initOptions>,
): Promise<ExitCode> {
  const givenOwnerOptionNames = (
    ['recipient', 'passphraseFile', 'generateIdentity', 'classic'] as const
  ).filter((name) => sourceOf(name) === 'command line');
  if (givenOwnerOptionNames.length > 0) {
    throw new UsageError(
      'With --copy-keys-from, the new store gets the owners of the existing one; others cannot be named.',
      'Create it with only --copy-keys-from, then add owners with `etcd-kloset keys add`.',
    );
  }
  const storageOptions = { report, signal, retryTimeoutMs: options.retryTimeout ?? RETRY_TIMEOUT_MS };
  return withStorage<ExitCode>(sourceStoreUrl, { ...storageOptions, asOf: options.asOf }, async (source) => {
    const sourceStore = await openStore(source, {
      ...buildStoreOpeningOptions(source, { environment, report }),
      onRecovered: createRecoveredObjectWarner(report),
    });
    return withStorage<ExitCode>(url, { ...storageOptions, create: true }, async (storage) => {
      const { createdStore, objectLockStatus } = await createStoreWithKeysOf(sourceStore, storage, {
        environment,
        report,
        signal,
      });
      // --json: with --copy-keys-from
      report.done(
        { ...toCopiedKeysDocument(createdStore, sourceStore.storage.url), locks: objectLockStatus },
        () => formatCopiedKeysStore(createdStore, sourceStoreUrl, url, objectLockStatus),
      );
      return 0;
    });
  });
}

function toCopiedKeysDocument(
  { store: { storage, id, created: createdAt }, keyFiles: keyFileNames }: StoreLike,
  sourceStoreUrl: string,
) {
  return {
    store: storage.url,
    id,
    created: createdAt,
    like: sourceStoreUrl,
    keyFiles: keyFileNames.map((name) => ({ name })),
    server: toServerCapabilitiesDocument(storage),
  };
}

function formatCopiedKeysStore(
  { store: { storage, id }, keyFiles: keyFileNames }: StoreLike,
  sourceStoreUrl: string,
  address: string,
  objectLockStatus: LocksDocument,
): string {
  const serverCapabilities = toServerCapabilitiesDocument(storage);
  return [
    `created the store ${storage.url}`,
    formatFields([
      ['id', id],
      ['keys from', sourceStoreUrl],
      ['owners', `same as ${sourceStoreUrl}: ${formatCountWithNoun(keyFileNames.length, 'key file')}`],
      ...(serverCapabilities === null
        ? []
        : [['server', formatServerCapabilities(serverCapabilities)] as [string, string]]),
      ...(objectLockStatus === null
        ? []
        : [['Object Lock', formatLocks(objectLockStatus)] as [string, string]]),
    ]),
    '',
    `The keys of ${sourceStoreUrl} also open this store. To copy snapshots to it, run:`,
    `  ${formatShellCommand(['etcd-kloset', 'copy', '--from', sourceStoreUrl, '--to', address])}`,
  ].join('\n');
}
