/*
 * Connects to a member through the subresource `pods/portforward` of its pod.
 *
 * The token needs two verbs on that subresource: `get`, because a WebSocket starts with a GET, and `create`, which newer
 * API servers check in addition. It needs no permission on the pod itself.
 */
import { randomBytes } from 'node:crypto';
import { type IncomingMessage } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { readBody } from '@etcd-kloset/http';
import { KubeTransport } from '@etcd-kloset/http/kubernetes';
import { cancelledError, type PortForward, unlessCancelled } from '../connection-settings.ts';
import {
  type EndpointAddress,
  parseApiServer,
  parseEndpoint,
  toNormalizedHostPort,
} from '../endpoint-address.ts';
import { EtcdError } from '../etcd-error.ts';
import { type MemberSocket, type SocketSettings } from '../open-socket.ts';
import { CHANNEL_PROTOCOL, ChannelStream } from './channel-stream.ts';
import {
  type ApiServerAnswer,
  diagnosePortForwardFailure,
  endpointWithoutPodError,
  runtimeError,
} from './port-forward-failure.ts';

const MAX_ANSWER_BYTES = 64 * 1024;

/** Without etcd, `/readyz` answers only after two checks have timed out, each after two seconds. */
const READINESS_TIMEOUT_MS = 8000;

/** @throws EtcdError that names the part that failed */
export async function openPortForward(
  address: EndpointAddress,
  portForward: PortForward,
  { filter, dialTimeoutMs, signal }: SocketSettings,
): Promise<MemberSocket> {
  const pod = portForward.pods.find(
    ({ endpoint }) => toNormalizedHostPort(parseEndpoint(endpoint)) === toNormalizedHostPort(address),
  );
  if (pod === undefined) throw endpointWithoutPodError(address.text);
  const serverAddress = parseApiServer(portForward.server);
  const { lookup } = filter?.requireAllowed(serverAddress) ?? {};
  const server = serverAddress.text;
  const target = { server, endpoint: address.text, pod: `${pod.namespace}/${pod.name}` };

  const send = async (
    request: { readonly path: string; readonly headers?: Record<string, string> },
    token: string | undefined,
    timeoutMs: number,
  ): Promise<ApiServerAnswer | { readonly upgraded: IncomingMessage }> => {
    const transport = new KubeTransport({
      loadTarget: () => ({
        context: server,
        namespace: pod.namespace,
        cluster: {
          server,
          'certificate-authority-data': portForward.ca && Buffer.from(portForward.ca).toString('base64'),
        },
        user: { token },
      }),
      createError: (_kind, message, { cause }) => (cause instanceof Error ? cause : new Error(message)),
      environment: process.env,
      lookup,
      userAgent: 'etcd-kloset',
      timeoutMs,
      loginTimeoutMs: timeoutMs,
      maxAttempts: 1,
      maxRetryAfterMs: 0,
    });
    // The transport limits the time to connect and each silence. This limit ends an answer that only trickles.
    const watchSignal = AbortSignal.any([signal, AbortSignal.timeout(3 * timeoutMs)]);
    try {
      const response = await transport.open({ ...request, method: 'GET', watchSignal });
      if (response.statusCode === 101) return { upgraded: response };
      return { status: response.statusCode!, body: (await readBody(response, MAX_ANSWER_BYTES)).toString() };
    } catch (error) {
      if (signal.aborted) throw cancelledError(signal);
      if (error instanceof EtcdError) throw error;
      return { error: error as Error };
    } finally {
      transport.close();
    }
  };

  const answer = await send(
    {
      path: `/api/v1/namespaces/${pod.namespace}/pods/${pod.name}/portforward?ports=${address.port}`,
      headers: {
        // The kubelet answers 406 to a request that accepts only JSON.
        accept: '*/*',
        connection: 'Upgrade',
        upgrade: 'websocket',
        'sec-websocket-version': '13',
        'sec-websocket-key': randomBytes(16).toString('base64'),
        'sec-websocket-protocol': CHANNEL_PROTOCOL,
      },
    },
    portForward.token,
    dialTimeoutMs,
  );
  if ('upgraded' in answer)
    return new ChannelStream(answer.upgraded.socket, (text) => runtimeError(target, text));

  // The first attempt is anonymous, because an API server without etcd may be unable to verify the token.
  const readReadiness = async (delayMs: number): Promise<ApiServerAnswer> => {
    await unlessCancelled(sleep(delayMs), signal);
    const ask = (token?: string) =>
      send({ path: '/readyz' }, token, READINESS_TIMEOUT_MS) as Promise<ApiServerAnswer>;
    const anonymousAnswer = await ask();
    return [401, 403].includes(anonymousAnswer.status ?? 0) ? ask(portForward.token) : anonymousAnswer;
  };
  throw await diagnosePortForwardFailure(target, answer, readReadiness);
}
