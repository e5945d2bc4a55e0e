import { isKlosetError } from '@etcd-kloset/errors';
import { exchangeHeldKeys, type HeldKey, KEY_REPORT_INTERVAL_MS } from '@etcd-kloset/jobs/internal';
import { unlessAborted, withTimeoutOr } from '@etcd-kloset/timing';
import { type Boot, type ServiceName } from './boot.ts';
import { type Background, startBackgroundLoop } from './background-loop.ts';
import { type StoreNeed } from '../stores/store-pool.ts';

/** What each service needs a writer or maintenance key for. The drill worker's owner key opens every epoch. */
const KEY_PURPOSES: Readonly<Record<ServiceName, readonly StoreNeed[]>> = {
  api: ['read'],
  'snapshot-worker': ['backup'],
  'chunk-worker': ['read'],
  follower: ['backup'],
  'store-keeper': ['keep'],
  embedded: ['backup', 'keep'],
  'storage-writer': [],
  'drill-worker': [],
};

/**
 * Tells the other services which key epochs this process has, and makes it write in the oldest epoch that one of them has.
 * After a rotation, no service then finds data of another one that it cannot read.
 *
 * Resolves after the first exchange, so that the first backup already uses the right epoch.
 */
export async function shareKeyEpochs(
  boot: Pick<Boot, 'log' | 'redis' | 'service' | 'stores'>,
): Promise<Background> {
  const { log, redis, stores } = boot;
  const firstRound = Promise.withResolvers<undefined>();
  let previousKeys: readonly HeldKey[] = [];
  const loop = startBackgroundLoop(
    { name: 'key epochs', log, everyMs: KEY_REPORT_INTERVAL_MS },
    async (signal) => {
      try {
        const heldKeys = await unlessAborted(exchangeHeldKeys(redis, await readOwnKeys(boot)), signal);
        // The previous round counts too, because the other services may not have reported since an outage of Redis.
        const recentKeys = [...previousKeys, ...heldKeys];
        for (const name of stores.names)
          stores.setServiceEpochs(
            name,
            recentKeys.flatMap(({ store, epoch }) => (store === name ? epoch : [])),
          );
        previousKeys = heldKeys;
      } finally {
        firstRound.resolve(undefined);
      }
    },
  );
  await withTimeoutOr(firstRound.promise, KEY_REPORT_INTERVAL_MS, () => undefined);
  return loop;
}

async function readOwnKeys({ service, stores }: Pick<Boot, 'service' | 'stores'>): Promise<HeldKey[]> {
  const ownKeys: HeldKey[] = [];
  for (const store of stores.names)
    for (const purpose of KEY_PURPOSES[service]) {
      // The work that needs a missing or damaged key file reports it.
      const epoch = await stores.readKeyEpoch(store, purpose).catch((error: unknown) => {
        if (!isKlosetError(error)) throw error;
        return undefined;
      });
      if (epoch !== undefined) ownKeys.push({ store, service, epoch });
    }
  return ownKeys;
}
