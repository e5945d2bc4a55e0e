import { bodyOf, type components } from '@etcd-kloset/client';
import { queryOptions } from '@tanstack/react-query';
import { api } from '../api/client.ts';
import { useSession, useHasRole } from '../api/session.ts';
import { buildClusterPath } from '../ui/cluster-link.tsx';
import { withQuery } from '../ui/hash-location.ts';
import { type Problem } from '../api/problems.ts';

export type SnapshotRecord = components['schemas']['SnapshotDetail'];

/** One fixed state of a cluster: a snapshot, or a revision that the API reaches from that snapshot. */
export interface RestorePoint extends Pick<SnapshotRecord, 'id' | 'cluster' | 'store'> {
  /** Defaults to the snapshot's own revision. */
  readonly atRevision?: number | undefined;
}

/** A restore point as the user chooses it, and as the URL holds it. The API resolves it to a {@link RestorePoint}. */
export interface PointChoice {
  /** A snapshot id, or `latest`. */
  readonly snapshot: string;
  /** An RFC 3339 time, or `now` for the newest stored write. */
  readonly time?: string | undefined;
  readonly revision?: number | undefined;
}

export const NEWEST_WRITE: PointChoice = { snapshot: 'latest', time: 'now' };

export type ResolvedPoint = components['schemas']['RestorePoint'] & RestorePoint;

export const restorePointQuery = (cluster: string, store: string | undefined, requestedPoint: PointChoice) =>
  queryOptions({
    queryKey: ['restore-point', cluster, store, requestedPoint],
    queryFn: async (): Promise<ResolvedPoint> => {
      const params = { path: { cluster }, query: { store, ...requestedPoint } };
      const point = await bodyOf(api.GET('/v1/clusters/{cluster}/restore-point', { params }));
      return { ...point, id: point.snapshot, atRevision: point.isSnapshot ? undefined : point.revision };
    },
    // `now` must not move while the user works with it. It is resolved again when the page is next opened.
    staleTime: 'static',
    gcTime: 0,
  });

export function parsePointChoice(snapshot: string, time: string, revision: string): PointChoice {
  if (snapshot === 'latest' && time + revision === '') return NEWEST_WRITE;
  return { snapshot, time: time || undefined, revision: Number(revision) || undefined };
}

export function toPointChoice({ id, atRevision }: Pick<RestorePoint, 'id' | 'atRevision'>): PointChoice {
  return { snapshot: id, revision: atRevision };
}

type Tab = '' | 'keys' | 'diff';
type Query = Parameters<typeof withQuery>[1];

/** The route of a snapshot's details, or of the Browse or Compare tab at a restore point. */
export function buildSnapshotPath(
  { id, cluster, store, atRevision }: Pick<RestorePoint, 'id'> & Partial<RestorePoint>,
  tab: Tab = '',
  query: Query = {},
): string {
  return withQuery(`/snapshots/${id}${tab === '' ? '' : `/${tab}`}`, {
    cluster,
    store,
    revision: atRevision,
    ...query,
  });
}

/** The route that compares two restore points of a cluster. */
export function buildComparePagePath(
  where: Pick<RestorePoint, 'cluster'> & Partial<RestorePoint>,
  from: PointChoice | undefined,
  to: PointChoice,
  filters: Query = {},
): string {
  return buildSnapshotPath({ ...where, id: to.snapshot, atRevision: to.revision }, 'diff', {
    time: to.time,
    before: from?.snapshot,
    beforeTime: from?.time,
    beforeRevision: from?.revision,
    ...filters,
  });
}

/** The route of the commands that restore a whole cluster. Without a store, the API chooses one. */
export function buildRestorePagePath(
  { id, cluster, store, atRevision }: Omit<RestorePoint, 'store'> & Partial<RestorePoint>,
  time?: string,
): string {
  return buildClusterPath(cluster, '', { recovery: id, store, revision: atRevision, time });
}

export const snapshotQuery = (id: string, query: { readonly cluster?: string; readonly store?: string }) =>
  queryOptions({
    queryKey: ['snapshot', id, query],
    queryFn: () => bodyOf(api.GET('/v1/snapshots/{snapshot}', { params: { path: { snapshot: id }, query } })),
  });

/** What the user may read from a store. Besides the role, the API needs the store's owner key to decrypt it. */
export function useStorePermissions({ store }: Pick<RestorePoint, 'store'>) {
  const { data } = useSession();
  const session = data !== undefined && 'key' in data ? data : undefined;
  const hasOwnerKey = session?.owner.includes(store) ?? false;
  return {
    hasOwnerKey,
    canBrowse: useHasRole('reader') && hasOwnerKey,
    canDownload: useHasRole('operator') && hasOwnerKey,
    canShowSecrets: session?.key.showSecrets === true,
  };
}

/** After a data loss, "Newest stored write" stands for the last write before the loss. */
export function avoidDataLoss(choice: PointChoice, dataLoss: Problem | undefined): PointChoice {
  const snapshot = dataLoss?.restorePoint?.snapshot;
  return snapshot !== undefined && choice.time === 'now' ? { ...choice, snapshot } : choice;
}
