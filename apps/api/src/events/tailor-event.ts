import { toTeamTexts } from '@etcd-kloset/health';
import { type CloudEvent, makeEvent, withClusterLabels } from '@etcd-kloset/jobs/internal';
import { type ClusterAccessService } from '../cluster-access/cluster-access.service.ts';

/**
 * Prepares an event for one recipient. An incident can affect several teams, so it keeps only the clusters that the recipient
 * may see, and gets their labels. Another event gets its cluster's labels if its sender, such as an older worker, knew none.
 *
 * @param maySee set if the recipient is a team, which gets no steps for a problem of the installation
 */
export function tailorEvent(
  event: CloudEvent,
  clusterAccess: Pick<ClusterAccessService, 'getLabels'>,
  maySee: ((cluster: string) => boolean) | undefined,
): CloudEvent {
  const { type, data, id, source, time } = event;
  const findLabels = (cluster: string): ReturnType<typeof clusterAccess.getLabels> =>
    clusterAccess.getLabels(cluster);
  if ('problem' in data) {
    const narrowed =
      maySee === undefined
        ? data
        : {
            ...data,
            clusters: data.clusters.filter(maySee),
            ...toTeamTexts(data),
          };
    return withClusterLabels(makeEvent(type, narrowed, { id, source, time: new Date(time) }), findLabels);
  }
  const hasLabels = 'cluster' in data && Object.keys(data.clusterLabels ?? {}).length > 0;
  return hasLabels ? event : withClusterLabels(event, findLabels);
}
