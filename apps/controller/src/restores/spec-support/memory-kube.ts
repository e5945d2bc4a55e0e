import { isDeepStrictEqual } from 'node:util';
import { KubeApiError } from '../../errors.ts';
import { type KubeRequests } from '../../kube/kube-client.ts';
import { type KubeObject } from '../../kube/kube-object.ts';
import { ADMISSION_POLICY, APPROVED_BY } from '../../resources/restore-run.ts';

export interface KubeRequest {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  /** The path without its query. For a POST it ends with the name of the new object. */
  readonly path: string;
  readonly body?: object | undefined;
  readonly isDryRun: boolean;
  /** Whether the request may change an object. */
  readonly isWrite: boolean;
}

/** Runs around each request of a client. It may change the cluster, throw, or call `send` late or not at all. */
export type Interceptor = (request: KubeRequest, send: () => unknown) => unknown;

interface Stored extends KubeObject {
  readonly spec?: unknown;
  readonly status?: unknown;
}

interface DeleteOptions {
  readonly preconditions?: { readonly uid?: string; readonly resourceVersion?: string };
  readonly propagationPolicy?: string;
  readonly gracePeriodSeconds?: number;
}

/** An API server in memory, with resource versions, merge patches, finalizers and dry runs. Objects are never changed in place. */
export class MemoryKube {
  readonly terminatingNamespaces = new Set<string>();
  isPolicyEnforced = true;
  /** The objects by resource, such as `pods`, and by path. */
  readonly #resources = new Map<string, Map<string, Stored>>();
  #version = 0;

  /** Increases with every change. */
  get version(): number {
    return this.#version;
  }

  // oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- the caller knows the kind at the path
  read<Item = KubeObject>(path: string): Item | undefined {
    return this.#resourceOf(path).get(path) as Item | undefined;
  }

  /** Lists the objects of a resource in all namespaces, with their paths. */
  entries<Item = KubeObject>(resource: string): [path: string, object: Item][] {
    return [...(this.#resources.get(resource) ?? [])] as [string, Item][];
  }

  /** Creates an object, or applies a merge patch to it. A deleted object disappears with its last finalizer. */
  // oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- the caller knows the kind at the path
  apply<Item = KubeObject>(path: string, patch: object): Item {
    const before = this.read<Stored>(path);
    const base = before ?? { metadata: this.#newMetadata(path) };
    return this.#store(path, mergePatch(base, patch) as Stored, before) as Item;
  }

  delete(path: string, { propagationPolicy, gracePeriodSeconds }: DeleteOptions = {}): void {
    if (gracePeriodSeconds === 0) this.#resourceOf(path).delete(path);
    const metadata = this.read(path)?.metadata;
    if (metadata === undefined || metadata.deletionTimestamp !== undefined) return;
    const finalizers = propagationPolicy === 'Foreground' ? ['foregroundDeletion'] : metadata.finalizers;
    this.apply(path, { metadata: { deletionTimestamp: new Date().toISOString(), finalizers } });
  }

  connect(intercept: Interceptor = (_, send) => send()): KubeRequests {
    const call = async <Answer>(
      method: KubeRequest['method'],
      url: string,
      body?: object,
    ): Promise<Answer> => {
      const [address = '', query] = url.split('?');
      const path = method === 'POST' ? `${address}/${(body as KubeObject).metadata.name}` : address;
      const isDryRun = query === 'dryRun=All';
      const request = { method, path, body, isDryRun, isWrite: method !== 'GET' && !isDryRun };
      const send = (): unknown =>
        query === 'optional' && this.read(path) === undefined ? undefined : this.#answer(request);
      return (await intercept(request, send)) as Answer;
    };
    return {
      get: (path) => call('GET', path),
      find: <Answer>(path: string) => call<Answer>('GET', `${path}?optional`),
      list: (path, selector = '') => call('GET', path, { selector }),
      create: (path, object) => call('POST', path, object),
      replace: (path, object) => call('PUT', path, object),
      patch: (path, patch) => call('PATCH', path, patch),
      removeIfPresent: (path, options) => call('DELETE', `${path}?optional`, options),
    };
  }

  #answer({ method, path: address, body, isDryRun }: KubeRequest): unknown {
    const refuse = (status: number, message: string): never => {
      throw new KubeApiError(`${method} ${address}`, status, message);
    };
    if (method === 'GET' && body !== undefined) return this.#list(address, body as { selector: string });
    const path = address.replace(/\/(status|scale)$/, '');
    const before = this.read<Stored>(path);
    if (method === 'POST') {
      const { namespace = '' } = parsePath(path);
      if (this.terminatingNamespaces.has(namespace))
        refuse(403, `unable to create new content in namespace ${namespace} because it is being terminated`);
      if (before !== undefined) refuse(409, 'already exists');
      return isDryRun ? body : this.apply(path, body!);
    }
    if (before === undefined) return refuse(404, 'not found');
    if (method === 'GET') return before;
    const { metadata, preconditions = metadata } = (body ?? {}) as Partial<KubeObject> & DeleteOptions;
    for (const field of ['uid', 'resourceVersion'] as const) {
      if (preconditions?.[field] !== undefined && preconditions[field] !== before.metadata[field])
        refuse(409, 'the object has been modified');
    }
    if (method === 'DELETE') {
      this.delete(path, body);
      return;
    }
    if (method === 'PATCH' && this.isPolicyEnforced && metadata?.annotations?.[APPROVED_BY] !== undefined)
      refuse(403, `ValidatingAdmissionPolicy '${ADMISSION_POLICY}' denied request`);
    if (isDryRun) return before;
    if (method === 'PATCH') return this.apply(path, body!);
    const replaced = address.endsWith('/status')
      ? { ...before, status: (body as Stored).status }
      : { ...body, metadata: { ...before.metadata, ...metadata } };
    return this.#store(path, replaced, before);
  }

  #list(collection: string, { selector }: { readonly selector: string }): unknown {
    const { resource, namespace } = parsePath(`${collection}/`);
    const labels = selector === '' ? [] : selector.split(',').map((term) => term.split('='));
    const items = this.entries(resource)
      .map(([, object]) => object)
      .filter(({ metadata }) => namespace === undefined || metadata.namespace === namespace)
      .filter(({ metadata }) => labels.every(([key, value]) => metadata.labels?.[key!] === value));
    return { metadata: {}, items };
  }

  #newMetadata(path: string): KubeObject['metadata'] {
    const { resource, namespace, name } = parsePath(path);
    return {
      name,
      uid: `uid-${this.#version}`,
      generation: 1,
      creationTimestamp: new Date().toISOString(),
      ...(namespace !== undefined && { namespace }),
      ...(resource === 'persistentvolumeclaims' && { finalizers: ['kubernetes.io/pvc-protection'] }),
    };
  }

  #store(path: string, object: Stored, before: Stored | undefined): Stored {
    const isNewSpec =
      before !== undefined && before.spec !== object.spec && !isDeepStrictEqual(before.spec, object.spec);
    const generation = object.metadata.generation! + Number(isNewSpec);
    const metadata = { ...object.metadata, generation, resourceVersion: String(++this.#version) };
    const stored = { ...object, metadata };
    if (metadata.deletionTimestamp !== undefined && (metadata.finalizers ?? []).length === 0)
      this.#resourceOf(path).delete(path);
    else this.#resourceOf(path).set(path, stored);
    return stored;
  }

  #resourceOf(path: string): Map<string, Stored> {
    const end = path.lastIndexOf('/');
    const resource = path.slice(path.lastIndexOf('/', end - 1) + 1, end);
    if (!this.#resources.has(resource)) this.#resources.set(resource, new Map());
    return this.#resources.get(resource)!;
  }
}

function parsePath(path: string): { resource: string; namespace: string | undefined; name: string } {
  const [, namespace, resource = '', name = ''] = /(?:\/namespaces\/([^/]+))?\/([^/]+)\/([^/]*)$/.exec(path)!;
  return { resource, namespace, name };
}

/** Applies a JSON merge patch (RFC 7386). */
function mergePatch(target: unknown, patch: unknown): unknown {
  if (typeof patch !== 'object' || patch === null || Array.isArray(patch)) return patch;
  const result: Record<string, unknown> = { ...(target as object | undefined) };
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) Reflect.deleteProperty(result, key);
    else if (value !== undefined) result[key] = mergePatch(result[key], value);
  }
  return result;
}
