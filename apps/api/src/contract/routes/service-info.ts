import { ROLES } from '@etcd-kloset/platform';
import * as z from 'zod';
import { defineRoute } from '../route.ts';

const tag = 'Service';

const checkSchema = z.object({
  status: z
    .enum(['ok', 'failed', 'unknown'])
    .meta({ description: '`unknown` until the check has run once, shortly after startup.' }),
  critical: z.boolean(),
  code: z.string().optional(),
});
const healthSchema = z
  .object({ status: z.enum(['ok', 'failed']), checks: z.record(z.string(), checkSchema) })
  .meta({ id: 'Health' });
const health = {
  200: { description: 'The service is healthy.', schema: healthSchema },
  503: { description: 'A critical check failed.', schema: healthSchema },
};

/** The identity and permissions of a caller. */
export const callerSchema = z.object({
  name: z.string(),
  role: z.enum(ROLES).meta({ description: 'The most powerful of its roles.' }),
  roles: z.array(z.enum(ROLES)),
  clusters: z
    .record(z.string(), z.string())
    .optional()
    .meta({ description: 'The label selector for the clusters that the caller may see.' }),
  keyPrefixes: z
    .array(z.string())
    .optional()
    .meta({ description: 'The etcd key prefixes that a reader is limited to.' }),
  showSecrets: z
    .boolean()
    .optional()
    .meta({ description: 'Whether a reader may ask for the values of Secrets.' }),
});

export const readVersion = defineRoute({
  method: 'get',
  path: '/v1/version',
  tag,
  summary: 'Get the service version and the caller’s identity',
  role: 'viewer',
  answers: {
    200: {
      description: 'The version.',
      schema: z
        .object({
          service: z.literal('etcd-kloset'),
          version: z.string(),
          key: callerSchema,
        })
        .meta({ id: 'Version' }),
    },
  },
  problems: [],
});

export const readLive = defineRoute({
  method: 'get',
  path: '/healthz',
  tag,
  summary: 'Liveness probe',
  role: 'public',
  uncounted: true,
  answers: health,
  problems: [],
});

export const readReady = defineRoute({
  method: 'get',
  path: '/readyz',
  tag,
  summary: 'Readiness probe, with the state of Redis and the stores',
  role: 'public',
  uncounted: true,
  answers: health,
  problems: [],
});

export const readMetrics = defineRoute({
  method: 'get',
  path: '/metrics',
  tag,
  summary: 'Get metrics in the Prometheus format',
  role: 'viewer',
  unlimited: true,
  answers: { 200: { description: 'Metrics.', type: 'text/plain' } },
  problems: [],
});

export const readOpenApi = defineRoute({
  method: 'get',
  path: '/openapi.json',
  tag,
  summary: 'This document',
  role: 'public',
  answers: { 200: { description: 'OpenAPI 3.1.', schema: z.looseObject({ openapi: z.string() }) } },
  problems: [],
});
