import { type EventEmitter } from 'node:events';
import { type ClientHttp2Session } from 'node:http2';
import net from 'node:net';
import tls from 'node:tls';
import { cancelledError, type EndpointSettings, type EtcdTls } from './connection-settings.ts';
import { diagnoseDialFailure, handshakeTimeoutError } from './dial-failure.ts';
import { toNormalizedHostPort, type EndpointAddress, hostWithoutZone } from './endpoint-address.ts';
import { EtcdError } from './etcd-error.ts';
import { loadHttp2 } from './lazy-http-modules.ts';
import { type MemberSocket, openSocket, type SocketSettings } from './open-socket.ts';
import { loadSecureContext } from './tls-files.ts';
import { jobDisconnectedError } from './tunnel/open-tunnel.ts';

/**
 * The flow-control window for streams and connections. HTTP/2's default of 64 KiB halves the speed of a
 * snapshot even on loopback.
 */
const WINDOW_BYTES = 16 * 1024 * 1024;

/**
 * Connects, performs the TLS handshake and exchanges HTTP/2 settings. The socket is closed on any failure.
 *
 * @param settings if `tls` is undefined, the connection is unencrypted
 * @throws EtcdError that describes the stage that failed
 */
export async function dial(
  address: EndpointAddress,
  settings: SocketSettings & Pick<EndpointSettings, 'tls' | 'windowBytes' | 'received'>,
): Promise<ClientHttp2Session> {
  const { dialTimeoutMs, windowBytes: streamWindowBytes = WINDOW_BYTES, signal } = settings;
  const secureContext = settings.tls && (await loadSecureContext(settings.tls));
  const socket = await openSocket(address, 'h2', settings);

  let firstSocketError: Error | undefined;
  const dialFailureDeferred = Promise.withResolvers<never>();
  dialFailureDeferred.promise.catch(() => undefined);
  const raceWithFailure = <Result>(step: Promise<Result>) =>
    Promise.race([step, dialFailureDeferred.promise]);
  const onAbort = () => dialFailureDeferred.reject(cancelledError(signal));
  signal.addEventListener('abort', onAbort, { once: true });
  const timer = setTimeout(
    () => dialFailureDeferred.reject(handshakeTimeoutError(address, dialTimeoutMs)),
    dialTimeoutMs,
  );

  // Keep the first error, because later errors from higher layers are only its consequences.
  const failDialWithError = (error: Error) => {
    firstSocketError ??= error;
    dialFailureDeferred.reject(error);
  };
  socket.on('error', failDialWithError);
  try {
    if (signal.aborted) throw cancelledError(signal);
    let transport = socket;
    if (settings.tls !== undefined) {
      transport = startTls(socket, address, settings.tls, { secureContext, ALPNProtocols: ['h2'] });
      transport.on('error', failDialWithError);
      await raceWithFailure(waitForEvent(transport, 'secureConnect'));
    }
    const scheme = settings.tls === undefined ? 'http' : 'https';
    const session = openHttp2Session(address, transport, scheme, streamWindowBytes);
    // In TLS 1.3, a rejection of the client certificate arrives only at this point.
    await raceWithFailure(waitForEvent(session, 'remoteSettings'));
    session.setLocalWindowSize(WINDOW_BYTES);
    settings.received?.trackSocket(transport);
    return session;
  } catch (error) {
    socket.destroy();
    if (settings.tunnel !== undefined && !signal.aborted)
      throw jobDisconnectedError(address.text, 'has lost its connection');
    if (error instanceof EtcdError) throw error;
    throw await diagnoseDialFailure(firstSocketError ?? (error as Error), address, settings.tls, () =>
      openSocket(address, 'h2', settings),
    );
  } finally {
    clearTimeout(timer);
    signal.removeEventListener('abort', onAbort);
  }
}

/** Starts a TLS handshake that verifies the member's identity. */
export function startTls(
  socket: MemberSocket,
  address: EndpointAddress,
  settings: EtcdTls,
  options: Pick<tls.ConnectionOptions, 'secureContext' | 'ALPNProtocols'>,
): tls.TLSSocket {
  const expectedServerName = settings.serverName ?? hostWithoutZone(address);
  return tls.connect({
    ...options,
    socket,
    // RFC 6066 does not allow IP addresses as server names.
    servername: net.isIP(expectedServerName) === 0 ? expectedServerName : '',
    checkServerIdentity: (_, certificate) => tls.checkServerIdentity(expectedServerName, certificate),
    rejectUnauthorized: settings.insecureSkipVerify !== true,
  });
}

function openHttp2Session(
  address: EndpointAddress,
  transport: MemberSocket,
  scheme: 'http' | 'https',
  windowBytes: number,
): ClientHttp2Session {
  const session = loadHttp2().connect(
    `${scheme}://${toNormalizedHostPort({ ...address, host: hostWithoutZone(address) })}`,
    {
      createConnection: () => transport,
      settings: { initialWindowSize: windowBytes, enablePush: false },
      // The session memory limit is high, because the flow-control windows already limit buffering. A low value would
      // only make Node refuse streams.
      maxSessionMemory: 1024,
    },
  );
  // Node does not always notify the session when its transport ends, for example after a TLS alert.
  transport.once('error', (error) => session.destroy(error));
  transport.once('close', () => session.destroy());
  // Ignore the error event, because a failed session also closes, and callers check whether it is closed.
  session.on('error', () => undefined);
  return session;
}

function waitForEvent(emitter: EventEmitter, name: string): Promise<void> {
  return new Promise((resolve, reject) => {
    emitter.once(name, resolve);
    emitter.once('error', reject);
    emitter.once('close', () => reject(new Error('the connection was closed')));
  });
}
