import { type IncomingHttpHeaders, type IncomingMessage, type OutgoingHttpHeaders } from 'node:http';
import { HttpClient } from './http-client.ts';
import { HttpError } from './http-error.ts';
import { type Environment, findProxy } from './proxy-settings.ts';
import {
  assertNotPrivateIpLiteral,
  assertPublicIfResolvable,
  createPublicAddressLookup,
  type Resolve,
  resolveAllowedAddresses,
} from './public-address-lookup.ts';
import { buildTlsContext } from './tls-context.ts';

export interface PostLimits {
  /** The timeout for DNS, TCP and TLS setup. Default: 5 s. */
  readonly connectMs: number;
  /** The timeout for receiving the response headers. Default: `wholeMs`. */
  readonly answerMs: number;
  /** The timeout for the whole request. Default: 20 s. */
  readonly wholeMs: number;
  /** How much of the response body is read at most. Default: 64 KiB. */
  readonly answerBytes: number;
}

const LIMITS = { connectMs: 5_000, wholeMs: 20_000, answerBytes: 65_536 };

export interface PostOptions {
  /** For a receiver that takes no POST. The body must then be empty. */
  readonly method?: 'GET' | undefined;
  readonly body: Uint8Array;
  readonly headers: OutgoingHttpHeaders;
  /** Whether the URL may resolve to a private address. The proxy itself may always have a private address. */
  readonly allowPrivate: boolean;
  /** The DNS resolver. Default: the system resolver. */
  readonly resolve?: Resolve | undefined;
  /** CA certificates in PEM format to trust instead of the system's. */
  readonly ca?: string | Uint8Array | undefined;
  /** The proxy and CA variables. Default: those of this process. */
  readonly environment?: Environment | undefined;
  readonly limits?: Partial<PostLimits> | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface PostedAnswer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  /** The beginning of the body. */
  readonly text: string;
}

const TEXT_LENGTH = 1000;

/**
 * Sends one POST over a new connection, without redirects. The status decides the outcome. The response body is
 * read up to a limit, so that the server can finish.
 *
 * @throws HttpError, the signal's reason, or Node's error for a failed connection
 */
export async function postOnce(url: URL, options: PostOptions): Promise<PostedAnswer> {
  const limits: Omit<PostLimits, 'answerMs'> & Partial<PostLimits> = { ...LIMITS, ...options.limits };
  const { body, headers, allowPrivate, resolve: resolveHostname, ca, environment = process.env } = options;
  await assertAllowedBeforeConnecting(url, options, limits.connectMs);

  const client = new HttpClient({
    environment,
    tls: {
      rejectUnauthorized: true,
      ...(ca !== undefined && { secureContext: buildTlsContext({ ca: Buffer.from(ca) }) }),
    },
    lookup: createPublicAddressLookup(allowPrivate, resolveHostname),
    connectMs: limits.connectMs,
  });
  const timeoutController = new AbortController();
  const startAbortTimer = (ms: number, action: string): NodeJS.Timeout =>
    setTimeout(() => timeoutController.abort(timeoutError(url, action, ms)), ms);
  const responseHeadersTimer = startAbortTimer(limits.answerMs ?? limits.wholeMs, 'answer');
  const totalRequestTimer = startAbortTimer(limits.wholeMs, 'finish');
  const signal = AbortSignal.any([
    timeoutController.signal,
    ...(options.signal === undefined ? [] : [options.signal]),
  ]);
  try {
    const response = await client.send(url, { method: options.method ?? 'POST', headers, body, signal });
    clearTimeout(responseHeadersTimer);
    const responseBodyExcerpt = await readBodyExcerpt(response, limits.answerBytes);
    return { status: response.statusCode!, headers: response.headers, text: responseBodyExcerpt };
  } catch (error) {
    const isConnectTimeout = !signal.aborted && (error as Error).name === 'TimeoutError';
    throw isConnectTimeout ? timeoutError(url, 'connect', limits.connectMs) : error;
  } finally {
    clearTimeout(responseHeadersTimer);
    clearTimeout(totalRequestTimer);
    client.close();
  }
}

type AddressOptions = Pick<PostOptions, 'allowPrivate' | 'resolve' | 'environment' | 'signal'>;

/** Applies the address rules of {@link postOnce} without connecting. @throws HttpError, or Node's error for an unknown name */
export async function assertPostAllowed(url: URL, options: AddressOptions): Promise<void> {
  await assertAllowedBeforeConnecting(url, options, LIMITS.connectMs);
  if (findProxy(url, options.environment ?? process.env) === undefined)
    await resolveAllowedAddresses(
      url.hostname.replace(/^\[(.*)\]$/s, '$1'),
      options.allowPrivate,
      options.resolve,
    );
}

/** Checks the addresses that the socket's own lookup never sees: an IP literal, and a name that a proxy resolves. */
async function assertAllowedBeforeConnecting(
  url: URL,
  { allowPrivate, resolve, environment = process.env, signal }: AddressOptions,
  timeoutMs: number,
): Promise<void> {
  if (!allowPrivate) assertNotPrivateIpLiteral(url.hostname);
  signal?.throwIfAborted();
  if (!allowPrivate && findProxy(url, environment) !== undefined)
    await assertPublicIfResolvable(url.hostname, timeoutMs, resolve);
}

async function readBodyExcerpt(response: IncomingMessage, maxBytes: number): Promise<string> {
  let text = '';
  let receivedByteCount = 0;
  try {
    for await (const part of response as AsyncIterable<Buffer>) {
      if (receivedByteCount < TEXT_LENGTH) text += part.toString('utf8', 0, TEXT_LENGTH - receivedByteCount);
      receivedByteCount += part.byteLength;
      if (receivedByteCount > maxBytes) break;
    }
  } catch {
    // Once the status is known, errors while reading the body do not matter.
  }
  return text;
}

function timeoutError(url: URL, action: string, ms: number): HttpError {
  return new HttpError('http.timeout', `${url.host} took more than ${ms / 1000} s to ${action}.`, {
    retryable: true,
    context: { host: url.host },
  });
}
