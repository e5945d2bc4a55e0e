import { type ConfigurationInput } from '@etcd-kloset/platform';
import { EtcdCluster, RedisServer } from '@etcd-kloset/testing';
import { untilScanned } from './call.ts';
import { startTestApi, type TestApi } from './test-api.ts';
import { makeTestStore, type TestStore } from './test-store.ts';

interface BackedUpEtcd {
  readonly etcd: EtcdCluster;
  /** The API knows it as `main`. */
  readonly store: TestStore;
  readonly api: TestApi;
}

/**
 * Runs an etcd, a store and the API for the tests of a `describe` block. The fields of the result are set before the first test.
 *
 * @param arrange makes the backups before the API starts, and returns the API's additional configuration
 */
export function useBackedUpEtcd(
  redisProgram: Parameters<typeof RedisServer.start>[0],
  arrange: (system: Omit<BackedUpEtcd, 'api'>) => Promise<ConfigurationInput>,
): BackedUpEtcd {
  const system = {} as BackedUpEtcd;
  let redis: RedisServer;
  beforeAll(async () => {
    const started = await Promise.all([
      RedisServer.start(redisProgram),
      EtcdCluster.start({ fsync: false }),
      makeTestStore(),
    ]);
    const [, etcd, store] = started;
    [redis] = started;
    const config = await arrange({ etcd, store });
    const api = await startTestApi({ redisUrl: redis.url, stores: { main: store }, config });
    Object.assign(system, { etcd, store, api });
    await untilScanned(api, 'main');
  });
  afterAll(async () => {
    await system.api.close();
    await redis.stop();
    await system.etcd.stop();
    system.store.remove();
  });
  return system;
}
