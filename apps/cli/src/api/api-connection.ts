/* Connects a command with `--api` to the routes of its cluster. */
import { type IncomingMessage } from 'node:http';
import { type RetryPolicy, withRetryWarnings } from '@etcd-kloset/storage';
import { type Environment } from '../options/resolve-options.ts';
import { type Report } from '../output/report.ts';
import { UsageError } from '../usage-error.ts';
import { readApiKey } from './read-api-key.ts';
import { isReusableKeyPath } from '../store/key-command.ts';
import { type ApiRequest, createApiClient } from './api-client.ts';

const ADVICE = {
  unreachable:
    'Check the address in --api. While the services are down, the owner of the store can still restore with --store.',
  untrusted: 'Add the CA of its certificate to NODE_EXTRA_CA_CERTS',
};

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

export interface ApiConnection {
  readonly url: string;
  readonly cluster: string;
  readonly retryPolicy: RetryPolicy;
  /** Like `ApiClient.send`, for a POST request to a path below `/v1/clusters/{cluster}/`. */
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
  const client = createApiClient({ url, key, advice: ADVICE });
  const post: ApiConnection['post'] = (path, request, read) =>
    client.send('POST', `/v1/clusters/${encodeURIComponent(cluster)}/${path}`, request, read);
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
