import { listBuiltInResources, parseObjectKey } from '@etcd-kloset/kubernetes';
import { type KeyView } from './key-view.ts';

/** The objects of one kind in one namespace. */
interface KindSummary {
  /** A custom resource is named as in kubectl, because only its definition has its kind. */
  readonly kind: string;
  /** The folder that has the objects' keys. */
  readonly prefix: string;
  keys: number;
  size: number;
}

interface NamespaceSummary {
  /** Empty for the objects without a namespace. */
  readonly namespace: string;
  /** The key of the Namespace object. */
  key?: string;
  readonly kinds: KindSummary[];
}

/** Counts the Kubernetes objects of a view by namespace and kind, both sorted by name. It reads no values. */
export async function listNamespaces(view: KeyView): Promise<NamespaceSummary[]> {
  if (view.kubernetesPrefixes.length === 0) return [];
  const kindsByResource = new Map(
    listBuiltInResources().map(({ group, name, kind }) => [`${name}.${group}`, kind]),
  );
  const namespaces = new Map<string, NamespaceSummary>();
  const getNamespace = (namespace: string): NamespaceSummary =>
    namespaces.get(namespace) ?? namespaces.set(namespace, { namespace, kinds: [] }).get(namespace)!;
  const kindsByPrefix = new Map<string, KindSummary>();
  for await (const entries of view.entries())
    for (const { latin1Key: key, valueSize } of entries) {
      const {
        group = '',
        resource,
        namespace = '',
        name,
      } = parseObjectKey(key, view.kubernetesPrefixes) ?? {};
      const prefix = key.slice(0, -(name?.length ?? 0));
      // Kubernetes writes no other names, so the remaining keys are not objects.
      if (!/^[!-~]{1,500}$/.test(prefix)) continue;
      let summary = kindsByPrefix.get(prefix);
      if (summary === undefined) {
        const fullName = `${resource!}.${group}`;
        summary = {
          kind: kindsByResource.get(fullName) ?? fullName.replace(/\.$/, ''),
          prefix,
          keys: 0,
          size: 0,
        };
        kindsByPrefix.set(prefix, summary);
        getNamespace(namespace).kinds.push(summary);
      }
      summary.keys++;
      summary.size += valueSize;
      if (summary.kind === 'Namespace' && /^[\w-]{1,63}$/.test(name!)) getNamespace(name!).key = key;
    }
  for (const { kinds } of namespaces.values()) kinds.sort((a, b) => a.kind.localeCompare(b.kind, 'en'));
  return [...namespaces.values()].sort((a, b) => (a.namespace < b.namespace ? -1 : 1));
}
