import { isDeepStrictEqual } from 'node:util';
import { type EventType } from '@etcd-kloset/jobs/internal';
import { BOOT, type Boot, type FileNames, type Principal, hasRole } from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { type Request, type Response } from 'express';
import { ApiError } from '../api-error.ts';
import { AuthService } from '../auth/auth.service.ts';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { createRejectingLimiter } from '../http/concurrency-limits.ts';
import { FILE_NAMES } from '../http/secret-paths-token.ts';
import { waitForDrain, createCloseSignal } from '../http/stream-response.ts';
import { RedisMonitor } from '../redis/redis-monitor.ts';
import { type EventFeed, type EventFilter, type FeedItem, openEventFeed } from './event-feed.ts';
import { EventHubService } from '../event-hub/event-hub.service.ts';
import { tailorEvent } from './tailor-event.ts';

const MAX_READERS = 400;

/** Streams events to HTTP clients as server-sent events. */
@Injectable()
export class EventsService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(RedisMonitor) private readonly redisMonitor!: RedisMonitor;
  @Inject(FILE_NAMES) private readonly fileNames!: FileNames;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;
  @Inject(EventHubService) private readonly eventHub!: EventHubService;
  @Inject(AuthService) private readonly auth!: AuthService;

  readonly #streamLimiter = createRejectingLimiter(MAX_READERS);

  /** Resolves when the stream ends. @throws ApiError `events.too-many` */
  async stream(
    caller: Principal,
    { after: afterEventId, ...query }: EventQuery & { readonly after: string | undefined },
    request: Request,
    response: Response,
  ): Promise<void> {
    // The filter needs the labels of all clusters before the first event.
    await this.redisMonitor.runIfAvailable(() => this.clusterAccess.listAll());
    const disconnectSignal = createCloseSignal(response);
    if (disconnectSignal.aborted) return;
    const releaseSlot = this.#streamLimiter.acquireOrThrow(tooManyStreamsError);
    const revocationSignal = watchForRevocation(
      caller,
      () => this.auth.identifyCaller(request),
      disconnectSignal,
    );
    const signal = AbortSignal.any([disconnectSignal, this.boot.shutdownController.asked, revocationSignal]);
    try {
      response.status(200).set({
        'Content-Type': 'text/event-stream; charset=utf-8',
        // Turn off response buffering in proxies such as nginx.
        'X-Accel-Buffering': 'no',
      });
      if (request.method === 'HEAD') {
        response.end();
        return;
      }
      response.flushHeaders();
      const isWanted = createEventFilter(this.clusterAccess, caller, query);
      const disconnectSlowClient = (): void => {
        this.boot.log.info('Disconnected an event client that reads too slowly.', { caller: caller.name });
        response.destroy();
      };
      const feed = openEventFeed(this.boot.redis, this.eventHub, {
        after: afterEventId,
        signal,
        isWanted,
        onTooSlow: disconnectSlowClient,
      });
      const narrow = (item: FeedItem): FeedItem => {
        if (!('streamed' in item)) return item;
        const maySee = (name: string): boolean => this.clusterAccess.maySee(caller, name);
        const event = tailorEvent(item.streamed.event, this.clusterAccess, caller.clusters && maySee);
        return { ...item, streamed: { ...item.streamed, event } };
      };
      await sendEvents(response, feed, (item) => this.fileNames.redactUnlessAdmin(caller, narrow(item)));
    } finally {
      releaseSlot();
    }
  }
}

function tooManyStreamsError(): ApiError {
  return new ApiError('events.too-many', 'Your API key has used up its share of the event streams.', {
    advice: 'Close streams that are not needed, or ask another replica.',
    retryAfterSeconds: 30,
    retryable: true,
  });
}

const ACCESS_CHECK_MS = 15_000;

/** Returns a signal that is aborted soon after the caller's session has ended, or its API key or its permissions have changed. */
export function watchForRevocation(
  caller: Principal,
  identifyAgain: () => Promise<{ readonly principal: Principal } | undefined>,
  disconnection: AbortSignal,
): AbortSignal {
  const revocationController = new AbortController();
  const timer = setInterval(() => {
    identifyAgain().then(
      (currentCaller) => isDeepStrictEqual(currentCaller?.principal, caller) || revocationController.abort(),
      () => revocationController.abort(),
    );
  }, ACCESS_CHECK_MS);
  disconnection.addEventListener('abort', () => clearInterval(timer));
  return revocationController.signal;
}

interface EventQuery {
  readonly type?: readonly EventType[] | undefined;
  readonly cluster?: string | undefined;
}

/** These events can change a cluster's labels, and so who may see it. */
const LABEL_CHANGING_EVENTS: readonly EventType[] = ['cluster.registered', 'cluster.changed'];

/** Only administrators receive this event, because it contains the names of etcd keys. */
const ADMIN_ONLY_EVENT: EventType = 'values.read';

/**
 * Selects the requested events for the clusters that the caller may see. Events about a store or a webhook go
 * only to API keys without a cluster limit.
 */
export function createEventFilter(
  clusterAccess: ClusterAccessService,
  principal: Principal,
  { type: requestedTypes, cluster }: EventQuery,
): EventFilter {
  const labelRefreshByCluster = new Map<string, Promise<void>>();

  function refreshClusterLabels(clusterName: string): void {
    // If the lookup fails, the last known labels apply.
    const refreshPromise = clusterAccess
      .refreshLabels(clusterName)
      .catch(() => undefined)
      .finally(() => {
        if (labelRefreshByCluster.get(clusterName) === refreshPromise)
          labelRefreshByCluster.delete(clusterName);
      });
    labelRefreshByCluster.set(clusterName, refreshPromise);
  }

  return ({ type: eventType, data }) => {
    const clusterName = 'cluster' in data ? data.cluster : undefined;
    if (requestedTypes !== undefined && !requestedTypes.includes(eventType)) return false;
    if ('problem' in data && data.clusters.length > 0) {
      const names = data.clusters.filter((name) => name === (cluster ?? name));
      const maySeeAny = (): boolean => names.some((name) => clusterAccess.maySee(principal, name));
      // Reloading the list gives the current labels. If that fails, the last known labels apply.
      return principal.clusters === undefined
        ? maySeeAny()
        : clusterAccess.listAll().then(maySeeAny, maySeeAny);
    }
    if (cluster !== undefined && clusterName !== cluster) return false;
    if (eventType === ADMIN_ONLY_EVENT && !hasRole(principal, 'admin')) return false;
    if (clusterName === undefined || principal.clusters === undefined)
      return principal.clusters === undefined;
    if (LABEL_CHANGING_EVENTS.includes(eventType) || clusterAccess.getLabels(clusterName) === undefined)
      refreshClusterLabels(clusterName);
    // Events that follow a change also wait for the new labels.
    const pendingLabelRefresh = labelRefreshByCluster.get(clusterName);
    return pendingLabelRefresh === undefined
      ? clusterAccess.maySee(principal, clusterName)
      : pendingLabelRefresh.then(() => clusterAccess.maySee(principal, clusterName));
  };
}

/** The heartbeat interval. Without heartbeats, proxies close an idle connection, usually after 30 seconds or more. */
const HEARTBEAT_MS = 15_000;

/**
 * Sends events as `text/event-stream` (WHATWG HTML, 9.2) until the feed ends or the client disconnects.
 * @param redactItem removes what this caller may not see
 */
export async function sendEvents(
  response: Response,
  feed: EventFeed,
  redactItem: (item: FeedItem) => FeedItem,
): Promise<void> {
  const heartbeatTimer = setInterval(() => {
    // Skip the heartbeat while the client has not read the previous output.
    if (!response.writableNeedDrain) response.write(`: still here\n${formatIdLine(feed.getResumeId())}\n`);
  }, HEARTBEAT_MS);
  try {
    response.write('retry: 3000\n\n');
    for await (const item of feed.items) {
      if (!response.write(formatServerSentEvent(redactItem(item)))) await waitForDrain(response);
    }
    response.end();
  } finally {
    clearInterval(heartbeatTimer);
  }
}

/**
 * An `id` line without data is not an event, but clients remember it. They can then resume from a recent
 * position even if all events were filtered out.
 */
function formatIdLine(id: string | undefined): string {
  return id === undefined ? '' : `id: ${id}\n`;
}

/** Serialized JSON contains no line breaks, so each field fits on one line. */
function formatServerSentEvent(item: FeedItem): string {
  if (item.is === 'position') return `${formatIdLine(item.id)}\n`;
  if (item.is === 'gap') return `event: gap\ndata: ${JSON.stringify(item.gap)}\n\n`;
  const { id, event } = item.streamed;
  return `id: ${id}\nevent: ${event.type}\ndata: ${JSON.stringify(event)}\n\n`;
}
