import { type BackupResult, uuid } from '../backup/backup-job.ts';
import { type CloudEvent, type EventType } from '../events/event-types.ts';
import { BATCH_SIZE, readBatches } from '../events/read-events.ts';
import { matchesFilter, tryParseEntry } from '../events/stream.ts';
import { undefinedOnAbort, retryUntilAborted } from '../events/abortable-retry.ts';
import { failureToError } from '../queues/child-jobs.ts';
import { type RedisHandle } from '../redis/connect-redis.ts';
import {
  type AcceptedBackup,
  lookUpBackupOutcome,
  lookUpRequest,
  type RequestOutcome,
  unknownRequestError,
} from './request-state.ts';

export interface FollowBackupOptions {
  /** Stops following. The backup itself continues. */
  readonly signal?: AbortSignal;
  /** Whether to include the `backup.progress` events, which arrive about once a second. Default: false. */
  readonly progress?: boolean;
}

const FINAL_TYPES: readonly EventType[] = ['request.refused', 'backup.committed', 'backup.failed'];
const TYPES: readonly EventType[] = [
  'backup.requested',
  'backup.started',
  'backup.unproven',
  'backup.mismatch',
  ...FINAL_TYPES,
];

/** The tolerated skew between the requester's clock and the Redis clock, from which stream ids are made. */
const MAX_CLOCK_SKEW_MS = 5 * 60 * 1000;
/** How long to block on the stream, and how often to poll the state of the request and its job. */
const POLL_INTERVAL_MS = 2000;
/** An event that is still missing this long after its backup finished was trimmed or never emitted. */
const LATE_MS = 10_000;

/**
 * Yields the events of a request in order, including past ones. The final event is `request.refused`,
 * `backup.failed` or `backup.committed`.
 * If the request joined another backup, that backup is followed. If the stream has dropped the final event,
 * it is rebuilt from the job's state with the same id.
 *
 * Throws `request.unknown`, or the error of a request job that failed. Waits while Redis is unavailable or
 * full.
 */
export async function* followBackup(
  redis: RedisHandle,
  requestId: string,
  options: FollowBackupOptions = {},
): AsyncGenerator<CloudEvent, void, undefined> {
  const { signal = new AbortController().signal, progress: includesProgress = false } = options;
  if (!uuid.safeParse(requestId).success) throw unknownRequestError(requestId);
  const pollRequestState = (): Promise<RequestOutcome | undefined> =>
    undefinedOnAbort(
      signal,
      retryUntilAborted(signal, () => lookUpRequest(redis, requestId)),
    );
  const initialState = await pollRequestState();
  if (initialState === undefined) return;
  if (initialState.is === 'unknown') throw unknownRequestError(requestId);
  if (initialState.is === 'stuck') throw failureToError(initialState.failure);

  const tracker = new RequestTracker(requestId);
  const wantedEventTypes: readonly EventType[] = includesProgress ? [...TYPES, 'backup.progress'] : TYPES;
  const startId = `${Math.max(0, initialState.at - MAX_CLOCK_SKEW_MS)}-0`;
  let nextPollAt = 0;
  let jobNotFoundCount = 0;
  for await (const entries of readBatches(redis, { from: startId, signal, blockMs: POLL_INTERVAL_MS })) {
    for (const entry of entries) {
      if (!matchesFilter(entry, { types: wantedEventTypes })) continue;
      const parsedEntry = tryParseEntry(entry);
      if ('event' in parsedEntry) yield* tracker.processEvent(parsedEntry.event);
      if (tracker.ended) return;
    }
    // Read the stream to its end before polling, because its events have more detail.
    if (entries.length === BATCH_SIZE || (entries.length > 0 && Date.now() < nextPollAt)) continue;
    nextPollAt = Date.now() + POLL_INTERVAL_MS;
    const requestOutcome = await pollRequestState();
    if (requestOutcome === undefined) return;
    yield* await eventsFromState(requestOutcome);
    if (isEnded(tracker)) return;
  }

  async function eventsFromState(outcome: RequestOutcome): Promise<CloudEvent[]> {
    switch (outcome.is) {
      case 'waiting':
        return [];
      case 'unknown':
        throw unknownRequestError(requestId);
      case 'stuck':
        throw failureToError(outcome.failure);
      case 'refused':
        return outcome.events.flatMap((event) => tracker.processEvent(event));
      case 'accepted':
        return [
          ...tracker.setBackup(outcome.backup),
          ...(await rebuildFinalEventsFromJob({ ...outcome, backup: tracker.backup! })),
        ];
    }
  }

  /** Rebuilds the final events from the backup's job if they are overdue. */
  async function rebuildFinalEventsFromJob({ backup, store, source }: AcceptedBackup): Promise<CloudEvent[]> {
    if (tracker.ended) return [];
    const backupLookup = retryUntilAborted(signal, () =>
      lookUpBackupOutcome(redis, { backup, store, source }),
    );
    const backupJobOutcome = await undefinedOnAbort(signal, backupLookup);
    // The dispatcher may record a request as accepted just before it adds the job, so tolerate one miss.
    jobNotFoundCount = backupJobOutcome === 'unknown' ? jobNotFoundCount + 1 : 0;
    if (jobNotFoundCount > 1) throw unknownRequestError(requestId);
    if (backupJobOutcome === undefined || backupJobOutcome === 'running' || backupJobOutcome === 'unknown')
      return [];
    if (Date.now() - backupJobOutcome.endedAt < LATE_MS) return [];
    return backupJobOutcome.events.flatMap((event) => tracker.processEvent(event));
  }
}

/** Reads the flag through a function, so that TypeScript does not keep an earlier narrowing. */
function isEnded(tracker: RequestTracker): boolean {
  return tracker.ended;
}

/**
 * Selects the events of one request from the stream. A request may join a backup that has already emitted
 * events, so events of all backups are buffered until the request's backup id is known.
 */
export class RequestTracker {
  readonly #requestId: string;
  #backupId: string | undefined;
  /** Backup events, except progress, that arrived before the request's backup id was known. */
  #bufferedEvents: CloudEvent[] = [];
  readonly #seenIds = new Set<string>();
  #hasEnded = false;

  constructor(requestId: string) {
    this.#requestId = requestId;
  }

  get backup(): string | undefined {
    return this.#backupId;
  }

  /** True once the final event has been returned. */
  get ended(): boolean {
    return this.#hasEnded;
  }

  /** Sets the backup id of the request and returns the buffered events of that backup. */
  setBackup(backupId: string): CloudEvent[] {
    if (this.#backupId !== undefined) return [];
    this.#backupId = backupId;
    const bufferedEvents = this.#bufferedEvents;
    this.#bufferedEvents = [];
    return bufferedEvents.flatMap((event) => this.processEvent(event));
  }

  /**
   * Processes one event and returns the events that are now known to belong to the request. Each is returned
   * once.
   */
  processEvent(event: CloudEvent): CloudEvent[] {
    if (this.#hasEnded) return [];
    if (isEventOfType(event, 'request.refused'))
      return event.data.request === this.#requestId ? this.#acceptUnlessDuplicate(event) : [];
    if (isEventOfType(event, 'backup.requested')) {
      if (event.data.request !== this.#requestId) return [];
      return [...this.#acceptUnlessDuplicate(event), ...this.setBackup(event.data.backup)];
    }
    if (!('backup' in event.data)) return [];
    if (this.#backupId === undefined) {
      if (!isEventOfType(event, 'backup.progress')) this.#bufferedEvents.push(event);
      return [];
    }
    return event.data.backup === this.#backupId ? this.#acceptUnlessDuplicate(event) : [];
  }

  #acceptUnlessDuplicate(event: CloudEvent): CloudEvent[] {
    if (this.#seenIds.has(event.id)) return [];
    // Progress events arrive every second, so their ids are not remembered and duplicates may pass.
    if (!isEventOfType(event, 'backup.progress')) this.#seenIds.add(event.id);
    this.#hasEnded = FINAL_TYPES.includes(event.type);
    return [event];
  }
}

function isEventOfType<Type extends CloudEvent['type']>(
  event: CloudEvent,
  type: Type,
): event is CloudEvent<Type> {
  return event.type === type;
}

export interface WaitForBackupOptions {
  /** Stops waiting without cancelling the backup. For a timeout, pass `AbortSignal.timeout(600_000)`. */
  readonly signal?: AbortSignal;
}

/**
 * Waits until a request's backup has succeeded. Throws a `JobsError` with the code of the failure or refusal (such as
 * `etcd.unreachable` or `backup.not-proven`), or the reason of the aborted signal.
 */
export async function waitForBackup(
  redis: RedisHandle,
  requestId: string,
  options: WaitForBackupOptions = {},
): Promise<BackupResult> {
  for await (const event of followBackup(redis, requestId, options)) {
    if (isEventOfType(event, 'backup.committed')) return event.data.result;
    if (isEventOfType(event, 'backup.failed') || isEventOfType(event, 'request.refused'))
      throw failureToError(event.data.error);
  }
  // The loop ends without a final event only if the signal was aborted.
  throw options.signal?.reason as Error;
}

/** Like {@link waitForBackup}, but returns the id of the stored snapshot, also if that is doubtful. */
export async function waitForStoredSnapshot(
  redis: RedisHandle,
  requestId: string,
  options: WaitForBackupOptions = {},
): Promise<string> {
  for await (const event of followBackup(redis, requestId, options)) {
    if (isEventOfType(event, 'backup.committed')) return event.data.result.snapshot;
    if (isEventOfType(event, 'backup.failed') && event.data.snapshot !== undefined)
      return event.data.snapshot;
    if (isEventOfType(event, 'backup.failed') || isEventOfType(event, 'request.refused'))
      throw failureToError(event.data.error);
  }
  throw options.signal?.reason as Error;
}
