import {
  resolveClusterName,
  issueMaintenanceCredential,
  issueWriterCredential,
  openStore,
  createOwnerRing,
  requireNewestEpoch,
  writeCredentialFile,
  type Credential,
  type MasterBundle,
  limitCredentialToCluster,
  describeRole,
  recordKeyChange,
} from '@etcd-kloset/kloset';
import { describeStore, formatRecoverySheet } from '@etcd-kloset/restore';
import path from 'node:path';
import { type Action, type Invocation } from '../commands/command.ts';
import { type keysMaintenanceOptions, type keysWriterOptions } from '../commands/keys.ts';
import {
  openMasterKeysAsOwner,
  type GivenOwnerKeys,
  type KeyContext,
} from '../store/open-keys-from-options.ts';
import { buildStoreOpeningOptions } from '../store/store-identity.ts';
import { withStorage } from '../store/with-storage.ts';

export const createWriterKey: Action<typeof keysWriterOptions> = (invocation) =>
  writeNewKey(invocation, issueWriterCredential);

export const createMaintenanceKey: Action<typeof keysMaintenanceOptions> = (invocation) =>
  writeNewKey(invocation, issueMaintenanceCredential);

interface IssueInvocation extends Pick<
  Invocation<typeof keysMaintenanceOptions>,
  'options' | 'environment' | 'report' | 'signal'
> {
  readonly sourceOf: KeyContext<GivenOwnerKeys>['sourceOf'];
}

/** Creates a writer or maintenance key and writes it to a new file that only the current user can read. */
async function writeNewKey(
  { options, sourceOf, environment, report, signal }: IssueInvocation,
  createCredential: (masterKeys: MasterBundle) => Credential,
): Promise<0> {
  const { credential, description: storeDescription } = await withStorage(
    options.store,
    { report, signal, retryTimeoutMs: options.retryTimeout },
    async (storage) => {
      const store = await openStore(
        storage,
        buildStoreOpeningOptions(storage, { storeId: options.storeId, environment, report }),
      );
      const keyOpeningContext = { given: options, sourceOf, environment, report, signal };
      const masterKeys = await openMasterKeysAsOwner(store, keyOpeningContext);
      await requireNewestEpoch(store, masterKeys);
      const name =
        options.cluster && (await resolveClusterName(store, createOwnerRing(masterKeys), options.cluster));
      const credential = limitCredentialToCluster(createCredential(masterKeys), name);
      const change = { detail: `issued a ${describeRole(credential.role)} key`, cluster: name };
      await recordKeyChange(store, createOwnerRing(masterKeys), change, report);
      return {
        credential,
        description: await describeStore(store),
      };
    },
  );
  const file = path.resolve(options.output);
  await writeCredentialFile(file, credential);
  const cluster = credential.reach.to === 'cluster' ? credential.reach.name : undefined;
  const recoverySheet =
    cluster === undefined || credential.role !== 'writer'
      ? undefined
      : formatRecoverySheet(storeDescription, cluster);
  report.done(
    {
      role: credential.role,
      store: credential.store,
      cluster: cluster ?? null,
      epoch: credential.current,
      file,
      recoverySheet: recoverySheet ?? null,
    },
    () =>
      `wrote a ${describeRole(credential.role)} key for ${cluster === undefined ? 'all clusters' : `the cluster ${cluster}`} to ${file}` +
      (recoverySheet === undefined ? '' : `\n\n${recoverySheet}`),
  );
  return 0;
}
