/* The join job's end of a tunnel. It terminates TLS, and repeats each call that reads with the host's own credentials. */
import { type IncomingMessage, type ServerResponse } from 'node:http';
import { type IncomingHttpHeaders, type ServerHttp2Stream } from 'node:http2';
import { type Duplex } from 'node:stream';
import { createServer, type TLSSocket } from 'node:tls';
import { type EtcdTls } from '../connection-settings.ts';
import { parseEndpoint } from '../endpoint-address.ts';
import { Endpoint } from '../endpoint.ts';
import { EtcdError } from '../etcd-error.ts';
import { GRPC, type GrpcStatus } from '../grpc/call.ts';
import { readMessages } from '../grpc/read-messages.ts';
import { METRICS_PATH, V2_KEYS_PATH } from '../http-get.ts';
import { loadHttp, loadHttp2 } from '../lazy-http-modules.ts';
import { WATCH_PATH } from '../wire/watch-messages.ts';
import { isReadCall } from './is-read-call.ts';
import { TUNNEL_TLS, type TunnelKey } from './tunnel-keys.ts';

interface OfferedMember {
  /** The only address that the job connects to. */
  readonly url: string;
  readonly tls: EtcdTls;
  readonly hostKey: TunnelKey;
  /** Whether a client with this public key may read. The handshake proves that the client has the private key. */
  readonly isTrusted: (publicKey: string) => boolean;
}

/** etcd's own default limit is 1.5 MiB. */
const MAX_REQUEST_BYTES = 2 * 1024 * 1024;
const MAX_CALLS_AT_ONCE = 100;
const TIMEOUT_MS = 5000;
/** The member is on the same host, so a small window is as fast as a large one, and needs less memory. */
const WINDOW_BYTES = 1024 * 1024;

/** Serves one connection of a service until either side closes it. */
export function serveMember(stream: Duplex, { url, tls, hostKey, isTrusted }: OfferedMember): void {
  const closed = new AbortController();
  const member = new Endpoint(parseEndpoint(url), {
    tls,
    dialTimeoutMs: TIMEOUT_MS,
    commandTimeoutMs: TIMEOUT_MS,
    windowBytes: WINDOW_BYTES,
    signal: closed.signal,
  });
  const close = (): void => {
    closed.abort();
    member.close();
    stream.destroy();
  };
  stream.on('error', close).once('close', close);
  // Each connection has a server of its own, so that no client can resume a session after its key was replaced.
  createServer({
    ...TUNNEL_TLS,
    ALPNProtocols: ['h2', 'http/1.1'],
    pskCallback: (_, publicKey) => (isTrusted(publicKey) ? hostKey.deriveSharedKey(publicKey) : null),
  })
    .on('tlsClientError', close)
    .on('secureConnection', (socket) => serveHttp(socket.on('error', close).once('close', close), member))
    .emit('connection', stream);
}

function serveHttp(socket: TLSSocket, member: Endpoint): void {
  if (socket.alpnProtocol === 'h2')
    loadHttp2()
      .performServerHandshake(socket, { settings: { maxConcurrentStreams: MAX_CALLS_AT_ONCE } })
      .on('error', () => socket.destroy())
      .on('stream', (call, headers) => void answerCall(call, headers, member).catch(() => call.destroy()));
  else
    loadHttp()
      .createServer((request, response) => void forwardGet(request, response, member))
      .emit('connection', socket);
}

async function answerCall(
  call: ServerHttp2Stream,
  headers: IncomingHttpHeaders,
  member: Endpoint,
): Promise<void> {
  call.on('error', () => undefined);
  call.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true });
  const { code, details } = await forwardCall(call, headers, member).catch((error: unknown) => {
    if (!(error instanceof EtcdError)) throw error;
    return { code: error.retryable ? GRPC.UNAVAILABLE : GRPC.UNKNOWN, details: error.message };
  });
  call.once('wantTrailers', () =>
    call.sendTrailers({ 'grpc-status': code, 'grpc-message': encodeURIComponent(details.toWellFormed()) }),
  );
  call.end();
}

/** etcd receives only the method, the first message, and the two headers that a backup needs. */
async function forwardCall(
  call: ServerHttp2Stream,
  { ':path': path = '', hasleader, 'grpc-timeout': timeout }: IncomingHttpHeaders,
  member: Endpoint,
): Promise<GrpcStatus> {
  const { value: request } = await readMessages(call, MAX_REQUEST_BYTES).next();
  if (request === undefined || !isReadCall(path, request))
    return { code: GRPC.PERMISSION_DENIED, details: 'the join job forwards only calls that read' };
  const [, timeoutSeconds] = /^(\d{1,8})S$/.exec(String(timeout)) ?? [];
  const { answer, status, cancel } = await member.startStreamingCall(path, request, {
    requireLeader: hasleader === 'true',
    timeoutMs: timeoutSeconds === undefined ? undefined : 1000 * Number(timeoutSeconds),
    staysOpen: path === WATCH_PATH,
  });
  const abandon = (): void => {
    cancel();
    answer.destroy();
  };
  if (call.destroyed) abandon();
  else answer.pipe(call.once('close', abandon), { end: false });
  return status;
}

async function forwardGet(
  { method, url = '' }: IncomingMessage,
  response: ServerResponse,
  member: Endpoint,
): Promise<void> {
  if (method !== 'GET' || ![METRICS_PATH, V2_KEYS_PATH].includes(url)) {
    response.writeHead(403).end();
    return;
  }
  const answer = await member.httpGet(url, TIMEOUT_MS);
  if (answer === undefined) response.destroy();
  else
    response
      .writeHead(answer.status, { 'x-etcd-cluster-id': answer.headers['x-etcd-cluster-id'] ?? '' })
      .end(answer.body, 'latin1');
}
