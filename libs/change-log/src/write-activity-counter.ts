import { type SegmentActivity } from '@etcd-kloset/kloset';

/** Keeps a header small. Further kinds are counted with the keys that have no kind. */
const MAX_ENTRIES = 256;
/** `/registry/pods/…`, or `/registry/cert-manager.io/certificates/…` for a custom resource. */
const KIND = /^\/(?:registry|kubernetes\.io|openshift\.io)\/((?:[a-z0-9-]+\.[a-z0-9.-]+\/)?[a-z0-9]+)\//;
/** Deleting an object of these kinds deletes many others. */
const CASCADING_KINDS = new Set(['namespaces', 'apiextensions.k8s.io/customresourcedefinitions']);
const MAX_PREFIX_BYTES = 160;

/** Returns the Kubernetes resource of a key, or an empty string. A writer key can read headers, so they must not contain other names. */
export function resourceKind(key: Uint8Array): string {
  const prefix = Buffer.from(key.buffer, key.byteOffset, Math.min(key.length, MAX_PREFIX_BYTES));
  return KIND.exec(prefix.toString('latin1'))?.[1] ?? '';
}

/** Counts the writes and deletions of a segment by minute and resource kind. */
export class ActivityCounter {
  readonly #entries = new Map<string, SegmentActivity>();

  add(key: Uint8Array, revision: number, isDeletion: boolean, atMs: number, isUpdate?: () => boolean): void {
    const minute = Math.floor(atMs / 60_000);
    let kind = resourceKind(key);
    if (this.#entries.size >= MAX_ENTRIES && !this.#entries.has(`${minute} ${kind}`)) kind = '';
    const entry = this.#entries.get(`${minute} ${kind}`) ?? { minute, kind, written: 0, deleted: 0 };
    this.#entries.set(`${minute} ${kind}`, entry);
    entry[isDeletion ? 'deleted' : 'written']++;
    if (isDeletion) entry.firstDeletion ??= revision;
    else if (CASCADING_KINDS.has(kind) && isUpdate?.() === true) entry.firstUpdate ??= revision;
  }

  get entries(): SegmentActivity[] {
    return [...this.#entries.values()];
  }
}
