import { describeWith, requireEtcd, requireRedis } from '@etcd-kloset/testing';
import { Installation, MINUTE_MS, WORKERS } from '../e2e/support/monitoring/installation.ts';
import { backupThroughApi } from '../e2e/support/services/api-calls.ts';

/** The memory limit of the follower in the chart. */
const LIMIT_MIB = 512;
const KEYS_PER_WRITE = 125;

await describeWith(Promise.all([requireEtcd(), requireRedis()]), 'the shared follower', () => {
  const site = new Installation();
  beforeAll(async () => {
    await site.start();
    site.configureCluster({ follow: '2s' });
    await site.run(['api', ...WORKERS]);
  });
  afterAll(() => site.stop());

  it.each([
    { keys: 50_000, hasGap: false },
    { keys: 230_000, hasGap: true },
  ])(
    'stays within its memory limit when $keys keys are deleted at once, and raises the alarm',
    async ({ keys, hasGap }) => {
      const prefix = `/registry/configmaps/team-${keys}/`;
      const buildKey = (index: number): string => `${prefix}generated-configuration-${index}`;
      await site.end('follower');
      for (let at = 0; at < keys; at += KEYS_PER_WRITE)
        await site.client.txn(
          Array.from({ length: KEYS_PER_WRITE }, (_, index) => ({ key: buildKey(at + index), value: 'x' })),
        );
      await backupThroughApi(site.system, 'prod');
      await site.run(['follower']);
      const follower = site.system.services.at(-1)!;
      await site.awaitFollower();
      const idleBytes = follower.rss();

      const before = await site.client.put('/k/0', `before ${keys}`);
      await site.client.delete(prefix, prefix.replace(/\/$/, '0'));
      await site.until('the alarm', async () =>
        (await site.listProblems()).some(
          ({ code, cause }) => code === 'etcd.mass-deletion' && cause.includes(`${keys} `),
        ),
      );
      await site.client.put('/k/0', `after ${keys}`);
      await site.awaitFollower();
      const [idleMib, peakMib] = [idleBytes, follower.peakRss()].map((bytes) => Math.round(bytes / 2 ** 20));
      process.stderr.write(`${keys} deleted keys took the follower from ${idleMib} to ${peakMib} MiB.\n`);
      expect(peakMib).toBeLessThan(LIMIT_MIB);
      expect(follower.log.some(({ msg }) => msg === 'The change log has a gap.')).toBe(hasGap);

      const read = async (...point: string[]): Promise<string> =>
        (await site.command(['get', 'latest', '/k/0', '--cluster', 'prod', ...point])).stdout;
      expect(await read('--revision', `${before}`)).toContain(`before ${keys}`);
      expect(await read('--time', 'now')).toContain(`after ${keys}`);
    },
    5 * MINUTE_MS,
  );
});
