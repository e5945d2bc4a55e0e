import { type Role } from '@etcd-kloset/platform';
import { type z } from 'zod';
import { type ProblemCode } from './problems.ts';
import { type AccessRecord } from '@etcd-kloset/kloset';

export type Method = 'get' | 'post' | 'put' | 'patch' | 'delete';

/** A successful response of a route. */
export interface AnswerShape {
  readonly description: string;
  /** The schema of a JSON body. A response with neither `schema` nor `type` has no body. */
  readonly schema?: z.ZodType;
  /** Media type of a body that is not JSON. */
  readonly type?: string;
  readonly headers?: Readonly<Record<string, { readonly description: string; readonly schema: z.ZodType }>>;
}

/** An entry that a successful request adds to the audit trail of each cluster that it has used. */
interface AuditEntry {
  readonly action: AccessRecord['action'];
  /** A handler can replace it with `noteAccess`. */
  readonly detail: string;
  /** Equal entries of one caller within 15 minutes are recorded once, because a person who browses makes many requests. */
  readonly isOncePerSession?: true;
}

/** What a route records, or why the interceptor records nothing for it. */
export type AuditDeclaration = readonly AuditEntry[] | { readonly exempt: string };

/** If the request has also read values, `auditRead` says so in the detail. */
export const READS_KEYS: AuditDeclaration = [{ action: 'read', detail: 'key names', isOncePerSession: true }];

/**
 * The definition of one operation. The OpenAPI document, the router, the guard, the validation and the access
 * tests are all derived from it.
 */
export interface Route {
  readonly method: Method;
  /** The route's path, with `{parameters}` in OpenAPI syntax. */
  readonly path: string;
  readonly tag: string;
  readonly summary: string;
  readonly description?: string;
  /** The minimum role. A `public` route needs no API key, and a `join` route accepts only a join key. */
  readonly role: Role | 'public' | 'join';
  /** Required for a route that changes something or reveals data. See audit.interceptor.ts. */
  readonly audit?: AuditDeclaration;
  /** The route concerns all clusters, so it rejects API keys that are limited to some. */
  readonly unlimited?: boolean;
  /** What the route writes counts against a quota of the caller. */
  readonly hasQuota?: true;
  /** A temporary key for the cluster in the path may call the route. It can call no other. */
  readonly acceptsTemporaryKey?: true;
  /** Exempts the route from the guard's rate limit, for example for health probes. */
  readonly uncounted?: boolean;
  readonly params?: z.ZodObject;
  readonly query?: z.ZodObject;
  readonly headers?: z.ZodObject;
  readonly body?: {
    readonly schema: z.ZodType;
    readonly optional?: boolean;
    readonly example: unknown;
    /** How many bytes the body may have beyond `api.bodyLimit`. */
    readonly extraBytes?: number;
    /** What to do about an invalid body, if a program sends it whose user cannot change it. */
    readonly advice?: string;
  };
  readonly answers: Readonly<Record<number, AnswerShape>>;
  /** The route's specific error codes. {@link listProblemCodes} adds the general ones. */
  readonly problems: readonly ProblemCode[];
}

/** A route with its export name as the operation id. */
export interface NamedRoute extends Route {
  readonly operationId: string;
}

type Parsed<Schema> = Schema extends z.ZodType ? z.output<Schema> : undefined;

/** The validated input of a route's handler. */
export interface InputOf<R extends Route> {
  readonly params: Parsed<R['params']>;
  readonly query: Parsed<R['query']>;
  readonly headers: Parsed<R['headers']>;
  readonly body: R['body'] extends { readonly schema: infer Schema }
    ? R['body'] extends { readonly optional: true }
      ? Parsed<Schema> | undefined
      : Parsed<Schema>
    : undefined;
}

export function defineRoute<const R extends Route>(route: R): R {
  return route;
}

/** All error codes that a route can return. */
export function listProblemCodes(route: Route): readonly ProblemCode[] {
  const codes = new Set<ProblemCode>([
    'http.malformed',
    'service.failed',
    'service.stopping',
    ...route.problems,
  ]);
  // An unauthenticated request is always counted against its address.
  if (route.uncounted !== true || route.role !== 'public') codes.add('http.too-many');
  if (route.params ?? route.query ?? route.headers) codes.add('http.bad-parameter');
  // Valid parameters can together exceed the limit for a request's URL and headers.
  if (route.query !== undefined) codes.add('http.headers-too-large');
  if (route.role !== 'public') codes.add('auth.unauthenticated');
  if (!['public', 'viewer', 'join'].includes(route.role)) codes.add('auth.role-needed');
  if (route.hasQuota === true) codes.add('auth.over-quota');
  if (route.unlimited === true) codes.add('auth.limited');
  if (route.body !== undefined) {
    for (const code of ['http.bad-body', 'http.too-large', 'http.wrong-type', 'http.too-slow'] as const)
      codes.add(code);
  }
  return [...codes];
}
