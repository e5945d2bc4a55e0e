import { type CloudEvent, makeEvent } from '@etcd-kloset/jobs/internal';

/** An incident can affect several teams, so each recipient gets it with only the clusters that it may see. Other events stay as they are. */
export function narrowIncidentEvent(event: CloudEvent, maySee: (cluster: string) => boolean): CloudEvent {
  const { type, data, id, source, time } = event;
  if (!('problem' in data)) return event;
  return makeEvent(
    type,
    { ...data, clusters: data.clusters.filter(maySee) },
    { id, source, time: new Date(time) },
  );
}
