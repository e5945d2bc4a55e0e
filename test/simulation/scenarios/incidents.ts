/* Short histories in which one safeguard of the product decides the result. Random histories rarely isolate a safeguard. */
import { type HistoryEvent } from '../events.ts';
import { restore } from '../oracle/ask-product.ts';
import { idOfObject } from '../oracle/inventory.ts';
import { scheduler } from '../runtime/scheduler.ts';
import { LOCK_DAYS } from '../world.ts';
import { delayStore } from './delay-store.ts';
import { DAY_MS, HOUR_MS, type Scenario } from './script.ts';

const PAST_FIRST_LOCKS_MS = (LOCK_DAYS + 5) * DAY_MS;
const COMPACT: HistoryEvent = { type: 'compact', keep: 0 };
const FORGET: HistoryEvent = { type: 'forget', store: 'primary', last: 1, inBackground: false };

function prune(windowDays: number): HistoryEvent {
  return { type: 'prune', store: 'primary', keepSeconds: (windowDays * DAY_MS) / 1000, inBackground: false };
}

function rollBack(stepsBack: number): HistoryEvent {
  return { type: 'roll back', from: 'disk', stepsBack, downSeconds: 1 };
}

export const INCIDENTS: Readonly<Record<string, Scenario>> = {
  /** etcd passes its old revision and Raft index before the next backup, so only the rows show the rollback. */
  async 'incident/overtaken-rollback'(script) {
    await script.write(3);
    const before = await script.backUp();
    await script.apply(rollBack(2));
    await script.write(4);
    const after = await script.backUp();
    await script.judgeAllAnswers();
    script.expect(
      after.summary.etcd.timeline !== before.summary.etcd.timeline,
      'two histories share a timeline',
    );
  },

  /** The rollback undoes only writes that the follower never received, so only the store shows it. */
  async 'incident/unseen-rollback'(script) {
    await script.apply({ type: 'start follower', follower: 0, intervalSeconds: 10 });
    await script.write(2);
    await script.apply({ type: 'cut follower from etcd', follower: 0 });
    await script.write(3);
    await script.backUp();
    await script.apply(rollBack(3), { type: 'resume followers' }, { type: 'wait', seconds: 60 });
    // Readers separate the two histories by themselves, so no restore shows whether the follower has noticed the rollback.
    script.expect(
      [...script.world.inventory.pieces.values()].some(({ kind, era }) => kind === 'snapshot' && era === 1),
      'the follower takes no snapshot after the rollback',
    );
    await script.expectRestorable('the state after the rollback', [
      { question: {}, state: script.world.etcd.disk.state, createdAtMs: scheduler.now },
    ]);
    await script.judgeAllAnswers();
    await script.write(4);
    await script.judgeAllAnswers();
  },

  /**
   * Two backups overlap after a data loss. The slow one has read the empty etcd, but compares it with the store only after etcd has
   * passed its old revision, and the follower's wrong clock hides that the stored writes are older. An import then sorts after both.
   */
  async 'incident/overlapping-backups'(script) {
    const { world, primary } = script;
    await script.apply({ type: 'start follower', follower: 0, intervalSeconds: 10 });
    await script.write(3);
    await script.apply({ type: 'wait', seconds: 1 });
    // The follower stops before it hears from etcd again, so only its wrong clock dates its last segment.
    world.followers.get(0)!.process.clockErrorMs = 240_000;
    await script.apply({ type: 'stop follower', follower: 0 }, { type: 'lose all data', downSeconds: 20 });
    const [reporting, slow] = [
      delayStore(primary.store, 'put', '/snapshots/'),
      delayStore(primary.store, 'list', 'followed/'),
    ];
    const reportingBackup = script.backUp({ store: reporting.store });
    await reporting.isWaiting;
    await scheduler.sleep(5000);
    const slowBackup = script.backUp({ store: slow.store });
    await slow.isWaiting;
    reporting.resume();
    const { lastUnambiguousId } = (await reportingBackup).summary;
    script.expect(lastUnambiguousId !== undefined, 'the data loss is not reported');
    await script.apply({ type: 'write', count: 8, everySeconds: 2, seed: 1 });
    slow.resume();
    await slowBackup;
    const answer = await world.instantly(() => restore(world, primary, {}));
    script.expect(!('states' in answer), 'latest restores a snapshot from after the data loss');
    await script.apply({ type: 'import', file: 'dated', stepsBack: 2 });
    const { summary } = await script.backUp();
    script.expect(summary.lastUnambiguousId === lastUnambiguousId, 'the report of a data loss has ended');
    await script.judgeAllAnswers();
  },

  async 'incident/other-cluster-first'(script) {
    await script.apply({ type: 'backup of another cluster' });
    await script.write(1);
    await script.backUp();
    await script.apply({ type: 'backup of another cluster' });
    await script.judgeAllAnswers();
    await script.apply({ type: 'confirm a new cluster' });
    await script.writeWithFollower(2);
    await script.judgeAllAnswers();
  },

  async 'incident/foreign-import'(script) {
    await script.writeWithFollower(2);
    await script.apply({ type: 'import', file: 'of another cluster', stepsBack: 0 });
    await script.judgeAllAnswers();
  },

  async 'incident/gap'(script) {
    const points = await script.writeWithFollower(2);
    await script.write(3);
    await script.apply(COMPACT);
    points.push(...(await script.writeWithFollower(3)));
    await script.apply(COMPACT);
    await script.backUp();
    await script.apply(FORGET);
    await script.expectRestorable('a point in the recovery window', points);
  },

  /** The window's only base snapshot, and the segments that follow it, are older than their locks. */
  async 'incident/old-base'(script) {
    await script.writeWithFollower(3);
    await scheduler.sleep(PAST_FIRST_LOCKS_MS);
    const points = await script.writeWithFollower(2);
    await script.apply(prune(7));
    await scheduler.sleep(3 * DAY_MS);
    await script.apply(prune(7));
    await script.expectRestorable('a point in the recovery window', points);
  },

  async 'incident/corrupt-merged-object'(script) {
    const points = await script.writeWithFollower(4);
    await scheduler.sleep(2 * HOUR_MS);
    await script.apply(prune(60));
    const merged = script.primary.storage.written.find(({ name }) => name.endsWith('-joined'))!;
    merged.bytes = Buffer.from(merged.original);
    // Only the rows of the first segment are corrupt, so the merged object's directory still lists all segments.
    const { original } = script.primary.storage.written.find(({ name }) =>
      script.world.inventory.pieces.get(idOfObject(name))?.states.includes(points[0]!.state),
    )!;
    merged.bytes[merged.bytes.indexOf(original.subarray(-64, -40))]! ^= 1;
    merged.damagedAt = scheduler.now;
    await scheduler.sleep(PAST_FIRST_LOCKS_MS);
    await script.apply(prune(60), { type: 'repair', fromCopy: false });
    await script.expectRestorable('a point whose original segment was intact', points);
  },
};
