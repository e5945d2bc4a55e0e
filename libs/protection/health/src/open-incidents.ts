/* Lists what an operator can confirm: the incidents that hold restore points, and the alarms that hold none. */
import { type Cluster } from '@etcd-kloset/kloset';
import { type ConfirmationEffect, getConfirmationEffect, reviewHistory } from '@etcd-kloset/retention';
import { readStoreStatus } from './cluster-state.ts';
import { asSentence } from './problems/problem.ts';
import { type ReadOptions } from './stored-evidence.ts';

export interface OpenIncident {
  readonly id: string;
  readonly message: string;
  /** What a confirmation by the cluster's key does. */
  readonly effect: ConfirmationEffect;
  readonly isViolation?: boolean;
  readonly needsOwner?: boolean;
}

/** @throws StorageError */
export async function readOpenIncidents(
  cluster: Cluster,
  name: string,
  options: ReadOptions,
): Promise<{ readonly incidents: readonly OpenIncident[]; readonly confirmedIds: readonly string[] }> {
  const { problemList } = await readStoreStatus(cluster.store, cluster.ring, { ...options, cluster: name });
  const { incidents, confirmations } = await reviewHistory(cluster);
  const alarms = [...problemList.problems, ...problemList.pending].flatMap(
    ({ acknowledgement: id, cause }): OpenIncident | [] =>
      id === undefined || incidents.some((each) => each.id === id)
        ? []
        : { id, message: cause, effect: 'close' },
  );
  return {
    incidents: [
      ...alarms,
      ...incidents.map((incident) => ({
        id: incident.id,
        message: asSentence(incident.message),
        effect: getConfirmationEffect(cluster.ring.role, incident),
        isViolation: incident.isViolation,
        needsOwner: incident.needsOwner || incident.isViolation,
      })),
    ],
    confirmedIds: confirmations.flatMap((each) => each.incidents),
  };
}

/** The rest of a mass deletion's id counts its namespaces and keys, so it changes while the deletion grows. */
export function isSameIncident(a: string, b: string): boolean {
  return a.split('/').slice(0, 3).join() === b.split('/').slice(0, 3).join();
}

/**
 * Decides what an id in a confirmation refers to.
 *
 * @returns `earlier-count` for a known mass deletion whose alert has counted fewer keys, or that a weaker key has ended
 */
export function classifyIncidentId(
  id: string,
  openIds: readonly string[],
  confirmedIds: readonly string[],
): 'open' | 'earlier-count' | 'confirmed' | 'unknown' {
  if (openIds.includes(id)) return 'open';
  if (
    /^deletion\/.*#\d+(#most)?$/.test(id) &&
    [...openIds, ...confirmedIds].some((each) => isSameIncident(each, id))
  )
    return 'earlier-count';
  return confirmedIds.includes(id) ? 'confirmed' : 'unknown';
}
