import { serveMember } from '@etcd-kloset/etcd';
import { toByteStream, type WebSocket } from '@etcd-kloset/http/web-socket';
import { type JoinApi } from './join-api.ts';

interface TunnelOptions {
  readonly api: JoinApi;
  /** Is called for each connection, so that a renewed certificate is used. */
  readonly getMember: () => Parameters<typeof serveMember>[1];
  readonly onOpen: () => void;
  readonly onConnectionError: (error: unknown) => void;
  readonly signal: AbortSignal;
}

/** The API sends a ping every 20 seconds. */
const SILENCE_MS = 50_000;
const GOODBYE_MS = 1000;
const MAX_CONNECTIONS = 100;
/** This close code tells the API that another process may take the host's place at once (RFC 6455, 7.4.1). */
const GOING_AWAY = 1001;

/** Keeps one tunnel open, and opens a connection for each ticket that arrives. It resolves when the tunnel has ended. */
export async function holdTunnel(options: TunnelOptions): Promise<void> {
  const { api, getMember, onOpen, onConnectionError, signal } = options;
  let connectionCount = 0;
  const serveTicket = async (ticket: string): Promise<void> => {
    if (connectionCount >= MAX_CONNECTIONS) return;
    connectionCount++;
    try {
      await useWebSocket(api, `connections/${encodeURIComponent(ticket)}`, signal, (socket) =>
        serveMember(toByteStream(socket), getMember()),
      );
    } catch (error) {
      if (!signal.aborted) onConnectionError(error);
    } finally {
      connectionCount--;
    }
  };
  await useWebSocket(api, 'tunnel', signal, (socket) => {
    socket.on('message', (ticket: Buffer) => void serveTicket(ticket.toString()));
    onOpen();
  });
}

/** Resolves when the WebSocket has closed. It closes when the job stops, or when the API has been silent for too long. */
async function useWebSocket(
  api: JoinApi,
  path: Parameters<JoinApi['openWebSocket']>[0],
  signal: AbortSignal,
  use: (socket: WebSocket) => void,
): Promise<void> {
  const closed = Promise.withResolvers<undefined>();
  await api.openWebSocket(path, (socket) => {
    const silenceTimer = setTimeout(() => socket.terminate(), SILENCE_MS);
    const stop = (): void => {
      socket.close(GOING_AWAY);
      setTimeout(() => socket.terminate(), GOODBYE_MS).unref();
    };
    signal.addEventListener('abort', stop, { once: true });
    socket.on('ping', () => silenceTimer.refresh());
    socket.once('close', () => {
      clearTimeout(silenceTimer);
      signal.removeEventListener('abort', stop);
      closed.resolve(undefined);
    });
    use(socket);
  });
  await closed.promise;
}
