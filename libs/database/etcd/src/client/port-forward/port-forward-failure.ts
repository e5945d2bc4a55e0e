/* Finds out which part of a port-forwarding failed: the API server, the token, the pod, the kubelet or etcd. */
import { describeError, suggestCommand } from '@etcd-kloset/errors';
import { EtcdError, type PortForwardErrorCode } from '../etcd-error.ts';
import { truncate } from '../truncate-server-text.ts';

interface Target {
  readonly server: string;
  readonly endpoint: string;
  /** `namespace/name` */
  readonly pod: string;
}

export type ApiServerAnswer =
  | { readonly status: number; readonly body: string; readonly error?: undefined }
  | { readonly status?: undefined; readonly body?: undefined; readonly error: NodeJS.ErrnoException };

const RECOVER_ADVICE = `\`${suggestCommand('recover', [])}\` inspects the hosts without the API server, and recommends a remedy.`;
const KUBELET_ADVICE =
  "Check the pod's host, its kubelet and its container runtime, and that the API server reaches the kubelet.";

/** While the API server's check of etcd runs for another caller, for up to two seconds, it repeats the previous result. */
const RUNNING_CHECK_MS = 2500;

/** OpenSSL's and Node's codes for a server certificate that cannot be verified. */
const UNTRUSTED_CERTIFICATE = /CERT|LEAF_SIGNATURE|INVALID_CA/;

/**
 * The API server needs etcd to verify the token and to find the pod, and then waits for the kubelet. A timeout or a refusal
 * can therefore have either cause, and only its readiness checks tell them apart.
 *
 * @param readReadiness requests `/readyz` after the delay
 */
export async function diagnosePortForwardFailure(
  target: Target,
  answer: ApiServerAnswer,
  readReadiness: (delayMs: number) => Promise<ApiServerAnswer>,
): Promise<EtcdError> {
  const { server, pod } = target;
  const { status, error } = answer;
  if (UNTRUSTED_CERTIFICATE.test(error?.code ?? ''))
    return portForwardError(
      'etcd.api-server-untrusted',
      `The certificate of the API server ${server} cannot be verified: ${describeAnswer(answer)}`,
      'Give its CA in credentials.apiServerCa, and use an address that its certificate names.',
      error,
    );
  const isWaitingForAnswer = error?.name === 'TimeoutError' && error.message.endsWith('to answer');
  if (error !== undefined && !isWaitingForAnswer) return apiServerError(target, answer);

  let readiness = await readReadiness(0);
  if (isWaitingForAnswer && readiness.status === 200) readiness = await readReadiness(RUNNING_CHECK_MS);
  if (/^\[-\]etcd\b/m.test(readiness.body ?? ''))
    return portForwardError(
      'etcd.api-server-without-etcd',
      `The API server ${server} reports that it cannot read from etcd, so it forwards no connection`,
      `etcd may have lost its quorum, or the member of this API server may be down. ${RECOVER_ADVICE}`,
    );
  // The API server describes its own errors in a Status object, and passes on the kubelet's as text.
  const statusMessage = parseStatusMessage(answer.body);
  if (statusMessage !== undefined && (status === 401 || status === 403))
    return portForwardError(
      'etcd.api-server-denied',
      `The API server ${server} rejects the token: ${describeAnswer(answer)}`,
      status === 401
        ? 'Give a valid token in credentials.apiServerToken.'
        : `Allow the verbs get and create on pods/portforward for the pod ${pod}.`,
    );
  const isReady = readiness.status === 200;
  if (status === 404 && (isReady || statusMessage !== undefined))
    return portForwardError(
      'etcd.pod-missing',
      `The API server ${server} does not find the pod ${pod}: ${describeAnswer(answer)}`,
      'Check that etcd runs on that host, and that portForward.pods names the current pods.',
    );
  if ((isReady && statusMessage === undefined) || statusMessage?.includes('dial') === true)
    return portForwardError(
      'etcd.kubelet-unreachable',
      `The API server ${server} answers, but gets no connection from the kubelet of the pod ${pod}: ${describeAnswer(answer)}`,
      KUBELET_ADVICE,
      error,
    );
  return apiServerError(target, answer);
}

/** @param text the container runtime's reason why it could not connect to the port */
export function runtimeError({ endpoint, pod }: Target, text: string): EtcdError {
  if (!text.includes('refused'))
    return portForwardError(
      'etcd.kubelet-unreachable',
      `The kubelet cannot forward a connection to the pod ${pod}: ${truncate(text)}`,
      KUBELET_ADVICE,
    );
  return new EtcdError(
    'etcd.unreachable',
    `${endpoint} refuses connections: the kubelet answers, but nothing listens on that port in the pod ${pod}.`,
    {
      advice: 'Check that the member is running, and that it also listens on 127.0.0.1.',
      retryable: true,
      context: { endpoint },
      cause: new Error(truncate(text)),
    },
  );
}

export function endpointWithoutPodError(endpoint: string): EtcdError {
  return portForwardError(
    'etcd.pod-missing',
    `${endpoint} has no pod in portForward, and is not contacted directly`,
    'Add this address to the endpoints, and its pod to portForward.pods.',
  );
}

function apiServerError({ server }: Target, answer: ApiServerAnswer): EtcdError {
  return portForwardError(
    'etcd.api-server-unreachable',
    `The API server ${server} ${answer.error === undefined ? 'fails' : 'does not answer'}: ${describeAnswer(answer)}`,
    `Check the API server, and the network that leads to it. An API server also stops if etcd has no quorum. ${RECOVER_ADVICE}`,
    answer.error,
  );
}

function describeAnswer({ status, body, error }: ApiServerAnswer): string {
  const text =
    error === undefined ? `${parseStatusMessage(body) ?? body} (HTTP ${status})` : describeError(error);
  return truncate(text.replaceAll(/\s+/g, ' ').trim().replace(/\.$/, ''));
}

function parseStatusMessage(body: string | undefined): string | undefined {
  try {
    const { kind, message } = JSON.parse(body ?? '') as Record<string, unknown>;
    return kind === 'Status' ? String(message) : undefined;
  } catch {
    return undefined;
  }
}

function portForwardError(
  code: PortForwardErrorCode,
  message: string,
  advice: string,
  cause?: unknown,
): EtcdError {
  const needsOtherCredentials = code === 'etcd.api-server-denied' || code === 'etcd.api-server-untrusted';
  return new EtcdError(code, `${message}.`, { advice, retryable: !needsOtherCredentials, cause });
}
