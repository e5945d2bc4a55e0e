import path from 'node:path';
import { type CommandOptions } from '@etcd-kloset/errors';
import { type KeyRing, KlosetStoreError, requireChunkDecryption, type Store } from '@etcd-kloset/kloset';
import { type OwnerStore, recover as runRecoverEngine } from '@etcd-kloset/recover';
import { openNamedSnapshot } from '@etcd-kloset/restore-plan';
import { detectStorageKind } from '@etcd-kloset/storage/backends';
import { type Action, type Invocation } from '../commands/command.ts';
import { type recoverOptions } from '../commands/recover.ts';
import { type Source } from '../options/resolve-options.ts';
import { requireUserConfirmation } from '../output/confirmation.ts';
import { buildConnection } from '../setup/host-options.ts';
import { type GivenKeys, buildSuggestedStoreAndKeyOptions } from '../store/open-keys-from-options.ts';
import { withStore } from '../store/with-store.ts';
import { withTemporaryStore } from '../store/with-temporary-store.ts';
import { UsageError } from '../usage-error.ts';
import { requireCompatibleOptions } from './recover-option-conflicts.ts';

type RecoverInvocation = Invocation<typeof recoverOptions>;

/** Hands the command line, the store and the terminal to the engine of `libs/control-plane/recover`. */
export const recover: Action<typeof recoverOptions> = (invocation) => {
  const { options, report, ask, signal, words: commandLineWords } = invocation;
  requireCompatibleOptions(invocation);
  return runRecoverEngine({
    options: {
      ...options,
      reference: invocation.arguments[0],
      timeText: findRawTimeOption(commandLineWords),
    },
    repeatedOptions: pickOptionsForSuggestedCommands(invocation),
    storeOptions: { ...buildSuggestedStoreAndKeyOptions(options), asOf: options.asOf?.toISOString() },
    storeKind: options.store === undefined ? undefined : detectStorageKind(options.store),
    withStore: (work) => withOwnerStore(invocation, work),
    withTemporaryStore: (work) => withTemporaryStore((store, ring) => work(toOwnerStore(store, ring))),
    confirm: (plan) => requireUserConfirmation(invocation, plan, 'recover.not-agreed'),
    ask,
    buildConnection,
    report,
    signal,
  });
};

function toOwnerStore(store: Store, ring: KeyRing): OwnerStore {
  return {
    store,
    ring,
    openSnapshot: (reference, cluster, warn) => openNamedSnapshot(store, ring, reference, cluster, warn),
  };
}

function findRawTimeOption(commandLineWords: readonly string[]): string | undefined {
  const flagIndex = commandLineWords.findLastIndex((word) => /^--time(=|$)/.test(word));
  return commandLineWords[flagIndex] === '--time'
    ? commandLineWords[flagIndex + 1]
    : commandLineWords[flagIndex]?.slice('--time='.length);
}

const REPEATED_OPTIONS = [
  'storeId',
  'cluster',
  'keyCommand',
  'hostRoot',
  'distribution',
  'member',
  'name',
  'initialCluster',
  'initialAdvertisePeerUrls',
  'dataDir',
  'walDir',
  'etcdutl',
  'bumpRevision',
  'keepLeases',
  'dropOtherMembers',
  'restoreManifests',
  'otherCluster',
] as const;

/**
 * Returns the options that suggested `recover` commands must repeat, with absolute paths. An option from the
 * environment is left out, because it still applies in the operator's shell.
 */
function pickOptionsForSuggestedCommands({
  options,
  sourceOf,
}: RecoverInvocation): CommandOptions['recover'] {
  const optionNamesToRepeat = REPEATED_OPTIONS.filter((name) => sourceOf(name) === 'command line');
  const { store, api, apiKeyFile, keyFile, passphraseFile } = buildSuggestedStoreAndKeyOptions(options);
  const ifTyped = <Value>(name: keyof typeof recoverOptions, value: Value): Value | undefined =>
    sourceOf(name) === 'command line' ? value : undefined;
  const toAbsolutePath = (file: string | undefined): string | undefined => file && path.resolve(file);
  return {
    ssh: options.ssh.join(',') || undefined,
    apiServers: options.apiServers.join(',') || undefined,
    store: ifTyped('store', store),
    api: ifTyped('api', api),
    apiKeyFile: ifTyped('apiKeyFile', apiKeyFile),
    ...Object.fromEntries(optionNamesToRepeat.map((name) => [name, options[name]])),
    recoveryPlan: ifTyped('recoveryPlan', toAbsolutePath(options.recoveryPlan)),
    sshProgram: ifTyped('sshProgram', toAbsolutePath(options.sshProgram)),
    asOf: options.asOf?.toISOString(),
    keyFile: ifTyped('identityFile', keyFile),
    passphraseFile: ifTyped('passphraseFile', passphraseFile),
  };
}

async function withOwnerStore<Result>(
  invocation: RecoverInvocation,
  work: (openedStore: OwnerStore) => Promise<Result>,
): Promise<Result> {
  const { store: storeUrl } = invocation.options;
  if (storeUrl === undefined)
    throw new UsageError('--store is required.', 'Give --store STORE, or set ETCD_KLOSET_STORE.');
  const ownerKeyInvocation = {
    ...invocation,
    options: { ...invocation.options, store: storeUrl, writerKeyFile: undefined, keeperKeyFile: undefined },
    sourceOf: (option: keyof GivenKeys): Source =>
      option === 'identityFile' || option === 'passphraseFile' ? invocation.sourceOf(option) : 'default',
  };
  try {
    return await withStore(ownerKeyInvocation, 'decrypt', (store, ring) => {
      requireChunkDecryption(ring);
      return work(toOwnerStore(store, ring));
    });
  } catch (error) {
    // Replace the error's usual advice to create a store, which cannot help a user who is looking for backups.
    const isNotAStoreError =
      error instanceof KlosetStoreError &&
      error.code === 'store.not-a-store' &&
      error.context['object'] === undefined;
    if (!isNotAStoreError) throw error;
    throw new KlosetStoreError(error.code, error.message, {
      advice:
        "Use the store's full address from the recovery sheet, including the folder after the bucket's name. That folder contains kloset.json.",
      context: error.context,
    });
  }
}
