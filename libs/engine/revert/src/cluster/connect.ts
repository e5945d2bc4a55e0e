import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describeError } from '@etcd-kloset/errors';
import { getStringAtPath, isObject, type JsonObject, parseJson, toJson } from '@etcd-kloset/kubernetes';
import { MINUTE_MS, unlessAborted, withTimeout } from '@etcd-kloset/timing';
import { HttpMethod, KubeConfig, RequestContext } from '@kubernetes/client-node';
import { Agent, type Dispatcher } from 'undici';
import { parse } from 'yaml';
import { KubeStatusError, RevertError } from '../revert-error.ts';
import { type KubeApi } from './kube-api.ts';

/** Longer than the API server's own limit, so that a slow webhook is reported by its name. */
const TIMEOUT_MS = 70_000;
/** A credential plugin may wait for a login in the browser. */
const LOGIN_TIMEOUT_MS = 2 * MINUTE_MS;
const MAX_ATTEMPTS = 6;
const MAX_ERROR_LENGTH = 1000;

interface ConnectOptions {
  /** The value of KUBECONFIG: one file, or several of which the first definition of a name wins. */
  readonly kubeconfig: string;
  readonly context: string | undefined;
  readonly signal: AbortSignal;
}

interface Session {
  readonly dispatcher: Dispatcher;
  readonly headers: Record<string, string>;
}

/** @throws RevertError `revert.bad-kubeconfig` */
export function connectToCluster(options: ConnectOptions): KubeApi {
  const config = loadKubeconfig(options);
  const server = config.getCurrentCluster()!.server.replace(/\/$/, '');
  const sessions = [] as Promise<Session>[];
  const request = async (
    ...[method, requestPath, body, attempt = 1]: [...Parameters<KubeApi['request']>, attempt?: number]
  ): Promise<JsonObject> => {
    options.signal.throwIfAborted();
    if (sessions.length === 0) sessions.push(authenticate(config, server));
    const session = sessions.at(-1)!;
    const { status, text } = await send(
      await unlessAborted(session, options.signal),
      method,
      server + requestPath,
      body,
    );
    if (status === 401 && attempt === 1) {
      // The token may have expired while the user read the plan.
      if (session === sessions.at(-1)) sessions.push(authenticate(loadKubeconfig(options), server));
      return request(method, requestPath, body, attempt + 1);
    }
    if (status === 429 && attempt < MAX_ATTEMPTS) {
      await sleep(attempt * 500);
      return request(method, requestPath, body, attempt + 1);
    }
    if (status === 401)
      throw new RevertError('revert.bad-kubeconfig', `${server} rejects the credentials of the kubeconfig`, {
        advice: 'Check that kubectl works with this context.',
      });
    const document = parseDocument(text);
    if (status < 300 && document !== undefined) return document;
    throw new KubeStatusError(
      status,
      (getStringAtPath(document, 'message') || `HTTP ${status}: ${text}`).slice(0, MAX_ERROR_LENGTH),
    );
  };
  return {
    server,
    context: config.getCurrentContext(),
    namespace: config.getContextObject(config.getCurrentContext())?.namespace ?? 'default',
    request,
    async close() {
      for (const session of sessions)
        await Promise.race([session, Promise.resolve(undefined)]).then(
          (opened) => opened?.dispatcher.destroy(),
          () => undefined,
        );
    },
  };
}

/** A started request is never aborted, so that its outcome is known. */
async function send(
  { dispatcher, headers }: Session,
  method: string,
  url: string,
  body: JsonObject | undefined,
): Promise<{ status: number; text: string }> {
  const { origin, pathname, search } = new URL(url);
  try {
    const response = await dispatcher.request({
      origin,
      path: pathname + search,
      method,
      headers: { ...headers, accept: 'application/json', 'content-type': 'application/json' },
      body: body === undefined ? null : toJson(body),
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
    return { status: response.statusCode, text: await response.body.text() };
  } catch (cause) {
    throw new RevertError(
      'revert.unreachable',
      `the API server at ${origin} is unreachable: ${describeError(cause)}`,
      {
        advice:
          'Check that kubectl works with this context. If the control plane is down, use `etcd-kloset recover`.',
        cause,
      },
    );
  }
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

async function authenticate(config: KubeConfig, server: string): Promise<Session> {
  const context = new RequestContext(server, HttpMethod.GET);
  try {
    await withTimeout(
      config.applySecurityAuthentication(context),
      LOGIN_TIMEOUT_MS,
      () => new Error('the credential plugin did not answer'),
    );
  } catch (cause) {
    throw new RevertError(
      'revert.bad-kubeconfig',
      `there are no credentials for ${server}: ${describeError(cause)}`,
      {
        advice: 'Run a kubectl command first if the cluster needs an interactive login.',
        cause,
      },
    );
  }
  return { dispatcher: context.getDispatcher() ?? new Agent(), headers: context.getHeaders() };
}

/** The library's own search is not used, because it falls back to a server that the user never named. */
function loadKubeconfig({ kubeconfig, context }: ConnectOptions): KubeConfig {
  const configs = kubeconfig
    .split(path.delimiter)
    .filter((file) => existsSync(file))
    .map(readKubeconfigFile);
  const config = new KubeConfig();
  config.loadFromOptions({
    clusters: configs.flatMap(({ clusters }) => clusters),
    users: configs.flatMap(({ users }) => users),
    contexts: configs.flatMap(({ contexts }) => contexts),
    currentContext: context ?? configs.find(({ currentContext }) => currentContext)?.currentContext ?? '',
  });
  if (config.getCurrentCluster() !== null) return config;
  const problem =
    configs.length === 0
      ? 'does not exist'
      : `has no ${context === undefined ? 'current context' : `context ${context}`} that names a cluster`;
  throw new RevertError('revert.bad-kubeconfig', `the kubeconfig ${kubeconfig} ${problem}`, {
    advice: 'Choose the cluster with --kubeconfig FILE and --context NAME.',
  });
}

interface ExecPlugin {
  apiVersion?: string;
  command: string;
  env?: { name: string; value: string }[] | null;
}

/** Adds what kubectl does and the library does not: token files, relative plugins, and the request that a plugin expects. */
function readKubeconfigFile(file: string): KubeConfig {
  const config = new KubeConfig();
  const folder = path.dirname(path.resolve(file));
  try {
    const text = readFileSync(file, 'utf8');
    config.loadFromString(text);
    config.makePathsAbsolute(folder);
    const { users } = parse(text) as { users?: { name: string; user?: { tokenFile?: string } }[] | null };
    for (const user of config.users) {
      const tokenFile = users?.find(({ name }) => name === user.name)?.user?.tokenFile;
      if (tokenFile !== undefined && existsSync(path.resolve(folder, tokenFile)))
        Object.assign(user, { token: readFileSync(path.resolve(folder, tokenFile), 'utf8').trim() });
      const plugin = user.exec as ExecPlugin | undefined;
      if (plugin === undefined) continue;
      if (plugin.command.includes('/')) plugin.command = path.resolve(folder, plugin.command);
      const request = { apiVersion: plugin.apiVersion, kind: 'ExecCredential', spec: { interactive: false } };
      plugin.env = [...(plugin.env ?? []), { name: 'KUBERNETES_EXEC_INFO', value: JSON.stringify(request) }];
    }
    return config;
  } catch (cause) {
    // A YAML error is not attached as the cause, because it quotes the file, which holds credentials.
    throw new RevertError('revert.bad-kubeconfig', `the kubeconfig ${file} cannot be read`, {
      advice: 'Check its permissions, and that kubectl accepts it.',
      cause: cause instanceof Error && 'syscall' in cause ? cause : undefined,
    });
  }
}
