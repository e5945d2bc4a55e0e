import { type Answered, ApiProblem, bodyOf, type components, createClient } from '@etcd-kloset/client';
import { describeError } from '@etcd-kloset/errors';
import { directFetch } from '@etcd-kloset/http';
import { CliError } from '../cli-error.ts';
import { HOW_TO_NAME } from './inspect-kubeadm-host.ts';

type Schemas = components['schemas'];

export interface JoinApi {
  check(body: Schemas['JoinCheck']): Promise<Schemas['JoinCheckResult']>;
  update(body: Schemas['JoinUpdate']): Promise<Schemas['JoinUpdateResult']>;
}

/** The API may test the old and the new connection to etcd before it answers. */
const TIMEOUT_MS = 90_000;

/** Its calls throw the CliError `join.conflict`, `join.refused` or `join.api-unreachable`. */
export function connectJoinApi(url: string, key: string, cluster: string, signal: AbortSignal): JoinApi {
  const client = createClient({
    url,
    key,
    fetch: (request) => directFetch(request, AbortSignal.any([signal, AbortSignal.timeout(TIMEOUT_MS)])),
  });
  const params = { path: { cluster } };
  /** @param flag a boolean field that the API's answer always has. An answer without it is from another server, and is refused */
  const readAnswer = async <Body>(
    call: Promise<Answered<Body>>,
    flag: keyof NonNullable<Body>,
  ): Promise<NonNullable<Body>> => {
    const answer = (await bodyOf(call).catch((error: unknown) => {
      signal.throwIfAborted();
      throw toJoinError(url, error);
    })) as NonNullable<Body> | null;
    if (typeof answer?.[flag] !== 'boolean') throw otherServerError(url);
    return answer;
  };
  return {
    check: (body) =>
      readAnswer(client.POST('/v1/join/clusters/{cluster}/checks', { params, body }), 'needsUpdate'),
    update: (body) => readAnswer(client.PUT('/v1/join/clusters/{cluster}', { params, body }), 'isNew'),
  };
}

function otherServerError(url: string): CliError {
  return new CliError(
    'join.api-unreachable',
    `The answer from ${url} is not from the API's routes for joining.`,
    {
      advice: 'Check `api.publicUrl` or --api, and that no sign-in page is in front of that address.',
    },
  );
}

const ADVICE_BY_CODE: Readonly<Record<string, string>> = {
  'cluster.invalid':
    "Ask an administrator of the services to compare the join key's settings with this cluster's addresses: those of its API server with `portForward`, and otherwise those of its etcd members.",
};

function toJoinError(url: string, error: unknown): CliError {
  if (error instanceof SyntaxError || (error instanceof ApiProblem && error.code === 'http.no-such-route'))
    return otherServerError(url);
  if (!(error instanceof ApiProblem) || error.code === undefined) {
    const reason = error instanceof TypeError && error.cause !== undefined ? error.cause : error;
    return new CliError(
      'join.api-unreachable',
      `The API at ${url} does not answer: ${describeError(reason)}`,
      {
        advice:
          'Check that this host reaches that address. For a private CA, set `ca` of the join key, or SSL_CERT_FILE.',
        cause: error,
      },
    );
  }
  const { code, message, advice = '' } = error;
  return new CliError(
    ['cluster.exists', 'cluster.conflict'].includes(code) ? 'join.conflict' : 'join.refused',
    message,
    {
      advice:
        code === 'join.name-taken'
          ? `${advice} Otherwise choose another name. ${HOW_TO_NAME}`
          : (ADVICE_BY_CODE[code] ?? error.advice),
      context: { code },
    },
  );
}
