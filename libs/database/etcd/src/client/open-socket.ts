import { once } from 'node:events';
import net, { type Socket } from 'node:net';
import { type Duplex } from 'node:stream';
import { cancelledError, type EndpointSettings } from './connection-settings.ts';
import { connectTimeoutError, tcpConnectError } from './dial-failure.ts';
import { type EndpointAddress } from './endpoint-address.ts';
import { EtcdError } from './etcd-error.ts';
import { openTunnel } from './tunnel/open-tunnel.ts';

export type SocketSettings = Pick<EndpointSettings, 'filter' | 'tunnel' | 'dialTimeoutMs' | 'signal'>;

/** The bytes to and from a member's client port. */
export type MemberSocket = Duplex & Pick<Socket, 'bytesRead'>;

/**
 * The idle time before TCP keep-alives start. Some firewalls and load balancers drop connections after a
 * minute, and connections to other members are idle during a snapshot. A dead connection is detected ten
 * seconds later, which is no sooner than the stall timeout of a stream.
 */
const KEEP_ALIVE_MS = 50_000;

/**
 * Opens every connection to a member: through its join job if the settings have a `tunnel`, and otherwise directly.
 *
 * @param protocol what the caller will speak. The job needs to know that in advance
 * @throws EtcdError
 */
export async function openSocket(
  address: EndpointAddress,
  protocol: 'h2' | 'http/1.1',
  settings: SocketSettings,
): Promise<MemberSocket> {
  const { filter, tunnel, dialTimeoutMs, signal } = settings;
  if (signal.aborted) throw cancelledError(signal);
  if (tunnel !== undefined) return openTunnel(address, protocol, tunnel, settings);
  const socket = net.connect({
    ...filter?.requireAllowed(address),
    host: address.host,
    port: address.port,
    noDelay: true,
    keepAlive: true,
    keepAliveInitialDelay: KEEP_ALIVE_MS,
  });
  const timer = setTimeout(() => socket.destroy(connectTimeoutError(address, dialTimeoutMs)), dialTimeoutMs);
  try {
    await once(socket, 'connect', { signal });
    return socket;
  } catch (error) {
    socket.destroy();
    if ((error as Error).name === 'AbortError') throw cancelledError(signal);
    throw error instanceof EtcdError ? error : tcpConnectError(error as Error, address);
  } finally {
    clearTimeout(timer);
  }
}
