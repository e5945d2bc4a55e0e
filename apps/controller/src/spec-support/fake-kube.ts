import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { type AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { KubeClient } from '../kube/kube-client.ts';
import { type SecretObject } from '../kube/kube-object.ts';
import { type BackupRun } from '../resources/backup-run.ts';
import { type BackupTarget } from '../resources/backup-target.ts';

type Stored = SecretObject & Partial<Pick<BackupTarget & BackupRun, 'status'>>;

/**
 * A fake Kubernetes API server with the features that the controller uses: lists, watches, and updates with
 * conflict detection.
 */
export class FakeKube {
  readonly client: KubeClient;
  readonly url: string;
  readonly #server: Server;
  /** The stored objects, by API path. */
  readonly #objects = new Map<string, Stored>();
  readonly #watches = new Map<ServerResponse, string>();
  readonly #events: { readonly path: string; readonly revision: number; readonly line: string }[] = [];
  #revision = 1;
  /** If true, the server answers requests with 503. */
  isUnavailable = false;
  /** The only bearer token that the server accepts. By default it requires none. */
  token: string | undefined;

  private constructor(server: Server) {
    this.#server = server;
    const { port } = server.address() as AddressInfo;
    this.url = `http://127.0.0.1:${port}`;
    this.client = new KubeClient(() => ({
      context: 'fake',
      namespace: 'default',
      cluster: { server: this.url },
      user: {},
    }));
  }

  /** @param uid the UID of the kube-system namespace, which identifies the cluster */
  static async start(uid = 'this one'): Promise<FakeKube> {
    const server = createServer((request, response) => void fake.#answer(request, response));
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    const fake = new FakeKube(server);
    fake.#objects.set('/api/v1/namespaces/kube-system', { metadata: { name: 'kube-system', uid } });
    return fake;
  }

  async stop(): Promise<void> {
    await this.client.close();
    this.#server.closeAllConnections();
    this.#server.close();
    await once(this.#server, 'close');
  }

  get(path: string): Stored | undefined {
    return this.#objects.get(path);
  }

  /** Creates an object, or updates it and increments its generation. */
  put(path: string, fields: object): void {
    const before = this.#objects.get(path);
    this.#store(path, { ...before, ...fields } as Stored, (before?.metadata.generation ?? 0) + 1);
  }

  remove(path: string): void {
    const gone = this.#objects.get(path)!;
    this.#objects.delete(path);
    this.#emitEvent('DELETED', path, { ...gone, metadata: { ...gone.metadata, ...this.#next() } });
  }

  #next(): { resourceVersion: string } {
    return { resourceVersion: String(++this.#revision) };
  }

  #store(path: string, object: Stored, generation: number): Stored {
    const before = this.#objects.get(path);
    const [, namespace] = /\/namespaces\/([^/]+)\/.+/.exec(path) ?? [];
    const stored = {
      ...object,
      metadata: {
        uid: `uid-${this.#revision}`,
        creationTimestamp: new Date().toISOString(),
        ...before?.metadata,
        name: path.split('/').at(-1)!,
        namespace,
        generation,
        ...this.#next(),
      },
    } as Stored;
    this.#objects.set(path, stored);
    this.#emitEvent(before === undefined ? 'ADDED' : 'MODIFIED', path, stored);
    return stored;
  }

  #emitEvent(type: string, path: string, object: Stored): void {
    const line = `${JSON.stringify({ type, object })}\n`;
    this.#events.push({ path, revision: this.#revision, line });
    for (const [response, list] of this.#watches) if (isInCollection(path, list)) response.write(line);
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { pathname, searchParams } = new URL(request.url!, 'http://fake');
    if (this.token !== undefined && request.headers.authorization !== `Bearer ${this.token}`) {
      response.writeHead(401).end('{"message":"Unauthorized"}');
      return;
    }
    if (searchParams.has('watch') && !this.isUnavailable) {
      this.#watch(response, pathname, Number(searchParams.get('resourceVersion')));
      return;
    }
    const [status, body] = await this.#reply(request, pathname);
    response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
  }

  #watch(response: ServerResponse, list: string, since: number): void {
    this.#watches.set(response.writeHead(200), list);
    response.flushHeaders();
    response.on('close', () => this.#watches.delete(response));
    for (const { path, revision, line } of this.#events)
      if (revision > since && isInCollection(path, list)) response.write(line);
  }

  async #reply(request: IncomingMessage, pathname: string): Promise<[status: number, body: object]> {
    if (this.isUnavailable) return [503, { message: 'Service unavailable.' }];
    if (request.method === 'PUT') {
      const object = (await json(request)) as Stored;
      const path = pathname.replace(/\/status$/, '');
      const before = this.#objects.get(path);
      if (before === undefined) return NOT_FOUND;
      if (before.metadata.resourceVersion !== object.metadata.resourceVersion)
        return [409, { message: 'The object has been modified.' }];
      return [200, this.#store(path, object, before.metadata.generation!)];
    }
    const found = this.#objects.get(pathname);
    if (found !== undefined) return [200, found];
    if (!pathname.endsWith('s') || /\/secrets\/|\/backup\w+s\//.test(pathname)) return NOT_FOUND;
    const items = [...this.#objects]
      .filter(([path]) => isInCollection(path, pathname))
      .map(([, object]) => object);
    return [200, { metadata: { resourceVersion: String(this.#revision) }, items }];
  }
}

const NOT_FOUND: [number, object] = [404, { message: 'Not found.' }];

/** Whether the object at `path` belongs to the collection at `list`, which may cover one namespace or all. */
function isInCollection(path: string, list: string): boolean {
  return path.replace(/\/namespaces\/[^/]+(?=\/)/, '').startsWith(`${list}/`) || path.startsWith(`${list}/`);
}
