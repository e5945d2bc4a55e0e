import { bodyOf } from '@etcd-kloset/client';
import { useQuery } from '@tanstack/react-query';
import { useMemo, useState } from 'react';
import { api } from '../../api/client.ts';
import { type RestorePoint } from '../restore-point.ts';
import { type Loaded, buildNamespaceNodes, buildTreeNodes, type Namespace } from './tree-nodes.ts';

/** Selects the keys that the tree shows. */
export interface Range {
  readonly prefix: string;
  /** If it is not empty, the tree is replaced by a flat list of the keys that contain this text. */
  readonly search: string;
  /** If set, the tree has these namespaces instead of the folders of etcd. */
  readonly namespaces?: readonly Namespace[] | undefined;
}

const PAGE_SIZE = 200;

/** Loads the key tree lazily, one folder and one page at a time. */
export function useKeyTree(point: RestorePoint, { prefix, search, namespaces }: Range) {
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
  const [listingByFolderPrefix, setListingByFolderPrefix] = useState<Readonly<Record<string, Loaded>>>({});
  const rootFirstPage = rootFolderQuery.data;
  const treeNodes = useMemo(
    () =>
      namespaces !== undefined
        ? buildNamespaceNodes(namespaces, listingByFolderPrefix)
        : rootFirstPage === undefined
          ? []
          : buildTreeNodes({ [prefix]: rootFirstPage, ...listingByFolderPrefix }, prefix),
    [rootFirstPage, listingByFolderPrefix, prefix, namespaces],
  );
  return {
    root: rootFolderQuery,
    data: treeNodes,
    open: async (folderPrefix: string): Promise<void> => {
      const loadedPage = await loadFolderPage(folderPrefix);
      setListingByFolderPrefix((before) => ({ ...before, [folderPrefix]: loadedPage }));
    },
    loadMore: async (folderPrefix: string): Promise<void> => {
      const listingSoFar = listingByFolderPrefix[folderPrefix] ?? rootFirstPage!;
      const { items, next: nextCursor } = await loadFolderPage(folderPrefix, listingSoFar.next);
      setListingByFolderPrefix((before) => ({
        ...before,
        [folderPrefix]: { items: [...listingSoFar.items, ...items], next: nextCursor },
      }));
    },
  };
}
