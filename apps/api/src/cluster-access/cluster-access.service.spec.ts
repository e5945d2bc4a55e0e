import { type CloudEvent } from '@etcd-kloset/jobs/internal';
import { type ClusterRegistry, type RegisteredCluster } from '@etcd-kloset/platform';
import { createEventFilter } from '../events/events.service.ts';
import { type RedisMonitor } from '../redis/redis-monitor.ts';
import { ClusterAccessService } from './cluster-access.service.ts';

describe('ClusterAccessService', () => {
  let labels: Record<string, string> | undefined;
  let beats: boolean;
  const registry = {
    get: () => Promise.resolve(labels && ({ name: 'a', labels } as unknown as RegisteredCluster)),
    getRemovedClusterLabels: () => undefined,
  } as unknown as ClusterRegistry;
  const redisMonitor = {
    isAvailable: () => beats,
    runIfAvailable: (work: () => unknown) => work(),
  } as unknown as RedisMonitor;
  const inventory = { listDiscovered: () => [], isRetired: () => false };
  const key = { name: 'reds', role: 'viewer', clusters: { team: 'red' } } as const;

  it('refreshes the labels of a cluster, and remembers those of a removed one', async () => {
    const clusterAccess = new ClusterAccessService({ registry }, redisMonitor, inventory);
    const seen = async (now: typeof labels): Promise<boolean> => {
      labels = now;
      await clusterAccess.refreshLabels('a');
      return clusterAccess.maySee(key, 'a');
    };
    beats = true;
    expect([
      await seen(undefined),
      await seen({ team: 'blue' }),
      await seen({ team: 'red' }),
      await seen(undefined),
    ]).toEqual([false, false, true, true]);
  });

  it('filters events that follow a change by the new labels', async () => {
    const clusterAccess = new ClusterAccessService({ registry }, redisMonitor, inventory);
    [labels, beats] = [{ team: 'red' }, true];
    await clusterAccess.refreshLabels('a');
    labels = { team: 'blue' };
    const isWanted = createEventFilter(clusterAccess, key, {});
    const [changed, next] = (['cluster.changed', 'cluster.unreachable'] as const).map(
      (type) => ({ type, data: { cluster: 'a' } }) as CloudEvent,
    );
    expect(await Promise.all([isWanted(changed!), isWanted(next!)])).toEqual([false, false]);
    // The lookup has finished, so the filter answers synchronously.
    expect(isWanted(next!)).toBe(false);
  });

  it('does not treat a cluster as missing while Redis is unavailable', async () => {
    [labels, beats] = [undefined, false];
    await expect(
      new ClusterAccessService({ registry }, redisMonitor, inventory).refreshLabels('a'),
    ).rejects.toMatchObject({
      code: 'redis.unreachable',
      retryable: true,
    });
  });
});
