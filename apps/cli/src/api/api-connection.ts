/* Sends the requests of a command with `--api`. Failures become storage errors, so they are retried as those of a store are. */
import { type IncomingMessage } from 'node:http';
import { ApiProblem } from '@etcd-kloset/client';
import { isKlosetError, KlosetError } from '@etcd-kloset/errors';
import { HttpClient, HttpError, readBody } from '@etcd-kloset/http';
import {
  classifyConnectionError,
  type RetryPolicy,
  StorageError,
  type StorageErrorCode,
  withRetryWarnings,
} from '@etcd-kloset/storage';
import { type Environment } from '../options/resolve-options.ts';
import { type Report } from '../output/report.ts';
import { UsageError } from '../usage-error.ts';
import { readApiKey } from './read-api-key.ts';
import { isReusableKeyPath } from '../store/key-command.ts';
import { CliError } from '../cli-error.ts';

const IDLE_MS = 120_000;
const MAX_DOCUMENT_BYTES = 64 * 1024 * 1024;
const TEMPORARY_STORAGE_CODES = ['storage.unreachable', 'storage.busy', 'storage.throttled'];

export interface ApiInvocation {
  readonly options: {
    readonly apiKeyFile?: string | undefined;
    readonly cluster?: string | undefined;
    readonly retryTimeout: number | undefined;
  };
  readonly environment: Environment;
  readonly report: Report;
  readonly signal: AbortSignal;
}

interface ApiRequest {
  readonly body: unknown;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface ApiConnection {
  readonly url: string;
  readonly cluster: string;
  readonly retryPolicy: RetryPolicy;
  /**
   * Sends one POST request to a path below `/v1/clusters/{cluster}/`, and reads a successful response with `read`.
   *
   * @throws StorageError, which is retryable after a temporary failure; KlosetError with the code of any other problem
   */
  post<T>(path: string, request: ApiRequest, read: (response: IncomingMessage) => Promise<T>): Promise<T>;
}

/** A pipe can be read only once, but a command may connect several times. */
const keysByFile = new Map<string, string>();

/** @throws UsageError if the cluster or the key is missing */
export async function withApiConnection<T>(
  url: string,
  { options: { apiKeyFile, cluster, retryTimeout }, environment, report, signal }: ApiInvocation,
  work: (connection: ApiConnection) => Promise<T>,
): Promise<T> {
  if (cluster === undefined)
    throw new UsageError('--api needs --cluster.', 'Give --cluster NAME, or set ETCD_KLOSET_CLUSTER.');
  const key = keysByFile.get(apiKeyFile ?? '') ?? (await readApiKey(apiKeyFile, environment, report.warn));
  if (apiKeyFile !== undefined && !isReusableKeyPath(apiKeyFile)) keysByFile.set(apiKeyFile, key);
  const { protocol, hostname } = new URL(url);
  if (protocol === 'http:' && !/^(localhost|127\.[\d.]+|\[::1\])$/.test(hostname))
    report.warn(`${url} does not use TLS, so the API key and the keys of the backups are sent unencrypted`);
  const client = new HttpClient({ keepAlive: true, idleMs: IDLE_MS });
  const post: ApiConnection['post'] = async (path, request, read) => {
    try {
      const response = await client.send(
        new URL(`${url}/v1/clusters/${encodeURIComponent(cluster)}/${path}`),
        {
          method: 'POST',
          headers: { ...request.headers, authorization: `Bearer ${key}`, 'content-type': 'application/json' },
          body: JSON.stringify(request.body),
          signal: request.signal,
        },
      );
      if (response.statusCode === 200) return await read(response);
      const body = await readDocument(response).catch(() => undefined);
      throw toProblemError(
        url,
        new ApiProblem({ status: response.statusCode!, headers: new Headers() }, body),
      );
    } catch (error) {
      request.signal?.throwIfAborted();
      throw toConnectionError(url, error);
    }
  };
  const retryPolicy = withRetryWarnings(
    { signal, longestPauseMs: 5000, ...(retryTimeout !== undefined && { giveUpAfterMs: retryTimeout }) },
    report.warn,
  );
  try {
    return await work({ url, cluster, retryPolicy, post });
  } finally {
    client.close();
  }
}

export async function readDocument<Document>(response: IncomingMessage): Promise<Document> {
  const text = (await readBody(response, MAX_DOCUMENT_BYTES)).toString();
  try {
    return JSON.parse(text) as Document;
  } catch {
    throw new CliError('api.other-server', 'The response is not from the API of etcd-kloset.', {
      advice: OTHER_SERVER_ADVICE,
    });
  }
}

const OTHER_SERVER_ADVICE = 'Check the address in --api, and that no sign-in page is in front of it.';

const ADVICE_BY_CODE: Readonly<Record<string, string>> = {
  'cluster.unknown':
    'Check --cluster. Names are case-sensitive, and an API key sees only the clusters of its team. A retired cluster can be restored, but not backed up.',
  'http.no-such-route': 'Check the address in --api. If it is right, the services must be upgraded.',
};

function toProblemError(url: string, { status, code, message, advice }: ApiProblem): KlosetError {
  const text = `The API at ${url} answered: ${message}`;
  if (code?.startsWith('storage.') === true)
    return new StorageError(code as StorageErrorCode, text, {
      advice,
      retryable: TEMPORARY_STORAGE_CODES.includes(code),
    });
  if ([429, 502, 503, 504].includes(status) && code !== 'job.unfinished')
    return new StorageError(status === 429 ? 'storage.throttled' : 'storage.unreachable', text, {
      advice,
      retryable: true,
    });
  if (code === undefined) return new CliError('api.other-server', message, { advice: OTHER_SERVER_ADVICE });
  // The API's own advice is about the HTTP header.
  const isUnknownKey = code === 'auth.unauthenticated' && advice?.includes('Authorization') === true;
  return new KlosetError(code, text, {
    advice: isUnknownKey
      ? 'Check the key. If it was removed, ask the platform team for a new one.'
      : (ADVICE_BY_CODE[code] ?? advice),
  });
}

function toConnectionError(url: string, cause: unknown): unknown {
  if (!(cause instanceof Error) || (isKlosetError(cause) && !(cause instanceof HttpError))) return cause;
  const description =
    cause instanceof HttpError
      ? cause
      : classifyConnectionError(cause, 'Add the CA of its certificate to NODE_EXTRA_CA_CERTS');
  const retryable = description === undefined || description.retryable === true;
  return new StorageError('storage.unreachable', `The API at ${url} cannot be reached`, {
    advice: retryable ? UNREACHABLE_ADVICE : description.advice,
    retryable,
    cause,
  });
}

const UNREACHABLE_ADVICE =
  'Check the address in --api. While the services are down, the owner of the store can still restore with --store.';
