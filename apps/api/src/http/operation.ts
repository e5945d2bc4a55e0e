import { randomUUID } from 'node:crypto';
import { type IncomingMessage } from 'node:http';
import { type JoinKeyConfig, type Principal } from '@etcd-kloset/platform';
import {
  applyDecorators,
  createParamDecorator,
  type ExecutionContext,
  RequestMapping,
  RequestMethod,
  SetMetadata,
} from '@nestjs/common';
import { type Request } from 'express';
import { type Method, type Route } from '../contract/route.ts';

export interface JoinCaller {
  readonly joinKey: JoinKeyConfig;
  readonly token: string;
}

/** State that belongs to one request. */
interface RequestContext {
  /** The request id, which appears in the log, in problem responses and in `X-Request-Id`. */
  readonly id: string;
  /** The authenticated caller. The guard sets it. */
  principal?: Principal;
  /** The join key of the caller, and its secret. The guard sets it for a `join` route. */
  join?: JoinCaller;
  /** The matched route. The guard sets it. */
  route?: Route;
  /** The validated input. The interceptor sets it. */
  input?: unknown;
}

const contexts = new WeakMap<IncomingMessage, RequestContext>();

export function getRequestContext(request: IncomingMessage): RequestContext {
  let context = contexts.get(request);
  if (context === undefined) contexts.set(request, (context = { id: randomUUID() }));
  return context;
}

/** @throws on a public route, where the guard sets no caller */
function requirePrincipal(request: IncomingMessage): Principal {
  const { principal } = getRequestContext(request);
  if (principal === undefined)
    throw new Error('Internal error: a route without authentication tried to read the caller’s identity.');
  return principal;
}

const METHODS: Readonly<Record<Method, RequestMethod>> = {
  get: RequestMethod.GET,
  post: RequestMethod.POST,
  put: RequestMethod.PUT,
  patch: RequestMethod.PATCH,
  delete: RequestMethod.DELETE,
};

const ROUTE = Symbol('route');

/** Binds a handler to an entry of the route table, which defines its path, required role and validation. */
export function Operation(route: Route): MethodDecorator {
  return applyDecorators(
    RequestMapping({ path: toRouterPath(route), method: METHODS[route.method] }),
    SetMetadata(ROUTE, route),
  );
}

/** @throws if the handler lacks `@Operation`, because it would then be reachable without authentication */
export function getRoute(context: ExecutionContext): Route {
  const handler = context.getHandler();
  const route = Reflect.getMetadata(ROUTE, handler) as Route | undefined;
  if (route === undefined) throw new Error(`${handler.name} is not bound to a route in the route table.`);
  return route;
}

/** `/v1/jobs/{job}` is `/v1/jobs/:job` to the router. */
function toRouterPath({ path }: Route): string {
  return path.replaceAll(/\{(\w+)\}/g, ':$1');
}

const getRequest = (context: ExecutionContext): Request => context.switchToHttp().getRequest<Request>();

/** Injects the validated `params`, `query`, `headers` and `body`. See {@link InputOf}. */
export const Input = createParamDecorator(
  (_: unknown, context) => getRequestContext(getRequest(context)).input,
);

/** Injects the authenticated `Principal`. */
export const Caller = createParamDecorator((_: unknown, context) => requirePrincipal(getRequest(context)));

/** Injects the {@link JoinCaller} of a `join` route. */
export const Joiner = createParamDecorator(
  (_: unknown, context) => getRequestContext(getRequest(context)).join,
);

/** The response that a handler returns. The route table lists the allowed statuses. */
export interface Answer<Body> {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Body;
}

export function okResponse<Body>(body: Body, headers: Readonly<Record<string, string>> = {}): Answer<Body> {
  return { status: 200, headers, body };
}

export function createdResponse<Body>(body: Body, headers: Readonly<Record<string, string>>): Answer<Body> {
  return { status: 201, headers, body };
}

export function acceptedResponse<Body>(
  body: Body,
  headers: Readonly<Record<string, string>> = {},
): Answer<Body> {
  return { status: 202, headers, body };
}

export function noContentResponse(): Answer<undefined> {
  return { status: 204, headers: {}, body: undefined };
}
