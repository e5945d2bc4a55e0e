import { keys } from './key-names.ts';

const PUBLISHED = [
  'events',
  'emitted',
  'request',
  'idempotency',
  'endedSession',
  'registry',
  'schedule',
  'webhooks',
  'lagging',
  'running',
  'kept',
  'followers',
  'sizes',
  'forgotten',
  'arrivals',
  'cancel',
  'staging',
] as const;

/** The released part of the Redis key table. Keys that are added to the table stay internal. */
export const publishedKeys = Object.fromEntries(PUBLISHED.map((name) => [name, keys[name]])) as Pick<
  typeof keys,
  (typeof PUBLISHED)[number]
>;
