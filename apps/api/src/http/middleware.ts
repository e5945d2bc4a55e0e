import { type Boot, withLogFields } from '@etcd-kloset/platform';
import { type NextFunction, type Request, type RequestHandler, type Response } from 'express';
import helmet from 'helmet';
import { ApiError } from '../api-error.ts';
import { getRequestContext } from './operation.ts';

/** Assigns each request an id, and logs and measures the request when it ends. */
export function createRequestLogMiddleware({ log, metrics }: Pick<Boot, 'log' | 'metrics'>) {
  return (request: Request, response: Response, next: NextFunction): void => {
    const context = getRequestContext(request);
    const { id } = context;
    const startedAt = performance.now();
    response.setHeader('X-Request-Id', id);
    response.once('close', () => {
      const elapsedMs = performance.now() - startedAt;
      const { method } = request;
      const status = response.statusCode;
      const routePath = context.route?.path;
      metrics.apiRequest.record(elapsedMs / 1000, {
        method,
        route: routePath ?? 'none',
        status: String(status),
      });
      const logFields = {
        request: id,
        method,
        route: routePath,
        status,
        ms: Math.round(elapsedMs),
        caller: context.principal?.name,
      };
      // Successful reads are frequent, so they are logged at debug level.
      if (status < 400 && (method === 'GET' || method === 'HEAD'))
        log.debug('Answered a request.', logFields);
      else log.info('Answered a request.', logFields);
    });
    withLogFields({ request: id }, next);
  };
}

/** Rejects malformed requests before the router sees them. */
export function rejectMalformedRequest(request: Request, _response: Response, next: NextFunction): void {
  const error = findHostOrUrlError(request);
  if (error === undefined) next();
  else next(error);
}

function findHostOrUrlError({ httpVersion, headers, originalUrl }: Request): ApiError | undefined {
  if (httpVersion === '1.1' && headers.host === undefined) {
    return new ApiError('http.malformed', 'The request has no Host header.', {
      advice: 'HTTP/1.1 requires it.',
    });
  }
  try {
    decodeURIComponent(originalUrl);
    return undefined;
  } catch {
    return new ApiError('http.malformed', 'The URL has invalid percent-encoding.', {
      advice: 'Encode names in UTF-8, each byte as %XX.',
    });
  }
}

type Directives = Readonly<Record<string, readonly string[]>>;

/** The content security policy for API responses. A browser that displays one runs nothing in it. */
const API_CSP_DIRECTIVES: Directives = { 'default-src': ["'none'"], 'frame-ancestors': ["'none'"] };

/** The content security policy for Swagger UI and Bull Board, which both use inline styles. */
export const PAGE_CSP_DIRECTIVES: Directives = {
  'default-src': ["'none'"],
  'script-src': ["'self'"],
  'style-src': ["'self'", "'unsafe-inline'"],
  'img-src': ["'self'", 'data:'],
  'font-src': ["'self'", 'data:'],
  'connect-src': ["'self'"],
  'base-uri': ["'self'"],
  'form-action': ["'none'"],
  'frame-ancestors': ["'none'"],
};

export function createSecurityHeadersMiddleware(directives: Directives = API_CSP_DIRECTIVES): RequestHandler {
  const setSecurityHeaders = helmet({
    contentSecurityPolicy: {
      useDefaults: false,
      directives: Object.fromEntries(
        Object.entries(directives).map(([name, cspSources]) => [name, [...cspSources]]),
      ),
    },
    referrerPolicy: { policy: 'no-referrer' },
  });
  return (request, response, next) => {
    response.setHeader('Cache-Control', 'no-store');
    setSecurityHeaders(request, response, next);
  };
}
