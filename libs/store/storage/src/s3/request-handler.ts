import { type HttpClient } from '@etcd-kloset/http';
import { buildQueryString, type HttpRequest, HttpResponse } from '@smithy/core/protocols';
import { type HttpHandlerOptions, type RequestHandler } from '@smithy/types';
import { flattenHeaders, rejectPlainHttpOnTlsPort } from '../http/storage-client.ts';

export type AwsRequestHandler = RequestHandler<HttpRequest, HttpResponse, HttpHandlerOptions>;

/** Sends the requests of the AWS SDK, including those to STS and SSO, through an {@link HttpClient}. */
export function createRequestHandler(client: HttpClient): AwsRequestHandler {
  return {
    metadata: { handlerProtocol: 'http/1.1' },
    async handle({ protocol, hostname, port, path, query, method, headers, body }, options) {
      const url = new URL(`${protocol}//${hostname}${port === undefined ? '' : `:${port}`}${path}`);
      url.search = buildQueryString(query);
      const response = await client.send(url, {
        method,
        headers,
        body: body as Uint8Array | string | undefined,
        signal: options?.abortSignal as AbortSignal | undefined,
      });
      rejectPlainHttpOnTlsPort(url, response);
      return {
        response: new HttpResponse({
          statusCode: response.statusCode!,
          headers: flattenHeaders(response),
          body: response,
        }),
      };
    },
    destroy: () => client.close(),
  };
}
