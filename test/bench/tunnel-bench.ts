/**
 * Measures backups through the tunnel of a join job, and a relay that holds the tunnels of a fleet:
 *
 *   npm run bench -- tunnel [--part=backup|relay] [--megabytes=400] [--rounds=5] [--jobs=10000] [--no-build]
 *
 * The hard limit of open files must be higher than the number of jobs.
 */
import { spawnSync } from 'node:child_process';
import { newApiKey } from '@etcd-kloset/platform';
import { requireEtcd, requireRedis } from '@etcd-kloset/testing';
import { TestSystem } from '../e2e/support/services/test-system.ts';
import { numberOption, textOption } from './report.ts';
import { compareBackups } from './tunnel/compare-backups.ts';
import { measureRelay } from './tunnel/measure-relay.ts';

const PART = textOption('part');
const JOBS = numberOption('jobs', 10_000);

if (!process.argv.includes('--no-build'))
  for (const script of ['apps/cli/build.ts', 'tools/build-services.ts'])
    if (spawnSync(process.execPath, [script], { stdio: 'inherit' }).status !== 0) process.exit(1);
await requireEtcd('3.5', console.log);
const { hash, token } = newApiKey('fleet');
const settings = { store: 'main', image: 'etcd-kloset', schedule: { cron: '0 0 29 2 *' } };
const system = await TestSystem.start({
  redisServer: await requireRedis(console.log),
  // Redis and the rate limits have the settings for production, and not those of the tests.
  redisOptions: { args: ['--appendfsync', 'everysec'] },
  stores: ['main'],
  configuration: {
    api: {
      publicUrl: 'https://backups.example.net',
      joinKeys: [{ ...settings, name: 'fleet', hash, maxClusters: JOBS }],
      rateLimit: {},
    },
  },
});
try {
  if (PART !== 'relay')
    await compareBackups(system, token, numberOption('megabytes', 400), numberOption('rounds', 5));
  if (PART !== 'backup') await measureRelay(system, token, JOBS);
} finally {
  await system.stop();
}
