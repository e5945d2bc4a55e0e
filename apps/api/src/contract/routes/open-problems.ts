import { PROBLEM_ACTIONS, PROBLEM_CODES, SEVERITIES } from '@etcd-kloset/health';
import * as z from 'zod';
import {
  cluster,
  clusterParams,
  pageQuery,
  buildPageSchema,
  revision,
  snapshotId,
  store,
  STORE_UNAVAILABLE,
  time,
} from '../common.ts';
import { defineRoute } from '../route.ts';
import { ORDER_PROBLEMS, orderResponses } from './retention.ts';

const tag = 'Problems';

const openProblemSchema = z
  .object({
    id: z.string().meta({
      description: 'The same while the problem is open. With `since`, it identifies one occurrence.',
    }),
    code: z.enum(PROBLEM_CODES),
    title: z.string(),
    isOutage: z
      .literal(true)
      .optional()
      .meta({ description: 'The problem is an outage of a store or of the services.' }),
    isForPlatformTeam: z.literal(true).optional().meta({
      description:
        'The caller is limited to some clusters, and cannot fix this problem of the installation. It has no steps, and follows the caller’s own problems.',
    }),
    severity: z.enum(SEVERITIES).meta({ description: 'A critical problem makes its clusters unhealthy.' }),
    store: store.optional(),
    clusters: z.array(z.string()).meta({ description: 'The affected clusters that the caller may see.' }),
    since: time,
    cause: z.string(),
    remedy: z.string(),
    action: z.enum(PROBLEM_ACTIONS).optional().meta({
      description:
        'The request that carries out the remedy. `back-up`: POST /v1/clusters/{cluster}/backups. `acknowledge`, `accept-retention` and `confirm-new-cluster`: POST /v1/clusters/{cluster}/confirmations, and for a new cluster then a backup. `drill`: POST /v1/clusters/{cluster}/drill. `check`: POST /v1/stores/{store}/maintenance/check. `resume-schedule`: POST /v1/clusters/{cluster}/schedule/resume.',
    }),
    incident: z
      .string()
      .optional()
      .meta({ description: 'The id that a confirmation of this problem names.' }),
    restorePoint: z
      .object({
        revision: revision.optional(),
        snapshot: snapshotId.optional(),
        time: z.literal('now').optional(),
      })
      .optional()
      .meta({
        description:
          'The last state before a loss of data: a revision, or a snapshot with the time `now`, which is the last write that continues it.',
      }),
    instructions: z.string().optional().meta({
      description:
        'Lines of text with the commands that restore only the deleted keys, and that confirm the incident.',
    }),
    command: z.string().optional().meta({
      description:
        'The command that restores the whole cluster to that state, or recovers it from an outage of etcd.',
    }),
    commandNote: z.string().optional().meta({ description: 'Introduces `command`, and says who runs it.' }),
    causedBy: z.string().optional().meta({
      description: 'The id of the problem that explains this one. Notifications report only that problem.',
    }),
    endedAt: time
      .optional()
      .meta({ description: 'When an outage ended. It stays open while its clusters catch up.' }),
  })
  .meta({ id: 'OpenProblem' });
export type OpenProblemView = z.infer<typeof openProblemSchema>;

export const listOpenProblems = defineRoute({
  method: 'get',
  path: '/v1/problems',
  tag,
  summary: 'List the open problems, the most serious first',
  description:
    'The health of each cluster, the notifications, the heartbeats and `kloset_problem` are all derived from this list.',
  role: 'viewer',
  query: z.object({
    ...pageQuery,
    cluster: cluster.optional().meta({ description: 'Only the problems that affect this cluster.' }),
  }),
  answers: {
    200: {
      description: 'A page of problems.',
      schema: buildPageSchema('OpenProblemPage', openProblemSchema),
    },
  },
  problems: ['cluster.unknown', 'redis.unreachable'],
});

export const confirmIncidents = defineRoute({
  method: 'post',
  path: '/v1/clusters/{cluster}/confirmations',
  tag,
  summary: 'Confirm that a mass deletion, a new cluster or another incident was intended',
  description:
    'Ends the alarms of the named incidents. An administrator’s confirmation also releases the restore points that they hold, so restore what you need first. Restore points that stay held are listed as the problem `retention.held`. After confirming a new cluster, request a backup. The request can be repeated.',
  role: 'operator',
  acceptsTemporaryKey: true,
  audit: { exempt: 'The confirmation entry names the caller.' },
  params: clusterParams,
  body: {
    schema: z
      .strictObject({
        incidents: z
          .array(z.string().min(1).max(200))
          .min(1)
          .max(100)
          .meta({ description: 'The `incident` of each open problem to confirm.' }),
        keepRestorePoints: z
          .boolean()
          .optional()
          .meta({ description: 'Only ends the alarms, even for an administrator.' }),
      })
      .meta({ id: 'Confirmation' }),
    example: { incidents: ['deletion/2026-11-24T19:31/81734/1#412'] },
  },
  hasQuota: true,
  answers: orderResponses,
  problems: [
    'cluster.unknown',
    'problem.not-found',
    'incident.still-open',
    ...ORDER_PROBLEMS,
    ...STORE_UNAVAILABLE,
  ],
});

const reportedProblemSchema = z
  .strictObject({
    code: z.enum(['restore.failed', 'restore.stuck', 'restore.refused']),
    subject: z
      .string()
      .min(1)
      .max(400)
      .meta({ description: 'Identifies the problem within the report, such as `NAMESPACE/NAME`.' }),
    cluster: cluster.optional().meta({ description: 'The affected cluster. It need not be registered.' }),
    severity: z
      .enum(['critical', 'error', 'warning'])
      .optional()
      .meta({ description: 'Default: that of the code.' }),
    since: time.meta({ description: 'The problem opens at this time, which may be in the future.' }),
    cause: z.string().min(1).max(2000),
    remedy: z.string().min(1).max(1000),
  })
  .meta({ id: 'ReportedProblem' });

export const reportProblems = defineRoute({
  method: 'put',
  path: '/v1/problems/reports/{source}',
  tag,
  summary: 'Replace the problems that a controller reports',
  description:
    'A problem that the new report omits is resolved. A report that is not renewed expires after a week.',
  role: 'operator',
  audit: { exempt: 'The controller repeats it every minute, and the audit trail records its problems.' },
  params: z.object({
    source: z
      .string()
      .regex(/^[A-Za-z0-9][\w.-]{0,99}$/)
      .meta({ description: 'Names the reporting component.' }),
  }),
  body: {
    schema: z.strictObject({ items: z.array(reportedProblemSchema).max(200) }).meta({ id: 'ProblemReport' }),
    example: { items: [] },
    extraBytes: 1024 * 1024,
  },
  hasQuota: true,
  answers: { 204: { description: 'The report is stored.' } },
  problems: ['redis.unreachable', 'redis.full'],
});
