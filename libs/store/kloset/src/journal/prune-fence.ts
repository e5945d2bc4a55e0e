/*
 * A prune deletes nothing of a cluster whose folder has a name that it does not know. The names of this module therefore
 * stop the prune of release 0.4, which knows neither holds nor the lifetimes of requested backups. They need no key.
 */
import { isStorageError } from '@etcd-kloset/storage';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { pruneFenceName, RETENTION_FENCE } from '../format/object-names.ts';
import { listIds } from '../store/list-ids.ts';

type Folder = Pick<Cluster, 'store' | 'id'>;

const POLICY_WITNESSES = 'policies/';
const CONTENT = Buffer.from('Prune this cluster with a release after 0.4.\n');

/**
 * Call this before storing anything that promises to keep data.
 *
 * @param listedFences the `fences` of a recent listing, which save a request
 * @throws StorageError
 */
export async function ensurePruneFence(folder: Folder, listedFences: readonly string[] = []): Promise<void> {
  if (!listedFences.includes(RETENTION_FENCE) && !(await hasFence(folder, RETENTION_FENCE)))
    await folder.store.storage.put(pruneFenceName(folder.id, RETENTION_FENCE), CONTENT);
}

async function hasFence({ store, id }: Folder, fence: string): Promise<boolean> {
  return (await store.storage.stat(pruneFenceName(id, fence))) !== undefined;
}

/**
 * Records outside the journal that a policy entry exists. Without this witness, the loss of the entry would silently
 * reinstate the previous policy. Call it after the entry is stored.
 *
 * @throws StorageError
 */
export async function putPolicyWitness({ store, id }: Folder, entryId: string): Promise<void> {
  await store.storage.put(pruneFenceName(id, POLICY_WITNESSES + entryId), CONTENT);
}

/** Returns the ids of the policy entries that must exist. @throws StorageError */
export async function listWitnessedPolicyIds({ store, id }: Folder): Promise<string[]> {
  return selectWitnessedPolicyIds(await listIds(store, pruneFenceName(id, POLICY_WITNESSES), undefined));
}

/** Like {@link listWitnessedPolicyIds}, from the `fences` of a cluster's listing. */
export function selectWitnessedPolicyIds(fences: readonly string[]): string[] {
  return fences.flatMap((id) => (id.startsWith(POLICY_WITNESSES) ? id.slice(POLICY_WITNESSES.length) : []));
}

/** Credentials from before the journal may not list it. It then counts as empty, unless the cluster depends on it. */
export async function tolerateDeniedJournal<Item>(
  cluster: Folder,
  pendingListing: Promise<Item[]>,
): Promise<Item[]> {
  try {
    return await pendingListing;
  } catch (error) {
    if (!isStorageError(error) || error.code !== 'storage.denied') throw error;
    if ((await hasFence(cluster, RETENTION_FENCE)) || (await hasFence(cluster, 'uses-journal'))) throw error;
    return [];
  }
}
