import { randomUUID } from 'node:crypto';
import { type components } from '@etcd-kloset/client';
import { isKlosetError, type KlosetError } from '@etcd-kloset/errors';
import type { WebSocket } from '@etcd-kloset/http/web-socket';
import { createApiClient, otherServerError, readDocument } from '../api/api-client.ts';
import { CliError } from '../cli-error.ts';
import { HOW_TO_NAME, type KubeadmHost } from './inspect-kubeadm-host.ts';

type Schemas = components['schemas'];
type Body<Name extends keyof Schemas> = Omit<Schemas[Name], 'secret' | 'hostKey' | 'process'>;

/** Its calls throw the CliError `join.conflict`, `join.refused` or `join.api-unreachable`. */
export interface JoinApi {
  check(body: Body<'JoinCheck'>): Promise<Schemas['JoinCheckResult']>;
  update(body: Body<'JoinUpdate'>): Promise<Schemas['JoinUpdateResult']>;
  openWebSocket(path: 'tunnel' | `connections/${string}`, onOpen: (socket: WebSocket) => void): Promise<void>;
}

const ADVICE = {
  unreachable: 'Check that this host reaches that address, which is `api.publicUrl` or --api.',
  untrusted: 'For a private CA, set `ca` of the join key and apply the manifest again, or set SSL_CERT_FILE',
};

/** @param readKey is called for each request, so that a replaced join key needs no restart */
export function connectJoinApi(
  url: string,
  readKey: () => Promise<string>,
  { cluster, secret, hostKey: { publicKey: hostKey } }: Pick<KubeadmHost, 'cluster' | 'secret' | 'hostKey'>,
  signal: AbortSignal,
): JoinApi {
  const clusterPath = `/v1/join/clusters/${encodeURIComponent(cluster)}`;
  const process = randomUUID();
  const withClient = async <Result>(
    work: (client: ReturnType<typeof createApiClient>) => Promise<Result>,
  ): Promise<Result> => {
    const client = createApiClient({ url, key: await readKey(), advice: ADVICE });
    try {
      return await work(client);
    } catch (error) {
      signal.throwIfAborted();
      throw isKlosetError(error) ? withJoinCode(error) : error;
    } finally {
      client.close();
    }
  };
  /** @param flag a boolean field that the API's answer always has. An answer without it is from another server, and is refused */
  const send = <Result>(
    method: 'POST' | 'PUT',
    path: string,
    fields: object,
    flag: keyof Result,
  ): Promise<Result> =>
    withClient(async (client) => {
      const body = { ...fields, secret, hostKey, process };
      const answer = await client.send(method, path, { body, signal }, readDocument<Result | null>);
      if (typeof answer?.[flag] !== 'boolean') throw otherServerError();
      return answer;
    });
  const headers = { 'join-secret': secret, 'join-host-key': hostKey, 'join-process': process };
  return {
    check: (body) => send<Schemas['JoinCheckResult']>('POST', `${clusterPath}/checks`, body, 'needsUpdate'),
    update: (body) => send<Schemas['JoinUpdateResult']>('PUT', clusterPath, body, 'isNew'),
    openWebSocket: (path, onOpen) =>
      withClient((client) => client.openWebSocket(`${clusterPath}/${path}`, { headers, signal }, onOpen)),
  };
}

/** Gives an error of the client one of the codes that `join` documents. */
function withJoinCode({ message, advice, cause, context }: KlosetError): CliError {
  const { apiCode: code, retryAfterMs } = context;
  if (code === undefined || code === 'http.no-such-route')
    return new CliError('join.api-unreachable', message, { advice, cause, context: { retryAfterMs } });
  const isConflict = code === 'cluster.exists' || code === 'cluster.conflict';
  return new CliError(isConflict ? 'join.conflict' : 'join.refused', message, {
    advice:
      code === 'join.name-taken' ? `${advice ?? ''} Otherwise choose another name. ${HOW_TO_NAME}` : advice,
    context: { code, retryAfterMs },
  });
}
