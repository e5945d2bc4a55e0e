import { type IncomingMessage, type ServerResponse } from 'node:http';
import { isKlosetError } from '@etcd-kloset/errors';
import {
  type Attributes,
  context,
  propagation,
  ROOT_CONTEXT,
  type Span,
  SpanKind,
  SpanStatusCode,
  trace,
  type Tracer,
} from '@opentelemetry/api';
import { withoutSecrets } from '../logs/redact.ts';

/**
 * Runs work in a new span, which its log lines and queued jobs belong to. A failure is recorded by its code
 * and rethrown.
 */
export async function runInSpan<T>(
  tracer: Tracer,
  name: string,
  attributes: Attributes,
  work: (span: Span) => Promise<T>,
): Promise<T> {
  return tracer.startActiveSpan(name, { kind: SpanKind.INTERNAL, attributes }, async (span) => {
    try {
      return await work(span);
    } catch (error) {
      failSpan(span, error);
      throw error;
    } finally {
      span.end();
    }
  });
}

export function annotateActiveSpan(attributes: Attributes): void {
  trace.getActiveSpan()?.setAttributes(attributes);
}

export function failSpan(span: Span, error: unknown): void {
  span.setAttribute('error.type', errorCode(error));
  const message = error instanceof Error ? withoutSecrets(error.message) : 'failed';
  span.setStatus({ code: SpanStatusCode.ERROR, message });
}

/** A low-cardinality name for an error, for labels and attributes. */
export function errorCode(error: unknown): string {
  return isKlosetError(error) ? error.code : 'unexpected';
}

/** The W3C `traceparent` header of the active span, for example to attach to an event. Undefined if no span is active. */
export function getActiveTraceparent(): string | undefined {
  if (trace.getActiveSpan() === undefined) return undefined;
  const carrier: Record<string, string> = {};
  propagation.inject(context.active(), carrier);
  return carrier.traceparent;
}

/**
 * Express middleware that creates a span per request and continues the caller's trace.
 *
 * @param routeOf returns the route's pattern, never the path, which contains names
 */
export function createTracingMiddleware(
  tracer: Tracer,
  routeOf: (request: IncomingMessage) => string | undefined,
): (request: IncomingMessage, response: ServerResponse, next: () => void) => void {
  return (request, response, next) => {
    const method = request.method ?? 'GET';
    const callerContext = propagation.extract(ROOT_CONTEXT, request.headers);
    const attributes = { 'http.request.method': method };
    const span = tracer.startSpan(method, { kind: SpanKind.SERVER, attributes }, callerContext);
    response.once('close', () => {
      const route = routeOf(request);
      if (route !== undefined) span.setAttribute('http.route', route).updateName(`${method} ${route}`);
      span.setAttribute('http.response.status_code', response.statusCode);
      if (response.statusCode >= 500) span.setStatus({ code: SpanStatusCode.ERROR });
      span.end();
    });
    context.with(trace.setSpan(callerContext, span), next);
  };
}
