import { type KlosetError } from '@etcd-kloset/errors';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { KlosetStoreError } from '../errors.ts';

export function unknownNamesError(names: readonly string[]): KlosetStoreError {
  const moreSuffix = names.length > 1 ? ` and ${names.length - 1} more` : '';
  return new KlosetStoreError(
    'prune.unknown-names',
    `the store contains objects that this version does not recognize (${names[0]!}${moreSuffix}); a newer version may need the data that this prune would delete`,
    { advice: 'Prune with the newest etcd-kloset that writes to this store.' },
  );
}

export function pruneTooSlowError({ store, id }: Cluster): KlosetStoreError {
  return new KlosetStoreError(
    'prune.too-slow',
    `the store ${store.storage.url} responds too slowly to delete anything safely`,
    {
      advice: 'Find out why the storage is slow, and prune again.',
      retryable: true,
      context: { cluster: id },
    },
  );
}

export function retiredKeyError(ids: readonly string[]): KlosetStoreError {
  const moreSuffix = ids.length > 1 ? ` and ${ids.length - 1} more` : '';
  return new KlosetStoreError(
    'key.ended',
    `snapshot ${ids[0]!}${moreSuffix} was forgotten with a retired maintenance key and is therefore kept`,
    {
      advice:
        'Create a new maintenance key with `etcd-kloset keys maintenance` and run `etcd-kloset forget` with it, or cancel with `forget --undo`. If all maintenance jobs already use a new key, the old one was stolen.',
      context: { snapshot: ids[0] },
    },
  );
}

export function unreadableRecordError(ids: readonly string[]): KlosetStoreError {
  const moreSuffix = ids.length > 1 ? ` and ${ids.length - 1} more` : '';
  return new KlosetStoreError(
    'prune.unreadable',
    `the record of snapshot ${ids[0]!}${moreSuffix} cannot be read, so prune cannot tell which objects it needs`,
    { advice: 'Run `etcd-kloset check`, then `etcd-kloset repair`; or forget that snapshot.' },
  );
}

/** The error for something that a prune should have deleted, while it continued with the rest. */
export function notDeletedError(message: string, advice: string | undefined): KlosetStoreError {
  return new KlosetStoreError('prune.not-deleted', message, { advice });
}

/** @param cause why the idle flags could not be written, or one of them could not be deleted */
export function cannotAnnounceDeletionsError(cause: KlosetError): KlosetStoreError {
  const lacksIdleFlags = cause.code === 'storage.full';
  return new KlosetStoreError(
    'prune.store-full',
    `the store is full, and prune cannot announce its deletions: ${cause.message.replace(/\.$/, '')}`,
    {
      advice: lacksIdleFlags
        ? 'Only an older version has written this cluster. Make space for a few small objects once, for example with --keep-change-log 0, and prune again.'
        : cause.advice,
    },
  );
}

export function deletionNeedsWritableStoreError(snapshotCount: number): KlosetStoreError {
  return new KlosetStoreError(
    'prune.store-full',
    `${snapshotCount} of the forgotten snapshots can be deleted only when the store accepts writes`,
    { advice: 'Repeat the command when the store has noticed the freed space, or enlarge the store.' },
  );
}
