import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describeWith, EtcdCluster, requireEtcd, testedEtcdVersions } from '@etcd-kloset/testing';
import { readKnownMembers } from '../summary/read-member-data-dir.ts';

for (const version of testedEtcdVersions()) {
  await describeWith(requireEtcd(version), `the members recorded by etcd ${version}`, () => {
    it('all have names, including one that joined later, with or without the write-ahead log', async () => {
      const cluster = await EtcdCluster.start({ version, learners: 1, flags: ['--snapshot-count=5'] });
      try {
        const [first] = cluster.members;
        const client = await cluster.createClient();
        for (let i = 0; i < 20; i++) await client.put('a', String(i));
        // etcd commits its database only every 100 ms, so poll.
        const namesIn = async (log?: string): Promise<string[]> => {
          const members = await readKnownMembers(first!.dataDir, log);
          return typeof members === 'string' ? [members] : members.map(({ name }) => name).sort();
        };
        for (const log of [undefined, path.join(first!.dataDir, 'no log')]) {
          for (let left = 100; left > 0 && (await namesIn(log)).includes(''); left--) await sleep(100);
          expect(await namesIn(log)).toEqual(['learner-2', 'member-1']);
        }
      } finally {
        await cluster.stop();
      }
    });

    it.each([
      ['the log', [], false],
      ['a raft snapshot', ['--snapshot-count=5'], true],
    ])('include a promoted learner as a voter, when only %s records that', async (_, flags, withoutLog) => {
      const cluster = await EtcdCluster.start({ version, learners: 1, flags });
      try {
        const { dataDir } = cluster.members[0]!;
        const client = await cluster.createClient();
        const waitForLearners = async (count: number): Promise<readonly string[]> => {
          for (let left = 100; ; left--) {
            await client.put('a', String(left));
            const members = await readKnownMembers(
              dataDir,
              withoutLog ? path.join(dataDir, 'no log') : undefined,
            );
            const ids =
              typeof members === 'string' ? [] : members.filter((each) => each.learner).map(({ id }) => id);
            if (left === 0 || (left < 80 && members.length === 2 && ids.length === count)) return ids;
            await sleep(20);
          }
        };
        const learners = await waitForLearners(1);
        expect(learners).toHaveLength(1);
        await cluster.etcdctl(['member', 'promote', learners[0]!], { member: 0 });
        expect(await waitForLearners(0)).toEqual([]);
      } finally {
        await cluster.stop();
      }
    });
  });
}
