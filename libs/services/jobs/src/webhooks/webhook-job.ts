import { createHash } from 'node:crypto';
import * as z from 'zod';
import { cloudEventSchema } from '../events/cloud-event.ts';

/**
 * A webhook name as the configuration accepts it. Names are part of job ids, so they cannot contain a colon.
 */
export const webhookName = z.string().regex(/^[A-Za-z0-9]([A-Za-z0-9._-]{0,62}[A-Za-z0-9])?$/);

/** A webhook job: deliver one event to one webhook. The URL and secret come from the configuration. */
export const webhookJobSchema = z.strictObject({
  version: z.literal(1),
  webhook: webhookName,
  event: cloudEventSchema,
});
export type WebhookJob = z.infer<typeof webhookJobSchema>;

/**
 * Returns the same job id for the same event and webhook, so that an event queued twice is delivered once.
 * The event id is hashed, because it may contain characters that job ids cannot.
 */
export function webhookJobId(webhook: string, eventId: string): string {
  const digest = createHash('sha256').update(eventId).digest('hex').slice(0, 32);
  return `${webhook}.${digest}`;
}

/**
 * Whether the text has the form of a webhook job id. Other text could name one of the queue's own keys, such
 * as `failed`.
 */
export function isWebhookJobId(id: string): boolean {
  return /^[A-Za-z0-9._-]{1,64}\.[0-9a-f]{32}$/.test(id);
}
