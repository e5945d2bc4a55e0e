import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { type Duplex } from 'node:stream';
import tls, { type PeerCertificate } from 'node:tls';
import { decodeText } from '@etcd-kloset/errors';
import { withTimeoutOr } from '@etcd-kloset/timing';
import { type EtcdTls } from './connection-settings.ts';
import { type EndpointAddress, hostWithoutZone } from './endpoint-address.ts';
import { EtcdError, type TlsFailure } from './etcd-error.ts';
import { truncate } from './truncate-server-text.ts';

/** The timeout for probing which protocol a port speaks after a failed connection. Probes send no secrets. */
const PROBE_TIMEOUT_MS = 5000;

/**
 * Diagnoses a connection that was accepted, but whose TLS or HTTP/2 handshake failed.
 *
 * @param reconnect opens another connection to the same port
 */
export async function diagnoseDialFailure(
  cause: NodeJS.ErrnoException,
  address: EndpointAddress,
  tls: EtcdTls | undefined,
  reconnect: () => Promise<Duplex>,
): Promise<EtcdError> {
  // An HTTP/2 error means that the TLS handshake succeeded.
  const isTlsHandshakeFailure = tls !== undefined && cause.code?.startsWith('ERR_HTTP2') !== true;
  if (isTlsHandshakeFailure) {
    const tlsError = tlsErrorToEtcdError(cause, {
      endpoint: address.text,
      expectedName: tls.serverName ?? hostWithoutZone(address),
      clientCertificate: tls.certFile ?? (tls.cert && 'that was provided'),
      clientValidFrom: await readClientCertNotBefore(tls),
      caFile: tls.caFile ?? (tls.ca && 'the provided CA'),
    });
    const mayBePlaintextPort = tlsError.context['reason'] === 'handshake';
    return mayBePlaintextPort && (await probePort(reconnect, speaksHttp2WithoutTls))
      ? portLacksTlsError(address.text, cause)
      : tlsError;
  }
  if (tls === undefined && (await probePort(reconnect, speaksTls)))
    return portRequiresTlsError(address.text, cause);
  return unreachableError(
    cause,
    address,
    `accepts connections, but does not respond like an etcd member (${cause.message})`,
    "Check that this is etcd's client port, usually 2379.",
  );
}

/** Returns when the client certificate becomes valid, or undefined if there is none or it is unreadable. */
async function readClientCertNotBefore({ cert, certFile }: EtcdTls): Promise<Date | undefined> {
  try {
    const pem = certFile === undefined ? cert : decodeText(await readFile(certFile));
    return pem === undefined ? undefined : new X509Certificate(pem).validFromDate;
  } catch {
    return undefined;
  }
}

export function tcpConnectError(cause: NodeJS.ErrnoException, address: EndpointAddress): EtcdError {
  switch (cause.code) {
    case 'ECONNREFUSED':
      return unreachableError(
        cause,
        address,
        'refuses connections: nothing listens there',
        'Check the address and port, and that the member is running.',
      );
    case 'ENOTFOUND':
    case 'EAI_AGAIN':
      return unreachableError(
        cause,
        address,
        `cannot be reached: its name cannot be resolved (${cause.code})`,
        'Check the host name and DNS.',
      );
    default:
      return unreachableError(
        cause,
        address,
        `cannot be reached (${cause.code ?? cause.message})`,
        'Check the address, the firewall and the network.',
      );
  }
}

export function connectTimeoutError(address: EndpointAddress, timeoutMs: number): EtcdError {
  return timeoutError(
    address,
    `did not accept a connection within ${timeoutMs / 1000} s`,
    'Check the address, the firewall and the network.',
  );
}

export function handshakeTimeoutError(address: EndpointAddress, timeoutMs: number): EtcdError {
  return timeoutError(
    address,
    `accepted the connection, but did not respond within ${timeoutMs / 1000} s`,
    'Check whether this member hangs, and that this is its client port.',
  );
}

function timeoutError(
  { text: endpointText }: EndpointAddress,
  description: string,
  advice: string,
): EtcdError {
  return new EtcdError('etcd.timeout', `${endpointText} ${description}.`, {
    advice,
    retryable: true,
    context: { endpoint: endpointText },
  });
}

function unreachableError(
  cause: Error,
  { text: endpointText }: EndpointAddress,
  description: string,
  advice: string,
): EtcdError {
  return new EtcdError('etcd.unreachable', `${endpointText} ${description}.`, {
    advice,
    retryable: true,
    context: { endpoint: endpointText },
    cause,
  });
}

function speaksTls(socket: Duplex): Promise<boolean> {
  return new Promise((resolve) => {
    const tlsSocket = tls.connect({ socket, rejectUnauthorized: false, ALPNProtocols: ['h2'] });
    tlsSocket.once('secureConnect', () => resolve(true));
    // A TLS alert also shows that the port uses TLS.
    tlsSocket.on('error', (error: NodeJS.ErrnoException) =>
      resolve(error.code?.includes('_ALERT_') ?? false),
    );
    tlsSocket.once('close', () => resolve(false));
  });
}

/** The HTTP/2 client preface (RFC 9113, 3.4), followed by an empty SETTINGS frame. */
const HTTP2_PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0', 'latin1');

const FRAME_TYPE_AT = 3;

const SETTINGS = 4;

function speaksHttp2WithoutTls(socket: Duplex): Promise<boolean> {
  return new Promise((resolve) => {
    socket.once('data', (answer: Buffer) => resolve(answer[FRAME_TYPE_AT] === SETTINGS));
    socket.once('close', () => resolve(false));
    socket.write(HTTP2_PREFACE);
  });
}

/** Runs a probe on a new connection. @returns false if the connection fails or the probe gets no answer */
async function probePort(
  reconnect: () => Promise<Duplex>,
  probe: (socket: Duplex) => Promise<boolean>,
): Promise<boolean> {
  const socket = await reconnect().catch(() => undefined);
  if (socket === undefined) return false;
  socket.on('error', () => undefined);
  return withTimeoutOr(probe(socket), PROBE_TIMEOUT_MS, () => false).finally(() => socket.destroy());
}

/** The details of a failed TLS connection that error messages need. */
interface TlsAttempt {
  /** The endpoint as the user gave it. */
  readonly endpoint: string;
  /** The name that the server's certificate must have. */
  readonly expectedName: string;
  readonly clientCertificate: string | undefined;
  /** The start of the client certificate's validity, if known. */
  readonly clientValidFrom?: Date | undefined;
  readonly caFile: string | undefined;
}

const UNKNOWN_CA = new Set([
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'CERT_SIGNATURE_FAILURE',
  'CERT_UNTRUSTED',
  'INVALID_CA',
]);

const NOT_TLS = new Set([
  'ERR_SSL_WRONG_VERSION_NUMBER',
  'ERR_SSL_PACKET_LENGTH_TOO_LONG',
  'ERR_SSL_HTTP_REQUEST',
  'ERR_SSL_UNKNOWN_PROTOCOL',
]);

/** The TLS alerts that a server sends for a missing or rejected client certificate. */
const ABOUT_OUR_CERTIFICATE = /_ALERT_(\w*CERTIFICATE\w*|UNKNOWN_CA|ACCESS_DENIED)$/;

/** Converts a TLS error from Node or OpenSSL into an `EtcdError`. */
export function tlsErrorToEtcdError(error: NodeJS.ErrnoException, attempt: TlsAttempt): EtcdError {
  const code = error.code ?? '';
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') return certificateNameMismatchError(error, attempt);
  if (UNKNOWN_CA.has(code)) return unknownCaError(error, attempt);
  if (code === 'CERT_HAS_EXPIRED') {
    return tlsFailureError('not-valid-now', error, attempt, {
      description: 'presents a certificate that has expired',
      advice: "Renew the member's certificate, or check this machine's clock.",
    });
  }
  if (code === 'CERT_NOT_YET_VALID') {
    return tlsFailureError('not-valid-now', error, attempt, {
      description: 'presents a certificate that is not valid yet',
      advice: `Check this machine's clock, which says ${new Date().toISOString()}, and the clock of the machine that issued the certificate.`,
    });
  }
  if (NOT_TLS.has(code)) return portLacksTlsError(attempt.endpoint, error);
  if (ABOUT_OUR_CERTIFICATE.test(code)) return clientCertificateError(error, code, attempt);
  return tlsFailureError('handshake', error, attempt, {
    description: `aborted the TLS handshake (${error.message})`,
    advice:
      attempt.clientCertificate === undefined
        ? 'Check that this port uses TLS, and whether the cluster requires a client certificate (--cert, --key).'
        : 'Check that this port uses TLS, and that the cluster trusts the client certificate.',
    retryable: true,
  });
}

function portLacksTlsError(endpoint: string, cause: unknown): EtcdError {
  return tlsFailureError(
    'plain-port',
    cause,
    { endpoint },
    {
      description: 'answers without TLS',
      advice: "Use http:// for this endpoint, or the member's TLS port.",
    },
  );
}

function portRequiresTlsError(endpoint: string, cause: unknown): EtcdError {
  return tlsFailureError(
    'tls-port',
    cause,
    { endpoint },
    {
      description: 'requires TLS, but the connection was made without it',
      advice: 'Write https:// before the endpoint, and give the CA (--cacert).',
    },
  );
}

function certificateNameMismatchError(error: NodeJS.ErrnoException, attempt: TlsAttempt): EtcdError {
  const certificate = 'cert' in error ? (error.cert as PeerCertificate) : undefined;
  return tlsFailureError('wrong-name', error, attempt, {
    description: `presents a certificate that is not for ${attempt.expectedName} but for ${formatCertificateNames(certificate)}`,
    advice: 'Use one of those names in the endpoint, or give the expected one as the TLS server name.',
  });
}

function unknownCaError(error: NodeJS.ErrnoException, attempt: TlsAttempt): EtcdError {
  const trustedCaDescription = attempt.caFile ?? "this system's certificate authorities";
  return tlsFailureError('unknown-ca', error, attempt, {
    description: `presents a certificate that ${trustedCaDescription} did not sign (${stripNodeHint(error)})`,
    advice: "Give the CA that signed the members' certificates (--cacert).",
  });
}

/** Returns the message without Node's hint about its own command-line flags. */
function stripNodeHint({ message }: Error): string {
  return message.replace(/;.*$/s, '');
}

function clientCertificateError(error: Error, code: string, attempt: TlsAttempt): EtcdError {
  if (attempt.clientCertificate === undefined) {
    return tlsFailureError('client-certificate-required', error, attempt, {
      description: 'requires a client certificate, and none was given',
      advice: 'Give a client certificate and its key (--cert, --key).',
    });
  }
  const { clientCertificate: clientCertificateLabel, clientValidFrom } = attempt;
  // Go's TLS server, and so etcd, reports a certificate that is not valid yet as "expired".
  if (clientValidFrom !== undefined && clientValidFrom > new Date()) {
    return tlsFailureError('client-certificate-rejected', error, attempt, {
      description: `refuses the client certificate ${clientCertificateLabel}, which is not valid before ${clientValidFrom.toISOString()}`,
      advice: 'Check the clock of the machine that issued it, or wait until then.',
    });
  }
  const tlsAlertText = /_ALERT_(.*)$/.exec(code)?.[1]?.toLowerCase().replaceAll('_', ' ');
  return tlsFailureError('client-certificate-rejected', error, attempt, {
    description: `refuses the client certificate ${clientCertificateLabel} (${tlsAlertText})`,
    advice: 'Use one that is valid now and signed by the CA that the cluster trusts for clients.',
  });
}

/** Lists the certificate's subject alternative names, or else its common name. */
function formatCertificateNames(certificate: PeerCertificate | undefined): string {
  const subjectAltNames = certificate?.subjectaltname;
  if (subjectAltNames !== undefined) return truncate(subjectAltNames.replaceAll(/(DNS|IP Address):/g, ''));
  const name = certificate?.subject.CN;
  return name === undefined ? 'no name at all' : truncate([name].flat().join(', '));
}

function tlsFailureError(
  reason: TlsFailure,
  cause: unknown,
  { endpoint }: Pick<TlsAttempt, 'endpoint'>,
  { description, advice, retryable = false }: { description: string; advice: string; retryable?: boolean },
): EtcdError {
  return new EtcdError('etcd.tls', `${endpoint} ${description}.`, {
    advice,
    retryable,
    context: { endpoint, reason },
    cause,
  });
}
