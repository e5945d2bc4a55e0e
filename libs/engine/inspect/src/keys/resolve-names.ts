import { UsageError } from '@etcd-kloset/errors';
import {
  parseResourceFromCrd,
  decodeObject,
  listEtcdKeysForKubectlName,
  type KnownTypes,
  KubernetesError,
  parseObjectKey,
  type Resource,
} from '@etcd-kloset/kubernetes';
import { SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { type CompareOptions } from './compare-views.ts';
import {
  findFirstKeyWithPrefix,
  type KeyEntry,
  type KeyVersion,
  type KeyView,
  decodeLatin1,
} from './key-view.ts';
import { parseKey } from './key-text.ts';
import { missingKeyError, emptyRangeError, readNamespaceVersions } from './missing-key-errors.ts';

const DEFINITIONS = 'apiextensions.k8s.io/customresourcedefinitions/';

/**
 * Resolves a name to entries. The name is a key in the format of `formatKey`, or a kubectl-style name such as
 * `deployment/web`. A resource name alone selects all its objects.
 *
 * @param namespace the Kubernetes namespace to search. Default: `default`
 * @throws SnapshotOperationError `look.no-such-key`
 */
export async function findEntriesByName(
  view: KeyView,
  requestedName: string,
  namespace?: string,
): Promise<readonly KeyEntry[]> {
  const findKeyEntries = async (key: Uint8Array): Promise<readonly KeyEntry[]> => {
    const entry = await findEntry(view, key);
    return entry === undefined ? [] : [entry];
  };
  return resolveNameToEntries(view, requestedName, namespace, {
    find: findKeyEntries,
    findBelow: (prefix) => listEntriesWithPrefix(view, prefix),
  });
}

/** Like `findEntriesByName`, but returns all available versions, including those of a deleted key. */
export async function findVersionsByName(
  view: KeyView,
  requestedName: string,
  namespace?: string,
): Promise<readonly KeyVersion[]> {
  const findKeyVersions = (key: Uint8Array): Promise<readonly KeyVersion[]> => view.listKeyVersions(key);
  const findVersionsWithPrefix = async (prefix: Uint8Array): Promise<readonly KeyVersion[]> =>
    (
      await Promise.all((await listEntriesWithPrefix(view, prefix)).map(({ key }) => findKeyVersions(key)))
    ).flat();
  return resolveNameToEntries(view, requestedName, namespace, {
    find: findKeyVersions,
    findBelow: findVersionsWithPrefix,
  });
}

/**
 * Expands kubectl's form `deployment web api` to `deployment/web`, `deployment/api`. Other input is
 * unchanged.
 */
export async function expandKindAndNames(
  view: KeyView,
  words: readonly string[],
): Promise<readonly string[]> {
  const [kind, ...names] = words;
  if (kind === undefined || names.length === 0 || words.some((word) => word.includes('/'))) return words;
  let customResourcesPromise: Promise<readonly Resource[]> | undefined;
  const options = {
    prefixes: view.kubernetesPrefixes,
    loadCustomResources: () => (customResourcesPromise ??= readCustomResourceTypes(view)),
  };
  const isKind = async (word: string): Promise<boolean> =>
    (await listCandidateKeysForName(word, options)).length > 0;
  if ((await findEntry(view, parseKey(kind))) !== undefined || !(await isKind(kind))) return words;
  for (const name of names) if (await isKind(name)) return words;
  return names.map((name) => `${kind}/${name}`);
}

async function resolveNameToEntries<Found extends KeyEntry>(
  view: KeyView,
  requestedName: string,
  namespace: string | undefined,
  {
    find: findByExactKey,
    findBelow: findByPrefix,
  }: Record<'find' | 'findBelow', (key: Uint8Array) => Promise<readonly Found[]>>,
): Promise<readonly Found[]> {
  const literalKey = parseKey(requestedName);
  const exactMatches = await findByExactKey(literalKey);
  if (exactMatches.length > 0) return exactMatches;
  const candidateKeys = await listCandidateKeysForName(requestedName, {
    namespace,
    prefixes: view.kubernetesPrefixes,
    loadCustomResources: () => readCustomResourceTypes(view),
  });
  for (const candidateKey of candidateKeys) {
    const matches = await (candidateKey.endsWith('/') ? findByPrefix : findByExactKey)(
      Buffer.from(candidateKey),
    );
    if (matches.length > 0) return matches;
  }
  throw await missingKeyError(view, requestedName, { typed: literalKey, candidateKeys, namespace });
}

export async function findEntry(view: KeyView, key: Uint8Array): Promise<KeyEntry | undefined> {
  const firstEntryWithPrefix = await findFirstKeyWithPrefix(view, key);
  return firstEntryWithPrefix?.latin1Key === decodeLatin1(key) ? firstEntryWithPrefix : undefined;
}

export async function listEntriesWithPrefix(
  view: KeyView,
  prefix: Uint8Array | undefined,
  signal?: AbortSignal,
): Promise<KeyEntry[]> {
  const allEntries: KeyEntry[] = [];
  for await (const entryBatch of view.entries({ prefix, signal }))
    for (const entry of entryBatch) allEntries.push(entry);
  return allEntries;
}

type NamedRange = Pick<CompareOptions, 'prefix' | 'isWanted'>;

/**
 * Resolves a folder, a key prefix or a kubectl-style name to a range of keys, optionally limited to a
 * namespace.
 *
 * @param isPrefix treat the name only as a literal key prefix
 * @throws SnapshotOperationError `look.no-such-key` if the range is empty in all views, so that a typo does not look
 * like an empty result
 */
export async function resolveKeyRange(
  views: readonly KeyView[],
  requestedName: string | undefined,
  namespace: string | undefined,
  isPrefix = false,
): Promise<NamedRange> {
  if (requestedName === undefined && namespace === undefined) return {};
  const apiServerPrefixes = [...new Set(views.flatMap(({ kubernetesPrefixes }) => kubernetesPrefixes))];
  const isKeyInNamespace =
    namespace === undefined ? undefined : createNamespaceKeyFilter(namespace, apiServerPrefixes);
  const candidateRanges: NamedRange[] = [];
  if (requestedName === undefined) candidateRanges.push({ isWanted: isKeyInNamespace });
  else {
    const literalKey = parseKey(requestedName);
    if (!isPrefix)
      candidateRanges.push({
        prefix: Buffer.concat([literalKey, Buffer.from('/')]),
        isWanted: isKeyInNamespace,
      });
    candidateRanges.push({ prefix: literalKey, isWanted: isKeyInNamespace });
  }
  for (const range of candidateRanges) if (await hasKeysInRange(views, range)) return range;
  const candidateKeys =
    requestedName === undefined || isPrefix
      ? []
      : await listCandidateKeysForName(requestedName, {
          namespace,
          prefixes: apiServerPrefixes,
          loadCustomResources: () => readCustomResourceTypes(...views),
        });
  for (const candidateKey of candidateKeys) {
    const isSingleObjectKey = !candidateKey.endsWith('/');
    const exactKey = decodeLatin1(Buffer.from(candidateKey));
    const range = {
      prefix: Buffer.from(candidateKey),
      ...(isSingleObjectKey && { isWanted: (key: string) => key === exactKey }),
    };
    if (await hasKeysInRange(views, range)) return range;
    candidateRanges.push(range);
  }
  const isInAnyRange = (key: string): boolean => candidateRanges.some((range) => isInKeyRange(range, key));
  throw await emptyRangeError(views, requestedName, { candidateKeys, namespace, isMeant: isInAnyRange });
}

export function isInKeyRange({ prefix, isWanted }: NamedRange, key: string): boolean {
  return key.startsWith(decodeLatin1(prefix)) && isWanted?.(key) !== false;
}

/**
 * Rejects a range that spans several Kubernetes clusters in one etcd. Their objects have the same names, so
 * exported files would overwrite each other.
 *
 * @throws SnapshotOperationError `look.several-clusters`
 */
export async function requireOneKubernetesCluster(view: KeyView, range: NamedRange): Promise<void> {
  const matchingApiServerPrefixes: string[] = [];
  for (const apiServerPrefix of view.kubernetesPrefixes) {
    // An additional prefix of the same cluster, such as OpenShift's, contains no Namespace objects.
    const namespacesKeyPrefix = Buffer.from(`${apiServerPrefix}namespaces/`);
    if (
      await hasKeysInRange([view], {
        prefix: namespacesKeyPrefix,
        isWanted: (key) => isInKeyRange(range, key),
      })
    )
      matchingApiServerPrefixes.push(apiServerPrefix);
  }
  if (matchingApiServerPrefixes.length < 2) return;
  throw new SnapshotOperationError(
    'look.several-clusters',
    `several Kubernetes clusters share this etcd: ${matchingApiServerPrefixes.join(', ')}`,
    { advice: `Select one of them by its key prefix, such as ${matchingApiServerPrefixes[0]}.` },
  );
}

async function hasKeysInRange(views: readonly KeyView[], { prefix, isWanted }: NamedRange): Promise<boolean> {
  for (const view of views)
    for await (const entryBatch of view.entries({ prefix }))
      if (isWanted === undefined || entryBatch.some((entry) => isWanted(entry.latin1Key))) return true;
  return false;
}

/** Returns a predicate that matches the keys in a namespace and the key of the Namespace object itself. */
export function createNamespaceKeyFilter(
  namespace: string,
  prefixes: readonly string[],
): (key: string) => boolean {
  return (key) => {
    const parsedKey = parseObjectKey(key, prefixes);
    return (
      parsedKey?.namespace === namespace ||
      (parsedKey?.resource === 'namespaces' && parsedKey.name === namespace)
    );
  };
}

/**
 * Returns a predicate that matches the keys of these kinds, or all keys if no kind is given.
 *
 * @throws UsageError if a kind is unknown, so that a typo does not look like an empty result
 */
export async function createKindKeyFilter(
  kinds: readonly string[],
  options: Omit<PlaceOptions, 'namespace'>,
): Promise<(key: string) => boolean> {
  const folders: string[] = [];
  for (const kind of kinds) {
    const candidateKeys = kind.includes('/') ? [] : await listCandidateKeysForName(kind, options);
    if (candidateKeys.length === 0)
      throw new UsageError(
        `${kind} is not a kind of this cluster.`,
        'Name it as for kubectl, such as deployments or widgets.example.com.',
      );
    folders.push(...candidateKeys);
  }
  return (key) => kinds.length === 0 || folders.some((folder) => key.startsWith(folder));
}

interface PlaceOptions {
  readonly namespace?: string | undefined;
  /** The key prefixes of the Kubernetes API servers. */
  readonly prefixes: readonly string[];
  /** Loads the custom resources. It is called only if the name is not a built-in resource. */
  readonly loadCustomResources: () => Promise<readonly Resource[]>;
}

/** Returns the keys at which a kubectl-style name could be stored. Empty if the name is not a resource. */
export async function listCandidateKeysForName(
  requestedName: string,
  { namespace, prefixes, loadCustomResources }: PlaceOptions,
): Promise<readonly string[]> {
  if (prefixes.length === 0 || requestedName.startsWith('/')) return [];
  const options = { prefixes, ...(namespace !== undefined && { namespace }) };
  return (
    tryResolveResourceKeys(requestedName, options) ??
    tryResolveResourceKeys(requestedName, { ...options, customResources: await loadCustomResources() }) ??
    []
  );
}

function tryResolveResourceKeys(
  ...lookupArguments: Parameters<typeof listEtcdKeysForKubectlName>
): readonly string[] | undefined {
  try {
    return listEtcdKeysForKubectlName(...lookupArguments);
  } catch (error) {
    if (error instanceof KubernetesError) return undefined;
    throw error;
  }
}

/** Reads the custom resources that the clusters define. */
export async function readCustomResourceTypes(...views: readonly KeyView[]): Promise<readonly Resource[]> {
  const resources: Resource[] = [];
  for (const view of views)
    resources.push(...(await readResourcesFromCrds(view, await listCrdEntries(view))));
  return resources;
}

async function readResourcesFromCrds(
  view: KeyView,
  definitions: readonly KeyEntry[],
): Promise<readonly Resource[]> {
  const resources: Resource[] = [];
  await view.readValues(definitions, (_, value) => {
    const crdObject = decodeObject(value)?.object;
    const resource = crdObject && parseResourceFromCrd(crdObject);
    if (resource !== undefined) resources.push(resource);
  });
  return resources;
}

async function listCrdEntries(view: KeyView): Promise<readonly KeyEntry[]> {
  const crdKeyPrefixes = view.kubernetesPrefixes.map((prefix) => Buffer.from(prefix + DEFINITIONS));
  return (await Promise.all(crdKeyPrefixes.map((prefix) => listEntriesWithPrefix(view, prefix)))).flat();
}

const API_SERVICES = 'apiregistration.k8s.io/apiservices/';

/** Reads the API services and custom resource definitions needed to build manifests for the entries. */
export async function readApiServicesAndCrds(
  view: KeyView,
  entries: readonly KeyEntry[],
): Promise<KnownTypes> {
  const resourceNames = new Set(
    entries.map(({ latin1Key }) => {
      const { resource, group = '' } = parseObjectKey(latin1Key, view.kubernetesPrefixes) ?? {};
      return `${resource}.${group}`;
    }),
  );
  const apiServiceEntryPromises = view.kubernetesPrefixes.map((prefix) =>
    listEntriesWithPrefix(view, Buffer.from(prefix + API_SERVICES)),
  );
  return {
    apiServices: new Set((await Promise.all(apiServiceEntryPromises)).flat().map(getLastPathComponent)),
    customResources: await readResourcesFromCrds(
      view,
      (await listCrdEntries(view)).filter((entry) => resourceNames.has(getLastPathComponent(entry))),
    ),
  };
}

function getLastPathComponent({ latin1Key }: KeyEntry): string {
  return latin1Key.slice(latin1Key.lastIndexOf('/') + 1);
}

/**
 * Lists the entries that name resolution and its error hints may read, so that a caller can thaw them first.
 */
export async function listEntriesToThawForNameLookup(
  view: KeyView,
  namespace: string | undefined,
): Promise<readonly KeyEntry[]> {
  const namespaceVersions = namespace === undefined ? [] : await readNamespaceVersions(view, namespace);
  return [...(await listCrdEntries(view)), ...namespaceVersions.filter(({ isDeleted }) => !isDeleted)];
}
