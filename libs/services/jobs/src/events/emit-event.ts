import { DAY_MS } from '@etcd-kloset/timing';
import { type BackupResult } from '../backup/backup-job.ts';
import { type BackupOrigin } from '../backup/backup-origin.ts';
import { JobsError } from '../errors.ts';
import { type RedisHandle } from '../redis/connect-redis.ts';
import { keys } from '../redis/key-names.ts';
import { orRedisError } from '../redis/redis-errors.ts';
import {
  type EventOptions,
  fitEvent,
  IDENTIFIED_TYPES,
  makeEvent,
  MAX_EVENT_BYTES,
  listCommittedEventIds,
} from './cloud-event.ts';
import { withClusterLabels } from './cluster-labels.ts';
import { type CloudEvent, type EventData, type EventType } from './event-types.ts';

/**
 * The approximate length of the stream (`MAXLEN ~`). Redis trims whole nodes, so it may keep slightly more.
 */
export const EVENTS_KEPT = 100_000;

/**
 * How long an emitted event id is remembered for deduplication. It exceeds the seven days for which a
 * request's state is kept.
 */
const EMITTED_TTL_MS = 8 * DAY_MS;

export interface EmitOptions extends EventOptions {
  /** The approximate length of the stream. Default: {@link EVENTS_KEPT}. */
  readonly keep?: number;
}

/** An event in the stream. */
export interface StreamedEvent<Type extends EventType = EventType> {
  /**
   * The id of the stream entry, `<ms>-<n>`. Ids increase over time. Pass one to `readEvents` to resume after
   * it.
   */
  readonly id: string;
  readonly event: CloudEvent<Type>;
}

/** Appends an event to the stream. Throws `event.invalid` if the data does not match the type. */
export async function emitEvent<Type extends EventType>(
  redis: RedisHandle,
  type: Type,
  data: EventData<Type>,
  options: EmitOptions = {},
): Promise<StreamedEvent<Type>> {
  const event = await completeEvent(redis, makeEvent(type, data, { source: redis.source, ...options }));
  const id = await orRedisError(
    redis.client.xadd(
      keys.events(redis.prefix),
      'MAXLEN',
      '~',
      options.keep ?? EVENTS_KEPT,
      '*',
      ...toStreamFields(event),
    ),
  );
  return { id: id!, event };
}

/**
 * Appends each event before recording its id, so an event that Redis rejects is not remembered as sent.
 * KEYS: one `emitted:<id>` key per event, then the stream.
 * ARGV: the time to live in ms, the stream length, then six values per event.
 */
const EMIT_ONCE = `
  local stream, added = KEYS[#KEYS], {}
  for i = 1, #KEYS - 1 do
    if redis.call('EXISTS', KEYS[i]) == 1 then
      added[i] = ''
    else
      local at = 3 + (i - 1) * 6
      added[i] = redis.call('XADD', stream, 'MAXLEN', '~', ARGV[2], '*', unpack(ARGV, at, at + 5))
      redis.call('SET', KEYS[i], added[i], 'PX', ARGV[1])
    end
  end
  return added
`;

/**
 * Appends an event unless any process has emitted the same id through this function in the last eight days.
 * Returns `undefined` for such a duplicate. `options.id` is required unless the type is in
 * `IDENTIFIED_TYPES`.
 */
export async function emitOnce<Type extends EventType>(
  redis: RedisHandle,
  type: Type,
  data: EventData<Type>,
  options: EmitOptions = {},
): Promise<StreamedEvent<Type> | undefined> {
  if (options.id === undefined && !IDENTIFIED_TYPES.includes(type)) {
    throw new JobsError(
      'event.invalid',
      `A ${type} event can occur more than once, so it cannot be deduplicated without an id.`,
      {
        advice: 'Pass an id that identifies this occurrence.',
      },
    );
  }
  const event = makeEvent(type, data, { source: redis.source, ...options });
  const [addedEvent] = await emitEventsOnce(redis, [event], options);
  return addedEvent as StreamedEvent<Type> | undefined;
}

/**
 * Appends the events that were not emitted before. The operation is atomic, so a reader never sees only some
 * of them.
 */
export async function emitEventsOnce(
  redis: RedisHandle,
  newEvents: readonly CloudEvent[],
  options: Pick<EmitOptions, 'keep'> = {},
): Promise<StreamedEvent[]> {
  const events: CloudEvent[] = [];
  for (const event of newEvents)
    if (!(await contradictsCommit(redis, event))) events.push(await completeEvent(redis, event));
  const deduplicationKeys = events.map((event) => keys.emitted(redis.prefix, event.id));
  const addedEntryIds = (await orRedisError(
    redis.client.eval(
      EMIT_ONCE,
      deduplicationKeys.length + 1,
      ...deduplicationKeys,
      keys.events(redis.prefix),
      EMITTED_TTL_MS,
      options.keep ?? EVENTS_KEPT,
      ...events.flatMap(toStreamFields),
    ),
  )) as string[];
  return events.flatMap((event, at) => (addedEntryIds[at] === '' ? [] : [{ id: addedEntryIds[at]!, event }]));
}

/**
 * A backup has one final event. Its job can still fail after `backup.committed`, for example if it loses its worker
 * too often.
 */
async function contradictsCommit(
  { client, prefix }: RedisHandle,
  { type, data }: CloudEvent,
): Promise<boolean> {
  if (type !== 'backup.failed' || !('backup' in data)) return false;
  const [committedId] = listCommittedEventIds(data.backup);
  return (await orRedisError(client.exists(keys.emitted(prefix, committedId!)))) > 0;
}

/** Adds the labels of the event's cluster. */
async function completeEvent<Event extends CloudEvent>(redis: RedisHandle, event: Event): Promise<Event> {
  const { type, data } = event as CloudEvent;
  if (!('cluster' in data) || data.clusterLabels !== undefined) return fitEvent(event);
  // The API may report a failure long after it has read the definition.
  const wasJustRead = 'backup' in data && type !== 'backup.failed';
  const labels = await redis.findClusterLabels?.(data.cluster, { wasJustRead });
  return fitEvent(withClusterLabels(event, () => labels));
}

/** Type and subject are separate fields of the entry, so that readers can filter without parsing the JSON. */
function toStreamFields(event: CloudEvent): string[] {
  const json = JSON.stringify(event);
  const sizeBytes = Buffer.byteLength(json);
  if (sizeBytes > MAX_EVENT_BYTES) {
    throw new JobsError('event.invalid', `The ${event.type} event is too large (${sizeBytes} bytes).`, {
      advice: `Keep it below ${MAX_EVENT_BYTES} bytes.`,
    });
  }
  return ['type', event.type, 'subject', event.subject, 'event', json];
}

/** Events carry only the first warnings. The snapshot record in the store has all of them. */
const MAX_WARNINGS = 20;
const MAX_WARNING_LENGTH = 500;

/**
 * Builds the events of a backup that has stored its snapshot. The last one is `backup.committed`, or `backup.failed` if
 * the snapshot is doubtful. `backup.mismatch` or `backup.unproven` precedes it, unless all members that answered agree
 * and are a majority.
 */
export function outcomeEvents(
  backupId: string,
  result: BackupResult,
  options: Pick<EmitOptions, 'traceparent' | 'source' | 'time'> & {
    readonly origin?: BackupOrigin;
    readonly error?: CloudEvent<'backup.failed'>['data']['error'] | undefined;
  } = {},
): CloudEvent[] {
  const { cluster, store, snapshot, proof, corruptMembers } = result;
  const { origin, error } = options;
  const backupFields = { backup: backupId, cluster, store, ...origin };
  const warnings = result.warnings.slice(0, MAX_WARNINGS).map((text) => text.slice(0, MAX_WARNING_LENGTH));
  const finalEvent =
    error === undefined
      ? makeEvent('backup.committed', { ...backupFields, result: { ...result, warnings } }, options)
      : makeEvent('backup.failed', { ...backupFields, error, snapshot }, options);
  if (proof === 'proven' && corruptMembers === undefined) return [finalEvent];
  const reason =
    corruptMembers === undefined
      ? (result.proofReason ?? 'No reason was given.')
      : `the data in ${corruptMembers.join(', ')} differs from that of the majority`;
  const type = proof === 'unproven' ? 'backup.unproven' : 'backup.mismatch';
  return [makeEvent(type, { ...backupFields, snapshot, reason }, options), finalEvent];
}

/**
 * Emits the events for a committed backup atomically and exactly once. Both the snapshot worker and the API's
 * watcher call this, and duplicates are dropped.
 */
export function emitOutcome(
  redis: RedisHandle,
  backupId: string,
  result: BackupResult,
  options: Omit<EmitOptions, 'id'> = {},
): Promise<StreamedEvent[]> {
  return emitEventsOnce(
    redis,
    outcomeEvents(backupId, result, { source: redis.source, ...options }),
    options,
  );
}

/** Whether an event has already reported the backup as committed. Its job may not have completed yet. */
export async function wasCommitEmitted({ client, prefix }: RedisHandle, backupId: string): Promise<boolean> {
  const emittedKeys = listCommittedEventIds(backupId).map((id) => keys.emitted(prefix, id));
  return (await orRedisError(client.exists(...emittedKeys))) > 0;
}

/** Makes {@link emitOnce} drop the event with this id, as if it had been emitted. */
export async function suppressEvent({ client, prefix }: RedisHandle, id: string): Promise<void> {
  await orRedisError(client.set(keys.emitted(prefix, id), '', 'PX', EMITTED_TTL_MS, 'NX'));
}
