import { type IncomingMessage, type Server, ServerResponse } from 'node:http';
import { RELAY_PROTOCOL } from '@etcd-kloset/platform';
import { markUpgrade } from './accept-web-socket.ts';
import { type RelayService } from './relay.service.ts';

/**
 * Sends the upgrades of the workers to the relay. Those of the join jobs pass through the application, so that they are
 * authenticated and validated like any other request.
 */
export function acceptUpgrades(server: Server, relay: RelayService): void {
  // Some HTTP clients offer an upgrade to HTTP/2 with every request, and expect an ordinary response.
  const shouldUpgradeCallback = ({ method, url = '', headers: { upgrade } }: IncomingMessage): boolean =>
    method === 'GET' &&
    (upgrade === RELAY_PROTOCOL || (upgrade?.toLowerCase() === 'websocket' && url.startsWith('/v1/join/')));
  Object.assign(server, { shouldUpgradeCallback });
  server.on('upgrade', (request, _, firstBytes) => {
    const socket = request.socket.on('error', ignoreError);
    if (firstBytes.length > 0) socket.unshift(firstBytes);
    if (request.headers.upgrade === RELAY_PROTOCOL) {
      relay.acceptWorker(request.url!, socket);
      return;
    }
    const response = new ServerResponse(request);
    response.shouldKeepAlive = false;
    response.assignSocket(socket);
    response.once('finish', () => socket.destroySoon());
    markUpgrade(request);
    server.emit('request', request, response);
  });
}

/** It is declared here, because a closure would keep the request in memory as long as its socket. */
function ignoreError(): void {
  // The socket's `close` event follows.
}
