import { readChangeLogState } from './change-log-state.ts';
import { at, CENTURY, toMs } from './spec-support/outlines.ts';
import { StoredCluster } from './spec-support/stored-cluster.ts';

let prod: StoredCluster;
beforeEach(async () => {
  prod = await StoredCluster.create();
  await prod.backUp('A', 10, 0);
});

const resolveLatest = async (): Promise<string | undefined> => (await prod.resolve({}))[0];

describe('a snapshot that is dated after the segments with the next revisions', () => {
  const LAST_ROW_CRC = 7;
  const backUpTooLate = (): Promise<string> =>
    prod.backUp('B', 11, 120, { lastRowCrc: LAST_ROW_CRC, etcd: { linkedRevision: 11 } });

  it('is their base if they were stored before its time', async () => {
    await backUpTooLate();
    await prod.follow(11, [20, 21], { before: LAST_ROW_CRC });
    expect(await resolveLatest()).toBe('B 13');
  });

  it('has undone them if they continue other rows', async () => {
    await backUpTooLate();
    await prod.follow(11, [20, 21], { before: LAST_ROW_CRC + 1 });
    expect(await resolveLatest()).toBe('B itself');
  });

  it('has undone them if they were stored too late for its backup to find them', async () => {
    await backUpTooLate();
    await prod.follow(11, [20, 21], { before: LAST_ROW_CRC }, [], 130);
    expect(await resolveLatest()).toBe('B itself');
  });
});

describe('a timeline that has superseded segments with later times', () => {
  const timeline = 2;
  beforeEach(async () => {
    await prod.follow(10, [240], { connectedAt: toMs(230) });
    await prod.backUp('B', 5, 60, { etcd: { timeline, linkedRevision: 0, supersedesUntilMs: toMs(240) } });
  });

  it('is the current one', async () => {
    expect(await prod.resolve({})).toEqual(['B itself']);
  });

  it('is left if a follower sees the earlier timeline afterwards', async () => {
    await prod.follow(11, [300], { connectedAt: toMs(290) });
    expect(await resolveLatest()).toBe('A 12');
  });

  it('has its own follower judged', async () => {
    await prod.follow(5, [70], { timeline, connectedAt: toMs(60), nextRecordBy: toMs(130) });
    const { follower } = await readChangeLogState(prod.cluster, prod.snapshots['B']!);
    expect(follower).toMatchObject({ upToDateAt: at(70), nextRecordBy: at(130) });
  });
});

it('the last write that continues a snapshot from the future is restored after a data loss', async () => {
  await prod.backUp('B', 11, CENTURY);
  await prod.follow(11, [20]);
  await prod.backUp('C', 1, 60, {
    lastUnambiguousId: prod.snapshots['B']!.id,
    etcd: { timeline: 2, linkedRevision: 0 },
  });
  await prod.follow(1, [70], { timeline: 2, connectedAt: toMs(60) });
  expect((await prod.resolve({ name: 'B', second: 'now' }))[0]).toBe('B 12');
});

it('a heartbeat and an overlapping backup with the clock of a misdated parent are no rollback', async () => {
  const etcd = { linkedRevision: 10 };
  await prod.idle(10, 230);
  await prod.backUp('B', 10, 235, { etcd });
  await prod.backUp('C', 12, 240, { etcd, parent: prod.snapshots['A']!.id });
  await prod.backUp('D', 12, 60, { etcd: { linkedRevision: 12 } });
  await prod.follow(12, [70], { connectedAt: toMs(65) });
  await prod.idle(13, 300, { connectedAt: toMs(65) });
  expect(await resolveLatest()).toMatch(/^[CD] 13$/);
});
