import * as z from 'zod';
import { type StoreErrorCode } from '@etcd-kloset/kloset';
import { type JobsErrorCode } from '@etcd-kloset/jobs/internal';
import { type SnapshotOperationErrorCode } from '@etcd-kloset/snapshot-io';
import { type PlatformErrorCode, type StoreOutageCode } from '@etcd-kloset/platform';
import { type RevertErrorCode } from '@etcd-kloset/revert';
import { type StorageErrorCode } from '@etcd-kloset/storage';
import { type ApiErrorCode } from '../api-error.ts';

type LibraryErrorCode =
  | StoreErrorCode
  | SnapshotOperationErrorCode
  | JobsErrorCode
  | PlatformErrorCode
  | StorageErrorCode
  | RevertErrorCode;

/** The HTTP status of each of the API's own errors. */
const API_STATUSES = {
  'http.malformed': 400,
  'http.bad-parameter': 400,
  'http.bad-body': 422,
  'http.too-large': 413,
  'http.headers-too-large': 431,
  'http.wrong-type': 415,
  'http.too-slow': 408,
  'http.too-many': 429,
  'http.no-such-route': 404,
  'http.wrong-method': 405,
  'http.precondition-failed': 412,
  'auth.limited': 403,
  'auth.no-secrets': 403,
  'auth.other-site': 403,
  'auth.over-quota': 403,
  'auth.sign-in-failed': 403,
  'auth.no-group': 403,
  'auth.no-session': 403,
  'auth.session-expired': 409,
  'openid.none': 404,
  'openid.unreachable': 503,
  'join.name-taken': 409,
  'join.other-etcd': 409,
  'join.not-connected': 409,
  'job.not-found': 404,
  'problem.not-found': 404,
  'job.lost': 503,
  'job.too-many': 429,
  'job.failed': 409,
  'job.unverified': 409,
  'job.after-data-loss': 409,
  // curl and most HTTP libraries repeat a request after this status.
  'job.unfinished': 504,
  'incident.still-open': 409,
  'job.finished': 409,
  'job.not-failed': 409,
  'copy.none': 404,
  'copy.not-waiting': 409,
  'schedule.none': 409,
  'audit.bad-period': 422,
  'webhook.unknown': 404,
  'idempotency.other-request': 422,
  'idempotency.under-way': 409,
  'download.too-many': 429,
  'snapshot.frozen': 409,
  'look.no-such-key': 404,
  'look.no-object': 409,
  'look.masked': 409,
  'events.too-many': 429,
  'service.stopping': 503,
  'service.failed': 500,
} as const satisfies Record<ApiErrorCode, number>;

/** Library errors that a request can cause, or that are temporary. */
const LIBRARY_STATUSES = {
  'auth.unauthenticated': 401,
  'auth.role-needed': 403,
  'auth.not-visible': 404,
  'cluster.unknown': 404,
  'cluster.exists': 409,
  'cluster.conflict': 412,
  'cluster.in-configuration': 409,
  'cluster.invalid': 422,
  'cluster.credentials-required': 422,
  'store.bad-definition': 422,
  'cluster.unreadable': 503,
  'credentials.unreadable': 503,
  'cluster.other-store': 409,
  'store.unknown': 404,
  'store.hangs': 503,
  'store.changed': 503,
  'store.no-key': 503,
  'definitions.no-key': 503,
  'order.not-authentic': 503,
  'store.not-a-store': 503,
  'key.unreadable': 503,
  'key.wrong-store': 503,
  'key.wrong-cluster': 503,
  'key.needs-owner': 403,
  'key.needs-keeper': 403,
  'job.too-large': 413,
  'snapshot.not-found': 404,
  'snapshot.ambiguous': 409,
  'snapshot.incomplete': 409,
  'look.opaque': 409,
  'look.several-clusters': 409,
  'moment.compacted': 409,
  'moment.ahead': 409,
  'moment.no-times': 409,
  'moment.none': 409,
  'revert.not-stored': 404,
  'moment.ambiguous': 409,
  'moment.doubtful': 409,
  'restore.opaque': 409,
  'restore.not-equal': 409,
  'restore.bad-bump': 422,
  'thaw.absent': 409,
  'thaw.no-such-tier': 422,
  'storage.frozen': 409,
  'storage.not-found': 404,
  'storage.bad-range': 422,
  'storage.no-such-tier': 422,
  'webhook.no-dead-letter': 404,
  'redis.unreachable': 503,
  'redis.denied': 503,
  'redis.read-only': 503,
  'redis.tls': 503,
  'redis.full': 503,
  'storage.unreachable': 503,
  'storage.busy': 503,
  'storage.io': 503,
  'storage.full': 503,
  'storage.read-only': 503,
  'storage.denied': 503,
  'storage.missing': 503,
  'storage.throttled': 503,
  'storage.bad-credentials': 503,
  'storage.host-key': 503,
  'storage.wrong-region': 503,
  'storage.clock-skew': 503,
  'storage.bad-answer': 503,
  'storage.unsupported': 503,
} as const satisfies Partial<Record<LibraryErrorCode, number>> & Record<StoreOutageCode, 503>;

export type ProblemStatus =
  (typeof API_STATUSES)[keyof typeof API_STATUSES] | (typeof LIBRARY_STATUSES)[keyof typeof LIBRARY_STATUSES];
export type ProblemCode = keyof typeof API_STATUSES | keyof typeof LIBRARY_STATUSES;

/** The HTTP status of every error code that a client can receive. */
export const PROBLEMS: Readonly<Record<ProblemCode, ProblemStatus>> = {
  ...API_STATUSES,
  ...LIBRARY_STATUSES,
};

/** The HTTP status for an error code, or 500 for an unexpected one. */
export function getHttpStatusForCode(code: string): ProblemStatus {
  return Object.hasOwn(PROBLEMS, code) ? PROBLEMS[code as ProblemCode] : 500;
}

export const TITLES: Readonly<Record<ProblemStatus, string>> = {
  400: 'Bad request',
  401: 'Authentication required',
  403: 'Forbidden',
  404: 'Not found',
  405: 'Method not allowed',
  408: 'Request timeout',
  409: 'Conflict with the current state',
  412: 'Precondition failed',
  413: 'Request too large',
  415: 'Unsupported media type',
  422: 'Invalid request',
  429: 'Too many requests',
  431: 'Request headers too large',
  500: 'Internal server error',
  503: 'Service unavailable',
  504: 'Timeout',
};

export const UNKNOWN_CLUSTER_ADVICE =
  'See GET /v1/clusters for the clusters that your API key can access, and add ?retired=true for the retired ones; names are case-sensitive.';

/** RFC 9457. */
export const problemSchema = z
  .object({
    type: z.string().meta({ description: '`urn:etcd-kloset:problem:` and the code.' }),
    title: z.string(),
    status: z.number().int().min(400).max(599),
    detail: z.string().meta({ description: 'A human-readable description of the error.' }),
    code: z.string().meta({ description: 'A stable error code for programs.' }),
    advice: z.string().optional().meta({ description: 'What can be done about it.' }),
    restorePoint: z
      .object({ snapshot: z.string(), revision: z.number().optional(), time: z.literal('now').optional() })
      .optional()
      .meta({
        description:
          'If `latest` or a time is refused: the older or doubtful state that a request can name instead.',
      }),
    laterRestorePoint: z.object({ snapshot: z.string(), revision: z.number().optional() }).optional().meta({
      description: 'If a time is refused: the restore point on its other side, which can have later writes.',
    }),
    instance: z.string().meta({ description: 'The request id, which also appears in the API log.' }),
    errors: z
      .array(z.object({ at: z.string(), message: z.string() }))
      .optional()
      .meta({ description: 'The validation errors of the request.' }),
  })
  .meta({
    id: 'Problem',
    examples: [
      {
        type: 'urn:etcd-kloset:problem:cluster.unknown',
        title: 'Not found',
        status: 404,
        detail: 'There is no cluster "prod-7".',
        code: 'cluster.unknown',
        advice: UNKNOWN_CLUSTER_ADVICE,
        instance: 'urn:uuid:0195f3b0-0d1c-7cc3-98c4-dc0c0c07398f',
      },
    ],
  });
export type Problem = z.infer<typeof problemSchema>;
