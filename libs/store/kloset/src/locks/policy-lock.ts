/* The stored policy supplies the lock period of new objects. */
import { formatCountWithNoun } from '@etcd-kloset/errors';
import { type LockTerms } from '@etcd-kloset/storage';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { readInheritedLock } from '../cluster/cluster-lock.ts';
import { ignoreObjectError } from '../errors.ts';
import { journalPrefix, parseIdTime } from '../format/object-names.ts';
import { toJournalObject } from '../journal/journal.ts';
import { listWitnessedPolicyIds } from '../journal/prune-fence.ts';
import { readPolicy } from '../policy/read-policy.ts';
import { resolveClusterPolicy } from '../policy/effective-policy.ts';

/** Makes a storage lock all its new objects as {@link choosePolicyLock} says. @throws StorageError */
export async function applyPolicyLock(cluster: Cluster, warn: (sentence: string) => void): Promise<void> {
  const terms = await choosePolicyLock(cluster, warn);
  if (terms !== undefined) cluster.store.storage.lock!.requestTerms(terms);
}

/**
 * Returns the period of a cluster's policy, if the store's address has no period or a longer one.
 * A replica has the policy of its source, so a cluster that is not locked in this store stays unlocked.
 *
 * @returns undefined if the address applies
 * @throws StorageError
 */
export async function choosePolicyLock(
  cluster: Cluster,
  warn: (sentence: string) => void,
): Promise<LockTerms | undefined> {
  const { lock } = cluster.store.storage;
  if (lock === undefined) return undefined;
  const { requestedTerms } = lock;
  // The witnesses name the policy's entries, which saves a listing of the whole journal.
  const ids = (await ignoreObjectError(listWitnessedPolicyIds(cluster))) ?? [];
  if (ids.length === 0) return undefined;
  if (requestedTerms === undefined && (await readInheritedLock(cluster)) === undefined) return undefined;
  const journal = ids.flatMap(
    (id) =>
      toJournalObject({ name: journalPrefix(cluster.id) + id, size: 0, modified: parseIdTime(id) }, false) ??
      [],
  );
  const { firstLock, refusedLockDays } = resolveClusterPolicy(cluster, await readPolicy(cluster, journal));
  if (refusedLockDays !== undefined) warn(describeLongerLock(refusedLockDays, firstLock!.days));
  return firstLock?.days === requestedTerms?.days ? undefined : firstLock;
}

export function describeLongerLock(addressDays: number, policyDays: number): string {
  return `the store's address asks for a lock of ${formatCountWithNoun(addressDays, 'day')}, but the policy's ${formatCountWithNoun(policyDays, 'day')} apply. To lengthen the period, run \`etcd-kloset policy set\` with this address`;
}
