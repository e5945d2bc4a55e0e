import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import path from 'node:path';
import {
  findInClusterTarget,
  type KubeErrorFactory,
  KubeTransport,
  loadKubeTarget,
} from '@etcd-kloset/http/kubernetes';
import { getStringAtPath, isObject, type JsonObject, parseJson, toJson } from '@etcd-kloset/kubernetes';
import { MINUTE_MS } from '@etcd-kloset/timing';
import { KubeStatusError, RevertError } from '../revert-error.ts';
import { type KubeApi } from './kube-api.ts';

const MAX_ERROR_LENGTH = 1000;

interface ConnectOptions {
  /** The value of KUBECONFIG. Default: `~/.kube/config`, and then the service account of the pod. */
  readonly kubeconfig: string | undefined;
  readonly context: string | undefined;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Whether a credential plugin may ask questions. */
  readonly canPrompt?: boolean;
  readonly signal: AbortSignal;
}

const createError: KubeErrorFactory = (kind, message, { advice, cause }) =>
  kind === 'kubeconfig'
    ? new RevertError('revert.bad-kubeconfig', message, {
        advice: `${advice} --kubeconfig FILE and --context NAME choose another cluster.`,
        cause,
      })
    : new RevertError('revert.unreachable', message, { advice, cause });

/** @throws RevertError `revert.bad-kubeconfig` */
export function connectToCluster({
  kubeconfig,
  context,
  environment,
  canPrompt = false,
  signal,
}: ConnectOptions): KubeApi {
  const defaultFile = path.join(environment['HOME'] ?? homedir(), '.kube', 'config');
  const isConfigured = (kubeconfig ?? context) !== undefined || existsSync(defaultFile);
  // The kubeconfig is read once, so that `kubectl config use-context` cannot redirect a running revert.
  const target =
    (isConfigured ? undefined : findInClusterTarget(environment)) ??
    loadKubeTarget(kubeconfig ?? defaultFile, context, createError);
  const { server } = target.cluster;
  const transport = new KubeTransport({
    loadTarget: () => target,
    createError,
    environment,
    terminal: { canPrompt },
    userAgent: 'etcd-kloset-revert',
    // This is longer than the API server's own limit, so that a slow webhook is reported by its name.
    timeoutMs: 70_000,
    // A credential plugin may wait for a login in the browser.
    loginTimeoutMs: 5 * MINUTE_MS,
    // kubectl repeats a request ten times too.
    maxAttempts: 11,
    maxRetryAfterMs: MINUTE_MS,
    signal,
  });
  return {
    server,
    context: target.context,
    namespace: target.namespace,
    async request(method, requestPath, body) {
      const { status, text } = await transport.request({
        method,
        path: requestPath,
        body: body && toJson(body),
      });
      if (status === 401)
        throw createError('kubeconfig', `${server} rejects the credentials of the kubeconfig`, {
          advice: 'Check that kubectl works with this context.',
        });
      const document = parseDocument(text);
      if (status < 300 && document !== undefined) return document;
      throw new KubeStatusError(
        status,
        (getStringAtPath(document, 'message') || `HTTP ${status}: ${text}`).slice(0, MAX_ERROR_LENGTH),
      );
    },
    close: () => transport.close(),
  };
}

/** A proxy or load balancer may answer with something other than JSON. */
function parseDocument(text: string): JsonObject | undefined {
  try {
    const json = parseJson(text);
    return isObject(json) ? json : undefined;
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}
