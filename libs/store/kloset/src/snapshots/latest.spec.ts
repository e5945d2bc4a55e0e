import { newBackdatedId, newTimestampedId } from '../format/object-names.ts';
import { type DatedSnapshot, sortByCreation, chooseLatestSnapshot } from './latest.ts';

const HOUR = 3_600_000;
const NOW = Date.now();

interface Sample extends DatedSnapshot {
  readonly id: string;
}

/** A snapshot of a live cluster, dated `hoursAgo` by the clock of the machine that took it. */
function taken(hoursAgo: number, revision: number, parent?: Sample, more: Partial<Sample> = {}): Sample {
  return {
    id: newTimestampedId(new Date(NOW - hoursAgo * HOUR)),
    source: 'cluster',
    revision,
    parent: parent?.id,
    etcd: { clusterId: 'c1', members: [], alarms: [] },
    ...more,
  };
}
const imported = { source: 'file' as const, etcd: { members: [], alarms: [] } };

async function ask(samples: readonly Sample[], now = NOW) {
  const read: string[] = [];
  const byId = new Map(samples.map((sample) => [sample.id, sample]));
  let clocks = 0;
  const latest = await chooseLatestSnapshot({
    ids: [...byId.keys()].sort(),
    readSnapshot(id) {
      read.push(id);
      return Promise.resolve(byId.get(id));
    },
    readStoreClock() {
      clocks++;
      return Promise.resolve(new Date(now));
    },
  });
  return { id: latest?.id, doubt: latest?.doubt, read: read.length, clocks };
}

describe('the latest snapshot', () => {
  const first = taken(3, 100);
  const second = taken(2, 110, first);
  const third = taken(1, 120, second);

  it('is the one with the newest timestamp, and only its record is read', async () => {
    expect(await ask([first, second, third])).toEqual({ id: third.id, doubt: undefined, read: 1, clocks: 0 });
    expect(await ask([first])).toMatchObject({ id: first.id, read: 0 });
    expect(await ask([])).toMatchObject({ id: undefined });
  });

  it('comes with a warning if the first two backups overlapped and do not fit together', async () => {
    const etcd = { ...first.etcd, timeline: 1, linkedRevision: 0 };
    const doubtAfter = async (revision: number, clusterId: string) =>
      (
        await ask([
          taken(2, 100, undefined, { etcd }),
          taken(1, revision, undefined, { etcd: { ...etcd, clusterId } }),
        ])
      ).doubt;
    expect(await doubtAfter(110, 'c1')).toBeUndefined();
    expect(await doubtAfter(110, 'c2')).toContain('may be from another cluster');
    expect(await doubtAfter(5, 'c1')).toContain('may have lost its data');
  });

  it('is on the timeline that has superseded a later time, also after that time has passed', async () => {
    const misdated = taken(1, 120, first, { etcd: { ...first.etcd, timeline: 1 } });
    const findLatestId = async (supersedesUntilMs: number): Promise<string | undefined> => {
      const etcd = { ...first.etcd, clusterId: 'c2', timeline: 2, supersedesUntilMs };
      const restored = taken(2.5, 50, misdated, { etcd });
      return (await ask([first, restored, taken(2, 60, restored, { id: second.id, etcd }), misdated])).id;
    };
    expect(await findLatestId(NOW - HOUR)).toBe(second.id);
    expect(await findLatestId(NOW - 1.5 * HOUR)).toBe(misdated.id);
  });

  it('is never a backdated snapshot', async () => {
    const aside = taken(0, 130, third, { id: newBackdatedId(new Date(NOW)), ...imported });
    expect(await ask([first, aside])).toMatchObject({ id: first.id });
    expect(await ask([aside])).toMatchObject({ id: undefined });
  });

  it('skips truncated files that early versions imported, with a warning', async () => {
    const half = { ...imported, opaqueReason: 'bbolt.truncated: The file ends before page 6' };
    const halves = [taken(0.5, 0, third, half), taken(0.4, 0, third, half)];
    const found = await ask([second, third, ...halves]);
    expect(found).toMatchObject({ id: third.id, read: 3 });
    expect(found.doubt).toMatch(`truncated file: the latest snapshot is ${third.id}`);
    expect(await ask([third, halves[0]!])).toMatchObject({ id: third.id });
    // An undecodable database that came from a live cluster still counts.
    const opaque = taken(0, 130, third, { opaqueReason: 'bbolt.truncated: The file ends before page 6' });
    expect(await ask([third, opaque])).toMatchObject({ id: opaque.id, doubt: undefined });
    expect(await ask(halves)).toMatchObject({ id: halves[1]!.id });
  });

  it('is the one taken after a future-dated snapshot, with a warning', async () => {
    const ahead = [taken(-720, 110, first)];
    ahead.push(taken(-721, 111, ahead[0]));
    const after = taken(1, 120, ahead[1]);
    const found = await ask([first, ...ahead, after]);
    expect(found).toMatchObject({ id: after.id, clocks: 1 });
    expect(found.doubt).toMatch(
      `dated in the future, so a clock was wrong: the latest snapshot is ${after.id}`,
    );
    expect(found.read).toBeLessThanOrEqual(3);
    // A restore in between lowers the revision, and may or may not change the cluster id.
    for (const clusterId of ['c1', 'c2']) {
      const restored = taken(1, 50, ahead[1], { etcd: { clusterId, members: [], alarms: [] } });
      expect(await ask([first, ...ahead, restored])).toMatchObject({ id: restored.id });
    }
  });

  it('is a future-dated snapshot, with a warning, if none was taken after it', async () => {
    const ahead = [taken(-720, 130, third)];
    ahead.push(taken(-721, 131, ahead[0]));
    const found = await ask([first, second, third, ...ahead]);
    expect(found).toMatchObject({ id: ahead[1]!.id });
    expect(found.doubt).toMatch('it is still the latest snapshot');
    // The cluster was restored in between, so its revision is lower.
    const restored = taken(-720, 50, third);
    expect(await ask([first, second, third, restored])).toMatchObject({ id: restored.id });
    expect(await ask([ahead[0]!])).toMatchObject({ id: ahead[0]!.id });
    // An old file that was imported later says nothing about the order.
    const file = taken(1.5, 115, first, imported);
    expect(await ask([first, file, taken(-720, 130, first)])).toMatchObject({
      doubt: expect.stringMatching('still the latest snapshot') as string,
    });
  });

  it('is chosen by revision if the parent snapshots were not copied to this store', async () => {
    const ahead = taken(-720, 130, second);
    expect(await ask([third, ahead])).toMatchObject({ id: ahead.id });
    const after = taken(0.5, 140, ahead);
    expect(await ask([after, ahead])).toMatchObject({ id: after.id });
    const elsewhere = taken(0.5, 140, undefined, { etcd: { clusterId: 'c2', members: [], alarms: [] } });
    expect(await ask([elsewhere, ahead])).toMatchObject({ id: ahead.id });
  });

  it('is the one taken after a misdated snapshot whose timestamp is now in the past', async () => {
    const ahead = taken(1, 110, first);
    const after = taken(2, 120, ahead);
    const found = await ask([first, after, ahead]);
    expect(found).toMatchObject({ id: after.id, read: 2, clocks: 0 });
    expect(found.doubt).toMatch(`but was taken first: the latest snapshot is ${after.id}`);
    // Two concurrent backups share a parent, and the later one has the higher revision.
    const twins = [taken(1.01, 120, first), taken(1, 121, first)];
    expect(await ask([first, ...twins])).toMatchObject({ id: twins[1]!.id });
    // Snapshots that were copied individually have no parent in this store.
    const copied = taken(1, 50, second);
    expect(await ask([taken(2, 900), copied])).toMatchObject({ id: copied.id, read: 2 });
  });

  it('is not a slow backup that finished after a later one, and took that one as its parent', async () => {
    const etcd = { ...first.etcd, timeline: 1 };
    const fast = taken(1, 121, first, { etcd });
    const slow = taken(1.01, 120, fast, { etcd });
    expect(await ask([first, slow, fast])).toMatchObject({ id: fast.id, doubt: undefined });
  });

  describe('after a data loss or a rollback during a slow backup', () => {
    const onTimeline = (timeline: number, linkedRevision: number) => ({
      etcd: { ...first.etcd, timeline, linkedRevision },
    });
    const afterLoss = taken(1, 1, first, { ...onTimeline(2, 0), lastUnambiguousId: first.id });

    it.each([
      ['saw the later snapshot', afterLoss, onTimeline(2, 1)],
      ['saw only the later change log', first, onTimeline(3, 0)],
    ])('is the snapshot after the loss, if the slow backup %s', async (_, parent, fields) => {
      const slow = taken(1.01, 120, parent, { ...fields, durationMs: 0.02 * HOUR });
      expect(await ask([first, slow, afterLoss])).toMatchObject({ id: afterLoss.id, doubt: undefined });
    });

    it('is the later snapshot too if neither backup noticed the rollback', async () => {
      const slow = taken(1.01, 120, first, { ...onTimeline(1, 100), durationMs: 1000 });
      const later = taken(1, 101, first, onTimeline(1, 100));
      expect(await ask([first, slow, later])).toMatchObject({ id: later.id, doubt: undefined });
    });

    it('is the snapshot after the loss if an imprecise clock dates the slow backup a second later', async () => {
      const slow = taken(1 - 1000 / HOUR, 120, first, onTimeline(1, 100));
      expect(await ask([first, afterLoss, slow])).toMatchObject({ id: afterLoss.id });
    });

    it('is the snapshot that reported the loss, unless a later backup that did not see it has the earlier data or a confirmation', async () => {
      const unaware = (hoursAgo: number, more: Partial<Sample> = {}): Sample =>
        taken(hoursAgo, 1, first, { ...onTimeline(1, 1), ...more });
      const stored = [first, afterLoss, unaware(0.99), taken(0.98, 3, first, imported)];
      expect(await ask([...stored, unaware(0.9)])).toMatchObject({ id: afterLoss.id });
      for (const more of [onTimeline(1, 100), onTimeline(3, 0), { newClusterAfter: first.id }]) {
        const later = unaware(0.9, { revision: 120, ...more });
        expect(await ask([...stored, later])).toMatchObject({ id: later.id });
      }
    });

    it('is a backup of the restored cluster, even if a wrong clock dates it before the loss', async () => {
      const restored = taken(1.01, 120, afterLoss, { ...onTimeline(3, 0), durationMs: 1000 });
      expect(await ask([first, restored, afterLoss])).toMatchObject({ id: restored.id });
    });
  });

  it('uses the store’s clock to decide what is in the future', async () => {
    const later = taken(-2, 130, first);
    const other = taken(1, 140, first);
    const found = await ask([first, other, later], NOW + 3 * HOUR);
    expect(found).toMatchObject({ id: other.id, clocks: 1 });
    expect(found.doubt).not.toMatch('in the future');
  });
});

describe('the creation order of snapshots', () => {
  it('places future-dated snapshots right after their parent', () => {
    const first = taken(3, 100);
    const ahead = taken(-720, 110, first);
    const [second, third] = [taken(2, 120, ahead), taken(1, 130)];
    const order = (latest: string | undefined) => sortByCreation([first, second, third, ahead], latest);
    expect(order(third.id)).toEqual([first, ahead, second, third]);
    expect(order(ahead.id)).toEqual([first, second, third, ahead]);
    expect(sortByCreation([second, third, ahead], third.id)).toEqual([ahead, second, third]);
    expect(sortByCreation([], undefined)).toEqual([]);
  });
});
