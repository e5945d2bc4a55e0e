import { type IncomingMessage, type ServerResponse } from 'node:http';
import { MAX_MESSAGE_BYTES } from '@etcd-kloset/http/web-socket';
import { type WebSocket, WebSocketServer } from 'ws';
import { ApiError } from '../api-error.ts';

const upgrades = new WeakSet<IncomingMessage>();
const server = new WebSocketServer({ noServer: true, clientTracking: false, maxPayload: MAX_MESSAGE_BYTES });

/** Notes that the HTTP server has given up the socket of this request. */
export function markUpgrade(request: IncomingMessage): void {
  upgrades.add(request);
}

/** @throws ApiError `http.malformed` */
export function requireUpgrade(request: IncomingMessage): void {
  if (upgrades.has(request)) return;
  throw new ApiError('http.malformed', 'The request did not arrive as the start of a WebSocket.', {
    advice: 'Let the gateway and every proxy in front of the API pass WebSockets.',
  });
}

/** @returns undefined if the client has gone, or if its handshake was refused as malformed */
export function acceptWebSocket(request: IncomingMessage, response: ServerResponse): WebSocket | undefined {
  const { socket } = request;
  response.detachSocket(socket);
  // The log and the metrics record a request when its response closes.
  response.statusCode = 101;
  response.emit('close');
  let accepted: WebSocket | undefined;
  // Without `verifyClient`, the callback runs at once.
  server.handleUpgrade(request, socket, Buffer.alloc(0), (webSocket) => (accepted = webSocket));
  return accepted;
}
