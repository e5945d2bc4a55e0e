import {
  decodeObject,
  isNoisyResource,
  findRecreatingComponent,
  parseObjectKey,
} from '@etcd-kloset/kubernetes';
import { isStorageError } from '@etcd-kloset/storage';
import { SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { parseKey } from './key-text.ts';
import { type DeletedKey, findFirstKeyWithPrefix, type KeyVersion, type KeyView } from './key-view.ts';

interface Sought {
  /**
   * The keys at which an object of the requested name could be stored. Empty if the name is not a resource.
   */
  readonly places: readonly string[];
  readonly namespace: string | undefined;
}

const LS = 'Run `etcd-kloset ls` to list the keys.';

/** Advises the user to search older snapshots, which may have a key that was deleted long ago. */
function adviseOlderSnapshots(words: string, namespace: string | undefined): string {
  const name = `${words}${namespace === undefined ? '' : ` -n ${namespace}`}`;
  return `Run \`etcd-kloset log ${name}\` to find out whether an older snapshot has it.`;
}

/**
 * Returns a suffix such as ` in namespace shop` if the requested keys are namespaced, or else an empty
 * string.
 */
export function formatNamespaceSuffix(places: readonly string[], prefixes: readonly string[]): string {
  const namespace = places.map((place) => parseObjectKey(place, prefixes)?.namespace).find((each) => each);
  return namespace === undefined ? '' : ` in namespace ${namespace}`;
}

/** Builds the error for a key that does not exist, with the likely cause: a deletion or another namespace. */
export async function missingKeyError(
  view: KeyView,
  words: string,
  { typed, places, namespace }: Sought & { readonly typed: Uint8Array },
): Promise<SnapshotOperationError> {
  const namespaceSuffix = formatNamespaceSuffix(places, view.kubernetes);
  const message = `there is no ${words}${namespaceSuffix} in ${view.title}, at revision ${view.revision}`;
  for (const key of [typed, ...places.filter((place) => !place.endsWith('/')).map(parseKey)]) {
    const versions = await view.versions(key);
    const now = versions.findLast(({ modRevision }) => modRevision <= view.revision);
    if (now?.isDeleted === true) {
      const { modRevision: deletionRevision } = now;
      const isHeld = versions.some((each) => each.modRevision < deletionRevision && !each.isDeleted);
      return noSuchKeyError(`${message}: it was deleted at revision ${deletionRevision}`, [
        isHeld
          ? `Add --revision ${deletionRevision - 1} to get its last version.`
          : adviseOlderSnapshots(words, namespace),
      ]);
    }
    if (versions.length > 0) {
      const [{ modRevision }] = versions as [KeyVersion];
      return noSuchKeyError(`${message}: it was created at revision ${modRevision}`, [LS]);
    }
  }
  const otherNamespaces = await findNamespacesWithName([view], places);
  if (otherNamespaces.length > 0) return noSuchKeyError(message, [adviseOtherNamespaces(otherNamespaces)]);
  if (await isFolder(view, typed)) {
    return noSuchKeyError(message, [
      'It is a prefix of other keys. List them with `etcd-kloset ls`, or save them with `etcd-kloset export`.',
    ]);
  }
  if (places.length > 0) {
    const isOne = places.some((place) => !place.endsWith('/'));
    return noSuchKeyError(message, [
      'Search for it with `etcd-kloset find`.',
      ...(isOne ? [adviseOlderSnapshots(words, namespace)] : []),
    ]);
  }
  return noSuchKeyError(message, [
    ...unknownResourceHint(view, words),
    LS,
    adviseOlderSnapshots(words, namespace),
  ]);
}

/**
 * Builds the error for a range that is empty in all views.
 *
 * @param words the requested name, or undefined for a whole namespace
 */
export async function emptyRangeError(
  views: readonly KeyView[],
  words: string | undefined,
  { places, namespace, isMeant }: Sought & { readonly isMeant: (latin1: string) => boolean },
): Promise<SnapshotOperationError> {
  const [view] = views as [KeyView];
  const locationPhrase =
    views.length > 1 ? 'on either side' : `in ${view.title}, at revision ${view.revision}`;
  const prefixes = views.flatMap(({ kubernetes }) => kubernetes);
  const namespaceSuffix =
    namespace === undefined ? formatNamespaceSuffix(places, prefixes) : ` in namespace ${namespace}`;
  const message = `there is ${words === undefined ? 'nothing' : `no ${words}`}${namespaceSuffix} ${locationPhrase}`;
  const otherNamespaces = await findNamespacesWithName(views, places);
  if (otherNamespaces.length > 0) return noSuchKeyError(message, [adviseOtherNamespaces(otherNamespaces)]);
  for (const candidateView of views) {
    const stateBeforeDeletion = await findRevisionBeforeDeletion(candidateView, isMeant, namespace);
    if (stateBeforeDeletion === undefined) continue;
    const { revision } = stateBeforeDeletion;
    return noSuchKeyError(`${message}: its deletion began at revision ${revision + 1}`, [
      views.length === 1
        ? `Add --revision ${revision} to get the state before the deletion.`
        : `Append @${revision} to the argument for ${candidateView.title} to compare its state before the deletion.`,
    ]);
  }
  if (namespace !== undefined) {
    const [prefix] = prefixes;
    if (prefix !== undefined && words === undefined) {
      return noSuchKeyError(message, [
        `\`etcd-kloset ls SNAPSHOT ${prefix}namespaces\` lists the namespaces, and \`etcd-kloset log namespace/${namespace}\` shows the history of this one.`,
      ]);
    }
  }
  const resourceHints = words === undefined || places.length > 0 ? [] : unknownResourceHint(view, words);
  return noSuchKeyError(message, [...resourceHints, LS, '`etcd-kloset log` shows the history of a key.']);
}

const MAX_NAMESPACES = 5;

/** Finds the namespaces that contain an object of the requested name. */
async function findNamespacesWithName(
  views: readonly KeyView[],
  places: readonly string[],
): Promise<readonly string[]> {
  const namespaces = new Set<string>();
  for (const view of views) {
    for (const candidateKey of places) {
      const { namespace, name } = parseObjectKey(candidateKey, view.kubernetes) ?? {};
      if (namespace === undefined || name === undefined || name === '') continue;
      const folder = candidateKey.slice(0, -`${namespace}/${name}`.length);
      for await (const block of view.entries({ prefix: Buffer.from(folder) }))
        for (const { latin1: key } of block) {
          const [keyNamespace, keyName, ...extraParts] = key.slice(folder.length).split('/');
          if (keyName === name && extraParts.length === 0) namespaces.add(keyNamespace!);
        }
    }
  }
  return [...namespaces];
}

function adviseOtherNamespaces(namespaces: readonly string[]): string {
  const [firstNamespace] = namespaces as [string];
  if (namespaces.length === 1)
    return `It is in namespace ${firstNamespace}: add --namespace ${firstNamespace}.`;
  const shownNames = namespaces.slice(0, MAX_NAMESPACES).join(', ');
  const omittedCount = namespaces.length - MAX_NAMESPACES;
  return `It exists in several namespaces. Choose one with --namespace: ${shownNames}${omittedCount > 0 ? ` and ${omittedCount} more` : ''}.`;
}

async function isFolder(view: KeyView, key: Uint8Array): Promise<boolean> {
  if (key.length === 0) return false;
  const prefix = key.at(-1) === 0x2f ? key : Buffer.concat([key, Buffer.from('/')]);
  return (await findFirstKeyWithPrefix(view, prefix)) !== undefined;
}

/**
 * Returns a hint if the name has the form `resource/name`, but this Kubernetes cluster has no such resource.
 */
function unknownResourceHint({ kubernetes }: KeyView, words: string): readonly string[] {
  const [, type] = /^([a-z][\w.-]*)\/[^/]+$/i.exec(words) ?? [];
  if (type === undefined || kubernetes.length === 0) return [];
  return [`${type} is neither a built-in Kubernetes resource nor a custom resource of this cluster.`];
}

function noSuchKeyError(message: string, advice: readonly string[]): SnapshotOperationError {
  return new SnapshotOperationError('look.no-such-key', message, { advice: advice.join(' ') });
}

export interface BeforeDeletion {
  /** The last revision that contains the deleted objects. */
  readonly revision: number;
  /** How many objects exist at that revision and were deleted later. */
  readonly objects: number;
  /** Whether the namespace itself was deleted or is terminating. */
  readonly isOfNamespace: boolean;
}

/**
 * Finds the last revision before a deletion, if the view still has it. Usually the deletion of a namespace
 * removes its objects first and the namespace last. If the objects were deleted before that began, the result
 * is the revision at which they still existed.
 *
 * @param isMeant selects the requested keys
 * @returns undefined if only objects that controllers recreate were deleted
 */
export async function findRevisionBeforeDeletion(
  view: KeyView,
  isMeant: (latin1: string) => boolean,
  namespace?: string,
): Promise<BeforeDeletion | undefined> {
  const revisionBeforeTermination =
    namespace === undefined ? undefined : await findRevisionBeforeTermination(view, namespace);
  const lastRevision = revisionBeforeTermination ?? view.revision;
  const deletions = (await view.deleted?.(createDataKeyFilter(view, isMeant))) ?? [];
  const deletedKeys = namespace === undefined ? deletions : await omitAutoRecreatedObjects(view, deletions);
  const countKeysAliveAt = (revision: number): number =>
    deletedKeys.filter(({ entry, at }) => entry.createRevision <= revision && revision < at).length;
  const fullestRevision = findRevisionWithMostKeys(lastRevision, deletedKeys);
  const objects = countKeysAliveAt(lastRevision);
  // Individual objects are deleted every day, so prefer the newer revision while it has more than half of
  // them.
  if (
    revisionBeforeTermination !== undefined &&
    (fullestRevision === undefined || objects * 2 > fullestRevision.objects)
  )
    return { revision: revisionBeforeTermination, objects, isOfNamespace: true };
  return fullestRevision && { ...fullestRevision, isOfNamespace: revisionBeforeTermination !== undefined };
}

/** Excludes noise and the Namespace object: an empty namespace does not count as lost data. */
function createDataKeyFilter(
  { kubernetes }: KeyView,
  isMeant: (latin1: string) => boolean,
): (latin1: string) => boolean {
  return (key) => {
    if (!isMeant(key)) return false;
    const parsedKey = parseObjectKey(key, kubernetes);
    return parsedKey === undefined || (parsedKey.resource !== 'namespaces' && !isNoisyResource(parsedKey));
  };
}

async function omitAutoRecreatedObjects(
  view: KeyView,
  deleted: readonly DeletedKey[],
): Promise<readonly DeletedKey[]> {
  const deletedKeys: DeletedKey[] = [];
  const entries = deleted.map(({ entry }) => entry);
  try {
    await view.read(entries, (at, value) => {
      const object = decodeObject(value)?.object;
      if (object === undefined || findRecreatingComponent(object) === undefined)
        deletedKeys.push(deleted[at]!);
    });
  } catch (error) {
    // A hint does not justify a retrieval from cold storage.
    if (!isStorageError(error) || error.code !== 'storage.frozen') throw error;
    return deleted;
  }
  return deletedKeys;
}

/** Finds the last revision at which the largest number of the deleted keys existed. */
function findRevisionWithMostKeys(
  last: number,
  deletedKeys: readonly DeletedKey[],
): Pick<BeforeDeletion, 'revision' | 'objects'> | undefined {
  const changes = deletedKeys
    .flatMap(({ entry, at }) => [
      { at: entry.createRevision, by: 1 },
      { at, by: -1 },
    ])
    .sort((a, b) => a.at - b.at);
  let fullestRevision: Pick<BeforeDeletion, 'revision' | 'objects'> | undefined;
  let objects = 0;
  let sinceRevision = 0;
  for (const { at, by } of changes) {
    const revision = Math.min(at - 1, last);
    if (
      at > sinceRevision &&
      sinceRevision <= last &&
      objects > 0 &&
      objects >= (fullestRevision?.objects ?? 0)
    )
      fullestRevision = { revision, objects };
    objects += by;
    sinceRevision = at;
  }
  return fullestRevision;
}

/**
 * Returns the last revision before the namespace started terminating. Returns undefined if the namespace is
 * active at the view's revision, or if that earlier version was compacted.
 */
async function findRevisionBeforeTermination(view: KeyView, namespace: string): Promise<number | undefined> {
  let end: number | undefined;
  for (const version of (await readNamespaceVersions(view, namespace)).toReversed()) {
    if (version.modRevision > view.revision) continue;
    if (!version.isDeleted && !(await isBeingDeleted(view, version))) return end;
    end = version.modRevision - 1;
  }
  return undefined;
}

export async function readNamespaceVersions(
  view: KeyView,
  namespace: string,
): Promise<readonly KeyVersion[]> {
  for (const prefix of view.kubernetes) {
    const versions = await view.versions(Buffer.from(`${prefix}namespaces/${namespace}`));
    if (versions.length > 0) return versions;
  }
  return [];
}

async function isBeingDeleted(view: KeyView, version: KeyVersion): Promise<boolean> {
  let isSo = false;
  await view.read([version], (_, value) => {
    const metadata = decodeObject(value)?.object['metadata'] as Readonly<Record<string, unknown>> | undefined;
    isSo = metadata?.['deletionTimestamp'] !== undefined;
  });
  return isSo;
}
