/* The rows of the table of failures that concern the snapshots and the change log of a cluster. */
import { cp, readFile, rm, utimes, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { hasLiveFollower } from '@etcd-kloset/jobs/internal';
import { clockAheadEnvironment } from '../clock-ahead.ts';
import { type FailureRow } from './check-monitors.ts';
import { falsifyMember, FOLLOWING } from './etcd-failures.ts';
import { HOUR_MS, type Installation, MINUTE_MS, type OpenProblem } from './installation.ts';

const backUp = (site: Installation): Promise<string> => site.backUp();

/** Flips a bit in the middle of a file. A second call repairs it. */
export async function flipBit(file: string): Promise<void> {
  const bytes = await readFile(file);
  bytes[bytes.length >> 1]! ^= 1;
  await rm(file);
  await writeFile(file, bytes, { mode: 0o444 });
}

/** Imports a snapshot file, as the guide for Talos does. */
async function importSnapshot(site: Installation): Promise<void> {
  const file = path.join(site.folder, 'etcd.db');
  await site.etcd.etcdctl(['snapshot', 'save', file]);
  await site.command([
    'import',
    file,
    '--cluster',
    'prod',
    '--time',
    new Date(site.clock.now()).toISOString(),
  ]);
}

/** Runs `follow` until it has stored a segment after each write. */
async function followWrites(
  site: Installation,
  writes: number,
  signal: NodeJS.Signals = 'SIGTERM',
): Promise<void> {
  const { process, result } = site.startCommand([
    'follow',
    ...site.source,
    '--interval',
    '10s',
    '--hash-interval',
    '10s',
  ]);
  try {
    await site.until('the first snapshot', () => site.listObjects('snapshots').length > 0);
    for (let index = 0; index < writes; index++) {
      const before = site.listObjects('followed').length;
      await site.client.put('/counter', `${index}`);
      await site.until('the next segment', () => site.listObjects('followed').length > before);
    }
  } finally {
    process.kill(signal);
    await result;
  }
}

/** Configures the drills of the cluster, whose probe passes while the file `healthy` exists. */
async function prepareDrills(site: Installation): Promise<void> {
  const { etcd, etcdutl } = site.etcd.tools;
  const file = path.join(site.folder, 'healthy');
  site.configure(
    (configuration) => (configuration.workers = { drill: { etcd, etcdutl, probe: `test -e ${file}` } }),
  );
  await writeFile(file, '');
  await site.backUp();
}

const drill = (site: Installation): Promise<unknown> => site.call('POST', '/v1/clusters/prod/drill');
const repairs = new WeakMap<Installation, () => Promise<unknown>>();

export const BACKUP_FAILURES: readonly FailureRow[] = [
  {
    title: 'the first backup is never taken',
    code: 'backup.missing',
    prepare: (site) => site.configureCluster({ rpo: '4m' }),
    async cause(site) {
      expect((await site.readCluster()).status.health.status).toBe('starting');
      await site.wait(4.5 * MINUTE_MS);
    },
    remedy: backUp,
  },
  {
    title: 'a cluster is registered under a name that has backups, and gets none of its own',
    code: 'backup.predates-cluster',
    async prepare(site) {
      site.configure((configuration) => (configuration.clusters = {}));
      await site.backUp();
    },
    async cause(site) {
      const { endpoints } = site.etcd;
      const labels = { environment: 'production' };
      await site.call('PUT', '/v1/clusters/prod', {
        store: 'main',
        endpoints,
        labels,
        objectiveSeconds: 240,
      });
      await site.wait(4.5 * MINUTE_MS);
    },
    status: false,
    remedy: backUp,
  },
  {
    title: 'the timer has stopped',
    code: 'backup.too-old',
    async prepare(site) {
      await site.backUp();
      await site.jump(3 * HOUR_MS);
    },
    remedy: backUp,
  },
  {
    title: 'the imports of a Talos cluster have stopped',
    code: 'backup.too-old',
    async prepare(site) {
      await importSnapshot(site);
      await site.jump(3 * HOUR_MS);
    },
    says: 'Import a new snapshot',
    remedy: importSnapshot,
  },
  {
    title: 'a backup is late',
    code: 'backup.due',
    async prepare(site) {
      await site.backUp();
      await site.jump(100 * MINUTE_MS);
    },
    status: { options: ['--warn-age', '90m'] },
    remedy: backUp,
  },
  {
    title: 'the clock was wrong during the backup',
    code: 'backup.in-the-future',
    async prepare(site) {
      await site.jump(HOUR_MS);
      await site.backUp();
      await site.jump(-HOUR_MS);
    },
    remedy: backUp,
  },
  {
    title: 'too few members verify a backup',
    code: 'backup.unverified',
    options: () => ({ etcd: { members: 3 } }),
    cause: (site) => site.command(['backup', ...site.source, '--proof', 'source'], 3),
    says: '1 of 3 voters confirmed it',
    remedy: backUp,
  },
  {
    title: 'a chunk of the newest snapshot is lost',
    code: 'backup.incomplete',
    async prepare(site) {
      await site.backUp();
      const before = site.listObjects('chunks');
      await site.client.put('/k/0', 'second');
      await site.backUp();
      for (const file of site.listObjects('chunks')) if (!before.includes(file)) await rm(file);
    },
    remedy: backUp,
  },
  {
    title: 'a check finds a corrupt chunk',
    code: 'store.damaged',
    async prepare(site) {
      site.configureStore({ maintenance: { checkWithin: '1d' } });
      await site.backUp();
      // Only the first check reads all data. A check that follows it at once reads almost nothing new.
      await flipBit(site.listObjects('chunks')[0]!);
    },
    services: ['store-keeper'],
    async remedy(site) {
      await flipBit(site.listObjects('chunks')[0]!);
      await site.command(['repair']);
      await site.call('POST', '/v1/stores/main/maintenance/check');
    },
  },
  {
    title: 'a snapshot is written with a revoked key',
    code: 'backup.revoked-key',
    async prepare(site) {
      const { folder, writerKeyFile } = site.store;
      await site.backUp();
      // A copy of the store stands in for a program that ignores the rotation.
      const copy = path.join(site.folder, 'copy');
      await cp(folder, copy, { recursive: true });
      await site.command(['keys', 'rotate']);
      await site.jump(HOUR_MS);
      const forged = await site.backUp('--store', copy, '--key-file', writerKeyFile);
      await cp(copy, folder, { recursive: true, force: false });
      await rm(writerKeyFile);
      await site.command(['keys', 'writer', '--output', writerKeyFile]);
      await site.backUp();
      repairs.set(site, () => site.command(['forget', forged]));
    },
    async remedy(site) {
      await repairs.get(site)!();
      await site.backUp();
    },
  },
  {
    title: 'most keys vanish between two snapshots, and one confirmation settles that',
    code: 'etcd.mass-deletion',
    async prepare(site) {
      site.configureStore({ retention: { keepLast: 1 } });
      await site.configureSigningKey();
      await site.client.txn(
        Array.from({ length: 120 }, (_, index) => ({ key: `/many/${index}`, value: 'x' })),
      );
      await site.backUp();
    },
    services: ['store-keeper'],
    async cause(site) {
      await site.client.delete('/many/', '/many0');
      await site.client.compact(await site.client.put('/k/0', 'second'), true);
      await site.backUp();
      await site.call('POST', '/v1/stores/main/maintenance/prune');
    },
    remedy: (site) => site.confirmWithApi(),
  },
  {
    title: 'a snapshot is dated in the future',
    code: 'retention.stopped',
    async cause(site) {
      const id = await site.backUp();
      const past = new Date(site.clock.now() - HOUR_MS);
      await utimes(
        site.listObjects('snapshots').find((file) => file.endsWith(id))!,
        past,
        past,
      );
      await site.backUp();
    },
    remedy: (site) => site.confirmWithCommand(),
  },
  {
    title: 'a cluster that backs itself up still uses the key from before a rotation',
    code: 'key.expiring',
    async prepare(site) {
      const { writerKeyFile } = site.store;
      site.configure((configuration) => (configuration.clusters = {}));
      await site.backUp();
      await site.command(['policy', 'set', '--cluster', 'prod', '--max-age', '2h', '--yes']);
      await site.command(['keys', 'rotate', '--overlap', '7d']);
      await rm(writerKeyFile);
      await site.command(['keys', 'writer', '--output', writerKeyFile]);
    },
    async remedy(site) {
      const keyFile = path.join(site.folder, 'renewed.key');
      const { key } = await site.call<{ key: string }>('POST', '/v1/stores/main/cluster-keys', {
        cluster: 'prod',
      });
      await writeFile(keyFile, key, { mode: 0o600 });
      await site.backUp('--key-file', keyFile);
    },
  },
  {
    title: 'a drill fails',
    code: 'drill.failed',
    prepare: prepareDrills,
    services: ['drill-worker'],
    async cause(site) {
      await site.until('the first drill', async () => (await site.readCluster()).status.drill !== undefined);
      await rm(path.join(site.folder, 'healthy'));
      await drill(site);
    },
    async remedy(site) {
      await writeFile(path.join(site.folder, 'healthy'), '');
      await drill(site);
    },
  },
  {
    title: 'the drill worker has no space for its first drill',
    code: 'maintenance.failed',
    async prepare(site) {
      await prepareDrills(site);
      site.configure(({ limits }) => (limits.spoolBytes = '1MiB'));
    },
    services: ['drill-worker'],
    says: 'The drill of the store main',
    status: false,
    async remedy(site) {
      site.configure(({ limits }) => delete limits.spoolBytes);
      await site.run(['drill-worker']);
      await drill(site);
    },
  },
  {
    title: 'the last drill was 40 days ago',
    code: 'drill.overdue',
    prepare: prepareDrills,
    async cause(site) {
      await site.run(['drill-worker'], { env: clockAheadEnvironment(-40 * 24 * HOUR_MS) });
      await drill(site);
    },
    status: { options: ['--require-drill', '30d'], severity: 'critical' },
    async remedy(site) {
      await site.run(['drill-worker']);
      await drill(site);
    },
  },
  {
    title: 'the follower dies',
    code: 'follower.stopped',
    ...FOLLOWING,
    async cause(site) {
      await site.client.put('/k/0', 'second');
      await site.awaitFollower();
      await site.end('follower', 'kill');
      // Redis measures this in real time.
      const isDead = async (): Promise<boolean> => !(await hasLiveFollower(site.system.redis));
      await site.until('the follower counts as dead', isDead, 6 * MINUTE_MS);
      await site.wait(9 * MINUTE_MS);
    },
    status: { code: 'change-log.lagging' },
    async remedy(site) {
      await site.run(['follower']);
      await site.client.put('/k/0', 'third');
    },
  },
  {
    title: 'the command follow is killed',
    code: 'change-log.lagging',
    async prepare(site) {
      await followWrites(site, 1, 'SIGKILL');
      await site.jump(10 * MINUTE_MS);
    },
    remedy: (site) => site.confirmWithCommand(),
  },
  {
    title: 'the command follow is stopped cleanly, and does not start again',
    code: 'change-log.lagging',
    async prepare(site) {
      await followWrites(site, 1);
      await site.jump(20 * MINUTE_MS);
    },
    remedy: (site) => site.confirmWithCommand(),
  },
  {
    title: 'the etcd of a follower stops',
    code: 'etcd.unavailable',
    reason: 'no member answers',
    ...FOLLOWING,
    async cause(site) {
      await site.client.put('/k/0', 'second');
      await site.awaitFollower();
      await site.etcd.members[0]!.stop();
      await site.wait(9 * MINUTE_MS);
      const quotesError = ({ code, cause }: OpenProblem): boolean =>
        code === 'change-log.lagging' && cause.includes("The follower's last error was");
      await site.until('the lag has a cause', async () => (await site.listProblems()).some(quotesError));
    },
    async remedy(site) {
      await site.etcd.members[0]!.start();
      await site.etcd.etcdctl(['put', '/k/0', 'third']);
    },
  },
  {
    title: 'etcd compacts changes that the follower has not stored',
    code: 'change-log.gap',
    ...FOLLOWING,
    async cause(site) {
      await site.end('follower');
      await site.client.put('/k/0', 'second');
      await site.client.compact(await site.client.put('/k/0', 'third'), true);
      await site.run(['follower']);
    },
    status: false,
    remedy: (site) => site.jump(HOUR_MS, ['prod']),
  },
  {
    title: 'a segment of the change log is lost',
    code: 'change-log.unusable',
    async prepare(site) {
      await followWrites(site, 4);
      await rm(site.listObjects('followed').at(-3)!);
    },
    remedy: backUp,
  },
  {
    title: 'the members give the follower different hashes',
    code: 'change-log.mismatch',
    options: () => ({ etcd: { members: 3 } }),
    async prepare(site) {
      // A follower compares the last 16 revisions with its member, and would take a snapshot if the damage were among them.
      for (let index = 0; index < 20; index++) await site.client.put('/counter', 'before');
      await site.backUp();
      repairs.set(site, await falsifyMember(site));
      await followWrites(site, 4);
    },
    async remedy(site) {
      await repairs.get(site)!();
      await site.backUp();
    },
  },
];
