import {
  captureErrorCode,
  makeTestStore,
  putRecord,
  type TestClock,
  type TestStore,
  withTestClock,
} from '@etcd-kloset/kloset/testing';
import {
  addEpoch,
  type Cluster,
  clusterByName,
  createCredentialRing,
  createOwnerRing,
  issueMaintenanceCredential,
  issueWriterCredential,
  newTimestampedId,
  putMarkerUnlessValidExists,
  type SnapshotSummary,
  confirmIncidents,
  type RetentionRules,
} from '@etcd-kloset/kloset';
import { unforget } from './pin-or-forget-one.ts';
import { type ForgetOptions, planForget, applyForgetPlan } from './forget.ts';

const HOUR = 3_600_000;
let test: TestStore;
let cluster: Cluster;
let clock: TestClock;
beforeEach(async () => {
  clock = { now: new Date() };
  test = await makeTestStore((storage) => withTestClock(storage, clock));
  cluster = clusterByName(test.store, test.ring, 'prod');
});
afterEach(() => test.remove());

const begin = Date.UTC(2026, 5, 1);

/** Writes a record for each of the given hours and returns their ids. */
async function hourly(
  hours: readonly number[],
  changes: Partial<SnapshotSummary> = {},
  arrived?: number,
): Promise<string[]> {
  const ids: string[] = [];
  for (const hour of hours) {
    const time = new Date(begin + hour * HOUR);
    const id = newTimestampedId(time);
    const parent = ids.at(-1);
    clock.now = arrived === undefined ? time : new Date(begin + arrived * HOUR);
    await putRecord(cluster, {
      id,
      cluster: 'prod',
      time: time.toISOString(),
      source: 'cluster',
      proof: 'proven',
      ...(parent !== undefined && { parent }),
      ...changes,
    });
    ids.push(id);
  }
  return ids;
}

const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, i) => from + i);
const plan = (rules: RetentionRules | undefined, options: Partial<ForgetOptions> = {}) =>
  planForget(cluster, { overrides: { option: { retention: rules } }, ...options });
const keptIds = async (...given: Parameters<typeof plan>): Promise<string[]> =>
  (await plan(...given)).decisions.filter(({ keep }) => keep).map(({ snapshot }) => snapshot.id);

describe('planForget', () => {
  it('gives the reasons for keeping each snapshot and changes nothing', async () => {
    const ids = await hourly(range(0, 30));
    const { decisions } = await plan({ last: 1, daily: 2 });
    expect(decisions.map(({ snapshot }) => snapshot.id)).toEqual(ids);
    expect(
      decisions.flatMap(({ snapshot, reasons }) => (reasons.length > 0 ? [[snapshot.id, reasons]] : [])),
    ).toEqual([
      [ids[23], ['daily']],
      [ids[29], ['newest', 'newest-proven', 'last', 'daily']],
    ]);
    expect(await keptIds({ last: 30 })).toEqual(ids);
  });

  it('keeps the newest verified snapshot, pinned snapshots and those not yet replicated', async () => {
    const proven = await hourly([0, 1]);
    const later = await hourly([2, 3, 4], { proof: 'unproven' });
    await putMarkerUnlessValidExists(cluster, 'pinned', proven[0]!, {}, new Date());
    expect(
      await keptIds({ last: 1 }, { findAwaitedIds: () => Promise.resolve(new Set([later[0]!])) }),
    ).toEqual([proven[0], proven[1], later[0], later[2]]);
  });

  it('keeps the newest intact snapshot if the later ones have lost an object', async () => {
    const [, intact] = await hourly([0, 1]);
    const time = new Date(begin + 2 * HOUR);
    const damaged = newTimestampedId(time);
    clock.now = time;
    await putRecord(
      cluster,
      { id: damaged, cluster: 'prod', time: time.toISOString(), source: 'cluster', proof: 'proven' },
      [{ kind: 'chunk', digest: 'c'.repeat(64), size: 10 }],
    );
    expect(await keptIds({ last: 1 })).toEqual([intact, damaged]);
  });

  it("keeps the newest files of the control plane, of an external etcd and of etcd's authority", async () => {
    const kept = [];
    for (const [index, name] of ['pki/ca.key', 'pki/etcd/ca.key', 'manifests/etcd.yaml'].entries()) {
      const file = {
        name: `etc/kubernetes/${name}`,
        size: 0,
        mode: 0o600,
        sha256: '',
        chunks: [],
        wholePath: true,
      };
      kept.push((await hourly([2 * index, 2 * index + 1], { attachments: [file] }))[1]);
    }
    const { decisions } = await plan({ last: 1 });
    expect(decisions.flatMap(({ snapshot, keep }) => (keep ? snapshot.id : []))).toEqual(kept);
  });

  it('keeps the newest complete snapshot that has host files', async () => {
    const file = { name: 'etc/kubernetes/pki/ca.key', size: 0, mode: 0o600, sha256: '', chunks: [] };
    const withFiles = await hourly([0, 1, 2], { attachments: [{ ...file, wholePath: true }] });
    await putMarkerUnlessValidExists(cluster, 'incomplete', withFiles[2]!, {}, new Date());
    const [, newest] = await hourly([3, 4], { attachments: [file] });
    const { decisions } = await plan({ last: 1 });
    expect(
      decisions.flatMap(({ snapshot, keep, reasons }) => (keep ? [[snapshot.id, reasons]] : [])),
    ).toEqual([
      [withFiles[1], ['host-files']],
      [newest, ['newest', 'newest-proven', 'last']],
    ]);
  });

  it('considers only snapshots with the given labels', async () => {
    await hourly([0, 1]);
    const labelled = await hourly([2, 3, 4], { labels: { team: 'a' } });
    const { decisions } = await plan({ last: 1 }, { labels: { team: 'a' } });
    expect(decisions.map(({ snapshot, keep }) => [snapshot.id, keep])).toEqual([
      [labelled[0], false],
      [labelled[1], false],
      [labelled[2], true],
    ]);
  });

  it.each([
    ['empty', {}],
    ['fractional', { daily: 1.5 }],
    ['a negative number', { last: -2 }],
    ['an invalid duration', { within: '3 days' }],
    ['an empty duration', { within: '' }],
    ['zero', { daily: 0, yearly: 0 }],
    ['zero days', { within: '0d' }],
    ['zero in each unit', { within: '0y0m00d0h', last: 0, timeZone: 'Europe/Berlin' }],
    ['in an unknown time zone', { daily: 1, timeZone: 'Mars/Olympus' }],
  ])('rejects rules that are %s', async (_, rules) => {
    expect(await captureErrorCode(() => plan(rules))).toBe('retention.bad-rules');
  });
});

describe('forgetting', () => {
  it('requires the maintenance key and can be undone', async () => {
    const ids = await hourly([0, 1, 2]);
    const writer = { ...cluster, ring: createCredentialRing(issueWriterCredential(test.bundle)) };
    expect(
      await captureErrorCode(async () =>
        applyForgetPlan(await planForget(writer, { overrides: { option: { retention: { last: 1 } } } })),
      ),
    ).toBe('key.needs-keeper');
    const keeper = { ...cluster, ring: createCredentialRing(issueMaintenanceCredential(test.bundle)) };
    expect(
      await applyForgetPlan(await planForget(keeper, { overrides: { option: { retention: { last: 1 } } } })),
    ).toEqual([ids[0], ids[1]]);
    expect((await plan({ last: 9 })).decisions.map(({ snapshot }) => snapshot.id)).toEqual([ids[2]]);
    await unforget(cluster, ids[1]!);
    expect(await keptIds({ last: 9 })).toEqual([ids[1], ids[2]]);
  });

  it('holds the snapshots before a sharp drop in the number of keys until that is confirmed, and thins the later ones', async () => {
    const ids = await hourly(range(0, 10), { rows: { total: 1000, new: 0 } });
    const later = await hourly(range(10, 15), { rows: { total: 3, new: 0 } });
    const found = await plan({ last: 2 });
    expect(found.anomaly).toMatchObject({ code: 'retention.collapse', snapshot: later[0] });
    expect(await applyForgetPlan(found)).toEqual(later.slice(1, 3));

    const incidentIds = found.incidents.map(({ id }) => id);
    await confirmIncidents(
      { ...cluster, ring: createCredentialRing(issueWriterCredential(test.bundle)) },
      incidentIds,
    );
    const silenced = await plan({ last: 2 });
    expect([silenced.anomaly, await applyForgetPlan(silenced)]).toEqual([undefined, []]);
    await confirmIncidents(cluster, incidentIds);
    expect(await applyForgetPlan(await plan({ last: 2 }))).toEqual([...ids, later[0]]);
  });

  it('keeps a requested backup for its own lifetime, and lets it displace no scheduled snapshot', async () => {
    const scheduled = await hourly([0, 24]);
    const requested = await hourly([25, 26, 27], { keepForMs: 48 * HOUR });
    const [newest] = await hourly([48]);
    expect(await keptIds({ daily: 3 })).toEqual([...scheduled, ...requested, newest]);
    clock.now = new Date(begin + 74.5 * HOUR);
    expect(await keptIds({ daily: 3 })).toEqual([...scheduled, requested[2], newest]);
    const [alone] = await hourly([80], { keepForMs: HOUR });
    const [last] = await hourly([100]);
    expect(await keptIds({ daily: 4 })).toEqual([...scheduled, newest, alone, last]);
  });

  it('protects backups with a lifetime of zero like scheduled ones', async () => {
    const daily = await hourly([0, 24, 48], { keepForMs: 0 });
    const flood = await hourly([48.01, 48.02, 48.03], { keepForMs: 0 });
    expect(await keptIds({ last: 3 })).toEqual(expect.arrayContaining([...daily.slice(0, 2), ...flood]));
  });

  it("keeps a day's verified backup with a lifetime of zero, and not a later unverified one", async () => {
    const [verified] = await hourly([1], { keepForMs: 0 });
    await hourly([7], { keepForMs: 0, proof: 'unproven' });
    const [newest] = await hourly([25], { keepForMs: 0 });
    expect(await keptIds({ daily: 2 })).toEqual([verified, newest]);
  });

  it("keeps a day's last snapshot from before a loss of data, and not the empty one after it", async () => {
    const [, beforeLoss] = await hourly([0, 21]);
    await hourly([22, 23], { lastUnambiguousId: beforeLoss });
    const [recovered] = await hourly([30]);
    expect(await keptIds({ daily: 2 })).toEqual([beforeLoss, recovered]);
  });

  it('does not let snapshots written with retired keys displace others', async () => {
    const ids = await hourly(range(0, 3));
    const made = await hourly(range(20, 24));
    cluster = { ...cluster, ring: createOwnerRing(addEpoch(test.bundle, new Date(begin + 10 * HOUR))) };
    const found = await plan({ last: 2 });
    expect(found.anomaly).toBeUndefined();
    expect(found.decisions.map(({ snapshot, reasons }) => [snapshot.id, reasons])).toEqual([
      [ids[0], []],
      [ids[1], ['last']],
      [ids[2], ['newest', 'newest-proven', 'last']],
      ...made.slice(0, -1).map((id) => [id, ['ended-keys']]),

      [made.at(-1), ['newest', 'ended-keys']],
    ]);
  });

  it('does not mistake a compaction for a drop in the number of keys', async () => {
    await hourly([0], { rows: { total: 5000, new: 0 }, revision: 5000, compactRevision: 0 });
    await hourly([1], { rows: { total: 300, new: 0 }, revision: 5010, compactRevision: 4990 });
    expect((await plan({ last: 1 })).anomaly).toBeUndefined();
  });

  // The first snapshot has 1,000 objects, and 1,500 old versions of them.
  it.each([
    ['continues after a recovery', 1000, 1_000_009_000, 1_000_009_000, undefined],
    ['continues after a compaction', 1200, 11_000, 10_800, undefined],
    ['is suspicious of a nearly empty cluster', 99, 9000, 9000, 'retention.collapse'],
    [
      'holds snapshots after most objects were deleted and compacted',
      1200,
      20_000,
      19_000,
      'retention.collapse',
    ],
    ['holds snapshots after etcd has lost its data', 300, 300, 0, 'retention.collapse'],
  ])('%s, if the rows of Kubernetes have halved', async (_, keys, revision, compactRevision, code) => {
    await hourly([0], { kubernetes: { keys: 2500, encrypted: [] }, revision: 9000, compactRevision: 7500 });
    await hourly([1], { kubernetes: { keys, encrypted: [] }, revision, compactRevision });
    expect((await plan({ last: 1 })).anomaly?.code).toBe(code);
  });

  it('takes more snapshots than scheduled for no incident, but one that is dated in the future', async () => {
    await hourly([...range(0, 30), ...range(11, 29).map((hour) => hour + 0.4)].sort((a, b) => a - b));
    expect((await plan({ hourly: 48 })).incidents).toEqual([]);
    const [late] = await hourly([40], {}, 31);
    expect((await plan({ hourly: 48 })).anomaly).toMatchObject({
      code: 'retention.wrong-time',
      snapshot: late,
    });
  });

  it('does not take a slow decline for a loss after the snapshots in between are forgotten', async () => {
    let parent: string | undefined;
    for (const hour of range(0, 10)) {
      const live = 100 - 8 * hour;
      [parent] = await hourly([hour], {
        parent,
        keys: {
          live,
          durable: live,
          folders: [['/', live]],
          namespaces: [],
          oldest: [],
          uids: [],
          hashKey: '',
        },
      });
    }
    const found = await plan({ yearly: 2 });
    expect(await applyForgetPlan(found)).toHaveLength(8);
    expect((await plan({ yearly: 2 })).anomaly).toBeUndefined();
  });

  it('is not stopped by imported snapshots with old timestamps', async () => {
    const files = await hourly(range(0, 5), { source: 'file', proof: 'unproven' }, 99);
    const live = await hourly([200, 201]);
    const found = await plan({ last: 1 });
    expect(found.anomaly).toBeUndefined();
    expect(await applyForgetPlan(found)).toEqual([...files, live[0]]);
  });
});
