import { once } from 'node:events';
import http from 'node:http';
import { type AddressInfo } from 'node:net';

/** Records the requests sent to an S3 server. */
export interface CountingProxy {
  readonly endpoint: string;
  /** Entries such as `PUT clusters/…/chunks/…`, without the bucket and the store's prefix. */
  readonly requests: string[];
  close(): Promise<void>;
}

/**
 * Starts a proxy that forwards requests unchanged.
 *
 * @param root the bucket and prefix to omit from the recorded requests
 */
export async function startCountingProxy(target: string, root: string): Promise<CountingProxy> {
  const { hostname, port } = new URL(target);
  const requestDescriptions: string[] = [];
  const server = http.createServer((request, response) => {
    requestDescriptions.push(describeRequest(request, root));
    const { method, url, headers } = request;
    const upstreamRequest = http.request({ hostname, port, method, path: url, headers }, (answer) => {
      response.writeHead(answer.statusCode!, answer.headers);
      answer.on('error', (error) => response.destroy(error)).pipe(response);
    });
    upstreamRequest.on('error', (error) => response.destroy(error));
    request.pipe(upstreamRequest);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return {
    endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    requests: requestDescriptions,
    async close() {
      server.closeAllConnections();
      server.close();
      await once(server, 'close');
    },
  };
}

function describeRequest({ method, url }: http.IncomingMessage, root: string): string {
  const { pathname, searchParams } = new URL(url!, 'http://server');
  const prefix = searchParams.get('prefix');
  const bucketAndKeyPath = prefix === null ? pathname.slice(1) : `${pathname.slice(1)}/${prefix}`;
  const name = bucketAndKeyPath.replace(/\/+/g, '/').replace(root, '');
  return `${prefix === null ? method! : 'LIST'} ${name.replace(/[0-9a-f]{32,64}|\d{8}t[0-9a-z-]+/g, '…')}`;
}
