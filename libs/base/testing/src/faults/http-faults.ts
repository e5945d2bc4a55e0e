import { once } from 'node:events';
import {
  createServer,
  type IncomingHttpHeaders,
  type IncomingMessage,
  request,
  type Server,
  type ServerResponse,
} from 'node:http';
import { reserveFreePorts } from '../free-ports.ts';

/** A fault to inject into one request. */
export type HttpFault =
  /** The proxy sends this response without contacting the server. */
  | { readonly kind: 'answer'; readonly status: number; readonly body: string }
  /** The headers announce the full body, but the connection closes after this many bytes. */
  | { readonly kind: 'truncate'; readonly after: number }
  /** The body has the right length but corrupt contents. */
  | { readonly kind: 'wrong-bytes' }
  /** The server handles the request, but its response is lost. */
  | { readonly kind: 'lose-answer' };

/** Chooses the fault for each request. Undefined forwards the request, and a promise delays it. */
export type HttpPlan = (request: HttpRequestInfo) => HttpFault | undefined | Promise<undefined>;

export interface HttpRequestInfo {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
}

/** S3's throttling response. */
export const SLOW_DOWN: HttpFault = {
  kind: 'answer',
  status: 503,
  body: '<?xml version="1.0"?><Error><Code>SlowDown</Code><Message>Please reduce your request rate.</Message></Error>',
};

/** S3's response for an object that the credentials may not read, for example because of its KMS key. */
export const ACCESS_DENIED: HttpFault = {
  kind: 'answer',
  status: 403,
  body: '<?xml version="1.0"?><Error><Code>AccessDenied</Code><Message>Access Denied</Message></Error>',
};

export const INTERNAL_ERROR: HttpFault = {
  kind: 'answer',
  status: 500,
  body: '<?xml version="1.0"?><Error><Code>InternalError</Code><Message>We encountered an internal error.</Message></Error>',
};

/** MinIO's response when its disks are full. AWS S3 has no equivalent. */
export const STORAGE_FULL: HttpFault = {
  kind: 'answer',
  status: 507,
  body: '<?xml version="1.0"?><Error><Code>XMinioStorageFull</Code><Message>Storage backend has reached its minimum free drive threshold.</Message></Error>',
};

/** A proxy for a local HTTP server that injects faults according to a plan. */
export class HttpFaults {
  readonly port: number;
  /** The plan for subsequent requests. */
  plan: HttpPlan = () => undefined;
  readonly #target: URL;
  readonly #server: Server;

  private constructor(port: number, target: URL) {
    this.port = port;
    this.#target = target;
    this.#server = createServer(
      (incoming, clientResponse) => void this.#proxyRequestWithFault(incoming, clientResponse),
    );
  }

  /** @param target such as `http://127.0.0.1:9000` */
  static async start(target: string): Promise<HttpFaults> {
    const [port] = await reserveFreePorts(1);
    const faultProxy = new HttpFaults(port!, new URL(target));
    faultProxy.#server.listen(faultProxy.port, '127.0.0.1');
    await once(faultProxy.#server, 'listening');
    return faultProxy;
  }

  get endpoint(): string {
    return `http://127.0.0.1:${this.port}`;
  }

  async close(): Promise<void> {
    this.#server.closeAllConnections();
    this.#server.close();
    await once(this.#server, 'close');
  }

  async #proxyRequestWithFault(incoming: IncomingMessage, clientResponse: ServerResponse): Promise<void> {
    try {
      const { method = '', url = '', headers } = incoming;
      const fault = await this.plan({ method, url, headers });
      if (fault?.kind === 'answer') {
        incoming.resume();
        await once(incoming, 'end');
        clientResponse.writeHead(fault.status, { 'content-type': 'application/xml' }).end(fault.body);
        return;
      }
      const upstreamResponse = await this.#forwardToTarget(incoming);
      if (fault?.kind === 'lose-answer') {
        clientResponse.destroy();
        upstreamResponse.destroy();
        return;
      }
      clientResponse.writeHead(upstreamResponse.statusCode ?? 502, upstreamResponse.headers);
      let bytesUntilTruncation = fault?.kind === 'truncate' ? fault.after : Number.POSITIVE_INFINITY;
      for await (const bytes of upstreamResponse as AsyncIterable<Buffer>) {
        if (fault?.kind === 'wrong-bytes')
          for (let byteIndex = 0; byteIndex < bytes.length; byteIndex += 1) bytes[byteIndex]! ^= 1;
        clientResponse.write(bytes.subarray(0, bytesUntilTruncation));
        bytesUntilTruncation -= bytes.length;
        if (bytesUntilTruncation <= 0) break;
      }
      if (bytesUntilTruncation <= 0) clientResponse.destroy();
      else clientResponse.end();
    } catch {
      // If either side disconnects, the other side must notice.
      clientResponse.destroy();
    }
  }

  async #forwardToTarget(incoming: IncomingMessage): Promise<IncomingMessage> {
    const upstreamRequest = request({
      host: this.#target.hostname,
      port: this.#target.port,
      method: incoming.method,
      path: incoming.url,
      headers: incoming.headers,
      agent: false,
    });
    // Errors can also occur after the response, when nothing is listening for them.
    upstreamRequest.on('error', () => undefined);
    upstreamRequest.on('response', (upstreamResponse) => upstreamResponse.on('error', () => undefined));
    const responsePromise = once(upstreamRequest, 'response');
    incoming.pipe(upstreamRequest);
    const [targetResponse] = (await responsePromise) as [IncomingMessage];
    return targetResponse;
  }
}
