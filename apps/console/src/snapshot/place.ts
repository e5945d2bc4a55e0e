import { bodyOf, type components } from '@etcd-kloset/client';
import { queryOptions } from '@tanstack/react-query';
import { api } from '../api/client.ts';
import { useMay, useSession } from '../api/session.ts';

export type SnapshotRecord = components['schemas']['SnapshotDetail'];

/** Which snapshot is looked at, and in which store. */
export type Place = Pick<SnapshotRecord, 'id' | 'cluster' | 'store'>;

type View = '' | 'keys' | 'diff';

/** The address of a view of a snapshot; what is undefined is left out. */
export function addressOf(
  { id, cluster, store }: Pick<Place, 'id'> & Partial<Place>,
  view: View = '',
  more: Readonly<Record<string, string | undefined>> = {},
): string {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries({ cluster, store, ...more }))
    if (value !== undefined) query.set(name, value);
  return `/snapshots/${id}${view === '' ? '' : `/${view}`}?${query.toString()}`;
}

/** Where the commands are that bring the whole cluster back, from a snapshot by its id or from the `latest`. Without a store the API chooses one. */
export function recoveryOf({ id, cluster, store }: Omit<Place, 'store'> & Partial<Place>): string {
  const query = new URLSearchParams({ recovery: id, ...(store !== undefined && { store }) });
  return `/clusters/${encodeURIComponent(cluster)}?${query.toString()}`;
}

export const recordOf = (id: string, query: { readonly cluster?: string; readonly store?: string }) =>
  queryOptions({
    queryKey: ['snapshot', id, query],
    queryFn: () => bodyOf(api.GET('/v1/snapshots/{snapshot}', { params: { path: { snapshot: id }, query } })),
  });

/** What who is signed in may see of what is in a snapshot. Only an owner's key decrypts it, which the API need not have. */
export function useAccess({ store }: Pick<Place, 'store'>) {
  const { data } = useSession();
  const session = data !== undefined && 'key' in data ? data : undefined;
  const isOpen = session?.owner.includes(store) ?? false;
  return {
    isOpen,
    mayLook: useMay('reader') && isOpen,
    mayDownload: useMay('operator') && isOpen,
    mayShowSecrets: session?.key.showSecrets === true,
  };
}
