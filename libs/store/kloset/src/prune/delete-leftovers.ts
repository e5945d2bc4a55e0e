/* Deletes the objects that other commands had to leave behind because of a lock. */
import { ignoreObjectError } from '../errors.ts';
import { CLUSTERS_PREFIX, parseObjectName } from '../format/object-names.ts';
import { readDiscardedObjects } from '../pending-deletion/discarded-objects.ts';
import { getMaxObjectBytes, isConfirmedDamaged } from '../repair/intact-copy.ts';
import { deleteUnlessLocked } from '../store/replace-object.ts';
import { type Store } from '../store/store.ts';
import { type PruneRun } from './prune-run.ts';

/** A younger probe may belong to a running command. */
const MIN_PROBE_AGE_MS = 3_600_000;

/** Discarded chunks, tables and change-log objects are left to expire like intact ones. */
export async function deleteDiscardedObjects({ cluster, deleter, options }: PruneRun): Promise<void> {
  const { storage } = cluster.store;
  if (storage.lock === undefined) return;
  for (const name of await readDiscardedObjects(cluster)) {
    const { kind } = parseObjectName(name);
    if (!['key', 'roots', 'config', 'note', 'report', 'doomed'].includes(kind)) continue;
    const info = await storage.stat(name, { signal: options.signal });
    if (info === undefined) continue;
    if (kind === 'key') {
      // The credentials of a cluster's hosts may not delete the store's key files.
      if (!options.dryRun) await ignoreObjectError(deleteUnlessLocked(cluster.store, name, options.signal));
    } else if (kind === 'roots' || (await isConfirmedDamaged(cluster, name, getMaxObjectBytes(name))))
      await deleter.tryDelete(name, info);
  }
}

/** Deletes the probes outside the cluster folders, if the credentials allow it. Their names sort after all folders. */
export async function deleteStoreProbes(store: Store, signal: AbortSignal | undefined): Promise<void> {
  const { storage } = store;
  if (storage.lock === undefined) return;
  const now = await storage.now();
  const deleteProbesIn = async (prefix: string): Promise<void> => {
    for await (const { name, modified } of storage.list(prefix, { after: `${prefix}s`, signal }))
      if (parseObjectName(name).kind === 'probe' && +now - +modified >= MIN_PROBE_AGE_MS)
        await deleteUnlessLocked(store, name, signal);
  };
  for (const prefix of ['', CLUSTERS_PREFIX]) await ignoreObjectError(deleteProbesIn(prefix), signal);
}
