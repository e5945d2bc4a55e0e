import { bodyOf, type components } from '@etcd-kloset/client';
import { useMutationWithNotification } from './use-action.ts';
import { api } from '../api/client.ts';

export function useBackUp(cluster: string) {
  return useMutationWithNotification(
    () => bodyOf(api.POST('/v1/clusters/{cluster}/backups', { params: { path: { cluster } } })),
    ({ joined: wasAlreadyQueued, job }) => (
      <>
        {wasAlreadyQueued ? 'A backup was already queued.' : 'The backup is queued.'}{' '}
        {/* Notifications are rendered outside the router. */}
        <a href={`#/jobs/${job.id}`} className="link">
          Open its job
        </a>
      </>
    ),
  );
}

export function useSetSuspended(cluster: string) {
  return useMutationWithNotification(
    (isSuspended: boolean) =>
      bodyOf(
        api.PATCH('/v1/clusters/{cluster}', {
          params: { path: { cluster } },
          body: { suspended: isSuspended || null },
        }),
      ),
    ({ suspended }) => (suspended === true ? 'The cluster is suspended.' : 'The cluster is resumed.'),
  );
}

export function useSetSchedulePaused(cluster: string) {
  const request = { params: { path: { cluster } } };
  return useMutationWithNotification(
    (isPaused: boolean) =>
      bodyOf(
        isPaused
          ? api.POST('/v1/clusters/{cluster}/schedule/pause', request)
          : api.POST('/v1/clusters/{cluster}/schedule/resume', request),
      ),
    ({ paused }) => (paused ? 'Scheduled backups are paused.' : 'Scheduled backups are resumed.'),
  );
}

/** Starts a drill (test restore) of the newest stored write. `store` defaults to the cluster's own store. */
export function useStartDrill(cluster: string, store?: string) {
  return useMutationWithNotification(
    () =>
      bodyOf(api.POST('/v1/clusters/{cluster}/drill', { params: { path: { cluster }, query: { store } } })),
    ({ state }) =>
      state === 'running'
        ? 'The drill is running.'
        : 'The drill is queued. It starts when a drill worker is free.',
  );
}

export function useRunMaintenanceTask(store: string, task: 'prune' | 'check') {
  return useMutationWithNotification(
    () => bodyOf(api.POST('/v1/stores/{store}/maintenance/{task}', { params: { path: { store, task } } })),
    () => `The ${task} of ${store} is queued.`,
  );
}

export function usePinSnapshot() {
  return useMutationWithNotification(
    ({ id, cluster, store }: Pick<components['schemas']['Snapshot'], 'id' | 'cluster' | 'store'>) =>
      bodyOf(
        api.POST('/v1/snapshots/{snapshot}/pin', {
          params: { path: { snapshot: id }, query: { cluster, store } },
        }),
      ),
    ({ state }) =>
      state === 'done'
        ? 'The snapshot is pinned. Retention will not remove it.'
        : 'The request is queued. The maintenance worker will pin the snapshot.',
  );
}

/** Queues a new backup in place of a failed or cancelled one. */
export function useRetryJob() {
  return useMutationWithNotification(
    (job: string) => bodyOf(api.POST('/v1/jobs/{job}/retry', { params: { path: { job } } })),
    ({ joined: wasAlreadyQueued }) =>
      wasAlreadyQueued ? 'Another backup was already queued.' : 'A new backup is queued.',
  );
}
