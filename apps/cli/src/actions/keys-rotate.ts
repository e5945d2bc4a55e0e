import { describeError } from '@etcd-kloset/errors';
import {
  createOwnerRing,
  openStore,
  type OwnerSecrets,
  parseKeyFileEpoch,
  readKeyFiles,
  recordKeyChange,
  removeKeyFiles,
  rotateKeys,
  type Store,
} from '@etcd-kloset/kloset';
import { type Action, type ExitCode, type Invocation } from '../commands/command.ts';
import { type keysRemoveOptions, type keysRotateOptions } from '../commands/keys.ts';
import { buildNotPostQuantumWarning, type NewOwner, parseAndValidateNewOwners } from '../store/new-owners.ts';
import { openMasterKeysAsOwner, readOwnerSecrets } from '../store/open-keys-from-options.ts';
import { planRemainingOwners } from '../store/remaining-owners.ts';
import { withStorage } from '../store/with-storage.ts';
import { UsageError } from '../usage-error.ts';

export const keysRotate: Action<typeof keysRotateOptions> = async (invocation) => {
  const { options, sourceOf, report, signal } = invocation;
  const { revoke, overlap: overlapMs = 0 } = options;
  const newOwners = await parseAndValidateNewOwners(
    {
      recipient: options.recipient,
      passphraseFiles: options.newPassphraseFile,
      generateIdentity: options.generateIdentity,
      classic: options.classic === true,
    },
    report,
  );
  if (newOwners.length > 0 && revoke.length === 0) {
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
      const rotation = await rotateAndRevoke(store, invocation, { secrets, revoke, newOwners, overlapMs });
      const { epoch, begins, revokedKeyFileNames } = rotation;
      report.done({ store: store.id, epoch, begins, shutOut: revokedKeyFileNames }, () =>
        describeRotation(rotation),
      );
      return rotation.exitCode;
    },
  );
};

interface RotationRequest {
  readonly secrets: OwnerSecrets;
  /** The names or labels of the revoked owners' key files. */
  readonly revoke: readonly string[];
  readonly newOwners: readonly NewOwner[];
  readonly overlapMs: number;
}

interface Rotation {
  readonly epoch: number;
  /** When the keys of the previous epoch are retired. */
  readonly begins: string;
  readonly hasOverlap: boolean;
  readonly revokedKeyFileNames: readonly string[];
  readonly exitCode: ExitCode;
}

/** Starts a key epoch that the revoked owners cannot open, and removes the key files that it replaces. */
export async function rotateAndRevoke(
  store: Store,
  { options, sourceOf, environment, report, signal }: Invocation<typeof keysRemoveOptions>,
  { secrets, revoke, newOwners, overlapMs }: RotationRequest,
): Promise<Rotation> {
  const context = { given: options, sourceOf, environment, report, signal, secrets };
  const masterKeys = await openMasterKeysAsOwner(store, context);
  const allKeyFiles = revoke.length === 0 ? [] : await readKeyFiles(store.storage, signal, store.onRecovered);
  const previousKeyFiles = allKeyFiles.filter(({ name }) => parseKeyFileEpoch(name) === undefined);
  const remainingOwnersPlan =
    revoke.length === 0
      ? undefined
      : await planRemainingOwners({ files: previousKeyFiles, shutOut: revoke, given: newOwners, secrets });
  const notPostQuantumWarning = buildNotPostQuantumWarning(remainingOwnersPlan?.nonPostQuantumOwners ?? []);
  if (notPostQuantumWarning !== undefined) report.warn(notPostQuantumWarning);
  const rotatedMasterKeys = await rotateKeys(store, masterKeys, {
    overlapMs,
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
      (await removeKeyFiles(store, rotatedMasterKeys, previousKeyFileNames, { signal })).forEach(report.warn);
  } catch (error) {
    exitCode = 1;
    report.warn(
      `An old key file could not be removed, and still opens the older backups: ${describeError(error)}`,
    );
  }
  const { epoch, created: begins } = rotatedMasterKeys.epochs.at(-1)!;
  const revokedKeyFileNames = remainingOwnersPlan?.revokedKeyFileNames ?? [];
  const detail = [`rotated to epoch ${epoch}`, ...revokedKeyFileNames.map((name) => `revoked ${name}`)].join(
    ', ',
  );
  await recordKeyChange(store, createOwnerRing(rotatedMasterKeys), { detail }, report);
  return { epoch, begins, hasOverlap: overlapMs > 0, revokedKeyFileNames, exitCode };
}

export function describeRotation({ epoch, begins, hasOverlap, revokedKeyFileNames }: Rotation): string {
  const unreadableBackups = hasOverlap
    ? "the backups of the new keys. A cluster's backups stay readable for that owner until it has its new writer key."
    : 'new backups.';
  return [
    `started key epoch ${epoch}`,
    hasOverlap
      ? `The old writer and maintenance keys are valid until ${begins}. If one was stolen, run \`etcd-kloset keys rotate\` without --overlap.`
      : 'The old writer and maintenance keys are no longer valid.',
    'Renew them by running `etcd-kloset setup` again, or with `etcd-kloset keys writer` and `etcd-kloset keys maintenance`.',
    ...revokedKeyFileNames.map((name) => `${name} is revoked and cannot decrypt ${unreadableBackups}`),
    'A copy of this store gets the new keys from `etcd-kloset copy`, so do not repeat this command there.',
  ].join('\n');
}
