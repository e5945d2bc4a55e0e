import * as z from 'zod';
import {
  cluster,
  optionalIntegerSchema,
  optionalTimeSchema,
  RESTORE_POINT_ERRORS,
  revision,
  snapshotId,
  snapshotParams,
  snapshotScope,
  store,
  STORE_UNAVAILABLE,
  TICKET_LIFETIME_MINUTES,
  time,
  uncertaintyFields,
} from '../common.ts';
import { defineRoute } from '../route.ts';

const tag = 'Recovery';
const prefix = z.string().min(1).max(1000).optional().meta({ description: 'Only keys with this prefix.' });
const UNREGISTERED =
  'An API key that is limited to some clusters can also use a cluster that is no longer registered, if the cluster had the key’s labels.';
const DOWNLOAD_ERRORS = [
  'snapshot.not-found',
  'snapshot.ambiguous',
  'snapshot.incomplete',
  'key.needs-owner',
  'snapshot.frozen',
  'restore.opaque',
  'restore.not-equal',
  ...RESTORE_POINT_ERRORS,
  'look.no-such-key',
  'download.too-many',
  'redis.unreachable',
  ...STORE_UNAVAILABLE,
] as const;

const usersFrom = z
  .union([z.literal('none'), z.strictObject({ ...snapshotScope, snapshot: snapshotId })])
  .optional();

const authenticationSchema = z
  .object({
    enabled: z.boolean().optional().meta({
      description:
        'Whether the restored cluster has authentication enabled. It is absent for an opaque snapshot.',
    }),
    live: z
      .enum(['enabled', 'disabled', 'unknown'])
      .meta({ description: 'Authentication in the cluster `into`.' }),
    usersFrom: usersFrom.meta({
      description: 'The value for the ticket. It is absent if the base snapshot keeps its users.',
    }),
    needsBackup: z.boolean().meta({
      description: 'True if no snapshot has the live users yet. Back the cluster `into` up, and plan again.',
    }),
    summary: z.string(),
    warnings: z.array(z.string()),
    refusal: z
      .string()
      .optional()
      .meta({ description: 'Why the restore must not run with this choice of `users`.' }),
  })
  .meta({ id: 'RestoreAuthentication' });

const restorePlanSchema = z
  .object({
    cluster,
    store,
    snapshot: snapshotId.meta({ description: 'The base snapshot of the restore point.' }),
    snapshotTime: time,
    labels: z.record(z.string(), z.string()).meta({ description: 'The labels of the base snapshot.' }),
    revision,
    writtenAt: time.optional().meta({
      description: 'The revision had been written by this time. It is absent if that is unknown.',
    }),
    ...uncertaintyFields,
    verification: z.enum(['verified', 'unverified', 'mismatch']).meta({
      description: 'Whether etcd’s own hashes confirm the restore point.',
    }),
    newerChanges: z.object({ revision, time }).optional().meta({
      description: 'The newest stored write, if the restore leaves it out.',
    }),
    encryptionKeys: z
      .array(z.object({ provider: z.string(), name: z.string() }))
      .optional()
      .meta({ description: 'The keys with which Kubernetes has encrypted values of the base snapshot.' }),
    bytes: z.number().meta({ description: 'The size of the snapshot file.' }),
    bumpRevision: z.number().meta({
      description: 'The revision bump that lifts the restored cluster above every known revision.',
    }),
    authentication: authenticationSchema.optional().meta({ description: 'It is absent with `prefix`.' }),
    changes: z.object({ created: z.number(), overwritten: z.number(), deleted: z.number() }).optional().meta({
      description:
        'With `prefix` and `into`: how many keys of the live cluster the restore would change now.',
    }),
    warnings: z.array(z.string()),
    notes: z
      .array(z.string())
      .meta({ description: 'What the restore takes from the base snapshot, leaves out or needs.' }),
  })
  .meta({ id: 'RestorePlan' });
export type RestorePlanView = z.infer<typeof restorePlanSchema>;

export const readRestorePlan = defineRoute({
  method: 'get',
  path: '/v1/snapshots/{snapshot}/restore-plan',
  tag,
  summary: 'Plan a restore, and check that its restore point can be downloaded',
  description: `The API needs the store’s owner key. ${UNREGISTERED}`,
  role: 'operator',
  audit: { exempt: 'It reveals no keys.' },
  params: snapshotParams,
  query: z.strictObject({
    ...snapshotScope,
    revision: optionalIntegerSchema().meta({ description: 'The revision to restore.' }),
    time: optionalTimeSchema().meta({ description: 'The point in time to restore, instead of `revision`.' }),
    prefix,
    into: cluster
      .optional()
      .meta({ description: 'The registered cluster to compare the restore point with.' }),
    users: z.enum(['current', 'snapshot', 'none']).optional().meta({
      description:
        'Whether to keep the users of the cluster `into`, restore those of the snapshot (the default), or remove all.',
    }),
    bump: z.enum(['always', 'kubernetes']).optional().meta({
      description:
        'Whether to plan a revision bump always, as `recover` and a RestoreRun do (the default), or only for Kubernetes, as `restore` does.',
    }),
    leases: z.enum(['keep', 'end']).optional().meta({
      description:
        'Whether to restore expired leases (the default), or to end them, as a ticket with `leaseAgeSeconds` does. It has no effect with `prefix`.',
    }),
    aboveRevision: optionalIntegerSchema().meta({
      description: 'A revision that the cluster has reached, although the store may not know of it.',
    }),
  }),
  answers: { 200: { description: 'The restore point.', schema: restorePlanSchema } },
  problems: DOWNLOAD_ERRORS,
});

const ticketSchema = z
  .object({ ticket: z.string().meta({ description: 'Keep it secret.' }), expiresAt: time })
  .meta({ id: 'Ticket' });
export type TicketView = z.infer<typeof ticketSchema>;

export const createTicket = defineRoute({
  method: 'post',
  path: '/v1/snapshots/{snapshot}/tickets',
  tag,
  summary: 'Issue a ticket for downloading one restore point without an API key',
  description: `The ticket is valid for ${TICKET_LIFETIME_MINUTES} minutes, and is recorded in the audit event \`ticket.issued\`. ${UNREGISTERED}`,
  role: 'operator',
  audit: [{ action: 'ticket', detail: 'download ticket' }],
  params: snapshotParams,
  body: {
    schema: z
      .strictObject({
        ...snapshotScope,
        revision: revision.optional().meta({
          description: 'Default: the snapshot’s last revision, or for `latest` the newest stored write.',
        }),
        prefix,
        usersFrom: usersFrom.meta({
          description:
            'Replaces the users, roles and authentication setting by those of another snapshot, or removes them. It has no effect with `prefix`.',
        }),
        leaseAgeSeconds: z.int().nonnegative().optional().meta({
          description:
            'Leaves out the leases whose TTL is unknown or at most this age of the restore point, and their keys. Give all members the same value. It has no effect with `prefix`.',
        }),
        purpose: z.string().max(500).optional().meta({ description: 'For the audit event.' }),
        approvedBy: z.string().max(1000).optional().meta({ description: 'For the audit event.' }),
      })
      .meta({ id: 'TicketRequest' }),
    example: { purpose: 'RestoreRun payments/undo-deletion', approvedBy: 'kubernetes-admin' },
  },
  answers: { 200: { description: 'The ticket.', schema: ticketSchema } },
  problems: [
    'snapshot.not-found',
    'snapshot.ambiguous',
    ...RESTORE_POINT_ERRORS,
    'download.too-many',
    'redis.unreachable',
    'redis.full',
    ...STORE_UNAVAILABLE,
  ],
});

export const downloadWithTicket = defineRoute({
  method: 'get',
  path: '/v1/ticket/download',
  tag,
  summary: 'Download the restore point that a ticket names',
  description: 'The file is the same as that of `/v1/snapshots/{snapshot}/download`.',
  role: 'public',
  audit: [
    { action: 'restore', detail: 'download ticket', isOncePerSession: true },
    { action: 'download', detail: 'whole database' },
  ],
  headers: z.object({
    'x-kloset-ticket': z.string().max(8000).optional().meta({ description: 'The ticket.' }),
  }),
  answers: { 200: { description: 'The file.', type: 'application/octet-stream' } },
  problems: ['auth.unauthenticated', ...DOWNLOAD_ERRORS],
});
