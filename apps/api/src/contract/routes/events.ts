import { eventSchemas, type EventType } from '@etcd-kloset/jobs/internal';
import { WEBHOOK_FORMATS } from '@etcd-kloset/platform';
import * as z from 'zod';
import {
  cluster,
  count,
  failure,
  labels,
  buildPageSchema,
  pageQuery,
  repeatableQuerySchema,
  time,
} from '../common.ts';
import { defineRoute } from '../route.ts';

const EVENT_TYPES = Object.keys(eventSchemas) as [EventType, ...EventType[]];

/** Each type of event is a named schema, such as `EventBackupFailed`: openapi-python-client drops unnamed ones from a union. */
function buildNamedEventSchema(type: EventType) {
  const id = `Event${type.replaceAll(/(?:^|[.-])(.)/g, (_, letter: string) => letter.toUpperCase())}`;
  return z
    .object({
      specversion: z.literal('1.0'),
      id: z.string().meta({ description: 'Stays the same if the event is delivered again.' }),
      source: z.string(),
      type: z.literal(type),
      subject: z.string().meta({ description: 'The cluster that the event concerns, or else the store.' }),
      time: z.string(),
      datacontenttype: z.literal('application/json'),
      data: eventSchemas[type],
      summary: z.string().optional().meta({ description: 'A human-readable summary in one sentence.' }),
      traceparent: z.string().optional(),
    })
    .meta({ id });
}

const [first, ...otherTypes] = EVENT_TYPES;

/** The `data:` field of a server-sent event. */
export const cloudEventSchema = z
  .discriminatedUnion('type', [buildNamedEventSchema(first), ...otherTypes.map(buildNamedEventSchema)])
  .meta({ id: 'CloudEvent' });

const eventId = z
  .string()
  .regex(
    /^[0-9]{1,19}-[0-9]{1,19}$/,
    'is not the id of an event, such as 1764100000000-0; omit it to receive only new events',
  );

export const streamEvents = defineRoute({
  method: 'get',
  path: '/v1/events',
  tag: 'Events',
  summary: 'Stream events as server-sent events',
  description:
    'Each event has `id:`, `event:` (its type) and `data:` (a CloudEvent 1.0 in JSON). To resume, send the last `id` as `Last-Event-ID`. If events since then have expired, a `gap` event comes first. The stream also sends an `id:` without an event at the start and every 15 seconds, which can be used to resume. A client that reads too slowly is disconnected and can resume.',
  role: 'viewer',
  headers: z.object({
    'last-event-id': eventId.optional().meta({ description: 'Resume after this event.' }),
  }),
  query: z.strictObject({
    'last-event-id': eventId
      .optional()
      .meta({ description: 'Like the `Last-Event-ID` header, for clients that cannot set it.' }),
    type: repeatableQuerySchema(z.enum(EVENT_TYPES), EVENT_TYPES.length)
      .optional()
      .meta({ description: 'Only of this type; may be given several times.' }),
    cluster: cluster.optional(),
  }),
  answers: {
    200: {
      description: 'An endless stream. Each `data:` field holds a `CloudEvent`.',
      type: 'text/event-stream',
    },
  },
  problems: ['events.too-many', 'redis.unreachable'],
});

const deadLetterSchema = z
  .object({
    id: z.string(),
    webhook: z.string().meta({ description: 'The name of the webhook in the configuration.' }),
    event: z.object({ id: z.string(), type: z.enum(EVENT_TYPES), subject: z.string(), time }),
    attempts: count,
    error: failure,
    failedAt: time,
  })
  .meta({ id: 'DeadLetter' });
export type DeadLetterView = z.infer<typeof deadLetterSchema>;

const deadLetterPage = buildPageSchema('DeadLetterPage', deadLetterSchema);

const tag = 'Webhooks';

const webhookSchema = z
  .object({
    name: z.string(),
    format: z.enum(WEBHOOK_FORMATS),
    server: z.string().optional().meta({
      description:
        'The scheme and the host of its URL. Missing if one of its files cannot be read, and for a queue in the Redis of the services.',
    }),
    events: z.array(z.enum(EVENT_TYPES)).optional().meta({
      description:
        'The event types that the webhook receives. Missing if it receives the default types for its format.',
    }),
    clusters: labels.optional(),
    clusterNames: z.array(z.string()).optional(),
    queue: z.string().optional().meta({ description: 'For the format `bullmq`: the name of the queue.' }),
    pending: count.meta({
      description: 'The number of events that are waiting for delivery or for a retry.',
    }),
    deadLetters: count,
    lastSuccessAt: time.optional(),
    error: failure
      .extend({ at: time })
      .meta({ id: 'FailedDelivery' })
      .optional()
      .meta({ description: 'Present if the most recent attempt failed.' }),
  })
  .meta({ id: 'Webhook' });
export type WebhookView = z.infer<typeof webhookSchema>;

const webhookTestSchema = z
  .object({ delivered: z.boolean(), error: failure.optional() })
  .meta({ id: 'WebhookTest' });
export type WebhookTestView = z.infer<typeof webhookTestSchema>;

export const listWebhooks = defineRoute({
  method: 'get',
  path: '/v1/webhooks',
  tag,
  summary: 'The webhooks and notification channels of the configuration, without their secrets',
  role: 'admin',
  audit: { exempt: 'It reveals no keys.' },
  unlimited: true,
  query: z.strictObject(pageQuery),
  answers: {
    200: {
      description: 'One page of webhooks, sorted by name.',
      schema: buildPageSchema('WebhookPage', webhookSchema),
    },
  },
  problems: ['redis.unreachable'],
});

export const testWebhook = defineRoute({
  method: 'post',
  path: '/v1/webhooks/{webhook}/test',
  tag,
  summary: 'Send a test notification',
  description:
    'Makes one attempt and waits for its result. If the receiver fails, `delivered` is false and `error` says why.',
  role: 'admin',
  audit: [{ action: 'task', detail: 'tested a webhook' }],
  unlimited: true,
  params: z.object({
    webhook: z.string().min(1).max(64).meta({ description: 'The name of the webhook in the configuration.' }),
  }),
  answers: { 200: { description: 'The result of the attempt.', schema: webhookTestSchema } },
  problems: ['webhook.unknown'],
});

export const listDeadLetters = defineRoute({
  method: 'get',
  path: '/v1/webhooks/dead-letters',
  tag,
  summary: 'List events that could not be delivered, newest first',
  role: 'admin',
  audit: { exempt: 'It reveals no keys.' },
  unlimited: true,
  query: z.strictObject(pageQuery),
  answers: { 200: { description: 'One page of dead letters.', schema: deadLetterPage } },
  problems: ['redis.unreachable'],
});

export const retryDeadLetter = defineRoute({
  method: 'post',
  path: '/v1/webhooks/dead-letters/{letter}/retry',
  tag,
  summary: 'Deliver a dead letter again',
  role: 'admin',
  audit: [{ action: 'task', detail: 'retried the delivery of an event' }],
  unlimited: true,
  params: z.object({
    letter: z.string().min(1).max(200).meta({ description: 'The id of the dead letter.' }),
  }),
  answers: { 202: { description: 'The event was queued again.' } },
  problems: ['webhook.no-dead-letter', 'redis.unreachable', 'redis.full'],
});
