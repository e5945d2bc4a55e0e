import { cp } from 'node:fs/promises';
import { type StoreConfig } from '../config/configuration.ts';
import { buildConfigurationFromObject } from '../config/load-configuration.ts';
import { createLogger } from '../logs/logger.ts';
import { LocalStore, indexStoresByName } from '../spec-support/local-store.ts';
import { createStorePool } from '../stores/store-pool.ts';
import { type ServiceName } from './boot.ts';
import { requireSameKeysForReplication } from './startup-requirements.ts';

describe('a service whose stores are replicated', () => {
  let main: LocalStore;
  let other: LocalStore;
  let lines: string[];
  beforeEach(async () => {
    lines = [];
    [main, other] = await Promise.all([LocalStore.make(), LocalStore.make()]);
    await cp(main.pathInFolder('store'), main.pathInFolder('copy'), { recursive: true });
  });
  afterEach(() => {
    main.remove();
    other.remove();
  });

  async function start(service: ServiceName, target: StoreConfig): Promise<void> {
    const stores = indexStoresByName({ ...main.config('main'), replicateTo: [target.name] }, target);
    const pool = createStorePool({ stores });
    const log = createLogger({ service, level: 'warn', destination: { write: (line) => lines.push(line) } });
    try {
      await requireSameKeysForReplication({
        service,
        config: { ...buildConfigurationFromObject({}), stores },
        stores: pool,
        log,
      });
    } finally {
      await pool.close();
    }
  }

  it('starts when the stores have the same keys', async () => {
    await start('storage-writer', { ...main.config('copy'), url: main.pathInFolder('copy') });
    expect(lines).toEqual([]);
  });

  it('does not start with different keys, and explains how to create a target', async () => {
    for (const service of ['storage-writer', 'api', 'embedded'] as const) {
      await expect(start(service, other.config('offsite'))).rejects.toMatchObject({
        code: 'store.other-keys',
        message: expect.stringMatching(/store main is to be copied to offsite/) as unknown,
        advice: expect.stringContaining('etcd-kloset init NEW --copy-keys-from STORE') as unknown,
      });
    }
    // The snapshot worker takes no part in replication, and may not reach the target.
    await start('snapshot-worker', other.config('offsite'));
  });

  it('starts with a warning when one of them is unavailable', async () => {
    await start('api', { ...main.config('gone'), url: main.pathInFolder('nowhere') });
    expect(lines.join()).toContain('storage.missing');
  });
});
