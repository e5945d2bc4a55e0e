import {
  HttpError,
  type HttpErrorCode,
  type PostedAnswer,
  type PostLimits,
  postOnce,
  type PostOptions,
  type Resolve,
} from '@etcd-kloset/http';
import { JobsError, type JobsErrorCode } from '../errors.ts';
import { type CloudEvent } from '../events/event-types.ts';
import { signatureHeader, standardWebhookHeaders } from './signature.ts';

/** A receiver of events. */
export interface Webhook {
  readonly name: string;
  readonly url: string;
  /** The signing secrets: usually one, or the old and the new one during a rotation. */
  readonly secrets: readonly string[];
  /** Whether the URL may resolve to a private address. Default: false. */
  readonly allowPrivate?: boolean;
  /** CA certificates in PEM format to trust instead of the system's. */
  readonly ca?: string | Uint8Array;
  /** Further HTTP headers, with names in lower case. */
  readonly headers?: Readonly<Record<string, string>>;
}

export type WebhookTarget = Omit<Webhook, 'secrets'>;

/** Finds a failure that a receiver reports in the body of its answer. `reason` appears in error messages. */
export type ReadFailure = (answer: PostedAnswer) => { status: number; reason?: string } | undefined;

export interface DeliverOptions {
  /** A delivery id that stays the same across retries. Default: the percent-encoded event id. */
  readonly delivery?: string;
  readonly signal?: AbortSignal;
  readonly limits?: Partial<PostLimits>;
  /** The DNS resolver. Its results are checked for private addresses. Default: the system resolver. */
  readonly resolve?: Resolve;
}

export interface Delivered {
  readonly status: number;
  readonly durationMs: number;
}

/**
 * Makes one attempt to send an event to a webhook. Resolves on a 2xx status and otherwise throws a {@link
 * JobsError}.
 *
 * The error is retryable if the receiver is unreachable, times out, or answers 408, 429 or 5xx.
 * `context.retryAfterMs` then has its `Retry-After` delay, capped at one hour. The error is permanent for 410
 * (`webhook.gone`), any other status including redirects (`webhook.refused`), a private address or an invalid
 * URL.
 *
 * Messages never contain the URL's path or query, which may be secret, or the response body.
 */
export async function deliver(
  webhook: Webhook,
  event: CloudEvent,
  options: DeliverOptions = {},
): Promise<Delivered> {
  if (webhook.secrets.length === 0) {
    throw new JobsError('webhook.no-secret', `The webhook ${webhook.name} has no secret to sign with.`, {
      advice: 'Configure a secret. Generate one with: openssl rand -hex 32',
    });
  }
  const body = Buffer.from(JSON.stringify(event));
  const deliveryId = options.delivery ?? encodeURIComponent(event.id);
  const nowSeconds = Math.floor(Date.now() / 1000);
  const headers = {
    'content-type': 'application/cloudevents+json; charset=utf-8',
    'x-kloset-signature': signatureHeader(webhook.secrets, nowSeconds, body),
    'x-kloset-event': event.type,
    'x-kloset-delivery': deliveryId,
    ...standardWebhookHeaders(webhook.secrets, deliveryId, nowSeconds, body),
  };
  return postToWebhook(webhook, { body, headers }, options);
}

/** Posts any body, with the address checks and the errors of {@link deliver}. */
export async function postToWebhook(
  webhook: WebhookTarget,
  {
    method,
    body,
    headers,
  }: Pick<PostOptions, 'method' | 'body'> & { readonly headers: Readonly<Record<string, string>> },
  options: Pick<DeliverOptions, 'signal' | 'limits' | 'resolve'> & { readonly readFailure?: ReadFailure },
): Promise<Delivered> {
  const url = parseWebhookUrl(webhook);
  const startedAtMs = performance.now();
  const response = await postAndClassifyErrors(webhook, url, {
    method,
    body,
    headers: {
      'user-agent': 'etcd-kloset',
      ...webhook.headers,
      ...headers,
      'content-length': body.byteLength,
    },
    ca: webhook.ca,
    allowPrivate: webhook.allowPrivate ?? false,
    resolve: options.resolve,
    limits: options.limits,
    signal: options.signal,
  });
  const { status, reason } = options.readFailure?.(response) ?? { status: response.status };
  if (status >= 200 && status < 300) return { status, durationMs: performance.now() - startedAtMs };
  throw statusError(webhook, url, { ...response, status }, reason);
}

function parseWebhookUrl(webhook: WebhookTarget): URL {
  const url = URL.parse(webhook.url);
  const advice = 'Use an http:// or https:// URL without a user name or password.';
  if (url === null || !['http:', 'https:'].includes(url.protocol)) {
    throw new JobsError('webhook.bad-url', `The webhook ${webhook.name} has no http or https URL.`, {
      advice,
    });
  }
  if (url.username !== '' || url.password !== '') {
    throw new JobsError('webhook.bad-url', `The URL of the webhook ${webhook.name} has a user name in it.`, {
      advice,
    });
  }
  return url;
}

async function postAndClassifyErrors(
  webhook: WebhookTarget,
  url: URL,
  options: PostOptions,
): Promise<PostedAnswer> {
  try {
    return await postOnce(url, options);
  } catch (error) {
    if (error instanceof HttpError) throw toWebhookError(error);
    if (options.signal?.aborted === true) throw error;
    throw new JobsError(
      'webhook.unreachable',
      `The webhook ${webhook.name} (${url.host}) could not be reached.`,
      {
        retryable: true,
        cause: error,
        advice:
          'Check that the receiver is running, its name resolves, and its certificate is valid. For a private CA, set SSL_CERT_FILE. Behind a proxy, set HTTPS_PROXY.',
        context: { webhook: webhook.name, host: url.host },
      },
    );
  }
}

const WEBHOOK_CODES: Partial<Record<HttpErrorCode, JobsErrorCode>> = {
  'http.forbidden-address': 'webhook.forbidden-address',
  'http.timeout': 'webhook.timeout',
};

/** All failures except a forbidden address are retried, so that events survive until a proxy or CA setting is corrected. */
export function toWebhookError({ code, message, advice, context, cause }: HttpError): JobsError {
  return new JobsError(WEBHOOK_CODES[code] ?? 'webhook.unreachable', message, {
    ...(advice !== undefined && { advice }),
    retryable: code !== 'http.forbidden-address',
    context,
    cause,
  });
}

function statusError(
  webhook: WebhookTarget,
  url: URL,
  { status, headers }: PostedAnswer,
  reason?: string,
): JobsError {
  const context = { webhook: webhook.name, host: url.host, status };
  const messagePrefix = `The webhook ${webhook.name} (${url.host}) answered ${status}${reason === undefined ? '' : ` ${reason}`}`;
  if (status === 410) {
    return new JobsError('webhook.gone', `${messagePrefix}: it no longer accepts events.`, {
      advice: 'Remove the webhook from the configuration.',
      context,
    });
  }
  if (status === 408 || status === 429 || status >= 500) {
    const retryAfterMs = parseRetryAfter(headers['retry-after'], Date.now());
    return new JobsError('webhook.failed', `${messagePrefix}.`, {
      retryable: true,
      context: { ...context, retryAfterMs },
    });
  }
  const isRedirect = status >= 300 && status < 400;
  return new JobsError(
    'webhook.refused',
    `${messagePrefix}${isRedirect ? '; redirects are not followed' : ''}.`,
    {
      advice: isRedirect
        ? 'Configure the URL it redirects to.'
        : "Check the receiver's logs for this request.",
      context,
    },
  );
}

/** The cap on `Retry-After` delays. */
const MAX_RETRY_AFTER_MS = 60 * 60 * 1000;

/**
 * Parses a `Retry-After` header (seconds or a date; RFC 9110, 10.2.3) into milliseconds. Returns `undefined`
 * if it is missing or invalid.
 */
export function parseRetryAfter(header: string | undefined, now: number): number | undefined {
  if (header === undefined) return undefined;
  const text = header.trim();
  const retryAfterMs = /^\d+$/.test(text) ? Number(text) * 1000 : Date.parse(text) - now;
  return Number.isNaN(retryAfterMs) ? undefined : Math.min(Math.max(retryAfterMs, 0), MAX_RETRY_AFTER_MS);
}
