import { type IncomingMessage, type OutgoingHttpHeaders } from 'node:http';
import { isIP, type LookupFunction } from 'node:net';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { checkServerIdentity } from 'node:tls';
import { describeError } from '@etcd-kloset/errors';
import { unlessAborted } from '@etcd-kloset/timing';
import { HttpClient } from '../http-client.ts';
import { HttpError } from '../http-error.ts';
import { type Environment, findProxy, parseProxy } from '../proxy-settings.ts';
import { buildTlsContext } from '../tls-context.ts';
import {
  buildImpersonationHeaders,
  type Credentials,
  type LoginOptions,
  obtainCredentials,
} from './credentials.ts';
import { type KubeErrorFactory, type KubeTarget, readDataOrFile } from './kubeconfig.ts';

interface KubeTransportOptions extends Pick<LoginOptions, 'terminal'> {
  /** It is called again every minute, and when the server rejects the credentials. */
  readonly loadTarget: () => KubeTarget;
  readonly createError: KubeErrorFactory;
  readonly environment: Environment;
  /** Resolves the server's name. */
  readonly lookup?: LookupFunction | undefined;
  readonly userAgent: string;
  /** The limit for one request, and for the silence of a watch. */
  readonly timeoutMs: number;
  readonly loginTimeoutMs: number;
  /** How often a request is sent while the server asks for another attempt, and the longest pause in between. */
  readonly maxAttempts: number;
  readonly maxRetryAfterMs: number;
  /** Ends logins and pauses. A started request is never aborted by it, so that its outcome is known. */
  readonly signal?: AbortSignal | undefined;
}

interface KubeRequest {
  readonly method: string;
  readonly path: string;
  readonly headers?: OutgoingHttpHeaders | undefined;
  readonly body?: string | undefined;
  /** Makes the request a stream without a time limit, which this signal ends. */
  readonly watchSignal?: AbortSignal | undefined;
}

interface Session {
  readonly target: KubeTarget;
  readonly credentials: Credentials;
  /** The settings from which `client` was built. */
  readonly connectionKey: string;
  readonly client: HttpClient;
  readonly headers: OutgoingHttpHeaders;
  readonly untilMs: number;
  isRejected: boolean;
}

/** Tokens and certificates are renewed in their files while a process runs. */
const SESSION_MS = 60_000;
const CHECK_KUBECTL = 'Check that `kubectl get --raw /readyz` works with this context.';

/** Sends requests to a Kubernetes API server as kubectl does: with its credentials, CAs, proxies and retries. */
export class KubeTransport {
  readonly #options: KubeTransportOptions;
  #session: Session | undefined;
  #login: Promise<Session> | undefined;

  constructor(options: KubeTransportOptions) {
    this.#options = options;
  }

  /**
   * Sends a request and reads the whole response. An HTTP error status is returned, not thrown.
   *
   * @throws the error from `createError`, or the signal's reason if the request is aborted
   */
  async request(request: KubeRequest): Promise<{ status: number; text: string }> {
    const response = await this.open(request);
    try {
      return { status: response.statusCode!, text: await text(response) };
    } catch (cause) {
      throw this.#toUnreachableError(this.#session?.target, cause);
    }
  }

  /** Like `request`, but the caller reads the body. */
  async open({ method, path, headers, body, watchSignal }: KubeRequest): Promise<IncomingMessage> {
    const { timeoutMs, maxAttempts, maxRetryAfterMs, signal } = this.#options;
    const contentHeaders = body !== undefined && {
      'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
      'content-length': Buffer.byteLength(body),
    };
    for (let [attempt, wasRejected] = [1, false]; ; attempt++) {
      signal?.throwIfAborted();
      const session = await this.#getSession();
      let response: IncomingMessage;
      try {
        response = await session.client.send(new URL(session.target.cluster.server + path), {
          method,
          headers: { ...session.headers, ...contentHeaders, ...headers },
          body,
          signal: watchSignal ?? AbortSignal.timeout(timeoutMs),
        });
      } catch (cause) {
        // The server may close an idle connection just as it is reused. Only a read is safe to repeat.
        if (
          method === 'GET' &&
          attempt < maxAttempts &&
          (cause as NodeJS.ErrnoException).code === 'ECONNRESET'
        )
          continue;
        throw this.#toUnreachableError(session.target, cause);
      }
      const pauseMs = findRetryPauseMs(response);
      if (response.statusCode === 401) session.isRejected = true;
      if (response.statusCode === 401 ? wasRejected : pauseMs === undefined || attempt >= maxAttempts)
        return response;
      wasRejected ||= response.statusCode === 401;
      response.resume();
      await sleep(Math.min(pauseMs ?? 0, maxRetryAfterMs), undefined, { signal }).catch(() =>
        signal!.throwIfAborted(),
      );
    }
  }

  /** Closes the connections. A later request opens new ones. */
  close(): void {
    this.#session?.client.close();
    this.#session = undefined;
  }

  async #getSession(): Promise<Session> {
    const session = this.#session;
    if (session !== undefined && !session.isRejected && Date.now() < session.untilMs) return session;
    this.#login ??= this.#logIn(session).finally(() => (this.#login = undefined));
    return this.#login;
  }

  async #logIn(previous: Session | undefined): Promise<Session> {
    const { loadTarget, createError, environment, terminal, userAgent, timeoutMs, loginTimeoutMs } =
      this.#options;
    const target = loadTarget();
    const { cluster, user } = target;
    const signal = AbortSignal.any([AbortSignal.timeout(loginTimeoutMs), this.#options.signal ?? []].flat());
    try {
      const canReuse =
        previous?.isRejected === false &&
        Date.now() < (previous.credentials.expiresMs ?? 0) &&
        JSON.stringify(previous.target) === JSON.stringify(target);
      const credentials = canReuse
        ? previous.credentials
        : await unlessAborted(obtainCredentials(target, { environment, terminal, signal }), signal);
      const { authorization, cert, key, expiresMs = Infinity } = credentials;
      const ca = readDataOrFile(cluster['certificate-authority-data'], cluster['certificate-authority']);
      const connectionKey = JSON.stringify([cluster, ca, cert, key]);
      const client =
        previous?.connectionKey === connectionKey
          ? previous.client
          : this.#createClient(target, { ca, cert, key });
      // The requests that still use the previous connections get the time to finish.
      if (previous !== undefined && previous.client !== client)
        setTimeout(() => previous.client.close(), timeoutMs).unref();
      const headers = {
        accept: 'application/json',
        'user-agent': userAgent,
        ...(authorization !== undefined && { authorization }),
        ...buildImpersonationHeaders(user),
      };
      const untilMs = Math.min(Date.now() + SESSION_MS, expiresMs);
      return (this.#session = {
        target,
        credentials,
        connectionKey,
        client,
        headers,
        untilMs,
        isRejected: false,
      });
    } catch (cause) {
      this.#options.signal?.throwIfAborted();
      throw createError(
        'kubeconfig',
        `the context ${target.context} cannot be used for ${cluster.server}: ${describeError(cause)}`,
        { advice: `Check its user, and the files that it names. ${CHECK_KUBECTL}`, cause },
      );
    }
  }

  #createClient(
    { cluster, isInCluster }: KubeTarget,
    { ca, cert, key }: Readonly<Record<'ca' | 'cert' | 'key', string | undefined>>,
  ): HttpClient {
    const { environment, lookup, timeoutMs } = this.#options;
    const { 'tls-server-name': serverName, 'proxy-url': proxyUrl } = cluster;
    const chooseProxy = (url: URL): ReturnType<typeof findProxy> => {
      if (proxyUrl !== undefined) return parseProxy('proxy-url', proxyUrl, { allowsSocks: true });
      return isInCluster === true ? undefined : findProxy(url, environment, { allowsSocks: true });
    };
    return new HttpClient({
      environment,
      chooseProxy,
      lookup,
      keepAlive: true,
      idleMs: timeoutMs,
      connectMs: Math.min(timeoutMs, 30_000),
      tls: {
        secureContext: buildTlsContext({ ca, cert, key }, { environment }),
        rejectUnauthorized: cluster['insecure-skip-tls-verify'] !== true,
        ...(serverName !== undefined && {
          servername: isIP(serverName) === 0 ? serverName : '',
          checkServerIdentity: (_, certificate) => checkServerIdentity(serverName, certificate),
        }),
      },
    });
  }

  #toUnreachableError(target: KubeTarget | undefined, cause: unknown): Error {
    const place = target === undefined ? '' : ` at ${target.cluster.server}`;
    return this.#options.createError(
      'unreachable',
      `the Kubernetes API server${place} is unreachable: ${describeError(cause)}`,
      {
        advice: (cause instanceof HttpError ? cause.advice : undefined) ?? CHECK_KUBECTL,
        cause,
      },
    );
  }
}

/** An overloaded server answers 429, and one that starts or stops answers 5xx with `Retry-After`. */
function findRetryPauseMs({ statusCode, headers }: IncomingMessage): number | undefined {
  const seconds = /^\d+$/.exec(headers['retry-after'] ?? '')?.[0];
  if (statusCode === 429) return Number(seconds ?? 1) * 1000;
  return statusCode! >= 500 && seconds !== undefined ? Number(seconds) * 1000 : undefined;
}
