/* Decides which events a webhook gets. */
import { hash } from 'node:crypto';
import { type CloudEvent, isForWebhook, listEventClusters, type RouteId } from '@etcd-kloset/jobs/internal';
import { isReportedAsProblem, receivesCloudEvents } from '@etcd-kloset/notify';
import { type Configuration, createClusterSelector, type WebhookConfig } from '@etcd-kloset/platform';
import { type ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { tailorEvent } from '../events/tailor-event.ts';

/** Returns the webhooks that get events from the stream, by an id that changes whenever a webhook would select other events. */
export function listRoutes({
  webhooks,
  clusters,
}: Pick<Configuration, 'webhooks' | 'clusters'>): Map<RouteId, WebhookConfig> {
  return new Map(
    webhooks.filter(getsStreamedEvents).map((webhook) => {
      const selects = createClusterSelector(webhook);
      // A replica cannot select a cluster that only a newer configuration file has.
      const configuredNames =
        selects && Object.values(clusters).flatMap(({ name, labels }) => (selects(labels, name) ? name : []));
      const selection = [
        webhook.format,
        webhook.events,
        webhook.clusters,
        webhook.clusterNames,
        configuredNames,
      ];
      return [`${webhook.name} ${hash('sha256', JSON.stringify(selection)).slice(0, 16)}`, webhook];
    }),
  );
}

/**
 * Channels for people (any format but `cloudevents` and `bullmq`) receive problems from the notifier. Except for PagerDuty,
 * they also receive the other events that they list.
 */
function getsStreamedEvents({ format, events }: WebhookConfig): boolean {
  return receivesCloudEvents(format) || (format !== 'pagerduty' && events !== undefined);
}

/** Whether a route selects the event by its type. */
export function wantsEvent(
  { format, events: subscribedEventTypes }: WebhookConfig,
  event: CloudEvent,
): boolean {
  // The notifier delivers incidents to a webhook that lists them, so that they arrive even without Redis.
  if ('problem' in event.data && subscribedEventTypes?.includes('problem.opened') === true) return false;
  if (receivesCloudEvents(format)) return isForWebhook(subscribedEventTypes, event);
  return subscribedEventTypes?.includes(event.type) === true && !isReportedAsProblem(event);
}

/** Reads the current labels of the event's clusters, because those in the event come from Redis, which is not trusted. */
export async function refreshLabels(
  { data }: CloudEvent,
  clusterAccess: ClusterAccessService,
): Promise<void> {
  if ('problem' in data) await clusterAccess.listAll();
  else if ('cluster' in data) await clusterAccess.refreshLabels(data.cluster);
}

/** Returns undefined if the event concerns none of the webhook's clusters. */
export function applyClusterSelector(
  webhook: WebhookConfig,
  event: CloudEvent,
  clusterAccess: ClusterAccessService,
): CloudEvent | undefined {
  const selects = createClusterSelector(webhook);
  if (selects === undefined) return tailorEvent(event, clusterAccess, undefined);
  const isCovered = (cluster: string): boolean => {
    const labels = clusterAccess.getLabels(cluster) ?? (webhook.clusters === undefined ? {} : undefined);
    return labels !== undefined && selects(labels, cluster);
  };
  return listEventClusters(event).some(isCovered) ? tailorEvent(event, clusterAccess, isCovered) : undefined;
}
