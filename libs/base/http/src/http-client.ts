import http, { type ClientRequest, type IncomingMessage, type OutgoingHttpHeaders } from 'node:http';
import https from 'node:https';
import { type LookupFunction, type Socket } from 'node:net';
import { type Duplex } from 'node:stream';
import { type ConnectionOptions, TLSSocket } from 'node:tls';
import { HttpError } from './http-error.ts';
import { allowPendingHandshake } from './pending-handshake.ts';
import { type Environment, findProxy, type Proxy } from './proxy-settings.ts';
import { openTunnel, proxyRefusedError, proxyUnreachableError, getTlsServerName } from './proxy-tunnel.ts';
import { buildTlsContext } from './tls-context.ts';
import { type CaFile, readCaFile } from './trusted-certificates.ts';

export interface HttpClientOptions {
  /** The proxy and CA variables. Default: those of this process. */
  readonly environment?: Environment | undefined;
  /** CAs to trust in addition to the system's. */
  readonly caFile?: CaFile | undefined;
  /** Overrides for TLS connections to servers. `secureContext` replaces all other CAs. */
  readonly tls?:
    | Pick<ConnectionOptions, 'secureContext' | 'rejectUnauthorized' | 'servername' | 'checkServerIdentity'>
    | undefined;
  /** Default: the proxy that the environment selects. */
  readonly chooseProxy?: ((url: URL) => Proxy | undefined) | undefined;
  /** Resolves the names of servers that are reached without a proxy. */
  readonly lookup?: LookupFunction | undefined;
  /** Whether to reuse connections until `close`. Default: false. */
  readonly keepAlive?: boolean | undefined;
  /** The timeout for DNS, TCP, the proxy's tunnel and TLS. Default: 10 s. */
  readonly connectMs?: number | undefined;
  /** A connection that is idle for this long counts as dead. Default: no limit. */
  readonly idleMs?: number | undefined;
}

export interface HttpRequest {
  readonly method: string;
  readonly headers?: OutgoingHttpHeaders | undefined;
  readonly body?: Uint8Array | string | undefined;
  /** Aborts the request, including the reading of the response. */
  readonly signal?: AbortSignal | undefined;
}

/** How long a request with `Expect: 100-continue` waits for a server that may not support it, as in curl. */
const CONTINUE_MS = 1000;

type ConnectionCallback = (error: Error | null, socket: Duplex) => void;
/** Request options that also say how to prepare a new TLS connection. Node passes them on to the agent. */
type RoutedOptions = https.RequestOptions & {
  readonly prepareTlsConnection?: () => Promise<ConnectionOptions>;
};

class PreparingAgent extends https.Agent {
  override createConnection(options: RoutedOptions, connected: ConnectionCallback): undefined {
    options.prepareTlsConnection!()
      .then((preparedOptions) => super.createConnection({ ...options, ...preparedOptions }))
      .then(
        (socket) => connected(null, allowPendingHandshake(socket!)),
        (error: unknown) => connected(error as Error, undefined as never),
      );
  }
}

/** Sends requests through the proxy that the environment selects, and trusts the system's CAs. It follows no redirects. */
export class HttpClient {
  readonly #options: HttpClientOptions;
  readonly #environment: Environment;
  readonly #httpAgent: http.Agent;
  readonly #httpsAgent: https.Agent;

  /** @throws HttpError `http.bad-ca` if `caFile` cannot be used */
  constructor(options: HttpClientOptions = {}) {
    if (options.caFile !== undefined) readCaFile(options.caFile);
    this.#options = options;
    this.#environment = options.environment ?? process.env;
    const agentOptions = { keepAlive: options.keepAlive ?? false, timeout: options.idleMs };
    this.#httpAgent = new http.Agent(agentOptions);
    this.#httpsAgent = new PreparingAgent(agentOptions);
  }

  /**
   * Resolves when the response headers arrive. The caller must read or destroy the response. After the status 101, the
   * caller owns the response's socket.
   *
   * @throws HttpError, the signal's reason, a `TimeoutError`, or Node's error for a failed connection
   */
  async send(url: URL, request: HttpRequest): Promise<IncomingMessage> {
    request.signal?.throwIfAborted();
    const proxy = (this.#options.chooseProxy ?? findProxy)(url, this.#environment);
    const timeoutController = new AbortController();
    const signal =
      request.signal === undefined
        ? timeoutController.signal
        : AbortSignal.any([request.signal, timeoutController.signal]);
    // Failures are attributed to the proxy until it has opened a tunnel or, for plain HTTP, has accepted the connection.
    let isWaitingForProxy = proxy !== undefined;
    const outgoingRequest = this.#createRequest(
      url,
      proxy,
      { ...request, signal },
      () => (isWaitingForProxy = false),
    );
    const { connectMs: connectTimeoutMs = 10_000, idleMs: idleTimeoutMs } = this.#options;
    const connectTimer = setTimeout(
      () => timeoutController.abort(timeoutError('connect', connectTimeoutMs)),
      connectTimeoutMs,
    );
    onceConnected(outgoingRequest, () => {
      isWaitingForProxy = false;
      clearTimeout(connectTimer);
    });
    outgoingRequest.once('timeout', () => timeoutController.abort(timeoutError('answer', idleTimeoutMs!)));
    try {
      const response = await sendAndAwaitResponse(outgoingRequest, request.body, signal);
      if (proxy === undefined || url.protocol === 'https:' || response.statusCode !== 407) return response;
      response.destroy();
      throw proxyRefusedError(proxy, url, 407);
    } catch (error) {
      request.signal?.throwIfAborted();
      // Remove Node's advice to use `--use-system-ca` from the message, because the system's CAs are already trusted.
      if (error instanceof Error && error.message.includes('--use-system-ca'))
        error.message = error.message.replace(/;.*/s, '');
      throw isWaitingForProxy && !(error instanceof HttpError) ? proxyUnreachableError(proxy!, error) : error;
    } finally {
      clearTimeout(connectTimer);
    }
  }

  /** Closes all connections. */
  close(): void {
    this.#httpAgent.destroy();
    this.#httpsAgent.destroy();
  }

  #createRequest(
    url: URL,
    proxy: Proxy | undefined,
    { method, headers, signal }: HttpRequest & { readonly signal: AbortSignal },
    onTunnel: () => void,
  ): ClientRequest {
    const { caFile, tls, lookup: dnsLookup, idleMs: idleTimeoutMs } = this.#options;
    const loadSecureContext = () => buildTlsContext({}, { environment: this.#environment, caFile });
    const startRequest = (peer: URL, options: RoutedOptions): ClientRequest => {
      const isTls = peer.protocol === 'https:';
      const agent = isTls ? this.#httpsAgent : this.#httpAgent;
      return (isTls ? https : http).request(peer, { ...options, method, agent, timeout: idleTimeoutMs });
    };
    if (proxy !== undefined && url.protocol === 'http:') {
      const request = startRequest(proxy.url, {
        path: url.origin + url.pathname + url.search,
        headers: { host: url.host, ...headers, ...proxy.headers },
        servername: getTlsServerName(proxy.url),
        prepareTlsConnection: () => Promise.resolve().then(() => ({ secureContext: loadSecureContext() })),
      });
      // Do not reuse the connection. tinyproxy closes it after each response without announcing that, so the next
      // request would fail.
      request.once('response', () => (request.shouldKeepAlive = false));
      return request;
    }
    const prepareTlsOptionsAndTunnel = async (): Promise<ConnectionOptions> => {
      const options = { ...tls, secureContext: tls?.secureContext ?? loadSecureContext() };
      if (proxy === undefined) return options;
      const socket = await openTunnel(proxy, url, loadSecureContext, signal);
      onTunnel();
      return { ...options, socket };
    };
    return startRequest(url, {
      headers,
      lookup: dnsLookup,
      prepareTlsConnection: prepareTlsOptionsAndTunnel,
    });
  }
}

function onceConnected(request: ClientRequest, onConnected: () => void): void {
  request.once('socket', (socket: Socket) => {
    if (request.reusedSocket) onConnected();
    else socket.once(socket instanceof TLSSocket ? 'secureConnect' : 'connect', onConnected);
  });
}

/** Sends the body and waits for the response headers. */
function sendAndAwaitResponse(
  request: ClientRequest,
  body: HttpRequest['body'],
  signal: AbortSignal,
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    let response: IncomingMessage | undefined;
    let expectContinueTimer: NodeJS.Timeout | undefined;
    const sendBody = (): void => {
      clearTimeout(expectContinueTimer);
      if (response === undefined && !request.writableEnded) request.end(body);
    };
    const onAbort = (): void => {
      // Reject directly, because a request that is still waiting for its connection emits no error until it is connected.
      reject(signal.reason as Error);
      (response ?? request).destroy(signal.reason as Error);
    };
    signal.addEventListener('abort', onAbort, { once: true });
    request.once('close', () => {
      clearTimeout(expectContinueTimer);
      signal.removeEventListener('abort', onAbort);
    });
    request.on('error', reject);
    request.once('response', (incoming) => {
      response = incoming;
      // Prevent an unhandled `error` event before the caller starts reading. The caller still gets the error when it
      // reads the body.
      response.on('error', () => undefined);
      // Do not reuse the connection. MinIO closes it after a 403 or a 412 without announcing that, so the next request
      // would fail.
      if (response.statusCode! >= 400 && response.statusCode !== 404) request.shouldKeepAlive = false;
      if (!request.writableEnded) response.once('close', () => request.destroy());
      resolve(response);
    });
    if (request.hasHeader('upgrade'))
      request.once('upgrade', (incoming, socket, firstBytes) => {
        socket.on('error', () => undefined);
        if (firstBytes.length > 0) socket.unshift(firstBytes);
        resolve(incoming);
      });
    // Wait for `100 Continue` before sending the body. A server that rejects a large upload in progress resets the
    // connection, and its error response is then lost.
    if (request.getHeader('expect') === '100-continue') {
      request.once('continue', sendBody);
      onceConnected(request, () => (expectContinueTimer = setTimeout(sendBody, CONTINUE_MS)));
    } else sendBody();
  });
}

function timeoutError(action: string, ms: number): DOMException {
  return new DOMException(`it took more than ${ms / 1000} s to ${action}`, 'TimeoutError');
}

/** @throws HttpError `http.too-large`, after closing the connection */
export async function readBody(response: IncomingMessage, maxBytes: number): Promise<Buffer<ArrayBuffer>> {
  const parts: Buffer[] = [];
  let receivedByteCount = 0;
  for await (const part of response as AsyncIterable<Buffer>) {
    receivedByteCount += part.length;
    if (receivedByteCount > maxBytes)
      throw new HttpError('http.too-large', `The server's answer has more than ${maxBytes} bytes.`);
    parts.push(part);
  }
  return Buffer.concat(parts);
}
