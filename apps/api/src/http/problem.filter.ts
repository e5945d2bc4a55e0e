import { hash } from 'node:crypto';
import { STATUS_CODES } from 'node:http';
import { findLaterOfferedPoint, findOfferedPoint, isKlosetError, KlosetError } from '@etcd-kloset/errors';
import { PLATFORM_TEAM_REMEDY } from '@etcd-kloset/health';
import { toRedisError, toServiceAdvice } from '@etcd-kloset/jobs/internal';
import { type Boot, PlatformError, WIDER_KEY_NEEDED, BOOT, type FileNames } from '@etcd-kloset/platform';
import { type ArgumentsHost, Catch, type ExceptionFilter, NotFoundException, Inject } from '@nestjs/common';
import { type Request, type Response } from 'express';
import { ApiError, type ValidationIssue } from '../api-error.ts';
import {
  type Problem,
  type ProblemStatus,
  getHttpStatusForCode,
  TITLES,
  UNKNOWN_CLUSTER_ADVICE,
} from '../contract/problems.ts';
import { ROUTES } from '../contract/route-table.ts';
import { FILE_NAMES } from './secret-paths-token.ts';
import { getRequestContext } from './operation.ts';

/** Turns every error into a problem response (RFC 9457). */
@Catch()
export class ProblemFilter implements ExceptionFilter {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(FILE_NAMES) private readonly fileNames!: FileNames;

  catch(thrown: unknown, host: ArgumentsHost): void {
    const httpContext = host.switchToHttp();
    const request = httpContext.getRequest<Request>();
    // Only Nest's router throws NotFoundException.
    const error = thrown instanceof NotFoundException ? noSuchRouteError(request) : thrown;
    sendProblem(error, request, httpContext.getResponse<Response>(), this.boot.log, this.fileNames);
  }
}

export function sendProblem(
  error: unknown,
  request: Request,
  response: Response,
  log: Boot['log'],
  secretPathRedactor: FileNames,
): void {
  // The client has disconnected.
  if (response.destroyed || request.socket.destroyed) return;
  const { id, principal } = getRequestContext(request);
  const { problem, headers } = toProblem(error, id);
  // A wait that times out is no failure of the API.
  if (problem.status >= 500 && problem.code !== 'job.unfinished')
    log.error('A request failed.', { request: id, code: problem.code, error });
  if (response.headersSent) {
    // Destroy the connection, so that a truncated response does not look complete.
    response.destroy();
    return;
  }
  // The rest of the body is not read, so the connection cannot be reused.
  if (!request.complete) response.set('Connection', 'close');
  // Remove the headers that describe the body that the handler meant to send.
  for (const name of ['Content-Length', 'Content-Disposition', 'ETag']) response.removeHeader(name);
  // Headers that the route has already set take precedence.
  for (const [name, value] of Object.entries(headers))
    if (!response.hasHeader(name)) response.set(name, value);
  // A join key has no role.
  const isTeam = principal !== undefined && (principal.clusters !== undefined || principal.role.length === 0);
  const isStoreFailureForTeam = isTeam && problem.status >= 500 && problem.code.startsWith('storage.');
  const redactedProblem = secretPathRedactor.redactUnlessAdmin(
    principal,
    isStoreFailureForTeam ? { ...problem, advice: PLATFORM_TEAM_REMEDY } : problem,
  );
  // A browser that navigated here gets an HTML page.
  const prefersHtml = request.accepts(['json', 'html']) === 'html';
  if (prefersHtml) response.set('Content-Security-Policy', PAGE_POLICY);
  response
    .status(problem.status)
    .set('Content-Type', prefersHtml ? 'text/html; charset=utf-8' : 'application/problem+json')
    .end(
      request.method === 'HEAD'
        ? undefined
        : prefersHtml
          ? renderErrorPage(redactedProblem, request.originalUrl)
          : JSON.stringify(redactedProblem),
    );
}

const STYLE =
  'body { font: 1rem/1.5 system-ui, sans-serif; max-width: 36rem; margin: 15vh auto; padding: 0 1rem } h1 { font-size: 1.25rem }';
const PAGE_POLICY = `default-src 'none'; style-src 'sha256-${hash('sha256', STYLE, 'base64')}'; frame-ancestors 'none'`;

function renderErrorPage({ detail, advice, instance: requestUrn }: Problem, address: string): string {
  const relativeConsolePath = '../'.repeat(address.split('?', 1)[0]!.split('/').length - 2);
  return `<!doctype html>
<html lang="en">
  <head>
    <meta charset="utf-8" />
    <meta name="viewport" content="width=device-width, initial-scale=1" />
    <meta name="color-scheme" content="light dark" />
    <title>etcd-kloset</title>
    <style>${STYLE}</style>
  </head>
  <body>
    <h1>${escapeHtml(detail)}</h1>
    <p>${escapeHtml(advice ?? '')}</p>
    ${relativeConsolePath === '' ? '' : `<p><a href="${relativeConsolePath}">To the console</a></p>`}
    <p><small>Request id in the API log: ${escapeHtml(requestUrn.replace('urn:uuid:', ''))}</small></p>
  </body>
</html>
`;
}

function escapeHtml(text: string): string {
  return text.replace(/[&<>"]/g, (character) => `&#${character.charCodeAt(0)};`);
}

interface ProblemAnswer {
  readonly problem: Problem;
  readonly headers: Readonly<Record<string, string>>;
}

/** The default `Retry-After` for temporary errors. */
const RETRY_AFTER_SECONDS = 5;

/** The problem response for an error. For an unexpected error it only refers to the log. */
export function toProblem(thrown: unknown, requestId: string): ProblemAnswer {
  const error = toKlosetError(thrown);
  const status = getHttpStatusForCode(error.code);
  const restorePoint = findOfferedPoint(error);
  const laterRestorePoint = findLaterOfferedPoint(error);
  return {
    problem: {
      type: `urn:etcd-kloset:problem:${error.code}`,
      title: TITLES[status],
      status,
      detail: error.message,
      code: error.code,
      ...(error.advice === undefined ? {} : { advice: toServiceAdvice(error.advice) }),
      ...(restorePoint && { restorePoint }),
      ...(laterRestorePoint && { laterRestorePoint }),
      instance: `urn:uuid:${requestId}`,
      ...listValidationErrors(error),
    },
    headers: buildProblemHeaders(error, status),
  };
}

/** Converts any thrown value to an error with a code. */
function toKlosetError(thrown: unknown): KlosetError {
  const error = toRedisError(thrown) ?? thrown;
  if (isKlosetError(error)) {
    if (error.code === 'key.wrong-cluster') return withWiderKeyAdvice(error);
    return isHiddenClusterError(error) ? unknownClusterError() : error;
  }
  const status = findClientErrorStatus(error);
  if (status === undefined) {
    return new ApiError('service.failed', 'Internal server error.', {
      advice: 'Search the API log for the request id of this problem.',
    });
  }
  const statusText = STATUS_CODES[status] ?? 'Bad Request';
  return new ApiError(
    status === 413 ? 'http.too-large' : 'http.malformed',
    `The request was rejected: ${statusText}.`,
  );
}

/** The 4xx status of an error that Express or one of its parsers threw. */
function findClientErrorStatus(error: unknown): number | undefined {
  const status = (error as { readonly status?: unknown } | null | undefined)?.status;
  return typeof status === 'number' && status >= 400 && status < 500 ? status : undefined;
}

/** A cluster that the caller may not see is reported as not existing. */
function isHiddenClusterError({ code }: KlosetError): boolean {
  return code === 'auth.not-visible';
}

function unknownClusterError(): KlosetError {
  return new PlatformError('cluster.unknown', 'There is no such cluster.', {
    advice: UNKNOWN_CLUSTER_ADVICE,
  });
}

/** Replaces the error's advice for CLI users, which does not apply when the service's own store key is limited to one cluster. */
function withWiderKeyAdvice({ code, message }: KlosetError): KlosetError {
  return new KlosetError(code, message, { advice: WIDER_KEY_NEEDED });
}

function listValidationErrors(error: KlosetError): { readonly errors?: ValidationIssue[] } {
  if (error instanceof ApiError && error.issues.length > 0) return { errors: [...error.issues] };
  if (error instanceof PlatformError && error.problems.length > 0) {
    return {
      errors: error.problems.map(({ path, message }) => ({
        at: path === '' ? 'body' : `body.${path}`,
        message,
      })),
    };
  }
  return {};
}

function buildProblemHeaders(error: KlosetError, status: ProblemStatus): Record<string, string> {
  const apiError = error instanceof ApiError ? error : undefined;
  if (status === 401) return { 'WWW-Authenticate': 'Bearer realm="etcd-kloset"' };
  if (status === 405) return { Allow: apiError?.allow.join(', ') ?? '' };
  if (status === 429 || status === 503) {
    return { 'Retry-After': String(apiError?.retryAfterSeconds ?? RETRY_AFTER_SECONDS) };
  }
  return {};
}

const PATTERNS = ROUTES.map(({ path, method }) => ({
  method: method.toUpperCase(),
  pattern: new RegExp(`^${path.replaceAll(/[.]/g, '\\.').replaceAll(/\{\w+\}/g, '[^/]+')}$`),
}));

/** A 404 for an unknown path, or a 405 for a known path with the wrong method. */
function noSuchRouteError(request: Request): ApiError {
  const [path = '/'] = request.originalUrl.split('?');
  const methods = PATTERNS.filter(({ pattern }) => pattern.test(path)).map(({ method }) => method);
  if (methods.length === 0) {
    return new ApiError('http.no-such-route', 'There is no route at this path.', {
      advice: 'See /docs for the routes.',
    });
  }
  const allowedMethods = [
    ...new Set(methods.flatMap((method) => (method === 'GET' ? ['GET', 'HEAD'] : [method]))),
  ];
  return new ApiError('http.wrong-method', `This path allows only ${allowedMethods.join(', ')}.`, {
    allow: allowedMethods,
  });
}
