/* The command line's one client of the API, for `--api`, `join` and the Jobs of a RestoreRun. */
import { type IncomingMessage } from 'node:http';
import { ApiProblem } from '@etcd-kloset/client';
import { isKlosetError, KlosetError, requireTls } from '@etcd-kloset/errors';
import { type CaFile, HttpClient, HttpError, readBody } from '@etcd-kloset/http';
import type { WebSocket } from '@etcd-kloset/http/web-socket';
import { classifyConnectionError, StorageError, type StorageErrorCode } from '@etcd-kloset/storage';
import { CliError } from '../cli-error.ts';

const IDLE_MS = 120_000;
const MAX_DOCUMENT_BYTES = 64 * 1024 * 1024;
const TEMPORARY_STORAGE_CODES = ['storage.unreachable', 'storage.busy', 'storage.throttled'];

interface ApiClientOptions {
  readonly url: string;
  readonly key?: string;
  /** CAs to trust in addition to the system's. */
  readonly caFile?: CaFile | undefined;
  /** A connection that is idle for this long counts as dead. Default: two minutes. */
  readonly idleMs?: number;
  /** What this caller's user can do if the API does not answer, or its certificate is not trusted. */
  readonly advice: { readonly unreachable: string; readonly untrusted: string };
}

export interface ApiRequest {
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  readonly signal?: AbortSignal | undefined;
}

interface ApiClient {
  /**
   * Sends one request, through the proxy that the environment selects, and reads a response of status 200 with `read`.
   * After another response, the error's context has its `status`, and the `apiCode` if it came from the API.
   *
   * @throws StorageError, so that a temporary failure is retried as that of a store is; CliError `api.other-server`;
   * KlosetError with the code of any other problem
   */
  send<T>(
    method: 'GET' | 'POST' | 'PUT',
    path: string,
    request: ApiRequest,
    read: (response: IncomingMessage) => T | Promise<T>,
  ): Promise<T>;
  /** Like `send`, for a WebSocket. The request's signal aborts only the handshake. */
  openWebSocket(
    path: string,
    request: ApiRequest & { signal: AbortSignal },
    onOpen: (socket: WebSocket) => void,
  ): Promise<void>;
  close(): void;
}

/** @throws KlosetError `http.unencrypted`; HttpError `http.bad-ca` */
export function createApiClient({ url, key, caFile, idleMs = IDLE_MS, advice }: ApiClientOptions): ApiClient {
  requireTls(url);
  const client = new HttpClient({ keepAlive: true, idleMs, caFile });
  const toUrl = (path: string): URL => new URL(url.replace(/\/$/, '') + path);
  const commonHeaders = {
    'user-agent': 'etcd-kloset',
    ...(key !== undefined && { authorization: `Bearer ${key}` }),
  };
  const readRefusal = async (response: IncomingMessage): Promise<KlosetError> => {
    const problem = await readDocument(response).catch(() => undefined);
    return toProblemError(
      url,
      new ApiProblem({ status: response.statusCode!, headers: new Headers() }, problem),
      1000 * Number(response.headers['retry-after']) || undefined,
    );
  };
  return {
    async send(method, path, { body, headers, signal }, read) {
      try {
        const response = await client.send(toUrl(path), {
          method,
          headers: {
            ...headers,
            ...commonHeaders,
            ...(body !== undefined && { 'content-type': 'application/json' }),
          },
          body: body === undefined ? undefined : JSON.stringify(body),
          signal,
        });
        if (response.statusCode === 200) return await read(response);
        throw await readRefusal(response);
      } catch (error) {
        signal?.throwIfAborted();
        throw toConnectionError(url, error, advice);
      }
    },
    async openWebSocket(path, { headers, signal }, onOpen) {
      const { openWebSocket } = await import('@etcd-kloset/http/web-socket');
      try {
        const request = { headers: { ...headers, ...commonHeaders }, caFile, signal, onOpen };
        const refusal = await openWebSocket(toUrl(path), request);
        if (refusal === undefined) return;
        const { socket } = refusal;
        throw await readRefusal(refusal).finally(() => socket.destroy());
      } catch (error) {
        signal.throwIfAborted();
        throw toConnectionError(url, error, advice);
      }
    },
    close: () => client.close(),
  };
}

export async function readDocument<Document>(response: IncomingMessage): Promise<Document> {
  const text = (await readBody(response, MAX_DOCUMENT_BYTES)).toString();
  try {
    return JSON.parse(text) as Document;
  } catch {
    throw otherServerError();
  }
}

export function otherServerError(): CliError {
  return new CliError('api.other-server', 'The response is not from the API of etcd-kloset.', {
    advice: OTHER_SERVER_ADVICE,
  });
}

const OTHER_SERVER_ADVICE = 'Check the address of the API, and that no sign-in page is in front of it.';

const ADVICE_BY_CODE: Readonly<Record<string, string>> = {
  'cluster.unknown':
    'Check --cluster. Names are case-sensitive, and an API key sees only the clusters of its team. A retired cluster can be restored, but not backed up.',
  'http.no-such-route': 'Check the address of the API. If it is right, the services must be upgraded.',
};

function toProblemError(
  url: string,
  { status, code, message, advice }: ApiProblem,
  retryAfterMs: number | undefined,
): KlosetError {
  const text = `The API at ${url} answered: ${message}`;
  const context = {
    status,
    ...(code !== undefined && { apiCode: code }),
    ...(retryAfterMs !== undefined && { retryAfterMs }),
  };
  if (code?.startsWith('storage.') === true)
    return new StorageError(code as StorageErrorCode, text, {
      advice,
      context,
      retryable: TEMPORARY_STORAGE_CODES.includes(code),
    });
  if ([429, 502, 503, 504].includes(status) && code !== 'job.unfinished')
    return new StorageError(status === 429 ? 'storage.throttled' : 'storage.unreachable', text, {
      advice,
      context,
      retryable: true,
    });
  if (code === undefined)
    return new CliError('api.other-server', message, { advice: OTHER_SERVER_ADVICE, context });
  // The API's own advice is about the HTTP header.
  const isUnknownKey = code === 'auth.unauthenticated' && advice?.includes('Authorization') === true;
  return new KlosetError(code, text, {
    advice: isUnknownKey
      ? 'Check the key. If it was removed, ask the platform team for a new one.'
      : (ADVICE_BY_CODE[code] ?? advice),
    context,
  });
}

function toConnectionError(url: string, cause: unknown, advice: ApiClientOptions['advice']): unknown {
  if (!(cause instanceof Error) || (isKlosetError(cause) && !(cause instanceof HttpError))) return cause;
  const description = cause instanceof HttpError ? cause : classifyConnectionError(cause, advice.untrusted);
  const retryable = description === undefined || description.retryable === true;
  return new StorageError('storage.unreachable', `The API at ${url} cannot be reached`, {
    advice: retryable ? advice.unreachable : description.advice,
    retryable,
    cause,
  });
}
