import {
  encodeRawRows,
  makeTestStore,
  putRecord,
  sampleRows,
  type TestClock,
  type TestStore,
  withTestClock,
} from '@etcd-kloset/kloset/testing';
import {
  type Cluster,
  clusterByName,
  estimateReplayCost,
  EXTRA_BASE_LABELS,
  newTimestampedId,
  putSegment,
  readSegmentOutlines,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { type ForgetOptions, planForget, applyForgetPlan } from './forget.ts';

const MINUTE = 60_000;
const ETCD = 'cdf818194e3a8c32';
const EXTRA = { labels: EXTRA_BASE_LABELS };
let test: TestStore;
let cluster: Cluster;
let clock: TestClock;
let revision: number;
let parent: string | undefined;

beforeEach(async () => {
  clock = { now: new Date('2026-06-01T00:00:00Z') };
  test = await makeTestStore((storage) => withTestClock(storage, clock));
  cluster = clusterByName(test.store, test.ring, 'prod');
  [revision, parent] = [1, undefined];
});
afterEach(() => test.remove());

/** Stores the record of a snapshot, lets some minutes pass, and returns its id. */
async function backUp(
  minutes: number,
  changes: Partial<SnapshotSummary> = {},
  needs: Parameters<typeof putRecord>[2] = [],
): Promise<string> {
  const [id, time] = [newTimestampedId(clock.now), clock.now.toISOString()];
  const etcd = { clusterId: ETCD, members: [], alarms: [] };
  const fields = {
    id,
    time,
    cluster: 'prod',
    revision,
    compactRevision: revision,
    parent,
    etcd,
    buckets: [],
  };
  await putRecord(cluster, { ...fields, source: 'cluster', proof: 'proven', ...changes }, needs);
  clock.now = new Date(+clock.now + minutes * MINUTE);
  return (parent = id);
}

async function follow(revisions: number): Promise<void> {
  const description = { etcdCluster: ETCD, after: revision, to: revision + revisions, times: [] };
  await putSegment(cluster, description, encodeRawRows(sampleRows(revision + 1, revisions)), clock.now);
  revision += revisions;
  clock.now = new Date(+clock.now + 30 * MINUTE);
}

async function listKept(options: ForgetOptions): Promise<string[]> {
  const { decisions, anomaly } = await planForget(cluster, options);
  expect(anomaly).toBeUndefined();
  return decisions.filter(({ keep }) => keep).map(({ snapshot }) => snapshot.id);
}

describe('the replay limit in retention', () => {
  it.each([
    ['every snapshot of a busy cluster', 0.9, [0, 1, 2, 3, 4, 5, 6]],
    ['only as many snapshots as the limit needs', 3.5, [0, 3, 6]],
    ['only the first snapshot of a quiet cluster', 10, [0, 6]],
  ])('keeps %s', async (_, segmentsWithinLimit, expected) => {
    const ids = [await backUp(30)];
    for (let hour = 1; hour <= 6; hour++) {
      await follow(10);
      ids.push(await backUp(30));
    }
    const [segment] = await readSegmentOutlines(cluster, new Date(1));
    const options = {
      overrides: { option: { retention: { last: 1 } } },
      minReplayLimitBytes: segmentsWithinLimit * estimateReplayCost([segment!]),
    };
    expect(await listKept(options)).toEqual(expected.map((index) => ids[index]));
    await applyForgetPlan(await planForget(cluster, options), clock.now);
    expect(await applyForgetPlan(await planForget(cluster, options), clock.now)).toEqual([]);
  });

  it('allows a large database a longer replay', async () => {
    const buckets = [{ name: 'key', rows: 1000, bytes: 1e8, sequence: '0' }];
    const first = await backUp(30, { buckets });
    await follow(10);
    await backUp(30, { buckets });
    await follow(10);
    const last = await backUp(30, { buckets });
    expect(
      await listKept({ overrides: { option: { retention: { last: 1 } } }, minReplayLimitBytes: 1 }),
    ).toEqual([first, last]);
  });
});

describe('a change log whose first base snapshot is lost', () => {
  it('keeps a much later snapshot that still holds its revisions', async () => {
    const etcd = { clusterId: ETCD, members: [], alarms: [], timeline: 1 };
    const description = { etcdCluster: ETCD, timeline: 1, after: 1, to: 11, times: [] };
    await putSegment(cluster, description, encodeRawRows(sampleRows(2, 10)), clock.now);
    clock.now = new Date(+clock.now + 72 * 60 * MINUTE);
    revision = 20;
    const uncompacted = await backUp(30, { etcd, compactRevision: 0 });
    const last = await backUp(30, { etcd });
    expect(await listKept({ overrides: { option: { retention: { last: 1 } } } })).toEqual([
      uncompacted,
      last,
    ]);
  });

  it('keeps an intact snapshot of the same revision', async () => {
    const intact = await backUp(30);
    await backUp(30, {}, [{ kind: 'chunk', digest: 'c'.repeat(64), size: 10 }]);
    await follow(10);
    const last = await backUp(30);
    expect(await listKept({ overrides: { option: { retention: { last: 1 } } } })).toEqual([intact, last]);
  });
});

describe('extra base snapshots', () => {
  it('do not displace scheduled snapshots', async () => {
    const scheduled: string[] = [];
    for (let hour = 0; hour < 8; hour++) {
      scheduled.push(await backUp(15));
      for (let count = 0; count < 3; count++) await backUp(15, EXTRA);
    }
    scheduled.push(await backUp(15));

    expect(await listKept({ overrides: { option: { retention: { hourly: 4 } } } })).toEqual(
      scheduled.slice(-4),
    );
    expect(await listKept({ overrides: { option: { retention: { last: 4 } } } })).toEqual(
      expect.arrayContaining(scheduled.slice(-4)),
    );
  });

  it('stand in for the periods in which the scheduled backups failed', async () => {
    const scheduled = await backUp(12 * 60);
    const extras: string[] = [];
    for (let count = 0; count < 5; count++) extras.push(await backUp(12 * 60, EXTRA));
    expect(await listKept({ overrides: { option: { retention: { daily: 3 } } } })).toEqual([
      scheduled,
      extras[2],
      extras[4],
    ]);
  });

  it('do not replace the last scheduled snapshot, however old it is', async () => {
    const scheduled = await backUp(72 * 60);
    await backUp(72 * 60, EXTRA);
    const extra = await backUp(30, EXTRA);
    expect(await listKept({ overrides: { option: { retention: { within: '1d' } } } })).toEqual([
      scheduled,
      extra,
    ]);
  });

  it('do not hide a loss of keys by splitting it', async () => {
    const withKeys = (keys: number) => ({ kubernetes: { keys, encrypted: [] } });
    await backUp(30, withKeys(1000));
    await backUp(30, { ...withKeys(650), ...EXTRA });
    const snapshot = await backUp(30, withKeys(400));
    const { anomaly } = await planForget(cluster, { overrides: { option: { retention: { last: 1 } } } });
    expect(anomaly).toMatchObject({ code: 'retention.collapse', snapshot });
  });
});
