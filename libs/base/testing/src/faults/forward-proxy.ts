import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import http, { type IncomingMessage, type ServerResponse } from 'node:http';
import https from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import { type Duplex, pipeline } from 'node:stream';
import { type CertificateFiles } from '../etcd/certificates.ts';

export interface ForwardProxyOptions {
  /** `user:password`, if the proxy requires them. */
  readonly credentials?: string;
  /** Makes it an `https://` proxy. */
  readonly certificate?: CertificateFiles;
}

/**
 * An HTTP proxy that sends every request to the same port on 127.0.0.1, whatever host it names. A server behind it can
 * therefore have a name that does not resolve, and is then reachable only through the proxy.
 */
export class ForwardProxy {
  /** The `host:port` of each request that the proxy forwarded. */
  readonly targets: string[] = [];
  readonly #server: http.Server;
  readonly #options: ForwardProxyOptions;
  readonly #tunnels = new Set<Duplex>();

  private constructor(options: ForwardProxyOptions) {
    const { certificate } = options;
    this.#options = options;
    this.#server = certificate
      ? https.createServer({ cert: readFileSync(certificate.cert), key: readFileSync(certificate.key) })
      : http.createServer();
    this.#server.on('request', (request, response) => this.#forward(request, response));
    this.#server.on('connect', (request, socket) => this.#tunnel(request, socket));
  }

  static async start(options: ForwardProxyOptions = {}): Promise<ForwardProxy> {
    const proxy = new ForwardProxy(options);
    await once(proxy.#server.listen(0, '127.0.0.1'), 'listening');
    return proxy;
  }

  /** The address without a scheme or credentials. */
  get host(): string {
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  stop(): void {
    for (const socket of this.#tunnels) socket.destroy();
    this.#server.close().closeAllConnections();
  }

  #isAuthorized({ headers }: IncomingMessage): boolean {
    const { credentials } = this.#options;
    const expectedAuthHeader = `Basic ${Buffer.from(credentials ?? '').toString('base64')}`;
    return credentials === undefined || headers['proxy-authorization'] === expectedAuthHeader;
  }

  #forward(request: IncomingMessage, response: ServerResponse): void {
    if (!this.#isAuthorized(request)) return void response.writeHead(407).end();
    const { host, port, pathname, search } = new URL(request.url!);
    this.targets.push(host);
    const { method, headers } = request;
    const upstreamRequest = http.request({
      host: '127.0.0.1',
      port,
      path: pathname + search,
      method,
      headers,
      agent: false,
    });
    let upstreamResponse: IncomingMessage | undefined;
    upstreamRequest.on('response', (answer) => {
      upstreamResponse = answer;
      answer.pipe(response.writeHead(answer.statusCode!, answer.headers));
    });
    // MinIO breaks the connection after a complete 412 response, which a real proxy still delivers.
    request.pipe(upstreamRequest).on('error', () => {
      if (upstreamResponse?.complete !== true) response.destroy();
    });
  }

  #tunnel(request: IncomingMessage, socket: Duplex): void {
    this.#tunnels.add(socket.on('error', () => undefined));
    if (!this.#isAuthorized(request))
      return void socket.end('HTTP/1.1 407 Proxy Authentication Required\r\n\r\n');
    this.targets.push(request.url!);
    const sendBadGateway = (): void => void socket.end('HTTP/1.1 502 Bad Gateway\r\n\r\n');
    const upstreamSocket = connect(Number(request.url!.split(':').at(-1)), '127.0.0.1', () => {
      upstreamSocket.off('error', sendBadGateway);
      socket.write('HTTP/1.1 200 OK\r\n\r\n');
      pipeline(socket, upstreamSocket, socket, () => undefined);
    }).on('error', sendBadGateway);
  }
}
