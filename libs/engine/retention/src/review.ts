import {
  type Cluster,
  type Confirmation,
  type StoredPolicy,
  type ClusterOverrides,
  type EffectivePolicy,
  resolveClusterPolicy,
} from '@etcd-kloset/kloset';
import { type Incident } from './incident.ts';
import { findIncidents } from './incidents.ts';
import { type ClusterState, readClusterState } from './read-history.ts';

export interface HistoryReview {
  readonly stored: StoredPolicy;
  readonly effective: EffectivePolicy;
  readonly confirmations: readonly Confirmation[];
  /** The incidents that hold restore points, including the violations. */
  readonly incidents: readonly Incident[];
}

/**
 * Reads a cluster's incidents without its change log. It needs only a writer key.
 *
 * @throws StorageError
 */
export async function reviewHistory(
  cluster: Cluster,
  {
    overrides,
    ...known
  }: Partial<Pick<ClusterState, 'listing' | 'journal'>> & {
    readonly overrides?: ClusterOverrides | undefined;
  } = {},
): Promise<HistoryReview> {
  const { history, decisions } = await readClusterState(cluster, { ...known, isOnlyForIncidents: true });
  const { stored, confirmations } = decisions;
  const effective = resolveClusterPolicy(cluster, stored, overrides);
  const incidents = findIncidents(history, decisions, effective.policy.massDeletion);
  return { stored, effective, confirmations, incidents: withoutNewerEpochs(cluster, stored, incidents) };
}

/** While two key epochs overlap, a key of the old one cannot read the newest policy. That stops deletion, but is no violation. */
export function withoutNewerEpochs(
  { ring }: Cluster,
  { rejected }: StoredPolicy,
  incidents: readonly Incident[],
): Incident[] {
  const ids = rejected.flatMap(({ id, error }) =>
    error.code === 'key.epoch' && ring.role !== 'owner' ? `unreadable/${id}` : [],
  );
  return incidents.filter(({ id }) => !ids.includes(id));
}

/** The released form of an ordinary incident that nobody has confirmed. */
export interface RetentionAnomaly {
  readonly code: 'retention.collapse' | 'retention.wrong-time';
  readonly message: string;
  /** The snapshot that shows the incident. */
  readonly snapshot: string;
}

export function findAnomaly(incidents: readonly Incident[]): RetentionAnomaly | undefined {
  const incident = incidents.find(
    ({ kind, isViolation, isSilenced }) => !isSilenced && (!isViolation || kind === 'wrong-time'),
  );
  return (
    incident && {
      code: incident.kind === 'wrong-time' ? 'retention.wrong-time' : 'retention.collapse',
      message: incident.message,
      snapshot: incident.evidenceIds.at(-1)!,
    }
  );
}
