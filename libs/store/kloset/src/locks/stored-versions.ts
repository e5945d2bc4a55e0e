import {
  type ListOptions,
  type ObjectHistory,
  type ObjectInfo,
  type Storage,
  isStorageError,
} from '@etcd-kloset/storage';
import { listWithinMemoryLimit, requireMemoryForNames } from '../store/read-object.ts';

/** Describes the newest version of an object. */
export interface VersionedObject extends ObjectInfo {
  readonly isHidden: boolean;
  /** Whether the object has a version that a plain read does not return, and whose lock a plain request does not show. */
  readonly hasOtherVersions: boolean;
  /** See {@link findOnlyVersion}. */
  readonly onlyVersion?: string | undefined;
}

/** Returns the id of an object's version if it has no other. A deletion or a lock extension then needs no listing of its own. */
export function findOnlyVersion({ versions, deletions }: ObjectHistory): string | undefined {
  const version = versions.length === 1 && deletions.length === 0 ? versions[0]!.version : undefined;
  // A bucket without versioning reports the version `null`, which a later upload would get too.
  return version === 'null' ? undefined : version;
}

/**
 * Lists the objects under a prefix, including those behind a delete marker. Credentials that may not list versions get
 * the visible objects.
 *
 * @param prefix a folder, or the name of one object
 */
export async function listVersionedObjects(
  storage: Storage,
  prefix: string,
  options: ListOptions,
): Promise<VersionedObject[]> {
  let count = 0;
  const pendingHistories = storage.versions?.history?.(prefix, {
    ...options,
    filter: ({ versions }) => {
      requireMemoryForNames(++count, storage.url);
      return versions.length > 0;
    },
  });
  const histories = await pendingHistories?.catch((error: unknown) => {
    if (!isStorageError(error) || error.code !== 'storage.denied') throw error;
  });
  if (histories !== undefined)
    return histories.map(({ name, versions, deletions }) => ({
      name,
      size: versions[0]!.size,
      modified: versions[0]!.modified,
      isHidden: !versions.some(({ isCurrent }) => isCurrent),
      hasOtherVersions: versions.some(({ isCurrent }) => !isCurrent),
      onlyVersion: findOnlyVersion({ name, versions, deletions }),
    }));
  const visible = prefix.endsWith('/')
    ? listWithinMemoryLimit(storage, prefix, options)
    : [await storage.stat(prefix, options)];
  const objects: VersionedObject[] = [];
  for await (const info of visible)
    if (info !== undefined) objects.push({ ...info, isHidden: false, hasOtherVersions: false });
  return objects;
}
