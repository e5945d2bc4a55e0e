import { toHttpHeadersLike } from '@azure/core-http-compat';
import { createHttpHeaders, type HttpClient as PipelineClient, RestError } from '@azure/core-rest-pipeline';
import { type HttpOperationResponse, type RequestPolicy, type WebResource } from '@azure/storage-blob';
import { describeError } from '@etcd-kloset/errors';
import { outboundFetch, readBody } from '@etcd-kloset/http';
import { type HttpLimits, type ServerClock, createServerClock } from '../http/request-limits.ts';
import { createStorageClient, flattenHeaders, rejectPlainHttpOnTlsPort } from '../http/storage-client.ts';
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

export function createTransport(limits: HttpLimits): Transport {
  const client = createStorageClient(limits);
  const serverClock = createServerClock();

  return {
    async sendRequest(request, url = request.url) {
      const rawResponse = await client.send(new URL(url), {
        method: request.method,
        headers: request.headers.toJson({ preserveCase: true }),
        body: request.body as Uint8Array | undefined,
        signal: request.abortSignal as AbortSignal,
      });
      rejectPlainHttpOnTlsPort(new URL(url), rawResponse);
      serverClock.updateFromDateHeader(rawResponse.headers.date);
      const status = rawResponse.statusCode ?? 0;
      const response = {
        request,
        status,
        headers: toHttpHeadersLike(createHttpHeaders(flattenHeaders(rawResponse))),
      };
      // Do not follow redirects, because the signed request would go to another server.
      if (status >= 300 && status < 400 && status !== 304) {
        rawResponse.destroy();
        throw new StorageError('storage.bad-answer', 'The server redirects requests to another address.', {
          advice: 'Use the endpoint of the blob service itself.',
        });
      }
      // The SDK asks for a stream at every status, but would read the body of an error without a limit.
      if (request.streamResponseStatusCodes !== undefined && status < 300) {
        // The SDK would reject such a response only after it has started a stream, whose error would end the process.
        if (rawResponse.headers['content-length'] === undefined || rawResponse.headers.etag === undefined) {
          rawResponse.destroy();
          throw new StorageError(
            'storage.bad-answer',
            'The server sent a blob without its size or its ETag.',
            {
              advice: 'Check any proxy between this machine and the blob service.',
            },
          );
        }
        return { ...response, readableStreamBody: rawResponse };
      }
      return { ...response, bodyAsText: (await readBody(rawResponse, limits.maxResponseBytes)).toString() };
    },
    clock: serverClock,
    close: () => client.close(),
  };
}

/** The timeout for a token request that sets none itself. */
const TOKEN_TIMEOUT_MS = 30_000;

/** The transport for token requests to Microsoft Entra ID and the managed identity service. */
export const identityTransport: PipelineClient = {
  async sendRequest(request) {
    const timeoutSignal = AbortSignal.timeout(request.timeout || TOKEN_TIMEOUT_MS);
    const response = await outboundFetch(request.url, {
      method: request.method,
      // Request an uncompressed response. The SDK's headers would allow compression, but only the SDK's own transport
      // decompresses.
      headers: { ...request.headers.toJSON(), 'accept-encoding': 'identity' },
      body: (request.body as string | undefined) || null,
      signal:
        request.abortSignal instanceof AbortSignal
          ? AbortSignal.any([request.abortSignal, timeoutSignal])
          : timeoutSignal,
    }).catch((error: unknown) => {
      // The SDK decides by this error's name and code whether to retry, or to try the next kind of identity.
      const { code = RestError.REQUEST_SEND_ERROR } = error as NodeJS.ErrnoException;
      throw new RestError(describeError(error), { code, request });
    });
    const headers = createHttpHeaders(Object.fromEntries(response.headers));
    return { request, status: response.status, headers, bodyAsText: await response.text() };
  },
};
