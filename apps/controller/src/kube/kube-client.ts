import { setTimeout as sleep } from 'node:timers/promises';
import { describeError } from '@etcd-kloset/errors';
import { withTimeout } from '@etcd-kloset/timing';
import { HttpMethod, type KubeConfig, RequestContext, Watch } from '@kubernetes/client-node';
import { type Dispatcher, getGlobalDispatcher } from 'undici';
import { ControllerError, KubeApiError, hasKubeStatus } from '../errors.ts';
import { bindRoles } from './bind-roles.ts';
import { type KubeList } from './kube-object.ts';
import { type KubeconfigSource } from './kubeconfig.ts';

/**
 * Credentials are reloaded at this interval, because tokens and certificates are renewed while the process
 * runs.
 */
const CREDENTIALS_TTL_MS = 60_000;
const TIMEOUT_MS = 20_000;
const PAGE_SIZE = 500;
/**
 * The maximum number of attempts for a request that gets HTTP 429. An API server answers 429 while it is overloaded, or
 * while it fills the cache for a new kind.
 */
const THROTTLED_ATTEMPTS = 4;
const LONGEST_WAIT_SECONDS = 5;
/** The delays before retrying a denied request, which give a new RoleBinding time to take effect. */
const BINDING_PAUSES_MS = [200, 500, 2000];
/**
 * The maximum number of characters to quote from an error response that is not a Kubernetes Status object.
 */
const MAX_ERROR_LENGTH = 2000;

interface SignedIn {
  readonly server: string;
  readonly dispatcher: Dispatcher;
  readonly headers: Readonly<Record<string, string>>;
  until: number;
}

/** The request methods of a {@link KubeClient}, for code that also accepts a restricted client. */
export type KubeRequests = Pick<
  KubeClient,
  'get' | 'find' | 'list' | 'create' | 'replace' | 'patch' | 'removeIfPresent'
>;

/** A minimal client for the Kubernetes REST API. Objects are addressed by their API paths. */
export class KubeClient {
  readonly #kubeconfig: KubeconfigSource;
  readonly #clusterRolesToBind: readonly string[];
  #sessionPromise: Promise<SignedIn> | undefined;

  /** @param roles the ClusterRoles to bind in a namespace that denies a request; see {@link bindRoles} */
  constructor(kubeconfig: KubeconfigSource, roles: readonly string[] = []) {
    this.#clusterRolesToBind = roles;
    this.#kubeconfig = kubeconfig;
  }

  /** Starts a watch with the current kubeconfig. It never rejects: every failure goes to `done`. */
  async watch(...[path, query, onEvent, done]: Parameters<Watch['watch']>): Promise<AbortController> {
    try {
      const config = this.#kubeconfig.current();
      // Authenticate first, because the library's watch has no timeout for a credential helper. `authenticate` has a
      // timeout, and caches the token.
      await authenticate(
        config,
        new RequestContext(config.getCurrentCluster()?.server ?? '', HttpMethod.GET),
      );
      return await new Watch(config).watch(path, query, onEvent, (error?: { statusCode?: number }) => {
        if (error?.statusCode === 401) this.#kubeconfig.invalidate();
        done(error);
      });
    } catch (error) {
      done(error);
      return new AbortController();
    }
  }

  get<Answer>(path: string): Promise<Answer> {
    return this.#sendRequest('GET', path);
  }

  /** Like `get`, but returns undefined if the object does not exist. */
  find<Answer>(path: string): Promise<Answer | undefined> {
    return this.get<Answer>(path).catch(ignoreNotFound);
  }

  /** Applies a JSON merge patch (RFC 7386). */
  patch<Answer>(path: string, patch: object): Promise<Answer> {
    return this.#sendRequest('PATCH', path, patch);
  }

  /** @param options Kubernetes' DeleteOptions */
  async removeIfPresent(path: string, options?: object): Promise<void> {
    await this.#sendRequest('DELETE', path, options).catch(ignoreNotFound);
  }

  create<Answer>(path: string, object: object): Promise<Answer> {
    return this.#sendRequest('POST', path, object);
  }

  /** Fails with 409 if the object has changed since it was read. */
  replace<Answer>(path: string, object: object): Promise<Answer> {
    return this.#sendRequest('PUT', path, object);
  }

  async remove(path: string): Promise<void> {
    await this.#sendRequest('DELETE', path);
  }

  /** Lists all objects, following pagination. */
  async list<Item>(path: string, labelSelector?: string): Promise<KubeList<Item>> {
    const items: Item[] = [];
    let continueToken = '';
    for (;;) {
      const query = new URLSearchParams({
        limit: String(PAGE_SIZE),
        ...(continueToken === '' ? {} : { continue: continueToken }),
        ...(labelSelector === undefined ? {} : { labelSelector }),
      });
      const page = await this.get<KubeList<Item>>(`${path}?${query.toString()}`);
      items.push(...page.items);
      continueToken = page.metadata.continue ?? '';
      if (continueToken === '') return { metadata: page.metadata, items };
    }
  }

  /** Closes the connections. A later request reopens them. */
  async close(): Promise<void> {
    const lastSessionPromise = this.#sessionPromise;
    this.#sessionPromise = undefined;
    await closeDispatcher(await lastSessionPromise?.catch(() => undefined));
  }

  async #sendRequest<Answer>(method: string, path: string, body?: object, attempt = 1): Promise<Answer> {
    const methodAndPath = `${method} ${path.replace(/\?.*/, '')}`;
    const session = await this.#getOrRefreshCredentials();
    const { server, dispatcher, headers } = session;
    let response: Dispatcher.ResponseData;
    let responseBody: string;
    try {
      const { origin, pathname, search } = new URL(server + path);
      response = await dispatcher.request({
        origin,
        path: pathname + search,
        method,
        headers: {
          ...headers,
          accept: 'application/json',
          'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
        },
        body: body === undefined ? null : JSON.stringify(body),
        signal: AbortSignal.timeout(TIMEOUT_MS),
      });
      responseBody = await response.body.text();
    } catch (cause) {
      throw new ControllerError(
        'kubernetes.unreachable',
        `The Kubernetes API server at ${server} is unreachable: ${describeError(cause)}`,
        { retryable: true, cause },
      );
    }
    if (response.statusCode === 401 && attempt === 1) {
      // Expire the cached credentials, because the kubeconfig or its token may have been renewed.
      session.until = 0;
      this.#kubeconfig.invalidate();
      return this.#sendRequest(method, path, body, attempt + 1);
    }
    if (response.statusCode === 429 && attempt < THROTTLED_ATTEMPTS) {
      await sleep(Math.min(Number(response.headers['retry-after']) || 1, LONGEST_WAIT_SECONDS) * 1000);
      return this.#sendRequest(method, path, body, attempt + 1);
    }
    const roleBindingWaitMs = BINDING_PAUSES_MS[attempt - 1];
    if (
      response.statusCode === 403 &&
      roleBindingWaitMs !== undefined &&
      (await this.#tryBindRolesAfterDenial(parseErrorMessage(responseBody)))
    ) {
      await sleep(roleBindingWaitMs);
      return this.#sendRequest(method, path, body, attempt + 1);
    }
    if (response.statusCode >= 300)
      throw new KubeApiError(methodAndPath, response.statusCode, parseErrorMessage(responseBody));
    return JSON.parse(responseBody) as Answer;
  }

  /** Returns true if RBAC denied a request in a namespace where the controller may bind its roles. */
  async #tryBindRolesAfterDenial(denialMessage: string): Promise<boolean> {
    const [, namespace] =
      /cannot \w+ resource "(?!rolebindings).* in the namespace "([^"]+)"/.exec(denialMessage) ?? [];
    return (
      this.#clusterRolesToBind.length > 0 &&
      namespace !== undefined &&
      bindRoles(this, this.#clusterRolesToBind, namespace)
    );
  }

  async #getOrRefreshCredentials(): Promise<SignedIn> {
    const lastSessionPromise = this.#sessionPromise;
    const cachedSession = await lastSessionPromise?.catch(() => undefined);
    if (cachedSession !== undefined && cachedSession.until > performance.now()) return cachedSession;
    if (lastSessionPromise === this.#sessionPromise) {
      this.#sessionPromise = this.#loadCredentials();
      // Close the previous connections only after their running requests have finished or timed out.
      setTimeout(() => void closeDispatcher(cachedSession), TIMEOUT_MS).unref();
    }
    return this.#sessionPromise!;
  }

  async #loadCredentials(): Promise<SignedIn> {
    const config = this.#kubeconfig.current();
    const server = config.getCurrentCluster()?.server.replace(/\/$/, '');
    if (server === undefined)
      throw new ControllerError('controller.bad-kubeconfig', 'The kubeconfig has no current cluster.', {
        advice: 'Set its current-context to a context that names a cluster and a user.',
      });
    const authRequestContext = new RequestContext(server, HttpMethod.GET);
    await authenticate(config, authRequestContext);
    return {
      server,
      dispatcher: authRequestContext.getDispatcher() ?? getGlobalDispatcher(),
      headers: authRequestContext.getHeaders(),
      until: performance.now() + CREDENTIALS_TTL_MS,
    };
  }
}

/**
 * Adds credentials to the request, with a timeout because a credential helper may hang.
 * @throws ControllerError `controller.bad-kubeconfig`
 */
async function authenticate(config: KubeConfig, request: RequestContext): Promise<void> {
  try {
    const timeoutError = (): Error => new Error(`no credentials within ${TIMEOUT_MS / 1000} s`);
    await withTimeout(config.applySecurityAuthentication(request), TIMEOUT_MS, timeoutError);
  } catch (cause) {
    throw new ControllerError(
      'controller.bad-kubeconfig',
      `The controller cannot authenticate to ${new URL(request.getUrl()).origin}: ${describeError(cause)}`,
      { advice: 'Check the user of the kubeconfig, and the files that it names.', retryable: true, cause },
    );
  }
}

function ignoreNotFound(error: unknown): undefined {
  if (!hasKubeStatus(error, 404)) throw error;
  return undefined;
}

async function closeDispatcher(session: SignedIn | undefined): Promise<void> {
  if (session !== undefined && session.dispatcher !== getGlobalDispatcher()) await session.dispatcher.close();
}

function parseErrorMessage(text: string): string {
  try {
    const { message } = JSON.parse(text) as { message?: unknown };
    if (typeof message === 'string') return message;
  } catch {
    // The body is not JSON, so it probably comes from a proxy or load balancer.
  }
  return text.slice(0, MAX_ERROR_LENGTH);
}
