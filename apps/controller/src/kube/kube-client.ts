import { createInterface } from 'node:readline';
import { text as readText } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { KubeTransport } from '@etcd-kloset/http/kubernetes';
import { type Watch } from '@kubernetes/client-node';
import { KubeApiError, hasKubeStatus } from '../errors.ts';
import { bindRoles } from './bind-roles.ts';
import { type KubeList } from './kube-object.ts';
import { createConnectionError, type KubeconfigSource } from './kubeconfig.ts';

const TIMEOUT_MS = 20_000;
const PAGE_SIZE = 500;
/**
 * The maximum number of attempts for a request that gets HTTP 429. An API server answers 429 while it is overloaded, or
 * while it fills the cache for a new kind.
 */
const THROTTLED_ATTEMPTS = 4;
const LONGEST_WAIT_MS = 5000;
/** The delays before retrying a denied request, which give a new RoleBinding time to take effect. */
const BINDING_PAUSES_MS = [200, 500, 2000];
/**
 * The maximum number of characters to quote from an error response that is not a Kubernetes Status object.
 */
const MAX_ERROR_LENGTH = 2000;

/** The request methods of a {@link KubeClient}, for code that also accepts a restricted client. */
export type KubeRequests = Pick<
  KubeClient,
  'get' | 'find' | 'list' | 'create' | 'replace' | 'patch' | 'removeIfPresent'
>;

/** A minimal client for the Kubernetes REST API. Objects are addressed by their API paths. */
export class KubeClient {
  readonly #transport: KubeTransport;
  readonly #clusterRolesToBind: readonly string[];

  /** @param roles the ClusterRoles to bind in a namespace that denies a request; see {@link bindRoles} */
  constructor(kubeconfig: KubeconfigSource, roles: readonly string[] = [], environment = process.env) {
    this.#clusterRolesToBind = roles;
    this.#transport = new KubeTransport({
      loadTarget: kubeconfig,
      createError: createConnectionError,
      environment,
      userAgent: 'etcd-kloset-controller',
      timeoutMs: TIMEOUT_MS,
      loginTimeoutMs: TIMEOUT_MS,
      maxAttempts: THROTTLED_ATTEMPTS,
      maxRetryAfterMs: LONGEST_WAIT_MS,
    });
  }

  /** Starts a watch. It never rejects: every failure goes to `done`, and a silent watch ends with a `TimeoutError`. */
  watch(...[path, query, onEvent, done]: Parameters<Watch['watch']>): Promise<AbortController> {
    const stopController = new AbortController();
    const parameters = new URLSearchParams({ ...(query as Record<string, string>), watch: 'true' });
    const readEvents = async (): Promise<void> => {
      const response = await this.#transport.open({
        method: 'GET',
        path: `${path}?${parameters.toString()}`,
        watchSignal: stopController.signal,
      });
      const { statusCode } = response;
      // The informer lists the objects again if it finds the `statusCode` 410.
      if (statusCode !== 200)
        throw Object.assign(
          new KubeApiError(`GET ${path}`, statusCode!, parseErrorMessage(await readText(response))),
          { statusCode },
        );
      for await (const line of createInterface({ input: response })) {
        const event = JSON.parse(line) as { type: string; object: unknown };
        onEvent(event.type, event.object, event);
      }
    };
    readEvents().then(() => done(null), done);
    return Promise.resolve(stopController);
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
  close(): Promise<void> {
    this.#transport.close();
    return Promise.resolve();
  }

  async #sendRequest<Answer>(method: string, path: string, body?: object, attempt = 1): Promise<Answer> {
    const methodAndPath = `${method} ${path.replace(/\?.*/, '')}`;
    const { status, text: responseBody } = await this.#transport.request({
      method,
      path,
      body: body && JSON.stringify(body),
    });
    const roleBindingWaitMs = BINDING_PAUSES_MS[attempt - 1];
    if (
      status === 403 &&
      roleBindingWaitMs !== undefined &&
      (await this.#tryBindRolesAfterDenial(parseErrorMessage(responseBody)))
    ) {
      await sleep(roleBindingWaitMs);
      return this.#sendRequest(method, path, body, attempt + 1);
    }
    if (status >= 300) throw new KubeApiError(methodAndPath, status, parseErrorMessage(responseBody));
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
}

function ignoreNotFound(error: unknown): undefined {
  if (!hasKubeStatus(error, 404)) throw error;
  return undefined;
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
