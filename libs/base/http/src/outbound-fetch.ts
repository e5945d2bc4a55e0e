import { HttpClient, readBody } from './http-client.ts';

const MAX_RESPONSE_BYTES = 4 * 1024 * 1024;
const STATUSES_WITHOUT_BODY = [204, 205, 304];

/** A `fetch` with the proxies and CAs of {@link HttpClient}, for small documents. It follows no redirects. */
export async function outboundFetch(url: string | URL, init: RequestInit = {}): Promise<Response> {
  const request = new Request(url, init);
  const requestBody = request.body === null ? undefined : await request.bytes();
  const response = await new HttpClient().send(new URL(url), {
    method: request.method,
    headers: { 'user-agent': 'etcd-kloset', ...Object.fromEntries(request.headers) },
    body: requestBody,
    signal: init.signal ?? undefined,
  });
  const status = response.statusCode!;
  const responseBody = await readBody(response, MAX_RESPONSE_BYTES);
  const headers = Object.entries(response.headersDistinct).flatMap(([name, values = []]) =>
    values.map((value): [string, string] => [name, value]),
  );
  return new Response(STATUSES_WITHOUT_BODY.includes(status) ? null : responseBody, { status, headers });
}
