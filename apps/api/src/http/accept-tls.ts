import { type Server } from 'node:http';
import { type Socket } from 'node:net';
import { createServer as createTlsServer, type TlsOptions } from 'node:tls';
import { HEADERS_MS } from './connection-limits.ts';

/** The first byte that a TLS client sends (RFC 8446, 5.1). No HTTP request begins with it. */
const HANDSHAKE_RECORD = 0x16;

/**
 * Lets an HTTP server accept TLS on its port as well, so that the same network policies admit both. Call it after all
 * `connection` listeners are added. They then get the socket that carries HTTP.
 */
export function acceptTls(
  server: Server,
  certificate: Pick<TlsOptions, 'key' | 'cert'>,
  stopRequest: AbortSignal,
): void {
  const httpListeners = server.listeners('connection') as ((socket: Socket) => void)[];
  const serveHttp = (socket: Socket): void => {
    for (const listener of httpListeners) listener.call(server, socket);
  };
  const tlsServer = createTlsServer({ ...certificate, minVersion: 'TLSv1.3', handshakeTimeout: HEADERS_MS })
    .on('secureConnection', serveHttp)
    .on('tlsClientError', (_error, socket) => socket.destroy());

  const silentSockets = new Set<Socket>();
  stopRequest.addEventListener('abort', () => {
    for (const socket of silentSockets) socket.destroy();
  });
  server.removeAllListeners('connection').on('connection', (socket) => {
    const destroy = (): void => void socket.destroy();
    silentSockets.add(socket);
    socket.setTimeout(HEADERS_MS).on('timeout', destroy).on('end', destroy).on('error', destroy);
    socket.once('close', () => silentSockets.delete(socket));
    socket.once('data', (firstBytes: Buffer) => {
      silentSockets.delete(socket);
      socket.setTimeout(0).off('timeout', destroy).off('end', destroy);
      socket.pause().unshift(firstBytes);
      if (firstBytes[0] === HANDSHAKE_RECORD) tlsServer.emit('connection', socket);
      else serveHttp(socket.resume());
    });
  });
}
