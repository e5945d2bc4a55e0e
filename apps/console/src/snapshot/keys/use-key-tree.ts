import { bodyOf } from '@etcd-kloset/client';
import { useQuery } from '@tanstack/react-query';
import { useMemo, useState } from 'react';
import { api } from '../../api/client.ts';
import { type RestorePoint } from '../restore-point.ts';
import { type Loaded, buildTreeNodes } from './tree-nodes.ts';

/** Selects the keys that the tree shows. */
export interface Range {
  readonly prefix: string;
  /** If it is not empty, the tree is replaced by a flat list of the keys that contain this text. */
  readonly search: string;
}

const PAGE_SIZE = 200;

/** Loads the key tree lazily, one folder and one page at a time. */
export function useKeyTree(point: RestorePoint, { prefix, search }: Range) {
  const loadFolderPage = (folderPrefix: string, cursor?: string): Promise<Loaded> =>
    bodyOf(
      api.GET('/v1/snapshots/{snapshot}/levels', {
        params: {
          path: { snapshot: point.id },
          query: {
            cluster: point.cluster,
            store: point.store,
            revision: point.atRevision,
            limit: PAGE_SIZE,
            cursor,
            ...(folderPrefix !== '' && { prefix: folderPrefix }),
            ...(search !== '' && { contains: search, recursive: true }),
          },
        },
      }),
    );
  const rootFolderQuery = useQuery({
    queryKey: ['snapshot', point.id, 'levels', point.store, point.atRevision, prefix, search],
    queryFn: () => loadFolderPage(prefix),
    // Never refetch, because the contents of a restore point never change.
    staleTime: Infinity,
  });
  const [loadedFolders, setLoadedFolders] = useState<Readonly<Record<string, Loaded>>>({});
  const rootData = rootFolderQuery.data;
  const treeNodes = useMemo(
    () => (rootData === undefined ? [] : buildTreeNodes({ [prefix]: rootData, ...loadedFolders }, prefix)),
    [rootData, loadedFolders, prefix],
  );
  return {
    root: rootFolderQuery,
    data: treeNodes,
    open: async (folderPrefix: string): Promise<void> => {
      const loadedPage = await loadFolderPage(folderPrefix);
      setLoadedFolders((before) => ({ ...before, [folderPrefix]: loadedPage }));
    },
    loadMore: async (folderPrefix: string): Promise<void> => {
      const loadedListing = loadedFolders[folderPrefix] ?? rootData!;
      const { items, next } = await loadFolderPage(folderPrefix, loadedListing.next);
      setLoadedFolders((before) => ({
        ...before,
        [folderPrefix]: { items: [...loadedListing.items, ...items], next },
      }));
    },
  };
}
