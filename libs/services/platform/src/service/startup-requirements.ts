/* What a service requires of Redis and of its stores before it starts. `services check` requires the same. */
import { isKlosetError } from '@etcd-kloset/errors';
import { assertRedisPolicy, keys, orRedisError, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { withTimeout } from '@etcd-kloset/timing';
import { type Configuration } from '../config/configuration.ts';
import { PlatformError } from '../errors.ts';
import { type Boot, type ServiceName } from './boot.ts';

/** @throws JobsError `redis.*` */
export async function requireUsableRedis(
  redis: RedisHandle,
  config: Pick<Configuration, 'redis' | 'limits'>,
  onWarning: (sentence: string) => void,
): Promise<void> {
  // This command detects login errors, which the policy check tolerates, and Redis Cluster redirects.
  await orRedisError(redis.client.exists(keys.registry(redis.prefix)));
  await assertRedisPolicy(redis.client, {
    allowNoPersistence: config.redis.allowNoPersistence,
    leastMemory: 2 * config.limits.stagingBytes,
    onWarning,
  });
}

/** How long startup waits for a store. The keys of a slower store are checked when the first snapshot is replicated. */
const TIMEOUT_MS = 5000;

/**
 * Refuses to start if a replication target has other keys than its source, because the copies could not be
 * decrypted. An unavailable store is checked later, when the first snapshot is replicated.
 *
 * @throws PlatformError `store.other-keys`
 */
export async function requireSameKeysForReplication({
  service,
  config,
  stores,
  log,
}: Pick<Boot, 'service' | 'stores'> & {
  readonly config: Pick<Configuration, 'stores'>;
  readonly log: Pick<Boot['log'], 'warn'>;
}): Promise<void> {
  if (!usesReplication(service)) return;
  const readStoreId = async (name: string): Promise<string | undefined> => {
    try {
      const storeTimeoutError = (): Error =>
        new PlatformError('store.hangs', `The store ${name} does not answer.`);
      return (await withTimeout(stores.openWithoutKey(name), TIMEOUT_MS, storeTimeoutError)).id;
    } catch (error) {
      if (!isKlosetError(error)) throw error;
      log.warn('Could not check the keys of a replicated store yet.', { store: name, error });
      return undefined;
    }
  };
  const replicationPairs = Object.values(config.stores).flatMap(({ name, replicateTo }) =>
    replicateTo.map((target) => [name, target] as const),
  );
  const replicatedStoreNames = [...new Set(replicationPairs.flat())];
  const storeIdsByName = new Map(
    await Promise.all(replicatedStoreNames.map(async (name) => [name, await readStoreId(name)] as const)),
  );
  for (const [name, target] of replicationPairs) {
    const [sourceId, targetId] = [storeIdsByName.get(name), storeIdsByName.get(target)];
    if (sourceId !== undefined && targetId !== undefined && sourceId !== targetId)
      throw differentKeysError(name, target);
  }
}

/** Whether the service plans or performs the replication of snapshots between stores. */
function usesReplication(service: ServiceName): boolean {
  return service === 'api' || service === 'storage-writer' || service === 'embedded';
}

function differentKeysError(from: string, to: string): PlatformError {
  return new PlatformError(
    'store.other-keys',
    `The store ${from} is to be copied to ${to}, which has different keys, so the copies could not be decrypted.`,
    {
      advice: `Create a new target with \`etcd-kloset init NEW --copy-keys-from STORE\`, where STORE is the address of ${from}. Or remove ${to} from stores.${from}.replicateTo.`,
      context: { from, to },
    },
  );
}
