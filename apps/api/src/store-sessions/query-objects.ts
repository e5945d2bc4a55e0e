/* Runs a query of a store session, and converts its result to JSON. */
import { type ClusterObjects } from '@etcd-kloset/kloset';
import { type ListedVersion, type ObjectInfo } from '@etcd-kloset/storage';
import { type InputOf } from '../contract/route.ts';
import { type ObjectQueryResult, type queryStoredObjects } from '../contract/routes/store-sessions.ts';

const PAGE_SIZE = 1000;

/** @throws StorageError */
export async function queryObjects(
  objects: ClusterObjects,
  query: InputOf<typeof queryStoredObjects>['body'],
  signal: AbortSignal,
): Promise<ObjectQueryResult> {
  const { cold, lock, versions } = objects;
  const listReadableClasses = (items: readonly Pick<ObjectInfo, 'storageClass'>[]): string[] =>
    [...new Set(items.flatMap(({ storageClass }) => storageClass ?? []))].filter(
      (storageClass) => cold?.isAlwaysReadableClass(storageClass) !== false,
    );
  const describeObjects = (infos: readonly ObjectInfo[]): ObjectQueryResult => ({
    objects: infos.map(({ name, size, modified, storageClass }) => ({
      name,
      size,
      modified: modified.toISOString(),
      storageClass,
    })),
    readableClasses: listReadableClasses(infos),
  });
  switch (query.operation) {
    case 'list': {
      const page: ObjectInfo[] = [];
      for await (const info of objects.list(query.prefix, { after: query.after, signal }))
        if (page.push(info) === PAGE_SIZE) break;
      return { ...describeObjects(page), hasMore: page.length === PAGE_SIZE };
    }
    case 'stat':
      return describeObjects([(await objects.stat(query.name, { signal })) ?? []].flat());
    case 'removed': {
      const { prefix, after, failIfDenied } = query;
      return describeObjects((await versions?.removed?.(prefix, { after, failIfDenied, signal })) ?? []);
    }
    case 'folders':
      return { folders: await objects.folders(query.prefix, { signal }) };
    case 'versions':
      return { versions: ((await versions?.list(query.name, { signal })) ?? []).map(describeVersion) };
    case 'history': {
      const { prefix, after, limit } = query;
      const histories = await versions?.history?.(prefix, { after, limit, signal });
      return {
        histories: histories?.map((history) => ({
          name: history.name,
          versions: history.versions.map(describeVersion),
          deletions: history.deletions.map((time) => time.toISOString()),
        })),
        readableClasses: listReadableClasses(histories?.flatMap((history) => history.versions) ?? []),
      };
    }
    case 'lock': {
      const state = await lock?.getLock(query.name, { signal });
      return { lock: state && { mode: state.mode, until: state.until?.toISOString() } };
    }
    case 'retrieval': {
      const warmth = await cold?.getRetrievalState(query.name, { version: query.version, signal });
      const until = warmth?.state === 'thawed' ? warmth.until?.toISOString() : undefined;
      return { retrieval: warmth && { state: warmth.state, storageClass: warmth.storageClass, until } };
    }
    case 'now':
      return { now: (await objects.now()).toISOString() };
  }
}

function describeVersion({
  version,
  size,
  modified,
  isCurrent,
  storageClass,
  contentTag,
}: ListedVersion): NonNullable<ObjectQueryResult['versions']>[number] {
  return { version, size, modified: modified.toISOString(), isCurrent, storageClass, contentTag };
}
