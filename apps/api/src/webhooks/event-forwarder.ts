/* Moves events from the stream into the delivery queues of the webhooks that select them, at least once. */
import { hostname } from 'node:os';
import { describeError } from '@etcd-kloset/errors';
import {
  compareStreamIds,
  consumeEvents,
  type EventGap,
  type EventType,
  queueWebhook,
  readBatches,
  readGroupPosition,
  type RouteId,
  RoutePositions,
  STREAM_START,
  type StreamEntry,
  toRedisError,
  tryParseEntry,
} from '@etcd-kloset/jobs/internal';
import {
  type Background,
  type Boot,
  createClusterSelector,
  type FileNames,
  startBackgroundLoop,
  type WebhookConfig,
} from '@etcd-kloset/platform';
import { unlessAborted, withTimeoutOr } from '@etcd-kloset/timing';
import { type ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { reportLostEvents, saveFailureEventAsProblem } from '../notifier/reported-problems.ts';
import { type WebhookQueues } from '../queues/webhook-queues.ts';
import { configureQueueRateLimit } from './queue-upkeep.ts';
import { applyClusterSelector, listRoutes, refreshLabels, wantsEvent } from './webhook-routes.ts';

/** The consumer group that turns failure events into problems. */
const GROUP = 'webhooks';
const CLAIM_INTERVAL_MS = 2000;
const RELEASE_TIMEOUT_MS = 1000;

export interface ForwarderContext {
  readonly boot: Pick<Boot, 'config' | 'live' | 'log' | 'redis'>;
  readonly queues: WebhookQueues;
  readonly clusterAccess: ClusterAccessService;
  readonly secretPathRedactor: FileNames;
  /** Called after an event was queued for a webhook. */
  readonly onQueued: (webhook: string) => void;
}

type Routes = ReadonlyMap<RouteId, WebhookConfig>;

/** Runs the forwarder, and restarts it after each change of the configuration. */
export function startEventForwarder(context: ForwarderContext): Background {
  let reload = new AbortController();
  const loop = startBackgroundLoop(
    { name: 'webhooks', log: context.boot.log, everyMs: 1000 },
    async (stop) => {
      const current = (reload = new AbortController());
      const signal = AbortSignal.any([stop, current.signal]);
      try {
        await forwardWithCurrentConfiguration(context, signal);
      } catch (error) {
        if (!signal.aborted) throw error;
      }
    },
  );
  const stopListening = context.boot.live.onChange(() => {
    reload.abort();
    loop.wake();
  });
  return {
    stop() {
      stopListening();
      return loop.stop();
    },
  };
}

async function forwardWithCurrentConfiguration(
  context: ForwarderContext,
  signal: AbortSignal,
): Promise<void> {
  const { config, log, redis } = context.boot;
  const routes = listRoutes(config);
  const positions = new RoutePositions(redis, [...routes.keys()]);
  // A new webhook gets the events that no API has seen yet, so it needs its position before the group moves on.
  await unlessAborted(
    positions.register(await unlessAborted(readGroupPosition(redis, GROUP), signal)),
    signal,
  );
  const routeLoop =
    routes.size === 0
      ? undefined
      : startBackgroundLoop({ name: 'webhooks', log, everyMs: CLAIM_INTERVAL_MS }, (stop) =>
          forwardOwnedRoutes(context, routes, positions, stop),
        );
  try {
    await reportFailureEvents(context.boot, signal);
  } finally {
    await routeLoop?.stop();
    // Without Redis, the lease expires by itself.
    await withTimeoutOr(
      positions.release().catch(() => undefined),
      RELEASE_TIMEOUT_MS,
      () => undefined,
    );
  }
}

/**
 * Forwards for the routes that this replica owns. It returns when their owners or their stored positions have changed, or
 * when the connection to Redis was lost.
 */
async function forwardOwnedRoutes(
  context: ForwarderContext,
  routes: Routes,
  storedPositions: RoutePositions,
  signal: AbortSignal,
): Promise<void> {
  const { redis } = context.boot;
  const positions = await unlessAborted(storedPositions.saveAndClaim(new Map()), signal);
  const [from] = [...positions.values()].sort(compareStreamIds);
  if (from === undefined) return;
  const socket = redis.client.stream;
  const listRoutesBefore = (id: string): RouteId[] =>
    [...positions].flatMap(([routeId, position]) => (compareStreamIds(position, id) < 0 ? routeId : []));
  const gaps: EventGap[] = [];
  let isFirstBatch = true;
  const options = { from, signal, blockMs: CLAIM_INTERVAL_MS, onGap: (gap: EventGap) => gaps.push(gap) };
  for await (const entries of readBatches(redis, options)) {
    const gap = gaps.pop();
    if (gap !== undefined) {
      // If Redis has lost data, it has lost the positions too. Only a gap after a stored position was trimmed.
      if (!isFirstBatch) return;
      for (const [routeId, position] of positions) {
        if (gap.next !== undefined && compareStreamIds(position, gap.next) >= 0) continue;
        const cause = describeGap(position, gap.next);
        await unlessAborted(reportLostEvents(redis, routes.get(routeId)!.name, cause), signal);
        positions.set(routeId, STREAM_START);
      }
    }
    isFirstBatch = false;
    for (const entry of entries) {
      const routeIds = listRoutesBefore(entry.id);
      const webhooks = routeIds.map((routeId) => routes.get(routeId)!);
      await unlessAborted(forwardEntry(context, entry, webhooks), signal);
      for (const routeId of routeIds) positions.set(routeId, entry.id);
    }
    // A power failure or a failover can lose the newest jobs and keep their events, so only the stored positions count.
    if (socket.destroyed) return;
    const saved = await unlessAborted(storedPositions.saveAndClaim(positions), signal);
    if (saved.size !== positions.size || [...saved].some(([routeId, id]) => positions.get(routeId) !== id))
      return;
  }
}

function describeGap(after: string, next: string | undefined): string {
  const toTime = (id: string): string => new Date(Number(id.split('-')[0])).toISOString();
  const end = next === undefined ? '' : ` and before ${toTime(next)}`;
  return `The stream dropped the events after ${toTime(after)}${end} before they were forwarded.`;
}

/** @throws an error of Redis, after which the entry is forwarded again. Any other failure is reported as a lost event. */
async function forwardEntry(
  { boot: { log, redis }, queues, clusterAccess, secretPathRedactor, onQueued }: ForwarderContext,
  entry: StreamEntry,
  webhooks: readonly WebhookConfig[],
): Promise<void> {
  const parsedEntry = tryParseEntry(entry);
  let labelRefresh: Promise<void> | undefined;
  async function forwardTo(webhook: WebhookConfig): Promise<void> {
    if ('unreadable' in parsedEntry) {
      if (webhook.events?.includes(entry.type as EventType) === false) return;
      throw parsedEntry.unreadable.error;
    }
    const { event } = parsedEntry;
    if (!wantsEvent(webhook, event)) return;
    if (createClusterSelector(webhook) !== undefined)
      await (labelRefresh ??= refreshLabels(event, clusterAccess));
    const selected = applyClusterSelector(webhook, event, clusterAccess);
    if (selected === undefined) return;
    const queue = queues.getOrOpen(webhook.name);
    await configureQueueRateLimit(queue, webhook);
    await queueWebhook(queue, webhook.name, secretPathRedactor.redact(selected));
    onQueued(webhook.name);
  }
  await Promise.all(
    webhooks.map((webhook) =>
      forwardTo(webhook).catch(async (error: unknown) => {
        if (toRedisError(error) !== undefined) throw error;
        log.error('An event could not be forwarded to a webhook.', {
          id: entry.id,
          webhook: webhook.name,
          error,
        });
        const cause = `The stream's entry ${entry.id} could not be forwarded: ${describeError(error)}`;
        await reportLostEvents(redis, webhook.name, cause);
      }),
    ),
  );
}

function reportFailureEvents({ log, redis }: ForwarderContext['boot'], signal: AbortSignal): Promise<void> {
  return consumeEvents(redis, {
    group: GROUP,
    consumer: `${hostname()}-${process.pid}`,
    signal,
    handler: (event) => saveFailureEventAsProblem(redis, event),
    onPoison: ({ event, error }) =>
      log.error('A failure could not be listed as a problem.', { event: event.id, type: event.type, error }),
    onUnreadable: ({ id, error }) => log.warn('An event cannot be read.', { id, error }),
  });
}
