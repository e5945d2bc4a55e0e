/* Gives an event the labels of its clusters, so that a consumer can route it without a lookup. */
import { type CloudEvent } from './event-types.ts';

export type Labels = Readonly<Record<string, string>>;

/** Returns the clusters that an event is about. */
export function listEventClusters({ data }: CloudEvent): readonly string[] {
  if ('problem' in data) return data.clusters;
  return 'cluster' in data ? [data.cluster] : [];
}

/**
 * Sets `data.clusterLabels` to the labels that all clusters of the event have in common. The event stays as it is if it is
 * about no cluster, or if the labels of one are unknown.
 */
export function withClusterLabels<Event extends CloudEvent>(
  event: Event,
  findLabels: (cluster: string) => Labels | undefined,
): Event {
  const clusterLabels = findCommonLabels(listEventClusters(event), findLabels);
  return clusterLabels === undefined ? event : { ...event, data: { ...event.data, clusterLabels } };
}

export function findCommonLabels(
  clusters: readonly string[],
  findLabels: (cluster: string) => Labels | undefined,
): Labels | undefined {
  const [first, ...others] = clusters.map(findLabels);
  if (first === undefined || others.includes(undefined)) return undefined;
  return Object.fromEntries(
    Object.entries(first).filter(([name, value]) => others.every((labels) => labels![name] === value)),
  );
}
