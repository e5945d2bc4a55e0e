import {
  appendJournalEntry,
  DEFAULT_POLICY,
  putMarkerUnlessValidExists,
  recordForgetting,
  recordPolicy,
  recordUndoOfForgetting,
} from '@etcd-kloset/kloset';
import { DECISION_ENTRY } from '@etcd-kloset/kloset/testing';
import { readClusterState, withChangeLog } from './read-history.ts';
import { reviewHistory } from './review.ts';
import { FollowedCluster } from './spec-support/followed-cluster.ts';

let test: FollowedCluster;
let ids: string[];
beforeEach(async () => {
  test = await FollowedCluster.create();
  ids = await test.work(4);
});

const forget = (index: number, cause: 'operator' | 'retention'): Promise<void> =>
  recordForgetting(test.host, [ids[index]!], cause, test.clock.now);

it('a snapshot is released only if an operator has forgotten it since its last undo', async () => {
  await forget(0, 'operator');
  await recordUndoOfForgetting(test.host, [ids[0]!]);
  await forget(0, 'retention');
  // Release 0.4 does not record the cause. Its rules forget again what retention has restored.
  for (const [index, cause] of [
    [1, 'retention'],
    [2, 'operator'],
  ] as const) {
    await forget(index, 'retention');
    await recordUndoOfForgetting(test.host, [ids[index]!], cause);
    await appendJournalEntry(test.host, DECISION_ENTRY, { action: 'forget', snapshots: [ids[index]!] });
    await putMarkerUnlessValidExists(test.host, 'forgotten', ids[index]!, {}, test.clock.now);
  }
  const { snapshots } = (await readClusterState(test.host)).history;
  expect(snapshots.map(({ state }) => state)).toEqual(['expired', 'expired', 'released', 'listed']);
});

it('the latest snapshot is a listed one, and the change log builds on all but the released ones', async () => {
  await forget(1, 'operator');
  await forget(3, 'retention');
  const { history } = await withChangeLog(await readClusterState(test.host));
  expect([history.latestId, history.changeLogEndMs]).toEqual([ids[2], Date.parse('2026-01-04T12:10Z')]);
  expect(history.timelines!.flatMap(({ snapshots }) => snapshots.map(({ id }) => id))).toEqual(
    ids.toSpliced(1, 1),
  );
});

it("a review reads only those expired records that the owner's rules seem to keep", async () => {
  await recordPolicy(test.owner, { ...DEFAULT_POLICY, retention: { last: 3 } });
  test.wait(2);
  for (const index of [0, 1]) await forget(index, 'retention');
  test.storage.requests.length = 0;
  expect((await reviewHistory(test.host)).incidents).toMatchObject([{ snapshots: [ids[1]] }]);
  const wasRead = (id: string): boolean =>
    test.storage.requests.some(
      (request) => request.startsWith('get ') && request.endsWith(`snapshots/${id}`),
    );
  expect(ids.map(wasRead)).toEqual([false, true, true, true]);
});
