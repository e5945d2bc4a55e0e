import https from 'node:https';
import { text } from 'node:stream/consumers';
import { describeError } from '@etcd-kloset/errors';
import { findApiServer, readKubeconfig } from '@etcd-kloset/hosts';
import { buildTlsContext } from '@etcd-kloset/http';
import { type HostContext } from '../host-context.ts';
import { checkEtcd, type EtcdCheck, type EtcdCheckRequest } from './etcd-check.ts';
import { runsOnHostItself, runOnHost } from './run-on-host.ts';

export const ADMIN_KUBECONFIG = '/etc/kubernetes/admin.conf';
const REQUEST_MS = 10_000;

/** What the checks ask of one host, whether it is this machine or is reached over SSH. */
export interface HostProbes {
  checkEtcd(request: EtcdCheckRequest): Promise<EtcdCheck>;
  /** Undefined if the host has no API server or no admin kubeconfig. */
  findKubernetes(): Promise<KubernetesAddresses | undefined>;
  /** Sends a GET request to an API server, with the credentials of the admin kubeconfig. */
  getFromApiServer(request: { server: string; path: string }): Promise<ApiAnswer>;
  /** Names of the active backup timers and `follow` services of this program. */
  listBackupUnits(): Promise<string[]>;
  /** Starts the service of each active backup timer, without waiting for it. */
  startBackups(): Promise<void>;
}

export interface KubernetesAddresses {
  /** The API server of this host. */
  readonly local: string;
  /** The address that kubectl and the kubelets use, normally a load balancer. */
  readonly endpoint: string;
}

/** `text` is the body, or the reason for a failure. */
export interface ApiAnswer {
  readonly ok: boolean;
  readonly text: string;
}

export function createHostProbes(context: HostContext): HostProbes {
  const { hostFileSystem, signal } = context;
  const listBackupUnits = async (): Promise<string[]> => {
    if (!runsOnHostItself(hostFileSystem)) return [];
    const systemctlArgs = ['list-units', '--plain', '--no-legend', '--state=active,activating'];
    const { stdout } = await runOnHost(
      'systemctl',
      [...systemctlArgs, 'etcd-backup*.timer', 'etcd-follow*.service'],
      signal,
    );
    return stdout.match(/^etcd-\S+/gm) ?? [];
  };
  return {
    checkEtcd: (request) => checkEtcd(context, request),
    async findKubernetes() {
      const local = (await findApiServer(hostFileSystem))?.url;
      if (local === undefined) return undefined;
      // A kubeconfig that cannot be read must fail the checks instead of skipping them. Each request reports the error.
      const credentials = await readKubeconfig(hostFileSystem, ADMIN_KUBECONFIG).catch(() => ({
        server: local,
      }));
      return credentials && { local, endpoint: credentials.server };
    },
    getFromApiServer: ({ server, path }) => callApiServer(context, server, path),
    listBackupUnits,
    async startBackups() {
      for (const timerUnitName of (await listBackupUnits()).filter((unit) => unit.endsWith('.timer'))) {
        await runOnHost(
          'systemctl',
          ['start', '--no-block', timerUnitName.replace(/timer$/, 'service')],
          signal,
        );
      }
    },
  };
}

/** Sends a GET request, or a merge patch if one is given, with the credentials of the admin kubeconfig. */
export async function callApiServer(
  { hostFileSystem, signal }: HostContext,
  server: string,
  path: string,
  patch?: object,
): Promise<ApiAnswer> {
  try {
    const { ca, cert, key, server: endpoint } = (await readKubeconfig(hostFileSystem, ADMIN_KUBECONFIG))!;
    // Verify a local API server under the name `kubernetes`. Its certificate always has that name, but lacks the
    // loopback address.
    const serverNameOption = server === endpoint ? {} : { servername: 'kubernetes' };
    const tlsOptions = { secureContext: buildTlsContext({ ca, cert, key }), ...serverNameOption };
    return await sendRequest(`${server}${path}`, { ...tlsOptions, signal }, patch);
  } catch (error) {
    signal.throwIfAborted();
    return { ok: false, text: describeError(error) };
  }
}

/** Requests only metadata, because only the names of nodes are needed and a whole Node object is large. */
const ONLY_METADATA = 'application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1';

function sendRequest(url: string, options: https.RequestOptions, patch?: object): Promise<ApiAnswer> {
  const headers = {
    accept: url.endsWith('/nodes') ? ONLY_METADATA : 'application/json',
    ...(patch && { 'content-type': 'application/merge-patch+json' }),
  };
  const method = patch === undefined ? 'GET' : 'PATCH';
  return new Promise((resolve, reject) => {
    const request = https.request(
      url,
      { ...options, method, headers, agent: false, timeout: REQUEST_MS },
      (response) => {
        text(response).then((body) => {
          const isSuccess = response.statusCode === 200;
          // A failing /readyz lists every check, with [-] before those that fail.
          const reason = body.match(/^\[-\]\S+/gm)?.join(' ') ?? body.slice(0, 200).trim();
          resolve({ ok: isSuccess, text: isSuccess ? body : `HTTP ${response.statusCode!} ${reason}` });
        }, reject);
      },
    );
    request.on('error', reject).on('timeout', () => request.destroy(new Error('the request timed out')));
    request.end(patch && JSON.stringify(patch));
  });
}
