import { printable } from '@etcd-kloset/errors';
import { unlessAborted } from '@etcd-kloset/timing';
import { keys, orRedisError } from '@etcd-kloset/jobs/internal';
import {
  type Background,
  type Boot,
  keepRunning,
  NotificationChannel,
  type WebhookConfig,
} from '@etcd-kloset/platform';
import { DeliveryLog } from './delivery-log.ts';

const DEFAULT_EVERY_MS = 60_000;
const POLL_INTERVAL_MS = 5000;

/** What a heartbeat reports of one cluster. `unknown`: its store has not been scanned yet. */
export interface ClusterHealth {
  readonly name: string;
  readonly state: 'ok' | 'unknown' | { readonly problem: string };
}

/**
 * Pings each heartbeat URL at its interval, from one replica. Claiming a ping takes a write to Redis, so the pings also stop when
 * Redis is unavailable or full.
 *
 * @param readClusters the clusters that match the webhook's label selector
 */
export function sendHeartbeats(
  { config, log, redis }: Pick<Boot, 'config' | 'log' | 'redis'>,
  readClusters: (webhook: WebhookConfig) => Promise<readonly ClusterHealth[]>,
): Background {
  const deliveries = new DeliveryLog(redis);

  async function sendHeartbeat(webhook: WebhookConfig, signal: AbortSignal): Promise<void> {
    const claim = keys.webhookState(redis.prefix, webhook.name, 'ping');
    if (
      (await orRedisError(redis.client.set(claim, '1', 'PX', webhook.every ?? DEFAULT_EVERY_MS, 'NX'))) ===
      null
    )
      return;
    const clusters = await readClusters(webhook);
    const problems = clusters.flatMap(({ name, state }) =>
      typeof state === 'object' ? [`${name}: ${state.problem}`] : [],
    );
    if (clusters.length === 0) problems.push('No cluster matches this heartbeat.');
    if (problems.length === 0 && clusters.some(({ state }) => state === 'unknown')) {
      await orRedisError(redis.client.del(claim));
      return;
    }
    const channel = new NotificationChannel(webhook, config);
    const ping = (): Promise<void> =>
      problems.length > 0
        ? channel.ping('fail', printable(problems.join('\n')), signal)
        : channel.ping('success', `Clusters checked: ${clusters.length}. None has a problem.`, signal);
    await deliveries.runAndRecord(webhook.name, ping, signal).catch((error: unknown) => {
      if (!signal.aborted) log.warn('A heartbeat could not be sent.', { webhook: webhook.name, error });
    });
  }

  return keepRunning({ name: 'heartbeats', log, everyMs: POLL_INTERVAL_MS }, async (signal) => {
    const heartbeats = config.webhooks.filter(({ format }) => format === 'heartbeat');
    await unlessAborted(Promise.all(heartbeats.map((webhook) => sendHeartbeat(webhook, signal))), signal);
  });
}
