/* Hidden backups look expired in an ordinary listing, so a command consults the versions before it says that one is missing. */
import { isKlosetError } from '@etcd-kloset/errors';
import { listAccessibleClusterIds } from '../cluster/cluster-config.ts';
import {
  changeLogPrefix,
  CLUSTERS_PREFIX,
  formatIdTime,
  snapshotRecordName,
} from '../format/object-names.ts';
import { type KeyRing } from '../keys/key-ring.ts';
import { type Store } from '../store/store.ts';
import { confirmAny, describeTampering, isSuspect, listHistories } from './tampered-objects.ts';
import { TAMPERING_ADVICE } from '../errors.ts';

/** A restore point needs the change log since its base snapshot, and retention keeps one of those for each day. */
const REPLAYED_PERIOD_MS = 2 * 86_400_000;

const MISSING_BACKUP_CODES = /^(moment\.|snapshot\.(none|not-found)$|store\.no-such-cluster$)/;

interface Search {
  readonly store: Store;
  readonly ring: KeyRing;
  /** Default: all clusters. */
  readonly cluster: string | undefined;
  /** The time of the restore point that is sought. Default: any time. */
  readonly time?: Date | 'now' | undefined;
  /** Default: true. */
  readonly includesChangeLog?: boolean;
}

/** @returns a clause that names a hidden or overwritten snapshot record or change-log object, if there is one */
export async function describeTamperedBackups({
  store,
  ring,
  cluster,
  time,
  includesChangeLog = true,
}: Search): Promise<string | undefined> {
  const { storage } = store;
  if (storage.versions === undefined) return undefined;
  const ids =
    cluster === undefined ? await listAccessibleClusterIds(store, ring) : [ring.getClusterId(cluster)];
  const firstId = time && formatIdTime(new Date((time === 'now' ? Date.now() : +time) - REPLAYED_PERIOD_MS));
  const ranges: { prefix: string; after?: string | undefined }[] =
    ids.length === 0
      ? [{ prefix: CLUSTERS_PREFIX }]
      : ids.flatMap((id) => [
          { prefix: snapshotRecordName(id, '') },
          ...(includesChangeLog
            ? [{ prefix: changeLogPrefix(id), after: firstId && changeLogPrefix(id) + firstId }]
            : []),
        ]);
  for (const { prefix, after } of ranges) {
    const tampered = await confirmAny(
      storage,
      await listHistories(storage, prefix, { after, filter: isSuspect }),
    );
    if (tampered !== undefined) return `the backups were tampered with: ${describeTampering(tampered)}`;
  }
  return undefined;
}

/** Nested callers must not search the versions again for the same error. */
const explainedErrors = new WeakSet<object>();

/** Rethrows an error. If it reports a missing backup in a store that was tampered with, it then names that cause. */
export async function rethrowWithTampering(error: unknown, search: Search): Promise<never> {
  if (!isKlosetError(error) || !MISSING_BACKUP_CODES.test(error.code) || explainedErrors.has(error))
    throw error;
  const tampering = await describeTamperedBackups(search);
  if (tampering === undefined) throw error;
  explainedErrors.add(error);
  // The error keeps its class and its code, on which callers and scripts depend.
  throw Object.assign(error, {
    message: `the restore point was not found, and ${tampering}`,
    advice: TAMPERING_ADVICE,
  });
}
