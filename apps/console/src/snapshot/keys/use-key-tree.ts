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
  const load = (below: string, cursor?: string): Promise<Loaded> =>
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
            ...(below !== '' && { prefix: below }),
            ...(search !== '' && { contains: search, recursive: true }),
          },
        },
      }),
    );
  const root = useQuery({
    queryKey: ['snapshot', point.id, 'levels', point.store, point.atRevision, prefix, search],
    queryFn: () => load(prefix),
    // The contents of a restore point never change.
    staleTime: Infinity,
  });
  const [opened, setOpened] = useState<Readonly<Record<string, Loaded>>>({});
  const first = root.data;
  const data = useMemo(
    () => (first === undefined ? [] : buildTreeNodes({ [prefix]: first, ...opened }, prefix)),
    [first, opened, prefix],
  );
  return {
    root,
    data,
    open: async (below: string): Promise<void> => {
      const loaded = await load(below);
      setOpened((before) => ({ ...before, [below]: loaded }));
    },
    loadMore: async (below: string): Promise<void> => {
      const known = opened[below] ?? first!;
      const { items, next } = await load(below, known.next);
      setOpened((before) => ({ ...before, [below]: { items: [...known.items, ...items], next } }));
    },
  };
}
