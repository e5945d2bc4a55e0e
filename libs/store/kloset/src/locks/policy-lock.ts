/* The stored policy supplies the lock period of new objects. */
import { formatCountWithNoun } from '@etcd-kloset/errors';
import { type LockTerms } from '@etcd-kloset/storage';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { readInheritedLock } from '../cluster/cluster-lock.ts';
import { ignoreObjectError } from '../errors.ts';
import { journalPrefix, parseIdTime } from '../format/object-names.ts';
import { toJournalObject } from '../journal/journal.ts';
import { listWitnessedPolicyIds } from '../journal/prune-fence.ts';
import { readPolicy, type StoredPolicy } from '../policy/read-policy.ts';

/** Nobody can shorten a compliance lock, so a weaker key must not lengthen the owner's period. */
export function getPolicyLock({ layers, policy }: StoredPolicy): LockTerms | undefined {
  return (layers.owner ?? policy)?.lock;
}

/**
 * Makes a storage lock its new objects for the period of a cluster's policy, if its address has no period or a longer one.
 * A replica has the policy of its source, so a cluster that is not locked in this store stays unlocked.
 *
 * @throws StorageError
 */
export async function applyPolicyLock(cluster: Cluster, warn: (sentence: string) => void): Promise<void> {
  const { lock } = cluster.store.storage;
  if (lock === undefined) return;
  const { requestedTerms } = lock;
  // The witnesses name the policy's entries, which saves a listing of the whole journal.
  const ids = (await ignoreObjectError(listWitnessedPolicyIds(cluster))) ?? [];
  if (ids.length === 0) return;
  if (requestedTerms === undefined && (await readInheritedLock(cluster)) === undefined) return;
  const journal = ids.flatMap(
    (id) =>
      toJournalObject({ name: journalPrefix(cluster.id) + id, size: 0, modified: parseIdTime(id) }, false) ??
      [],
  );
  const terms = getPolicyLock(await readPolicy(cluster, journal));
  if (terms === undefined || (requestedTerms !== undefined && requestedTerms.days <= terms.days)) return;
  if (requestedTerms !== undefined) warn(describeLongerLock(requestedTerms.days, terms.days));
  lock.requestTerms({ mode: requestedTerms?.mode ?? terms.mode, days: terms.days });
}

export function describeLongerLock(addressDays: number, policyDays: number): string {
  return `the store's address asks for a lock of ${formatCountWithNoun(addressDays, 'day')}, but the policy's ${formatCountWithNoun(policyDays, 'day')} apply. To lengthen the period, run \`etcd-kloset policy set\` with this address`;
}
