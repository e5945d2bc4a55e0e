import { cp, utimes, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { lastRuns } from '@etcd-kloset/jobs/internal';
import {
  type Cluster,
  clusterByName,
  clusterConfigObjectName,
  DEFAULT_POLICY,
  encodeCredential,
  issueMaintenanceCredential,
  listSnapshots,
  newTimestampedId,
  recordPolicy,
  snapshotRecordName,
  writeClusterDefinition,
} from '@etcd-kloset/kloset';
import { newStore, putRecord } from '@etcd-kloset/kloset/testing';
import {
  buildConfigurationFromObject,
  createLogger,
  createServiceInfrastructure,
} from '@etcd-kloset/platform';
import { openStorage } from '@etcd-kloset/storage';
import { describeWith, RedisServer, requireRedis, temporaryFolder } from '@etcd-kloset/testing';
import { DAY_MS, pollUntil } from '@etcd-kloset/timing';
import { MaintenanceProcessor } from './maintenance.processor.ts';

const folder = temporaryFolder();
const at = (...names: string[]): string => path.join(folder, ...names);

async function retireDaysAgo(cluster: Cluster, name: string, days: number): Promise<void> {
  const retiredAt = new Date(Date.now() - days * DAY_MS);
  const time = new Date(+retiredAt - DAY_MS);
  const id = newTimestampedId(time);
  await putRecord(cluster, { id, cluster: name, time: time.toISOString(), buckets: [] }, []);
  await utimes(at('main', snapshotRecordName(cluster.id, id)), time, time);
  const number = await writeClusterDefinition(cluster, name, 'removed', retiredAt);
  await utimes(at('main', clusterConfigObjectName(cluster.id, number)), retiredAt, retiredAt);
  await recordPolicy(cluster, { ...DEFAULT_POLICY, managedBy: 'services' }, { isDelegated: true });
}

await describeWith(requireRedis(), 'the maintenance worker', (program) => {
  it("lets a retired cluster's backups expire, unless the configuration file defines it again", async () => {
    const [server, storage] = await Promise.all([
      RedisServer.start(program),
      openStorage(at('main'), { create: true }),
    ]);
    const { store, ring, bundle } = await newStore(storage);
    for (const part of ['kloset.json', 'keys'])
      await cp(at('main', part), at('offsite', part), { recursive: true });
    await writeFile(at('keeper'), encodeCredential(issueMaintenanceCredential(bundle)), { mode: 0o600 });
    const daysByName = { gone: 31, recent: 29, back: 31 };
    for (const [name, days] of Object.entries(daysByName))
      await retireDaysAgo(clusterByName(store, ring, name), name, days);
    const shared = { maintenanceKeyFile: at('keeper'), maintenance: { keepRetiredFor: '30d' } };
    const config = buildConfigurationFromObject({
      redis: { url: server.url, allowNoPersistence: true },
      // The target has already deleted its copies, and the source must not wait for new ones.
      stores: {
        main: { url: at('main'), replicateTo: ['offsite'], ...shared },
        offsite: { url: at('offsite'), ...shared },
      },
      clusters: { back: { store: 'main', endpoints: ['127.0.0.1:1'] } },
    });
    const log = createLogger({ service: 'store-keeper', level: 'error', destination: { write: () => true } });
    const boot = await createServiceInfrastructure({ service: 'store-keeper', config, log });
    const processor = new MaintenanceProcessor(boot);
    processor.onApplicationBootstrap();
    try {
      await pollUntil(async () => (await lastRuns(boot.redis, 'main')).prune !== undefined, {
        intervalMs: 50,
      });
      expect((await lastRuns(boot.redis, 'main')).prune).toMatchObject({ forgotten: 1, stopped: [] });
      const { snapshots } = await listSnapshots(
        Object.keys(daysByName).map((name) => clusterByName(store, ring, name)),
      );
      expect(snapshots.map(({ summary }) => summary.cluster).sort()).toEqual(['back', 'recent']);
    } finally {
      boot.shutdownController.requestShutdown();
      await Promise.all(processor.workers.map((worker) => worker.close()));
      await processor.beforeApplicationShutdown();
      await boot.close();
      await Promise.all([storage.close(), server.stop()]);
    }
  });
});
