import { once } from 'node:events';
import { Agent as HttpAgent, type IncomingMessage, request as httpRequest } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import { toHttpHeadersLike } from '@azure/core-http-compat';
import { createHttpHeaders } from '@azure/core-rest-pipeline';
import { type HttpOperationResponse, type RequestPolicy, type WebResource } from '@azure/storage-blob';
import { type HttpLimits, type ServerClock, createServerClock } from '../http/request-limits.ts';
import { StorageError } from '../storage-error.ts';

/**
 * The HTTP transport for the Azure SDK. The SDK's own transport reads responses of any size and waits forever
 * on a silent connection.
 */
export interface Transport extends RequestPolicy {
  /** @param url overrides the request's URL, to keep a SAS token out of the request object */
  sendRequest(request: WebResource, url?: string): Promise<HttpOperationResponse>;
  readonly clock: ServerClock;
  close(): void;
}

export function createTransport({ requestsAtOnce, idleMs, maxResponseBytes }: HttpLimits): Transport {
  const options = { keepAlive: true, maxSockets: requestsAtOnce, timeout: idleMs };
  const http = new HttpAgent(options);
  const https = new HttpsAgent(options);
  const clock = createServerClock();

  return {
    async sendRequest(request, url = request.url) {
      const answer = await sendRaw(request, new URL(url));
      clock.observe(answer.headers.date);
      const status = answer.statusCode ?? 0;
      const response = {
        request,
        status,
        headers: toHttpHeadersLike(createHttpHeaders(plainHeaders(answer))),
      };
      // Do not follow redirects, because the signed request would go to another server.
      if (status >= 300 && status < 400 && status !== 304) {
        answer.destroy();
        throw new StorageError('storage.bad-answer', 'The server redirects requests to another address.', {
          advice: 'Use the endpoint of the blob service itself.',
        });
      }
      if (request.streamResponseStatusCodes?.has(status)) return { ...response, readableStreamBody: answer };
      return { ...response, bodyAsText: await readText(answer, maxResponseBytes) };
    },
    clock,
    close() {
      http.destroy();
      https.destroy();
    },
  };

  async function sendRaw(request: WebResource, url: URL): Promise<IncomingMessage> {
    const isPlain = url.protocol === 'http:';
    const sent = (isPlain ? httpRequest : httpsRequest)(url, {
      method: request.method,
      headers: request.headers.toJson({ preserveCase: true }),
      // The SDK sets an agent if the environment configures a proxy.
      agent: (request.agent as HttpAgent | undefined) ?? (isPlain ? http : https),
      timeout: idleMs,
      signal: request.abortSignal as AbortSignal,
    });
    sent.on('timeout', () => sent.destroy(new DOMException('the connection is idle', 'TimeoutError')));
    sent.end(request.body as Uint8Array | undefined);
    const [answer] = (await once(sent, 'response')) as [IncomingMessage];
    // Later failures are emitted on the response stream.
    sent.on('error', () => undefined);
    return answer;
  }
}

function plainHeaders({ headers }: IncomingMessage): Record<string, string> {
  return Object.fromEntries(
    Object.entries(headers).flatMap(([name, value]) =>
      value === undefined ? [] : [[name, Array.isArray(value) ? value.join(', ') : value]],
    ),
  );
}

async function readText(answer: IncomingMessage, mostBytes: number): Promise<string> {
  const parts: Buffer[] = [];
  let bytes = 0;
  for await (const part of answer as AsyncIterable<Buffer>) {
    bytes += part.length;
    // Leaving the loop destroys the connection.
    if (bytes > mostBytes)
      throw new StorageError('storage.bad-answer', `The server's answer has more than ${mostBytes} bytes.`);
    parts.push(part);
  }
  return Buffer.concat(parts).toString();
}
