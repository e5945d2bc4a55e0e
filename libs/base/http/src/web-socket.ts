import { type IncomingMessage } from 'node:http';
import { type Duplex } from 'node:stream';
import { connect as connectTls } from 'node:tls';
import { createWebSocketStream, WebSocket } from 'ws';
import { allowPendingHandshake } from './pending-handshake.ts';
import { findProxy, getBareHostname } from './proxy-settings.ts';
import { getTlsServerName, openTunnel } from './proxy-tunnel.ts';
import { buildTlsContext } from './tls-context.ts';
import { type CaFile } from './trusted-certificates.ts';

export type { WebSocket };

interface WebSocketRequest {
  readonly headers: Readonly<Record<string, string>>;
  readonly caFile?: CaFile | undefined;
  /** Aborts the handshake. It has no effect on an open WebSocket. */
  readonly signal: AbortSignal;
  /** Is called at once, because the first message can arrive together with the server's response. */
  readonly onOpen: (socket: WebSocket) => void;
}

const HANDSHAKE_MS = 30_000;

/** `ws` holds a whole message in memory. Streams are sent in much smaller messages. */
export const MAX_MESSAGE_BYTES = 4 * 1024 * 1024;

/**
 * Opens a WebSocket with the proxies and CAs of `HttpClient`.
 *
 * @param url an `http:` or `https:` URL
 * @returns the response if the server has refused. The caller must read or destroy it
 * @throws HttpError, or Node's error for a failed connection
 */
export async function openWebSocket(
  url: URL,
  { headers, caFile, signal, onOpen }: WebSocketRequest,
): Promise<IncomingMessage | undefined> {
  const handshakeSignal = AbortSignal.any([signal, AbortSignal.timeout(HANDSHAKE_MS)]);
  const loadSecureContext = () => buildTlsContext({}, { caFile });
  const proxy = findProxy(url, process.env);
  const proxied = proxy && (await openTunnel(proxy, url, loadSecureContext, handshakeSignal));
  const isTls = url.protocol === 'https:';
  const socket = new WebSocket(url, {
    headers,
    signal: handshakeSignal,
    perMessageDeflate: false,
    maxPayload: MAX_MESSAGE_BYTES,
    // Masks keep a web page from choosing the bytes on the wire. Our messages are ciphertext, so masking would only cost time.
    generateMask: (mask) => mask.fill(0),
    ...(isTls && { secureContext: loadSecureContext() }),
    ...(proxied && {
      createConnection: () =>
        isTls
          ? allowPendingHandshake(
              connectTls({
                socket: proxied,
                host: getBareHostname(url),
                servername: getTlsServerName(url),
                secureContext: loadSecureContext(),
              }),
            )
          : proxied,
    }),
  });
  return new Promise((resolve, reject) => {
    socket.on('error', reject);
    socket.once('unexpected-response', (_, response) => resolve(response.on('error', () => undefined)));
    socket.once('open', () => {
      onOpen(socket);
      resolve(undefined);
    });
  });
}

/** The messages of a WebSocket as a stream of bytes, with backpressure. */
export function toByteStream(socket: WebSocket): Duplex {
  return createWebSocketStream(socket, { allowHalfOpen: false });
}
