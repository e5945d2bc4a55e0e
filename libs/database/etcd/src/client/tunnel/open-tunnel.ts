import { once } from 'node:events';
import { type Duplex } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import tls from 'node:tls';
import { buildTlsContext } from '@etcd-kloset/http/tls';
import { cancelledError, type EndpointSettings, type Tunnel } from '../connection-settings.ts';
import { type EndpointAddress, parseEndpoint, toNormalizedHostPort } from '../endpoint-address.ts';
import { EtcdError } from '../etcd-error.ts';
import { TUNNEL_TLS } from './tunnel-keys.ts';

/** A job needs a moment to connect again after a gateway has cut its connection, or to learn a new key of the services. */
const RETRY_FOR_MS = 2000;
const RETRY_PAUSE_MS = 250;

/**
 * Opens an encrypted connection to the join job that offers a member.
 *
 * @throws EtcdError `etcd.job-disconnected`, `etcd.relay-unreachable`, `etcd.cancelled`
 */
export async function openTunnel(
  address: EndpointAddress,
  protocol: string,
  tunnel: Tunnel,
  { dialTimeoutMs, signal }: Pick<EndpointSettings, 'dialTimeoutMs' | 'signal'>,
): Promise<tls.TLSSocket> {
  const host = tunnel.hosts.find(
    ({ endpoint }) => toNormalizedHostPort(parseEndpoint(endpoint)) === toNormalizedHostPort(address),
  );
  if (host === undefined) throw jobDisconnectedError(address.text, 'has not joined');
  const lastAttemptAt = performance.now() + RETRY_FOR_MS;
  // The connection has two hops, and the job may first have to pass a proxy.
  const timeout = AbortSignal.timeout(2 * dialTimeoutMs);
  const attemptSignal = AbortSignal.any([signal, timeout]);
  try {
    for (;;) {
      const stream = await tunnel.open(host.key, attemptSignal);
      const socket = stream && (await authenticate(stream, protocol, tunnel, host.key, attemptSignal));
      if (socket !== undefined) return socket;
      if (performance.now() >= lastAttemptAt)
        throw jobDisconnectedError(address.text, stream ? 'closes each connection' : 'is not connected');
      await sleep(RETRY_PAUSE_MS, undefined, { signal: attemptSignal });
    }
  } catch (error) {
    if (signal.aborted) throw cancelledError(signal);
    if (error instanceof EtcdError) throw error;
    throw timeout.aborted ? jobDisconnectedError(address.text, 'does not answer') : error;
  }
}

/** @returns undefined unless the other side has the host's private key, and accepts the services' key */
async function authenticate(
  stream: Duplex,
  protocol: string,
  { key }: Tunnel,
  hostKey: string,
  signal: AbortSignal,
): Promise<tls.TLSSocket | undefined> {
  stream.on('error', () => undefined);
  try {
    const psk = key.deriveSharedKey(hostKey);
    const socket = tls.connect({
      socket: stream,
      // Without a CA, the other side cannot present a certificate instead of knowing the shared key.
      secureContext: buildTlsContext({ ...TUNNEL_TLS, ca: [] }),
      ALPNProtocols: [protocol],
      pskCallback: () => ({ identity: key.publicKey, psk }),
      checkServerIdentity: (_, { raw }: Partial<tls.PeerCertificate>) =>
        raw && new Error('A join job has no certificate.'),
    });
    socket.on('error', () => undefined);
    await once(socket, 'secureConnect', { signal });
    return socket;
  } catch {
    stream.destroy();
    return undefined;
  }
}

export function jobDisconnectedError(endpoint: string, state: string): EtcdError {
  return new EtcdError('etcd.job-disconnected', `The join job of ${endpoint} ${state}.`, {
    advice:
      'Check that its host is running, and read the log of the job with `kubectl -n kube-system logs -l app.kubernetes.io/name=etcd-kloset-join`.',
    retryable: true,
    context: { endpoint },
  });
}
