import { KlosetError, type KlosetErrorOptions } from '@etcd-kloset/errors';

export type ApiErrorCode =
  /** The request cannot be parsed: bad percent-encoding, or malformed or too deeply nested JSON. */
  | 'http.malformed'
  /** A path, query or header parameter does not match the OpenAPI document. */
  | 'http.bad-parameter'
  /** The body is valid JSON but does not match the route's schema. */
  | 'http.bad-body'
  /** The request body exceeds the size limit. */
  | 'http.too-large'
  /** The request headers exceed the size limit. */
  | 'http.headers-too-large'
  /** The request body is not `application/json`. */
  | 'http.wrong-type'
  /** The client did not send its request in time. */
  | 'http.too-slow'
  /** The client exceeded the rate limit. */
  | 'http.too-many'
  /** The API has no route at this path. */
  | 'http.no-such-route'
  /** The route does not allow this HTTP method. */
  | 'http.wrong-method'
  /** `If-Match` or `If-None-Match` does not hold. */
  | 'http.precondition-failed'
  /** The API key is limited to some clusters, and the route concerns all clusters. */
  | 'auth.limited'
  /** The key has used up one of its quotas. */
  | 'auth.over-quota'
  /** The key may not ask for the values of Secrets. */
  | 'auth.no-secrets'
  /** The request came from another origin (CSRF protection). */
  | 'auth.other-site'
  /** The OpenID Connect provider refused the sign-in, or the sign-in expired. */
  | 'auth.sign-in-failed'
  /** The user is in none of the configured groups. */
  | 'auth.no-group'
  /** Only a signed-in browser gets a temporary key. */
  | 'auth.no-session'
  /** The token of a store session is missing, has expired, or belongs to another key or cluster. */
  | 'auth.session-expired'
  /** The configuration names no provider of OpenID Connect. */
  | 'openid.none'
  /** The OpenID Connect provider is unavailable or sent an invalid response. */
  | 'openid.unreachable'
  /** No job has this id. */
  | 'job.not-found'
  /** The cluster has no such incident that can be confirmed. */
  | 'problem.not-found'
  /** A mass deletion has grown since its id was issued, or only the owner key releases the held restore points. */
  | 'incident.still-open'
  /** Redis restarted and lost the job right after accepting it. */
  | 'job.lost'
  /** The cluster has too many unfinished backups. */
  | 'job.too-many'
  /** The backup that the request waited for failed or was cancelled. */
  | 'job.failed'
  /** The backup that the request waited for is stored, but is not verified. */
  | 'job.unverified'
  /** The backup that the request waited for lacks the earlier data of its cluster. */
  | 'job.after-data-loss'
  /** The backup did not finish within the time that the request waited. It continues. */
  | 'job.unfinished'
  /** The job has already finished. */
  | 'job.finished'
  /** The job cannot be retried, because it has not failed. */
  | 'job.not-failed'
  /** The snapshot is not replicated to this store. */
  | 'copy.none'
  /** The copy is already complete or running. */
  | 'copy.not-waiting'
  /** The cluster has no schedule that could be paused. */
  | 'schedule.none'
  /** The days of an audit report are out of order, in the future, or too far apart. */
  | 'audit.bad-period'
  /** The configuration has no webhook of that name. */
  | 'webhook.unknown'
  /** The name belongs to a cluster other than the one that wants to join. */
  | 'join.name-taken'
  /** A clone or a restored copy of a cluster wants to replace the original, which may still run. */
  | 'join.other-etcd'
  /** The job has no tunnel, or no worker waits for the connection that it offers. */
  | 'join.not-connected'
  /** The Idempotency-Key was already used for a different request. */
  | 'idempotency.other-request'
  /** The first request with this Idempotency-Key is still being answered. */
  | 'idempotency.under-way'
  /** Too many snapshots are being read at the same time. */
  | 'download.too-many'
  /** The snapshot's chunks are in cold storage and have not been retrieved. */
  | 'snapshot.frozen'
  /** The key does not exist at this revision, or the caller may not see it. */
  | 'look.no-such-key'
  /** The value is not a Kubernetes object that can be decoded, so it has no manifest. */
  | 'look.no-object'
  /** Applying a manifest with masked secrets would overwrite the real values. */
  | 'look.masked'
  /** Too many event streams are open. */
  | 'events.too-many'
  /** The service is shutting down. */
  | 'service.stopping'
  /** The service had an internal error. Its log has the details. */
  | 'service.failed';

/** One validation error in a request. */
export interface ValidationIssue {
  /** The location of the invalid value, such as `body.endpoints[0]` or `query.limit`. */
  readonly at: string;
  readonly message: string;
}

interface ApiErrorOptions extends KlosetErrorOptions {
  readonly issues?: readonly ValidationIssue[];
  /** The value of the `Retry-After` header. */
  readonly retryAfterSeconds?: number;
  /** Methods that are served at this address, for {@link ApiErrorCode | http.wrong-method}. */
  readonly allow?: readonly string[];
}

/** An error that the API returns to the client as a problem response. */
export class ApiError extends KlosetError<ApiErrorCode> {
  readonly issues: readonly ValidationIssue[];
  readonly retryAfterSeconds: number | undefined;
  readonly allow: readonly string[];

  constructor(code: ApiErrorCode, message: string, options: ApiErrorOptions = {}) {
    super(code, message, options);
    this.issues = options.issues ?? [];
    this.retryAfterSeconds = options.retryAfterSeconds;
    this.allow = options.allow ?? [];
  }
}
