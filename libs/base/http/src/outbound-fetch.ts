import { type IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';
import { HttpClient, readBody } from './http-client.ts';
import { buildTlsContext } from './tls-context.ts';

const MAX_RESPONSE_BYTES = 4 * 1024 * 1024;
const STATUSES_WITHOUT_BODY = [204, 205, 304];
/** The API can take minutes to plan a restore, but a dead connection must not block its caller for ever. */
const DIRECT_IDLE_MS = 600_000;

/** A `fetch` with the proxies and CAs of {@link HttpClient}, for small documents. It follows no redirects. */
export async function outboundFetch(url: string | URL, init: RequestInit = {}): Promise<Response> {
  const response = await send(new HttpClient(), new Request(url, init), init.signal);
  return toResponse(response, await readBody(response, MAX_RESPONSE_BYTES));
}

interface DirectFetchOptions {
  /** Default: that of the request. */
  readonly signal?: AbortSignal;
  /** Further CA certificates in PEM format. */
  readonly caText?: string | undefined;
}

/** A `fetch` for the product's own API. It trusts the CAs of {@link HttpClient}, uses no proxy, and streams the body. */
export async function directFetch(
  request: Request,
  { signal = request.signal, caText }: DirectFetchOptions = {},
): Promise<Response> {
  if (!request.url.startsWith('https:')) return fetch(request, { signal });
  const tls = { secureContext: buildTlsContext({}, { caText }) };
  const client = new HttpClient({ tls, chooseProxy: () => undefined, idleMs: DIRECT_IDLE_MS });
  const response = await send(client, request, signal);
  return toResponse(response, Readable.toWeb(response) as ReadableStream<Uint8Array>);
}

async function send(
  client: HttpClient,
  request: Request,
  signal: RequestInit['signal'],
): Promise<IncomingMessage> {
  return client.send(new URL(request.url), {
    method: request.method,
    headers: { 'user-agent': 'etcd-kloset', ...Object.fromEntries(request.headers) },
    body: request.body === null ? undefined : await request.bytes(),
    signal: signal ?? undefined,
  });
}

function toResponse(
  response: IncomingMessage,
  body: Buffer<ArrayBuffer> | ReadableStream<Uint8Array>,
): Response {
  const status = response.statusCode!;
  const headers = Object.entries(response.headersDistinct).flatMap(([name, values = []]) =>
    values.map((value): [string, string] => [name, value]),
  );
  return new Response(STATUSES_WITHOUT_BODY.includes(status) ? null : body, { status, headers });
}
