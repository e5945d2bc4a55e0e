import { parseObjectName } from '../format/object-names.ts';
import { type Store } from './store.ts';

/** Lists the ids of the known objects in one folder, sorted. */
export async function listIds(
  { storage }: Store,
  prefix: string,
  signal: AbortSignal | undefined,
  afterId = '',
): Promise<string[]> {
  const ids: string[] = [];
  for await (const { name } of storage.list(prefix, {
    signal,
    after: afterId === '' ? undefined : prefix + afterId,
  })) {
    const { kind, id } = parseObjectName(name);
    if (kind !== 'unknown') ids.push(id);
  }
  return ids;
}

/** @throws StorageError */
export async function hasObjects(
  storage: Store['storage'],
  prefix: string,
  signal?: AbortSignal,
): Promise<boolean> {
  for await (const _object of storage.list(prefix, { signal })) return true;
  return false;
}
