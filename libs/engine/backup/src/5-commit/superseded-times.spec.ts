import { putSegment, type SnapshotSummary } from '@etcd-kloset/kloset';
import { encodeRawRows } from '@etcd-kloset/kloset/testing';
import { backUp, recordRestore, rows, test, useEmptyStore } from '../spec-support/named-backups.ts';

useEmptyStore();

const backUpRevision = (revision: number): Promise<SnapshotSummary> =>
  backUp('a', rows('prod', 2, revision + 1), { readClusterRevision: () => Promise.resolve(revision) });

/** Rolls the cluster back after a follower has stored one more revision with this time. */
async function rollBack(seenAt: number): Promise<SnapshotSummary> {
  await recordRestore(await backUpRevision(20));
  await putSegment(
    test.cluster,
    { etcdCluster: 'a', timeline: 1, after: 20, to: 21, times: [], connectedAt: seenAt, seenAt },
    encodeRawRows([{ main: 21, key: '/undone', value: 'v' }]),
    new Date(seenAt),
  );
  return backUpRevision(20);
}

it('the backups after a rollback record a time that the earlier timeline has in the future, and stay on one timeline', async () => {
  const seenAt = Date.now() + 240_000;
  const expected = { timeline: 2, supersedesUntilMs: seenAt };
  expect((await rollBack(seenAt)).etcd).toMatchObject(expected);
  expect((await backUpRevision(22)).etcd).toMatchObject(expected);
});

it('the backup after a rollback records no time that has passed', async () => {
  const { timeline, supersedesUntilMs } = (await rollBack(Date.now())).etcd;
  expect([timeline, supersedesUntilMs]).toEqual([2, undefined]);
});
