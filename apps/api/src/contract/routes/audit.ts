import { clusterAuditSchema } from '@etcd-kloset/audit';
import * as z from 'zod';
import {
  buildPageSchema,
  cluster,
  integerQuerySchema,
  pageQuery,
  store,
  STORE_UNAVAILABLE,
} from '../common.ts';
import { defineRoute } from '../route.ts';

const reportQuery = {
  from: z.iso
    .date()
    .optional()
    .meta({ description: 'The first day, in UTC. A report covers 30 days by default, and at most 400.' }),
  to: z.iso.date().optional().meta({ description: 'The last day. Default: today.' }),
  cluster: cluster.optional(),
  store: store.optional().meta({ description: 'Only the clusters that are backed up to this store.' }),
};

const shared = {
  method: 'get',
  tag: 'Audit',
  role: 'viewer',
  problems: [
    'audit.bad-period',
    'cluster.unknown',
    'store.unknown',
    'redis.unreachable',
    ...STORE_UNAVAILABLE,
  ],
} as const;

export const readAuditReport = defineRoute({
  ...shared,
  path: '/v1/audit',
  summary: 'Get the audit report of a period',
  description:
    'For each cluster: how long the RPO was met, the longest gap, test restores, lock coverage, problems and access.',
  query: z.strictObject({ ...reportQuery, ...pageQuery, limit: integerQuerySchema(1, 100, 10) }),
  answers: {
    200: {
      description: 'One page of clusters.',
      schema: buildPageSchema('AuditPage', clusterAuditSchema.meta({ id: 'ClusterAudit' })),
    },
  },
});

export const exportAuditReport = defineRoute({
  ...shared,
  path: '/v1/audit/csv',
  summary: 'Get the audit report of a period as CSV',
  description:
    'If a store fails after the first cluster was sent, the connection is closed before the end of the response.',
  query: z.strictObject({
    ...reportQuery,
    user: z
      .string()
      .max(200)
      .optional()
      .meta({ description: 'Lists only the access of users whose name contains this text, in any case.' }),
  }),
  answers: { 200: { description: 'A row for each fact.', type: 'text/csv' } },
});
