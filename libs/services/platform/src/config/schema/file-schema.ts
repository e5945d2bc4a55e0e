import * as z from 'zod';
import { apiSchema } from './api-schema.ts';
import { clustersSchema } from './clusters-schema.ts';
import { controllerSchema } from './controller-schema.ts';
import {
  definitionsSchema,
  eventsSchema,
  limitsSchema,
  logSchema,
  opsSchema,
  redisSchema,
  replicationSchema,
  secretsSchema,
  workersSchema,
} from './services-schema.ts';
import { storesSchema } from './stores-schema.ts';
import { webhooksSchema } from './webhooks-schema.ts';

/** The sections of the configuration file. Every key has a description: docs/reference/configuration.md is made of them. */
export const sections = {
  redis: redisSchema,
  stores: storesSchema,
  clusters: clustersSchema,
  replication: replicationSchema,
  limits: limitsSchema,
  workers: workersSchema,
  api: apiSchema,
  events: eventsSchema,
  webhooks: webhooksSchema,
  secrets: secretsSchema,
  definitions: definitionsSchema,
  controller: controllerSchema,
  ops: opsSchema,
  log: logSchema,
} as const;

/** The file as it is written. A section that is left out is an empty one. */
export const fileSchema = z.strictObject({
  redis: sections.redis.prefault({}),
  stores: sections.stores.prefault({}),
  clusters: sections.clusters.prefault({}),
  replication: sections.replication.prefault({}),
  limits: sections.limits.prefault({}),
  workers: sections.workers.prefault({}),
  api: sections.api.prefault({}),
  events: sections.events.prefault({}),
  webhooks: sections.webhooks.prefault([]),
  secrets: sections.secrets.prefault({}),
  definitions: sections.definitions.prefault({}),
  controller: sections.controller.prefault({}),
  ops: sections.ops.prefault({}),
  log: sections.log.prefault({}),
});

export type ConfigurationInput = z.input<typeof fileSchema>;
export type FileConfiguration = z.output<typeof fileSchema>;
