import {
  decodeKeyGroups,
  encodeKeyGroups,
  getKeyFolder,
  hasFolders,
  isGarbageCollectedFolder,
  type KeyGroup,
  isRoutinelyDeletedKind,
  LEASED_KEYS,
  type SegmentActivity,
} from '@etcd-kloset/kloset';
import { parseObjectKey } from '@etcd-kloset/kubernetes/object-key';
import { crc32c } from '@etcd-kloset/mvcc';
import { KNOWN_PREFIXES } from '@etcd-kloset/snapshot-io';

/**
 * Limits the activity entries, to keep the segment header small. Further resource kinds are counted with the keys that
 * have no kind.
 */
const MAX_ENTRIES = 256;
const MAX_NAMESPACES_PER_ENTRY = 32;
/** `pods`, or `cert-manager.io/certificates` for a resource whose keys contain its group. */
const KIND = /^(?:[a-z0-9-]+\.[a-z0-9.-]{1,100}\/)?[a-z0-9]{1,63}$/;
const NAMESPACE = /^[a-z0-9-]{1,63}$/;
const DEFINITIONS = 'apiextensions.k8s.io/customresourcedefinitions';
/** Deleting an object of these kinds deletes many others. */
const CASCADING_KINDS = new Set(['namespaces', DEFINITIONS]);
const MAX_KEY_BYTES = 512;
/** Within one revision, the groups are reduced to their stored size after this many keys, as a roll-up reduces them. */
const KEYS_PER_REDUCTION = 1000;
/** The field `status.phase` of a namespace that is being deleted, in protobuf and in JSON. */
const TERMINATING = ['\n\vTerminating', '"phase":"Terminating"'];

interface KeyPlace {
  /** The resource as kubectl names it. It is empty for a key outside Kubernetes. */
  readonly kind: string;
  /** The namespace of the object, or the name of a namespace. */
  readonly namespace?: string | undefined;
}

/**
 * Returns only the resource kind and namespace of an etcd key, because they go into segment headers, which a writer key
 * can read.
 */
function parseKindAndNamespace(key: Uint8Array, prefixes: readonly string[]): KeyPlace {
  const keyText = toKeyText(key);
  const parsedKey = parseObjectKey(keyText, prefixes);
  if (parsedKey?.name === undefined) return { kind: '' };
  const { prefix, group, resource, name } = parsedKey;
  const kind = keyText.startsWith(`${group ?? ''}/`, prefix.length) ? `${group ?? ''}/${resource}` : resource;
  if (!KIND.test(kind)) return { kind: '' };
  const namespace = kind === 'namespaces' ? name : parsedKey.namespace;
  return { kind, namespace: NAMESPACE.test(namespace ?? '') ? namespace : undefined };
}

function toKeyText(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, Math.min(key.length, MAX_KEY_BYTES)).toString('latin1');
}

/** Returns the namespace of a Kubernetes key or the folder of any other, and whether such keys are deleted all the time. */
export function classifyKey(
  key: Uint8Array,
  prefixes: readonly string[],
): { readonly namespace?: string | undefined; readonly folder?: string; readonly isRoutine: boolean } {
  const { kind, namespace } = parseKindAndNamespace(key, prefixes);
  if (kind !== '') return { namespace, isRoutine: isRoutinelyDeletedKind(kind) };
  const folder = getKeyFolder(toKeyText(key));
  return { folder, isRoutine: isGarbageCollectedFolder(folder) };
}

/** Returns the Kubernetes resource of a key, or an empty string. @param prefixes the key prefixes of the API servers */
export function getResourceKind(key: Uint8Array, prefixes: readonly string[] = KNOWN_PREFIXES): string {
  return parseKindAndNamespace(key, prefixes).kind;
}

interface Change {
  readonly key: Uint8Array;
  readonly revision: number;
  readonly atMs: number;
  /** The number of live keys in the cluster after the revision. */
  readonly liveKeys?: number | undefined;
  /** The number of Nodes after the revision. */
  readonly liveNodes?: number | undefined;
  /** The key had a lease, and was deleted together with keys that had none. */
  readonly hadLease?: boolean | undefined;
}

/** Returns the kind that has no objects left after a deletion. A definition is named `PLURAL.GROUP`. */
function findEmptiedKind(deletedKind: string, { key, liveNodes }: Change): string | undefined {
  if (deletedKind === 'nodes') return liveNodes === 0 ? deletedKind : undefined;
  if (deletedKind !== DEFINITIONS) return undefined;
  const definedKind = toKeyText(key).replace(/^.*\/([^.]+)\.(.+)$/, '$2/$1');
  return KIND.test(definedKind) ? definedKind : undefined;
}

/** Counts the writes and deletions of a segment by minute and resource kind. */
export class ActivityCounter {
  readonly #entries = new Map<string, SegmentActivity>();
  readonly #groups = new Map<SegmentActivity, Map<string, KeyGroup>>();
  #revision = 0;
  #groupedKeysOfRevision = 0;

  /** @param update the new value, if the write changed an existing key */
  addWrite(change: Change, prefixes: readonly string[], update: Buffer | undefined): void {
    const { kind, namespace } = parseKindAndNamespace(change.key, prefixes);
    const activityEntry = this.#getOrCreateEntry(change, kind);
    activityEntry.written++;
    if (update === undefined) this.#addToGroup(activityEntry, change, namespace, 'created');
    if (update === undefined || !CASCADING_KINDS.has(kind)) return;
    activityEntry.firstUpdate ??= change.revision;
    if (kind !== 'namespaces' || namespace === undefined) return;
    if (!TERMINATING.some((marker) => update.includes(marker))) return;
    const terminatingNamespaces = (activityEntry.terminating ??= []);
    if (!terminatingNamespaces.includes(namespace) && terminatingNamespaces.length < MAX_NAMESPACES_PER_ENTRY)
      terminatingNamespaces.push(namespace);
  }

  /** @param isLeased whether the key was attached to a lease, which deletes it when it expires */
  addDeletion(change: Change, prefixes: readonly string[], isLeased: boolean): void {
    const { kind, namespace } = parseKindAndNamespace(change.key, prefixes);
    const activityEntry = this.#getOrCreateEntry(change, isLeased ? LEASED_KEYS : kind);
    activityEntry.deleted++;
    activityEntry.firstDeletion ??= change.revision;
    if (change.liveKeys !== undefined)
      activityEntry.keysLeft = Math.min(activityEntry.keysLeft ?? Infinity, change.liveKeys);
    this.#addToGroup(activityEntry, change, namespace, 'deleted');
    const emptiedKind = findEmptiedKind(kind, change);
    if (emptiedKind !== undefined && (activityEntry.emptied?.length ?? 0) < MAX_ENTRIES)
      activityEntry.emptied = [...new Set(activityEntry.emptied).add(emptiedKind)];
    if (namespace === undefined || activityEntry.kind !== kind || isRoutinelyDeletedKind(kind)) return;
    const deletionsByNamespace = (activityEntry.namespaces ??= []);
    const namespaceAndCount = deletionsByNamespace.find(([name]) => name === namespace);
    if (namespaceAndCount !== undefined) namespaceAndCount[1]++;
    else if (deletionsByNamespace.length < MAX_NAMESPACES_PER_ENTRY)
      deletionsByNamespace.push([namespace, 1]);
  }

  get entries(): SegmentActivity[] {
    return Array.from(this.#entries.values(), (entry) => ({
      ...entry,
      groups: encodeKeyGroups([...(this.#groups.get(entry)?.values() ?? [])]),
    }));
  }

  #addToGroup(
    entry: SegmentActivity,
    { key, revision, hadLease = false }: Change,
    namespace: string | undefined,
    event: 'created' | 'deleted',
  ): void {
    if (!hasFolders(entry) && isRoutinelyDeletedKind(entry.kind)) return;
    const name = hasFolders(entry) ? getKeyFolder(toKeyText(key)) : (namespace ?? '');
    const groups = this.#groups.get(entry) ?? new Map<string, KeyGroup>();
    const group = groups.get(name) ?? { name, changes: [], leased: [], created: [], deleted: [] };
    this.#groups.set(entry, groups.set(name, group));
    group.changes.push([revision, event === 'created' ? 1 : -1]);
    if (hadLease) group.leased.push([revision, -1]);
    else group[event].push([revision, crc32c(key) | 0]);
    this.#groupedKeysOfRevision = revision === this.#revision ? this.#groupedKeysOfRevision + 1 : 1;
    this.#revision = revision;
    if (this.#groupedKeysOfRevision % KEYS_PER_REDUCTION !== 0) return;
    const reducedGroups = decodeKeyGroups({ groups: encodeKeyGroups([...groups.values()]) });
    this.#groups.set(entry, new Map(reducedGroups.map((each) => [each.name, each])));
  }

  #getOrCreateEntry({ atMs }: Change, ownKind: string): SegmentActivity {
    const minute = Math.floor(atMs / 60_000);
    const fitsEntryLimit = this.#entries.size < MAX_ENTRIES || this.#entries.has(`${minute} ${ownKind}`);
    // After a long outage, one segment spans many minutes. Namespaces and routinely deleted kinds keep their own
    // entries beyond the limit, so that a deleted namespace is still detected and routine deletions are not counted as
    // ordinary ones.
    const kind = fitsEntryLimit || ownKind === 'namespaces' || isRoutinelyDeletedKind(ownKind) ? ownKind : '';
    const activityEntry = this.#entries.get(`${minute} ${kind}`) ?? { minute, kind, written: 0, deleted: 0 };
    this.#entries.set(`${minute} ${kind}`, activityEntry);
    return activityEntry;
  }
}
