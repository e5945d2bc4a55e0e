import { once } from 'node:events';
import { type IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { json, text } from 'node:stream/consumers';

/** An object as the Kubernetes API returns it. */
export interface ApiObject {
  readonly apiVersion?: string;
  readonly kind?: string;
  readonly metadata: ApiMetadata;
  readonly [field: string]: unknown;
}

interface ApiMetadata {
  readonly name: string;
  readonly namespace?: string;
  readonly uid?: string;
  readonly resourceVersion?: string;
  readonly [field: string]: unknown;
}

export interface ApiList {
  readonly metadata: { readonly resourceVersion: string };
  readonly items: readonly ApiObject[];
}

export interface WatchEvent {
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED';
  readonly object: ApiObject;
}

/** The Status object with which Kubernetes reports an error. */
interface ApiStatus {
  readonly code?: number;
  readonly message?: string;
}

class KubeApiError extends Error {
  /** The HTTP status, such as 410 if the revision that a watch requests has been compacted. */
  readonly code: number;

  constructor(what: string, code: number, message: string) {
    super(`${what}: ${code} ${message}`);
    this.name = 'KubeApiError';
    this.code = code;
  }
}

export interface KubeClientOptions {
  readonly url: string;
  /** The PEM certificate of the CA that signed the server's certificate. */
  readonly ca: Buffer;
  readonly token: string;
}

/** The REST API of a kube-apiserver. Paths are those of the API, such as `/api/v1/namespaces/default/secrets`. */
export class KubeClient {
  readonly #options: KubeClientOptions;

  constructor(options: KubeClientOptions) {
    this.#options = options;
  }

  /** Whether the server responds and reports that it is ready. */
  async isReady(): Promise<boolean> {
    try {
      (await this.#send('GET', '/readyz')).resume();
      return true;
    } catch {
      return false;
    }
  }

  get<Answer = ApiObject>(path: string): Promise<Answer> {
    return this.#requestJson('GET', path);
  }

  list(path: string): Promise<ApiList> {
    return this.get(path);
  }

  create(path: string, object: object): Promise<ApiObject> {
    return this.#requestJson('POST', path, object);
  }

  /** Updates the given fields with a merge patch. */
  mergePatch(path: string, fields: object): Promise<ApiObject> {
    return this.#requestJson('PATCH', path, fields);
  }

  delete(path: string): Promise<unknown> {
    return this.#requestJson('DELETE', path);
  }

  /**
   * Yields the changes after `resourceVersion` until the server ends the watch. Throws {@link KubeApiError}
   * if the server rejects the watch, either immediately or with an error event.
   */
  async *watch(path: string, resourceVersion: string): AsyncGenerator<WatchEvent, void> {
    const url = `${path}?watch=true&resourceVersion=${resourceVersion}`;
    for await (const line of readLines(await this.#send('GET', url))) {
      const event = JSON.parse(line) as WatchEvent | { type: 'ERROR'; object: ApiStatus };
      if (event.type === 'ERROR') throw toKubeApiError(`GET ${url}`, event.object);
      yield event;
    }
  }

  async #requestJson<Answer>(method: string, path: string, body?: object): Promise<Answer> {
    return (await json(await this.#send(method, path, body))) as Answer;
  }

  async #send(method: string, path: string, body?: object): Promise<IncomingMessage> {
    const { url, ca, token } = this.#options;
    const httpRequest = request(`${url}${path}`, {
      method,
      ca,
      headers: {
        authorization: `Bearer ${token}`,
        accept: 'application/json',
        'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
      },
    });
    httpRequest.end(body === undefined ? undefined : JSON.stringify(body));
    const [response] = (await once(httpRequest, 'response')) as [IncomingMessage];
    if (response.statusCode! < 300) return response;
    throw toKubeApiError(`${method} ${path}`, { code: response.statusCode, message: await text(response) });
  }
}

async function* readLines(response: IncomingMessage): AsyncGenerator<string, void> {
  let partialLine = '';
  for await (const part of response.setEncoding('utf8') as AsyncIterable<string>) {
    const lines = (partialLine + part).split('\n');
    partialLine = lines.pop()!;
    yield* lines;
  }
}

function toKubeApiError(what: string, { code = 0, message = '' }: ApiStatus): KubeApiError {
  return new KubeApiError(what, code, message);
}
