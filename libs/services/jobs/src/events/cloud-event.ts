import { createHash, randomUUID } from 'node:crypto';
import * as z from 'zod';
import { JobsError } from '../errors.ts';
import { type CloudEvent, type EventData, eventSchemas, type EventType } from './event-types.ts';
import { summarizeEvent } from './summarize-event.ts';

/**
 * The default CloudEvents `source`. An installation can set its own. `source` and `id` together identify an
 * event.
 */
export const EVENT_SOURCE = '/etcd-kloset';

/** The maximum size of an event as JSON. An event must fit into a webhook job. */
export const MAX_EVENT_BYTES = 48 * 1024;

/** Error messages in events are truncated to this many characters, because some list many causes. */
const MAX_MESSAGE_LENGTH = 2000;

const types = Object.keys(eventSchemas) as [EventType, ...EventType[]];

/** W3C trace context, version 00: `00-<32 hex>-<16 hex>-<2 hex>`. */
const traceparent = z.string().regex(/^00-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}$/);

const envelopeSchema = z.object({
  specversion: z.literal('1.0'),
  id: z.string().min(1).max(1000),
  source: z.string().min(1).max(500),
  type: z.enum(types),
  subject: z.string().min(1).max(500),
  time: z.iso.datetime({ offset: true }),
  datacontenttype: z.literal('application/json'),
  data: z.unknown(),
  summary: z.string().optional(),
  traceparent: traceparent.optional(),
});

/**
 * Validates an event, including the data for its type. Unknown fields are dropped, so that older consumers
 * can read events from newer services.
 */
export const cloudEventSchema = envelopeSchema.transform((envelope, context): CloudEvent => {
  const dataParseResult = eventSchemas[envelope.type].safeParse(envelope.data);
  if (dataParseResult.success) return { ...envelope, data: dataParseResult.data };
  for (const issue of dataParseResult.error.issues) {
    context.addIssue({ code: 'custom', message: issue.message, path: ['data', ...issue.path] });
  }
  return z.NEVER;
});

/**
 * Validates an event from another program. Throws `event.invalid`, whose message names the invalid fields but
 * not their values.
 */
export function parseEvent(value: unknown): CloudEvent {
  const parseResult = cloudEventSchema.safeParse(value);
  if (!parseResult.success) throw invalidEventError(parseResult.error);
  return parseResult.data;
}

export interface EventOptions {
  /** Default: an id derived from the event's data if its type has one, otherwise a random UUID. */
  readonly id?: string;
  /** Default: now. */
  readonly time?: Date;
  /** Default: the `source` of the Redis handle, otherwise {@link EVENT_SOURCE}. */
  readonly source?: string | undefined;
  /** The W3C trace context of the operation that caused the event. */
  readonly traceparent?: string | undefined;
}

/**
 * Builds and validates an event. The subject is derived from the data, and long error messages are truncated.
 */
export function makeEvent<Type extends EventType>(
  type: Type,
  data: EventData<Type>,
  options: EventOptions = {},
): CloudEvent<Type> {
  const event = parseEvent({
    specversion: '1.0',
    id: options.id ?? deriveEventId(type, data) ?? randomUUID(),
    source: options.source ?? EVENT_SOURCE,
    type,
    subject: deriveSubject(data),
    time: (options.time ?? new Date()).toISOString(),
    datacontenttype: 'application/json',
    data: 'error' in data ? { ...data, error: truncateMessage(data.error) } : data,
    ...(options.traceparent === undefined ? {} : { traceparent: options.traceparent }),
  }) as CloudEvent<Type>;
  return { ...event, summary: summarizeEvent(type, event.data) };
}

/** The fields that an event can do without, in the order in which they are left out. */
const OMISSIBLE_FIELDS = ['labels', 'requesters', 'clusterLabels'];

/** Leaves out labels and requesters until the event fits into `MAX_EVENT_BYTES`, so that they never cost the event itself. */
export function fitEvent<Event extends CloudEvent>(event: Event): Event {
  let fitted = event;
  for (const field of OMISSIBLE_FIELDS) {
    if (Buffer.byteLength(JSON.stringify(fitted)) <= MAX_EVENT_BYTES) break;
    fitted = { ...fitted, data: { ...fitted.data, [field]: undefined } };
  }
  return fitted;
}

/** The subject is the cluster if the event has one, otherwise the store, otherwise the webhook. */
function deriveSubject(data: EventData<EventType>): string {
  if ('problem' in data)
    return data.clusters.length === 1 ? data.clusters[0]! : (data.store?.slice(0, 500) ?? data.code);
  if ('cluster' in data) return data.cluster;
  return 'store' in data ? data.store : data.webhook;
}

function truncateMessage<Failure extends { message: string }>(failure: Failure): Failure {
  return { ...failure, message: failure.message.slice(0, MAX_MESSAGE_LENGTH) };
}

function invalidEventError(error: z.ZodError): JobsError {
  const issueMessages = error.issues.map(({ path, message }) => `${path.join('.') || 'event'}: ${message}`);
  return new JobsError('event.invalid', `The event is not valid: ${issueMessages.join('; ')}.`, {
    advice:
      'docs/reference/events.md lists all events and their fields. The event may come from a newer version.',
  });
}

/**
 * For each event type, the function that derives its id from its data, or `undefined` if the id is random.
 */
type IdBuilders = { readonly [Type in EventType]: ((data: EventData<Type>) => string) | undefined };

/**
 * Events that happen once have a deterministic id, so a worker and a watcher that both report the same fact
 * produce the same id. Events that can recur, such as `cluster.unreachable`, need a new id each time.
 */
const idBuildersByType: IdBuilders = {
  'backup.requested': ({ request }) => `${request}/requested`,
  'backup.started': ({ backup, attempt }) => `${backup}/started/${attempt}`,
  'backup.progress': ({ backup, progress }) => `${backup}/progress/${computeShortJsonHash(progress)}`,
  'backup.committed': ({ backup }) => `${backup}/committed`,
  'backup.failed': ({ backup }) => `${backup}/failed`,
  'backup.unproven': ({ backup }) => `${backup}/unproven`,
  'backup.mismatch': ({ backup }) => `${backup}/mismatch`,
  'request.refused': ({ request }) => `${request}/refused`,
  'cluster.unreachable': undefined,
  'cluster.registered': undefined,
  'cluster.changed': undefined,
  'cluster.removed': undefined,
  'cluster.due': undefined,
  'cluster.overdue': undefined,
  'cluster.recovered': undefined,
  'cluster.gap': ({ store, cluster, after }) => `${store}/${cluster}/gap/${after}`,
  'cluster.mass-deletion': ({ store, cluster, revisionBefore }) =>
    `${store}/${cluster}/mass-deletion/${revisionBefore}`,
  'cluster.behind': undefined,
  'cluster.caught-up': undefined,
  'schedule.missed': ({ store, cluster, due }) => `${store}/${cluster}/missed/${due}`,
  'snapshot.found': ({ store, cluster, snapshot }) => `${store}/${cluster}/found/${snapshot}`,
  'snapshots.forgotten': undefined,
  'retention.stopped': undefined,
  'retention.resumed': undefined,
  'drill.passed': undefined,
  'drill.failed': undefined,
  'copy.completed': ({ store, cluster, snapshot }) => `${store}/${cluster}/copied/${snapshot}`,
  // One event per error code, because a failed copy is retried and usually fails in the same way.
  'copy.failed': ({ store, cluster, snapshot, error }) =>
    `${store}/${cluster}/copy-failed/${snapshot}/${error.code}`,
  'copy.lagging': undefined,
  'copy.recovered': undefined,
  'thaw.completed': ({ store, cluster, snapshot, requestedAt }) =>
    `${store}/${cluster}/thawed/${snapshot}/${requestedAt}`,
  'thaw.failed': ({ store, cluster, snapshot, requestedAt }) =>
    `${store}/${cluster}/thaw-failed/${snapshot}/${requestedAt}`,
  'values.read': undefined,
  'ticket.issued': undefined,
  'snapshot.downloaded': undefined,
  'restore.started': undefined,
  'incident.confirmed': undefined,
  'store.unreachable': undefined,
  'store.reachable': undefined,
  'store.full': undefined,
  'store.writable': undefined,
  'store.pruned': undefined,
  'store.checked': undefined,
  'store.damaged': undefined,
  'store.endangered': undefined,
  'problem.opened': undefined,
  'problem.resolved': undefined,
  'webhook.dead': ({ webhook, event }) => `${webhook}/dead/${event}`,
  'webhook.test': undefined,
};

/** The ids of all events that report that a backup's snapshot was committed. */
export function listCommittedEventIds(backupId: string): string[] {
  return ['committed', 'unproven', 'mismatch'].map((outcome) => `${backupId}/${outcome}`);
}

/** The event types whose id is derived from their data. */
export const IDENTIFIED_TYPES: readonly EventType[] = (Object.keys(idBuildersByType) as EventType[]).filter(
  (type) => idBuildersByType[type] !== undefined,
);

/**
 * Derives the id of an event from its data, so that every sender produces the same id. Returns `undefined`
 * for types that can recur.
 */
export function deriveEventId<Type extends EventType>(type: Type, data: EventData<Type>): string | undefined {
  return idBuildersByType[type]?.(data);
}

function computeShortJsonHash(value: unknown): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 16);
}
