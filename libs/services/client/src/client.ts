import { requireTls } from '@etcd-kloset/errors';
import createFetchClient, { type Client } from 'openapi-fetch';
import type { components, paths } from './api-types.ts';

export interface ClientOptions {
  /**
   * The base URL of the API, such as `https://backups.example.net`. Include the path if a proxy serves the
   * API under one.
   */
  readonly url: string;
  /** An API key. A signed-in browser needs none, because it sends its session cookie. */
  readonly key?: string;
  /** Replaces the global `fetch`, for example to trust a private certificate authority. */
  readonly fetch?: (request: Request) => Promise<Response>;
}

/**
 * A client whose paths, parameters, bodies and responses are typed by the OpenAPI document:
 * `client.GET('/v1/clusters/{cluster}', …)`.
 */
export type KlosetClient = Client<paths>;

/**
 * Creates a client that sends the key with every request. Its calls also resolve for error responses. Use
 * {@link bodyOf} to throw instead.
 *
 * @throws an error with the code `http.unencrypted` if the key would be sent to an `http://` URL outside loopback
 */
export function createClient({ url, key, fetch }: ClientOptions): KlosetClient {
  const client = createFetchClient<paths>({
    baseUrl: url,
    headers: buildAuthorizationHeader({ url, key }),
    ...(fetch === undefined ? {} : { fetch }),
  });
  client.use({
    onResponse: ({ response, options }) => {
      if (!response.ok) return limitResponseSize(response, MAX_MESSAGE_BYTES);
      // Other formats, such as a download stream, are not limited in size.
      return options.parseAs === 'json' ? limitResponseSize(response, MAX_DOCUMENT_BYTES) : undefined;
    },
  });
  return client;
}

export function buildAuthorizationHeader({ url, key }: ClientOptions): Record<string, string> {
  if (key === undefined) return {};
  requireTls(url);
  return { authorization: `Bearer ${key}` };
}

export type Problem = components['schemas']['Problem'];

/**
 * An error response. It is either a problem document (RFC 9457) from the API, or an error from a proxy in
 * front of it.
 */
export class ApiProblem extends Error {
  override readonly name = 'ApiProblem';
  readonly status: number;
  /**
   * A stable error code, such as `cluster.unknown`. It is undefined if the response did not come from the
   * API.
   */
  readonly code: string | undefined;
  /** What the user can do about the error. */
  readonly advice: string | undefined;
  /** How long to wait before retrying. */
  readonly retryAfterSeconds: number | undefined;
  /**
   * The full problem document, which includes the invalid parts of the request and an ID for finding it in
   * the service's log.
   */
  readonly problem: Problem | undefined;

  constructor(
    { status, headers }: Pick<Response, 'status' | 'headers'>,
    body: unknown,
    fallbackMessage = `The request did not reach the API: a proxy or another server responded with status ${status}.`,
  ) {
    const problem = isProblem(body) ? body : undefined;
    super(problem?.detail ?? fallbackMessage);
    this.status = status;
    this.code = problem?.code;
    this.advice = problem?.advice;
    const seconds = headers.get('retry-after');
    this.retryAfterSeconds = seconds !== null && /^\d+$/.test(seconds) ? Number(seconds) : undefined;
    this.problem = problem;
  }
}

function isProblem(body: unknown): body is Problem {
  return typeof body === 'object' && body !== null && 'code' in body && 'detail' in body;
}

/** The result of a client call, whether it succeeded or not. */
export interface Answered<Body> {
  readonly data?: Body;
  readonly error?: unknown;
  readonly response: Response;
}

/**
 * Returns the body of a successful response: `await bodyOf(client.GET('/v1/stores'))`.
 * @throws ApiProblem
 */
export async function bodyOf<Body>(call: Promise<Answered<Body>>): Promise<NonNullable<Body>> {
  const { data, error, response } = await call;
  if (!response.ok) throw new ApiProblem(response, error);
  return data as NonNullable<Body>;
}

interface Page<Item> {
  readonly items: readonly Item[];
  readonly next?: string;
}

/**
 * Iterates over all items of a paginated list:
 * `itemsOf((cursor) => client.GET('/v1/snapshots', { params: { query: { cluster: 'prod', cursor } } }))`.
 *
 * @throws ApiProblem
 */
export async function* itemsOf<Item>(
  fetchPage: (cursor: string | undefined) => Promise<Answered<Page<Item>>>,
): AsyncGenerator<Item, void, undefined> {
  let cursor: string | undefined;
  do {
    const { items, next: nextCursor } = await bodyOf(fetchPage(cursor));
    yield* items;
    cursor = nextCursor;
  } while (cursor !== undefined);
}

const MIB = 1024 * 1024;

/** The size limit for a JSON response. It is ten times the size of the largest page of snapshots. */
const MAX_DOCUMENT_BYTES = 64 * MIB;
/** The limit for an error response or a single event. It is a thousand times what the API sends. */
export const MAX_MESSAGE_BYTES = MIB;

/** The `Response` constructor rejects a body for these statuses. */
const WITHOUT_BODY: ReadonlySet<number> = new Set([204, 205, 304]);

/**
 * Wraps a response so that reading it fails beyond a size limit. This keeps a misbehaving server from
 * exhausting memory.
 */
export function limitResponseSize(originalResponse: Response, maxBytes: number): Response {
  // A custom `fetch` may return another kind of body. Browsers provide an empty stream even if the status
  // allows no body.
  if (!(originalResponse.body instanceof ReadableStream) || WITHOUT_BODY.has(originalResponse.status))
    return originalResponse;
  let bytes = 0;
  const sizeLimiter = new TransformStream<Uint8Array, Uint8Array>({
    transform(part, controller) {
      bytes += part.byteLength;
      if (bytes > maxBytes) controller.error(tooLargeError(originalResponse, maxBytes));
      else controller.enqueue(part);
    },
  });
  const limitedResponse = new Response(originalResponse.body.pipeThrough(sizeLimiter), originalResponse);
  return Object.defineProperty(limitedResponse, 'url', { value: originalResponse.url });
}

export function tooLargeError(answer: Pick<Response, 'status' | 'headers'>, maxBytes: number): ApiProblem {
  const sentence = `The response is larger than ${maxBytes / MIB} MiB, so it cannot be from the API.`;
  return new ApiProblem(answer, undefined, sentence);
}
