import { bodyOf, type components, itemsOf } from '@etcd-kloset/client';
import { queryOptions } from '@tanstack/react-query';
import { api } from '../../api/client.ts';
import { type Key } from '../../ui/printable.ts';
import { formatTime } from '../../ui/time.ts';
import { type RestorePoint } from '../restore-point.ts';

/** One version of a key, or its deletion. */
export type KeyVersion = components['schemas']['KeyMoment'];

/** All versions of a key in the cluster's snapshots and change log, newest first. */
export const keyHistoryQuery = (
  { id, cluster, store }: RestorePoint,
  { text: key, base64: isKeyBase64 }: Key,
) =>
  queryOptions({
    queryKey: ['snapshot', id, 'history', store, key],
    queryFn: () =>
      bodyOf(
        api.GET('/v1/snapshots/{snapshot}/history', {
          params: { path: { snapshot: id }, query: { cluster, store, key, base64: isKeyBase64 } },
        }),
      ),
    staleTime: 60_000,
  });

export const namespacesQuery = ({ id, cluster, store, atRevision: revision }: RestorePoint) =>
  queryOptions({
    queryKey: ['snapshot', id, 'namespaces', store, revision],
    queryFn: () =>
      Array.fromAsync(
        itemsOf((cursor) =>
          api.GET('/v1/snapshots/{snapshot}/namespaces', {
            params: { path: { snapshot: id }, query: { cluster, store, revision, limit: 200, cursor } },
          }),
        ),
      ),
    staleTime: Infinity,
  });

export const keyValueQuery = (
  { id, cluster, store, atRevision: revision }: RestorePoint,
  { text: key, base64: isKeyBase64 }: Key,
  showSecrets: boolean,
) =>
  queryOptions({
    queryKey: ['snapshot', id, 'value', store, key, revision, showSecrets],
    queryFn: () =>
      bodyOf(
        api.GET('/v1/snapshots/{snapshot}/value', {
          params: {
            path: { snapshot: id },
            query: { cluster, store, key, base64: isKeyBase64, revision, as: 'yaml', showSecrets },
          },
        }),
      ),
    // Never refetch automatically, because every request adds an entry to the audit log.
    staleTime: 'static',
  });

/** The restore point at which a version can be read. Without a version, it is `point` itself. */
export function toVersionRestorePoint(point: RestorePoint, version: KeyVersion | undefined): RestorePoint {
  return version === undefined ? point : { ...point, id: version.snapshot, atRevision: version.revision };
}

/** The time is an upper bound: without a change log, it is the time of the first snapshot that has the version. */
export function formatVersion({ time, deleted, back: wasRestored, revision }: KeyVersion): string {
  const label =
    deleted === true ? 'Deleted' : `Revision ${revision}${wasRestored === true ? ' (restored)' : ''}`;
  return `${label}, at or before ${formatTime(time)}`;
}
