/* The rows of the table of failures that begin in the services. `status` knows nothing of them. */
import { appendFile, readFile, writeFile } from 'node:fs/promises';
import { requestBackup } from '@etcd-kloset/jobs';
import { keys } from '@etcd-kloset/jobs/internal';
import { type FailureRow } from './check-monitors.ts';
import { HOUR_MS, type Installation, MINUTE_MS, WORKERS } from './installation.ts';
import { JoinedCluster } from './joined-cluster.ts';

const BROKEN_YAML = 'clusters: [\n';
const NIGHTLY = { cron: '0 3 * * *' };
const joinedClusters = new WeakMap<Installation, JoinedCluster>();

const register = (site: Installation): Promise<unknown> =>
  site.call('PUT', '/v1/clusters/prod', {
    store: 'main',
    endpoints: site.etcd.endpoints,
    labels: { environment: 'production' },
    objectiveSeconds: 7200,
  });

/** Reports as the controller does. Its own tests show that it sends these items for its RestoreRuns. */
function reportRestore(code: 'restore.failed' | 'restore.stuck' | 'restore.refused'): FailureRow {
  const report = (site: Installation, items: readonly object[]): Promise<unknown> =>
    site.call('PUT', '/v1/problems/reports/controller', { items });
  const item = {
    code,
    subject: 'shop/run',
    cluster: 'prod',
    cause: 'It ended.',
    remedy: 'Describe the run.',
  };
  return {
    title: `the controller reports ${code}`,
    code,
    cause: (site) => report(site, [{ ...item, since: new Date().toISOString() }]),
    remedy: (site) => report(site, []),
  };
}

const ROWS: readonly FailureRow[] = [
  {
    title: 'Redis is down',
    code: 'redis.unavailable',
    cause: ({ system }) => system.redisServer.kill(),
    remedy: ({ system }) => system.redisServer.restart(),
  },
  {
    title: 'Redis is full',
    code: 'redis.full',
    cause: ({ system }) => system.redis.client.config('SET', 'maxmemory', '1'),
    remedy: ({ system }) => system.redis.client.config('SET', 'maxmemory', '0'),
  },
  {
    title: 'Redis is emptied',
    code: 'redis.emptied',
    cause: ({ system }) => system.redis.client.flushall(),
    remedy: (site) => site.wait(16 * MINUTE_MS),
  },
  {
    title: 'the API is down for longer than the RPO',
    code: 'api.interrupted',
    severity: 'critical',
    async cause(site) {
      await site.end('api');
      await site.jump(3 * HOUR_MS);
      await site.run(['api']);
    },
    says: 'RPO missed',
    async remedy(site) {
      await site.backUp();
      await site.wait(16 * MINUTE_MS);
    },
  },
  ...WORKERS.map((worker): FailureRow => ({
    title: `the ${worker} is stopped`,
    code: 'worker.stopped',
    services: WORKERS.filter((other) => other !== worker),
    async cause(site) {
      await site.client.put('/k/0', 'second');
      await site.call('POST', '/v1/clusters/prod/backups');
    },
    says: `no ${worker.replace('-', ' ')} takes them`,
    remedy: (site) => site.run([worker]),
  })),
  {
    title: 'the definition of a cluster is not signed',
    code: 'cluster.left-out',
    prepare: (site) => site.configure((configuration) => (configuration.clusters = {})),
    async cause(site) {
      await register(site);
      await site.backUp();
      await site.end('api');
      await site.configureSigningKey();
      await site.run(['api']);
    },
    async remedy(site) {
      await register(site);
      await site.backUp();
      // The registration closes the problem, but the cluster is only starting until the API has found that backup.
      await site.until(
        'the cluster is healthy',
        async () => (await site.readCluster()).status.health.status === 'healthy',
      );
    },
  },
  {
    title: 'no join job has confirmed the host files for hours',
    code: 'join.stopped',
    options: () => ({ etcd: { tls: 'mutual' } }),
    prepare: (site) => joinedClusters.set(site, new JoinedCluster(site)),
    services: WORKERS,
    async cause(site) {
      await joinedClusters.get(site)!.join();
      const confirmedAt = site.clock.now() - 7 * HOUR_MS;
      const { client, prefix } = site.system.redis;
      await client.hset(keys.schedule(prefix, 'join-confirmed'), 'prod', confirmedAt);
    },
    remedy: (site) => joinedClusters.get(site)!.applyManifest(),
  },
  {
    title: 'a cluster has the join job of release 0.7',
    code: 'join.outdated',
    prepare: (site) => site.configure((configuration) => (configuration.clusters = {})),
    async cause(site) {
      await register(site);
      await site.backUp();
      await site.call('PATCH', '/v1/clusters/prod', { join: { id: '0'.repeat(32), member: 'cp1' } });
    },
    says: /join\/manifest\?cluster=prod.* \| kubectl apply -f -/,
    remedy: (site) => site.call('PATCH', '/v1/clusters/prod', { join: null }),
  },
  {
    title: 'a nightly schedule has an RPO of two hours',
    code: 'schedule.too-slow',
    cause: (site) => site.configureCluster({ schedule: NIGHTLY }),
    remedy: (site) => site.configureCluster({ rpo: '26h' }),
  },
  {
    title: 'the schedule is paused',
    code: 'schedule.paused',
    cause: (site) => site.configureCluster({ schedule: { ...NIGHTLY, paused: true } }),
    remedy: (site) => site.configureCluster({ schedule: NIGHTLY, rpo: '26h' }),
  },
  {
    title: 'a program requests a backup of an unknown cluster',
    code: 'request.refused',
    cause: ({ system }) => requestBackup(system.redis, { cluster: 'prdo' }),
    remedy: (site) => site.jump(HOUR_MS),
  },
  {
    title: 'a receiver rejects its messages',
    code: 'channel.failing',
    cause(site) {
      site.receivers.isSpareBroken = true;
      return site.call('POST', '/v1/webhooks/spare/test');
    },
    remedy(site) {
      site.receivers.isSpareBroken = false;
      return site.call('POST', '/v1/webhooks/spare/test');
    },
  },
  {
    title: 'the configuration file becomes invalid',
    code: 'configuration.invalid',
    cause: ({ system }) => appendFile(system.configFile, BROKEN_YAML),
    async remedy({ system: { configFile } }) {
      await writeFile(configFile, (await readFile(configFile, 'utf8')).replace(BROKEN_YAML, ''));
    },
  },
  reportRestore('restore.failed'),
  reportRestore('restore.stuck'),
  reportRestore('restore.refused'),
];

export const SERVICE_FAILURES: readonly FailureRow[] = ROWS.map((row) => ({ ...row, status: false }));
