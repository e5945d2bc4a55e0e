import { randomUUID } from 'node:crypto';
import { type Server, type ServerResponse, STATUS_CODES } from 'node:http';
import { type Socket } from 'node:net';
import { type Duplex } from 'node:stream';
import { type Stop } from '@etcd-kloset/platform';
import { ApiError } from '../api-error.ts';
import { toProblem } from './problem.filter.ts';

export const HEADERS_MS = 15_000;
/** The limit for receiving a whole request. Responses have no time limit. */
const REQUEST_MS = 60_000;
/**
 * The keep-alive timeout is longer than the 60 seconds of most proxies, so that the proxy is the side that closes an
 * idle connection.
 */
const KEEP_ALIVE_MS = 65_000;

/** Sets the server's timeouts and header limits, and closes its connections at shutdown. */
export function applyConnectionLimits(server: Server, stop: Pick<Stop, 'asked' | 'now'>): void {
  server.headersTimeout = HEADERS_MS;
  server.requestTimeout = REQUEST_MS;
  server.keepAliveTimeout = KEEP_ALIVE_MS;
  server.maxHeadersCount = 100;
  server.on('clientError', (error: NodeJS.ErrnoException, socket) => answerMalformedHttp(error, socket));
  // Node would reject a missing Host header without a body. `rejectMalformedRequest` sends a problem response
  // instead.
  Object.assign(server, { requireHostHeader: false });
  // Ignore any expectation other than `100-continue`, as RFC 9110, 10.1.1 allows.
  server.on('checkExpectation', (request, response) => server.emit('request', request, response));
  closeIdleConnectionsOnStop(server, stop.asked);
  stop.now.addEventListener('abort', () => server.closeAllConnections());
}

/**
 * Closes each connection as soon as it is idle during shutdown. Unlike `closeIdleConnections`, this includes
 * connections that never sent a request.
 */
function closeIdleConnectionsOnStop(server: Server, stopRequest: AbortSignal): void {
  const requestCountBySocket = new Map<Socket, number>();
  server.on('connection', (socket) => {
    requestCountBySocket.set(socket, 0);
    socket.once('close', () => requestCountBySocket.delete(socket));
  });
  server.on('request', ({ socket }, response: ServerResponse) => {
    requestCountBySocket.set(socket, (requestCountBySocket.get(socket) ?? 0) + 1);
    response.once('close', () => {
      const openRequestCount = (requestCountBySocket.get(socket) ?? 1) - 1;
      if (requestCountBySocket.has(socket)) requestCountBySocket.set(socket, openRequestCount);
      if (stopRequest.aborted && openRequestCount === 0) socket.end();
    });
  });
  stopRequest.addEventListener('abort', () => {
    for (const [socket, count] of requestCountBySocket) if (count === 0) socket.end();
  });
}

/** Answers bytes that cannot be parsed as HTTP with a problem response. */
function answerMalformedHttp(error: NodeJS.ErrnoException, socket: Duplex): void {
  if (error.code === 'ECONNRESET' || !socket.writable) {
    socket.destroy();
    return;
  }
  const { problem } = toProblem(toParserError(error.code), randomUUID());
  const body = JSON.stringify(problem);
  socket.end(
    [
      `HTTP/1.1 ${problem.status} ${STATUS_CODES[problem.status] ?? ''}`,
      'Content-Type: application/problem+json',
      `Content-Length: ${Buffer.byteLength(body)}`,
      'Connection: close',
      '',
      body,
    ].join('\r\n'),
  );
}

function toParserError(code: string | undefined): ApiError {
  if (code === 'HPE_HEADER_OVERFLOW') {
    return new ApiError('http.headers-too-large', 'The headers of the request are too large.');
  }
  if (code === 'ERR_HTTP_REQUEST_TIMEOUT') {
    return new ApiError('http.too-slow', 'The request was not received in time.');
  }
  return new ApiError('http.malformed', 'The request is not valid HTTP/1.1.');
}
