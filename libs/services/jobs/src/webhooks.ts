/* The entry point for programs that send webhooks without queues. It loads neither BullMQ nor the Redis client. */

export { JobsError } from './errors.ts';
export { makeEvent } from './events/cloud-event.ts';
export { type CloudEvent, type EventData } from './events/event-types.ts';
export { summarizeEvent } from './events/summarize-event.ts';
export { deliver, postToWebhook, type ReadFailure, toWebhookError } from './webhooks/deliver.ts';
export { findCommonLabels } from './events/cluster-labels.ts';
