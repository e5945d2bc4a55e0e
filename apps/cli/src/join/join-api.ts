import { type components } from '@etcd-kloset/client';
import { isKlosetError, type KlosetError } from '@etcd-kloset/errors';
import { createApiClient, otherServerError, readDocument } from '../api/api-client.ts';
import { CliError } from '../cli-error.ts';
import { HOW_TO_NAME } from './inspect-kubeadm-host.ts';

type Schemas = components['schemas'];

export interface JoinApi {
  check(body: Schemas['JoinCheck']): Promise<Schemas['JoinCheckResult']>;
  update(body: Schemas['JoinUpdate']): Promise<Schemas['JoinUpdateResult']>;
}

const ADVICE = {
  unreachable: 'Check that this host reaches that address, which is `api.publicUrl` or --api.',
  untrusted: 'For a private CA, set `ca` of the join key or SSL_CERT_FILE',
};

/** Its calls throw the CliError `join.conflict`, `join.refused` or `join.api-unreachable`. */
export function connectJoinApi(url: string, key: string, cluster: string, signal: AbortSignal): JoinApi {
  const clusterPath = `/v1/join/clusters/${encodeURIComponent(cluster)}`;
  /** @param flag a boolean field that the API's answer always has. An answer without it is from another server, and is refused */
  const send = async <Result>(
    method: 'POST' | 'PUT',
    path: string,
    body: unknown,
    flag: keyof Result,
  ): Promise<Result> => {
    const client = createApiClient({ url, key, advice: ADVICE });
    try {
      const answer = await client.send(method, path, { body, signal }, readDocument<Result | null>);
      if (typeof answer?.[flag] !== 'boolean') throw otherServerError();
      return answer;
    } catch (error) {
      signal.throwIfAborted();
      throw isKlosetError(error) ? withJoinCode(error) : error;
    } finally {
      client.close();
    }
  };
  return {
    check: (body) => send<Schemas['JoinCheckResult']>('POST', `${clusterPath}/checks`, body, 'needsUpdate'),
    update: (body) => send<Schemas['JoinUpdateResult']>('PUT', clusterPath, body, 'isNew'),
  };
}

const INVALID_CLUSTER_ADVICE =
  "Ask an administrator of the services to compare the join key's settings with this cluster's addresses: those of its API server with `portForward`, and otherwise those of its etcd members.";

/** Gives an error of the client one of the codes that `join` documents. */
function withJoinCode({ message, advice, cause, context: { apiCode: code } }: KlosetError): CliError {
  if (code === undefined || code === 'http.no-such-route')
    return new CliError('join.api-unreachable', message, { advice, cause });
  const isConflict = code === 'cluster.exists' || code === 'cluster.conflict';
  return new CliError(isConflict ? 'join.conflict' : 'join.refused', message, {
    advice:
      code === 'join.name-taken'
        ? `${advice ?? ''} Otherwise choose another name. ${HOW_TO_NAME}`
        : code === 'cluster.invalid'
          ? INVALID_CLUSTER_ADVICE
          : advice,
    context: { code },
  });
}
