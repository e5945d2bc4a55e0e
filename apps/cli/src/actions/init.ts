import { chmod, readdir, stat } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import {
  CLUSTERS_PREFIX,
  createMasterBundle,
  createStore,
  KEY_FOLDER,
  KlosetStoreError,
  type MasterBundle,
  openStore,
  requireHarmlessRules,
  type Store,
  STORE_FILE,
} from '@etcd-kloset/kloset';
import { createStoreWithCopiedKeys, type StoreLike } from '@etcd-kloset/replication';
import { type Storage } from '@etcd-kloset/storage';
import { CliError } from '../cli-error.ts';
import { type Action, type ExitCode, type Invocation } from '../commands/command.ts';
import { type initOptions } from '../commands/init.ts';
import { type LocksDocument, formatLocks, testObjectLocks } from '../store/object-locks.ts';
import { plural } from '../output/format.ts';
import { type Report } from '../output/report.ts';
import { shellCommand } from '../output/shell-command.ts';
import { formatFields } from '../output/table.ts';
import { buildStoreOpeningOptions, rememberStore, storeIdAdvice } from '../store/store-identity.ts';
import {
  notPostQuantumWarning,
  type CreatedOwner,
  createOwner,
  type NewOwner,
  ownerDocument,
  type OwnerOptions,
  planOwners,
} from '../store/new-owners.ts';
import {
  serverCapabilitiesDocument,
  formatServerCapabilities,
  warnIfNoConditionalWrites,
  withStorage,
} from '../store/with-storage.ts';
import { warnOncePerRecoveredObject } from '../store/with-store.ts';
import { UsageError } from '../usage-error.ts';

/** An address is first used here, so an unreachable server is more likely a typing mistake than an outage. */
export const RETRY_TIMEOUT_MS = 5000;

export const init: Action<typeof initOptions> = async (invocation) => {
  const { options, report, signal } = invocation;
  const url = resolveStoreUrl(invocation);
  if (options.copyKeysFrom !== undefined) return initWithCopiedKeys(url, options.copyKeysFrom, invocation);
  const owners = await planOwners(
    {
      ...selectOwnerOptions(invocation),
      classic: options.classic === true,
    },
    report,
  );
  if (owners.length === 0) {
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
      (await requireHarmlessRules(storage, signal)).forEach(report.warn);
      const locks = await testObjectLocks(storage, { report, signal, isNew: true });
      const { store, createdOwners } = await createStoreForOwners(storage, owners, invocation);
      report.done({ ...newStoreDocument(store, createdOwners), locks }, () =>
        formatNewStore(store, createdOwners, locks),
      );
      return 0;
    },
  );
};

/** Creates a store with new master keys. Call {@link prepareEmptyLocation} first. */
export async function createStoreForOwners(
  storage: Storage,
  owners: readonly NewOwner[],
  { environment, report, signal }: Pick<Invocation<typeof initOptions>, 'environment' | 'report' | 'signal'>,
): Promise<{ store: Store; bundle: MasterBundle; createdOwners: readonly CreatedOwner[] }> {
  const identityFiles: string[] = [];
  try {
    const bundle = createMasterBundle();
    const createdOwners: CreatedOwner[] = [];
    for (const owner of owners) {
      signal.throwIfAborted();
      createdOwners.push(await createOwner(bundle, owner, (file) => identityFiles.push(file)));
    }
    const keyFiles = createdOwners.map(({ keyFile }) => keyFile);
    const store = await createStore(storage, bundle.store, keyFiles, undefined, report.warn);
    await rememberStore(store, environment);
    const warning = notPostQuantumWarning(createdOwners);
    if (warning !== undefined) report.warn(warning);
    warnIfNoConditionalWrites(storage, report);
    return { store, bundle, createdOwners };
  } catch (error) {
    if (identityFiles.length > 0) {
      report.warn(
        `creating the store failed, but ${identityFiles.join(', ')} was already written. Delete it unless the store turns out to exist`,
      );
    }
    throw error;
  }
}

function resolveStoreUrl({
  arguments: [argument],
  options,
  sourceOf,
}: Invocation<typeof initOptions>): string {
  if (argument !== undefined && sourceOf('store') === 'command line' && options.store !== argument) {
    throw new UsageError(
      'The location of the store is given twice, as the argument and with --store.',
      'Give it once.',
    );
  }
  const url = argument ?? options.store;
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
  const names = ['recipient', 'passphraseFile', 'generateIdentity'] as const;
  const isTyped = names.some((name) => sourceOf(name) === 'command line');
  const selectOptionValues = (name: (typeof names)[number]): readonly string[] =>
    isTyped && sourceOf(name) !== 'command line' ? [] : options[name];
  return {
    recipient: selectOptionValues('recipient'),
    passphraseFiles: selectOptionValues('passphraseFile'),
    generateIdentity: selectOptionValues('generateIdentity'),
  };
}

function newStoreDocument({ storage, id, created }: Store, initialized: readonly CreatedOwner[]) {
  return {
    store: storage.url,
    id,
    created,
    keyFiles: initialized.map(ownerDocument),
    server: serverCapabilitiesDocument(storage),
    postQuantum: initialized.every(({ postQuantum }) => postQuantum),
  };
}

function formatNewStore(store: Store, initialized: readonly CreatedOwner[], locks: LocksDocument): string {
  const { storage, id } = store;
  const server = serverCapabilitiesDocument(storage);
  return [
    `created the store ${storage.url}`,
    formatFields([
      ['id', id],
      ...(server === null ? [] : [['server', formatServerCapabilities(server)] as [string, string]]),
      ...(locks === null ? [] : [['Object Lock', formatLocks(locks)] as [string, string]]),
      ...initialized.map(({ label, kind, recipient }): [string, string] => [
        'owner',
        kind === 'passphrase' ? `${label} (a passphrase)` : `${label} (${shortRecipient(recipient!)})`,
      ]),
    ]),
    '',
    'Keep these safe, and separate from the store. Without one of them, no backup can be restored:',
    ...initialized.map((owner) => `  ${describeSecret(owner)}`),
    storeIdAdvice(store),
  ].join('\n');
}

function describeSecret({ kind, file, recipient }: CreatedOwner): string {
  switch (kind) {
    case 'identity':
      return `the identity file ${file!}`;
    case 'passphrase':
      return `the passphrase in ${file!}`;
    case 'recipient':
      return `the identity of ${shortRecipient(recipient!)}`;
  }
}

/** Abbreviates a post-quantum recipient, which has about two thousand characters. */
function shortRecipient(recipient: string): string {
  return recipient.length <= 70 ? recipient : `${recipient.slice(0, 16)}…${recipient.slice(-8)}`;
}

/** Creates a store with the keys of an existing one. */
async function initWithCopiedKeys(
  url: string,
  like: string,
  { options, sourceOf, environment, report, signal }: Invocation<typeof initOptions>,
): Promise<ExitCode> {
  const named = (['recipient', 'passphraseFile', 'generateIdentity', 'classic'] as const).filter(
    (name) => sourceOf(name) === 'command line',
  );
  if (named.length > 0) {
    throw new UsageError(
      'With --copy-keys-from, the new store gets the owners of the existing one; others cannot be named.',
      'Create it with only --copy-keys-from, then add owners with `etcd-kloset keys add`.',
    );
  }
  const use = { report, signal, retryTimeoutMs: options.retryTimeout ?? RETRY_TIMEOUT_MS };
  return withStorage<ExitCode>(like, use, async (source) => {
    const from = await openStore(source, {
      ...buildStoreOpeningOptions(source, { environment, report }),
      onRecovered: warnOncePerRecoveredObject(report),
    });
    return withStorage<ExitCode>(url, { ...use, create: true }, async (storage) => {
      await prepareEmptyLocation(storage, report);
      (await requireHarmlessRules(storage, signal)).forEach(report.warn);
      const locks = await testObjectLocks(storage, { ...use, isNew: true });
      const initialized = await createStoreWithCopiedKeys(storage, from, report.warn);
      await rememberStore(initialized.store, environment);
      warnIfNoConditionalWrites(storage, report);
      // --json: with --copy-keys-from
      report.done({ ...copiedKeysDocument(initialized, from.storage.url), locks }, () =>
        formatCopiedKeysStore(initialized, like, url, locks),
      );
      return 0;
    });
  });
}

function copiedKeysDocument({ store: { storage, id, created }, keyFiles }: StoreLike, like: string) {
  return {
    store: storage.url,
    id,
    created,
    like,
    keyFiles: keyFiles.map((name) => ({ name })),
    server: serverCapabilitiesDocument(storage),
  };
}

function formatCopiedKeysStore(
  { store: { storage, id }, keyFiles }: StoreLike,
  like: string,
  address: string,
  locks: LocksDocument,
): string {
  const server = serverCapabilitiesDocument(storage);
  return [
    `created the store ${storage.url}`,
    formatFields([
      ['id', id],
      ['keys from', like],
      ['owners', `same as ${like}: ${plural(keyFiles.length, 'key file')}`],
      ...(server === null ? [] : [['server', formatServerCapabilities(server)] as [string, string]]),
      ...(locks === null ? [] : [['Object Lock', formatLocks(locks)] as [string, string]]),
    ]),
    '',
    `The keys of ${like} also open this store. To copy snapshots to it, run:`,
    `  ${shellCommand(['etcd-kloset', 'copy', '--from', like, '--to', address])}`,
  ].join('\n');
}

/**
 * Checks that the location is free, before anything is created there. An existing local folder is made as
 * private as a new one would be.
 *
 * @throws KlosetStoreError `store.exists`; CliError `store.other-files`
 */
export async function prepareEmptyLocation(
  storage: Storage,
  report: Pick<Report, 'note' | 'warn'>,
): Promise<void> {
  const isThere =
    (await storage.stat(STORE_FILE)) !== undefined || (await storage.folders(CLUSTERS_PREFIX)).length > 0;
  if (isThere) {
    throw new KlosetStoreError('store.exists', `there is a store in ${storage.url} already`, {
      advice: 'Use the existing store, or choose an empty location for the new one.',
    });
  }
  const others = await listForeignFiles(storage);
  if (others.length > 0) {
    const named = others.slice(0, 3).join(', ') + (others.length > 3 ? ', …' : '');
    throw new CliError('store.other-files', `${storage.url} already contains other files: ${named}`, {
      advice: `A store needs a folder of its own. Give an empty or new folder, such as ${storage.url}/etcd-kloset`,
      context: { store: storage.url },
    });
  }
  if (storage.url.startsWith('file:')) await restrictFolderMode(fileURLToPath(storage.url), report);
}

/**
 * Lists the files that block a new store. Leftovers of an interrupted `init`, hidden files and `lost+found`
 * do not count.
 */
async function listForeignFiles(storage: Storage): Promise<string[]> {
  if (storage.url.startsWith('file:')) {
    const names = await readdir(fileURLToPath(storage.url));
    return names.filter(
      (name) => !name.startsWith('.') && name !== 'lost+found' && `${name}/` !== KEY_FOLDER,
    );
  }
  // A bucket prefix need not be empty: objects from earlier lock tests may be undeletable.
  if (!storage.url.startsWith('sftp:')) return [];
  for await (const { name } of storage.list('')) if (!name.startsWith(KEY_FOLDER)) return [name];
  return [];
}

/**
 * Removes other users' access to the folder. Group access is kept only if the group can write, because
 * read-only access usually just comes from the umask.
 */
async function restrictFolderMode(
  folder: string,
  { note, warn }: Pick<Report, 'note' | 'warn'>,
): Promise<void> {
  const { mode } = await stat(folder);
  if ((mode & 0o007) === 0) return;
  const closed = mode & ((mode & 0o020) === 0 ? 0o7700 : 0o7770);
  try {
    await chmod(folder, closed);
    note(`closed ${folder} to other users, because a store contains key files: mode ${closed.toString(8)}`);
  } catch {
    warn(`every user of this machine can read the key files in ${folder}: its mode cannot be changed`);
  }
}
