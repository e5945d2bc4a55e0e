import { recordIncidentChanges } from '@etcd-kloset/audit';
import { isKlosetError } from '@etcd-kloset/errors';
import { type ProblemList } from '@etcd-kloset/health';
import { type IncidentRecorder } from '@etcd-kloset/notify';
import { type UnitContext, withClusterInStore } from './unit-context.ts';

/** Writes a unit's incidents to the cluster's journal. An outage of the store is written after it has ended. */
export function createJournalRecorder(context: UnitContext, { problems }: ProblemList): IncidentRecorder {
  const { warn } = context.report;
  return async (changes) => {
    if (problems.some(({ code, endedAt }) => code === 'store.unavailable' && endedAt === undefined))
      return changes;
    try {
      return await withClusterInStore(context, (cluster, name) =>
        recordIncidentChanges(
          // A problem of the store or of a unit may name no cluster.
          changes.map((change) => ({ ...change, data: { ...change.data, clusters: [name] } })),
          { actor: 'the hosts', openCluster: () => Promise.resolve(cluster), warn },
        ),
      );
    } catch (error) {
      if (!isKlosetError(error)) throw error;
      // A machine that maintains a whole store names no cluster. The clusters' monitors record its stored failures.
      if (error.code === 'usage') return [];
      warn(`a problem is not in the audit trail yet: ${error.message}`);
      return changes;
    }
  };
}
