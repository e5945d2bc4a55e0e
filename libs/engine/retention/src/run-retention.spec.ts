import {
  confirmIncidents,
  chunkName,
  DEFAULT_POLICY,
  type ProtectionPolicy,
  recordForgetting,
  recordPolicy,
  recordTaskResult,
} from '@etcd-kloset/kloset';
import { StorageError } from '@etcd-kloset/storage';
import { DAY_MS, HOUR_MS } from '@etcd-kloset/timing';
import { jest } from '@jest/globals';
import { isAwaited } from './awaited-copies.ts';
import { readSnapshotsNeededBy } from './due-copies.ts';
import { planForget, reviveNeededSnapshots } from './forget.ts';
import { recordOverride } from './overrides.ts';
import { formatRetentionPreview, previewRetention, type RetentionPreview } from './preview.ts';
import { readClusterState } from './read-history.ts';
import { reviewHistory } from './review.ts';
import { at, census, idAt, TICK } from './spec-support/build-history.ts';
import { FollowedCluster } from './spec-support/followed-cluster.ts';

let test: FollowedCluster;
beforeEach(async () => {
  test = await FollowedCluster.create();
});
afterEach(() => jest.restoreAllMocks());

const containing = (text: string): string => expect.stringContaining(text) as string;
const setPolicy = (policy: Partial<ProtectionPolicy>, signer = test.owner): Promise<unknown> =>
  recordPolicy(signer, { ...DEFAULT_POLICY, recoveryWindowMs: 0, ...policy });
const listEntries = (type: string): string[] =>
  [...test.storage.objects.keys()].filter((name) => name.includes(`-${type}-`));
const keepLast = (last: number) => ({ overrides: { option: { retention: { last } } } });

describe('a snapshot that the services have yet to replicate', () => {
  it('is named in their result, or is not older than it', () => {
    const result = { awaited: { since: at(5).toISOString(), snapshots: [idAt(1)] } };
    expect([1, 5 - TICK, 5].map((hour) => isAwaited(result, idAt(hour)))).toEqual([true, false, true]);
    expect([isAwaited(result, idAt(2), at(5)), isAwaited({}, idAt(5))]).toEqual([true, false]);
  });

  it('stays for 30 days after their last result, and any snapshot does if that is unreadable', async () => {
    await setPolicy({ retention: { last: 1 } });
    const ids = await test.work(4);
    const record = (...snapshots: string[]): Promise<void> =>
      recordTaskResult(test.host, 'copies', { awaited: { since: test.clock.now.toISOString(), snapshots } });
    await record(ids[0]!);
    test.wait(1);
    await record(ids[1]!);
    const listForgotten = async (ageMs: number): Promise<number[]> => {
      jest.spyOn(Date, 'now').mockReturnValue(+test.clock.now + ageMs);
      return (await planForget(test.host)).decisions.flatMap(({ keep }, index) => (keep ? [] : index));
    };
    expect([await listForgotten(30 * DAY_MS - 1), await listForgotten(30 * DAY_MS)]).toEqual([
      [0, 2],
      [0, 1, 2],
    ]);
    test.storage.objects.get(listEntries('copies').at(-1)!)!.bytes = Buffer.from('corrupt');
    expect(await listForgotten(0)).toEqual([]);
  });
});

it("a replica's policy is applied to all of the source's snapshots that still exist", async () => {
  const ids = await test.work(3);
  await recordForgetting(test.host, [ids[1]!], 'retention', test.clock.now);
  const { listing } = await readClusterState(test.host);
  const policy = { ...DEFAULT_POLICY, retention: { last: 2 }, recoveryWindowMs: 0 };
  expect(await readSnapshotsNeededBy(test.host, policy, test.clock.now, { listing })).toEqual({
    neededIds: new Set(ids.slice(1)),
    listedIds: new Set([ids[0], ids[2]]),
  });
});

describe('a run of `forget`', () => {
  it('refuses rules that are invalid', async () => {
    await expect(planForget(test.host, keepLast(-7))).rejects.toMatchObject({ code: 'retention.bad-rules' });
  });

  it("tells the monitors only of a change, and lists a corrected policy's snapshots again", async () => {
    await setPolicy({ retention: { last: 1 } });
    const ids = await test.work(3);
    // Monitors list a small folder themselves.
    for (let count = 0; count < 60; count++)
      test.storage.overwrite(chunkName(test.host.id, String(count).padStart(64, '0')), Buffer.of(0));
    const countChanges = async (run: () => Promise<readonly string[]>): Promise<unknown[]> => {
      test.wait(1);
      const before = listEntries('changed').length;
      return [await run(), listEntries('changed').length > before];
    };
    expect([await countChanges(() => test.forget()), await countChanges(() => test.forget())]).toEqual([
      [ids.slice(0, 2), true],
      [[], false],
    ]);
    expect(await countChanges(() => reviveNeededSnapshots(test.host))).toEqual([[], false]);
    await setPolicy({ retention: { last: 2 } });
    expect(await countChanges(() => reviveNeededSnapshots(test.host))).toEqual([[ids[1]], true]);
    await setPolicy({ retention: { last: 3 } });
    expect([await countChanges(() => test.forget()), await test.listSnapshotIds()]).toEqual([
      [[], true],
      ids,
    ]);
  });

  it.each(['host', 'owner'] as const)(
    'by the %s deletes after 48 hours what its own policy keeps, and revives nothing with looser rules',
    async (key) => {
      await setPolicy({ retention: { last: 2 } }, test[key]);
      const ids = await test.work(4);
      await recordForgetting(test.host, [ids[0]!], 'retention', test.clock.now);
      expect(await planForget(test.host, keepLast(9))).toMatchObject({
        revivedIds: [],
        overruledIds: [],
        decisions: [{ keep: true }, { keep: true }, { keep: true }],
      });
      expect(await planForget(test.host, keepLast(1))).toMatchObject({
        overruledIds: [ids[2]],
        decisions: [{ reasons: [] }, { reasons: [] }, { keep: true }],
      });
      await test.forget(keepLast(1), test[key]);
      expect((await reviewHistory(test.host)).incidents).toEqual([]);
      expect((await test.prune()).removed).toEqual(ids.slice(0, 2));
      test.wait(48.1);
      expect((await test.prune()).removed).toEqual([ids[2]]);
    },
  );

  it("with another interval still keeps what the policy's own interval promises", async () => {
    await setPolicy({ retention: { last: 2 }, snapshotIntervalMs: 6 * HOUR_MS });
    await test.work(8, 1);
    for (const retention of [undefined, { last: 3 }]) {
      const option = { snapshotIntervalMs: HOUR_MS, ...(retention && { retention }) };
      const { decisions, overruledIds } = await planForget(test.host, { overrides: { option } });
      expect([decisions[0]!.reasons, decisions[1]!.reasons, overruledIds]).toEqual([['policy'], [], []]);
    }
  });

  it('records a violation that it finds, once', async () => {
    await setPolicy({ retention: { last: 2 } });
    const ids = await test.work(2);
    await recordForgetting(test.host, [ids[0]!], 'retention', test.clock.now);
    const [found] = (await reviewHistory(test.host)).incidents;
    for (let run = 0; run < 2; run++) await test.forget();
    expect((await reviewHistory(test.host)).incidents).toMatchObject([
      { id: containing('violation/'), kind: 'forgotten', message: found!.message, snapshots: [ids[0]] },
    ]);
    expect(await test.listSnapshotIds()).toEqual([ids[1]]);
  });

  it('can be planned as if an incident were confirmed, and names only the listed records that are unreadable', async () => {
    await setPolicy({ retention: { last: 1 } }, test.host);
    const ids = [...(await test.work(3, 1, census(100))), ...(await test.work(1, 1, census(1)))];
    await recordForgetting(test.host, [ids[0]!], 'retention', test.clock.now);
    for (const name of [...test.storage.objects.keys()]
      .filter((each) => each.includes('/snapshots/'))
      .slice(0, 2)) {
      test.storage.lose(name);
      test.storage.overwrite(name, Buffer.from('corrupt'));
    }
    const { incidents, unreadable, decisions } = await planForget(test.host);
    expect([unreadable, decisions[0]!.reasons]).toEqual([[ids[1]], ['held']]);
    await confirmIncidents(test.host, [incidents[0]!.id]);
    expect(await planForget(test.host)).toMatchObject({
      incidents: [],
      decisions: [{ keep: false }, { keep: true }],
    });
  });
});

describe('a prune', () => {
  it("under the owner's policy refuses a shorter window, and records that once and not in a dry run", async () => {
    await setPolicy({ recoveryWindowMs: 3 * DAY_MS });
    await test.work(2);
    const overrides = { option: { recoveryWindowMs: HOUR_MS } };
    expect((await test.prune({ overrides, dryRun: true })).stopped).toMatchObject({
      code: 'prune.not-deleted',
      message: "the change log was kept for 3d, as the owner's policy requires",
      advice: containing('--keep-change-log'),
    });
    expect(listEntries('override')).toEqual([]);
    await recordOverride(test.host, { kind: 'forgotten' });
    for (let run = 0; run < 2; run++) await test.prune({ overrides });
    expect([listEntries('override').length, (await test.prune()).stopped]).toMatchObject([
      2,
      {
        message: expect.stringMatching(
          /^the earlier restore points are held until the owner .* that the policy keeps$/,
        ) as string,
        advice: containing('policy reverse'),
        context: { isViolation: true },
      },
    ]);
  });

  it('warns about an unconfirmed incident only if that holds a forgotten snapshot', async () => {
    await setPolicy({ retention: { last: 3 } }, test.host);
    const [first] = await test.work(2, 1, census(100));
    await test.work(4, 1, census(1));
    expect((await test.prune()).warnings).toEqual([]);
    await recordForgetting(
      test.host,
      [first!, ...(await test.listSnapshotIds()).slice(3, 4)],
      'retention',
      test.clock.now,
    );
    expect(await test.prune()).toMatchObject({
      stopped: undefined,
      warnings: [expect.stringMatching(/^the earlier restore points are held: .* has 1 keys/)],
    });
  });

  it('deletes under a weaker policy after 48 hours, or at once in a full store', async () => {
    await setPolicy({ retention: { last: 4 } });
    const ids = await test.work(4);
    await setPolicy({ retention: { last: 3 } });
    await test.forget();
    test.wait(47.9);
    expect((await test.prune()).removed).toEqual([]);
    test.wait(0.2);
    expect((await test.prune()).removed).toEqual(ids.slice(0, 1));
    await setPolicy({ retention: { last: 1 } });
    await test.forget();
    expect((await test.pruneFullStore()).removed).toEqual(ids.slice(1, 3));
  });

  it('fails if a violation cannot be recorded, unless the store is full', async () => {
    const put = jest
      .spyOn(test.storage, 'put')
      .mockRejectedValue(new StorageError('storage.full', 'The disk is full.'));
    await recordOverride(test.host, { kind: 'recovery-window' });
    put.mockRejectedValue(new StorageError('storage.denied', 'Access is denied.'));
    await expect(recordOverride(test.host, { kind: 'recovery-window' })).rejects.toThrow('denied');
  });
});

describe('a preview', () => {
  it('has the changed settings, the revived snapshots and the earliest point in time', async () => {
    await setPolicy({ retention: { last: 1 }, recoveryWindowMs: DAY_MS });
    const ids = await test.work(4);
    await test.forget();
    const preview = await previewRetention(test.owner, (cluster) =>
      setPolicy({ retention: { last: 1 }, recoveryWindowMs: 3 * DAY_MS }, cluster),
    );
    expect(preview).toEqual({
      changes: [{ setting: expect.any(String) as string, from: '1 day', to: '3 days' }],
      snapshots: 1,
      removes: 0,
      removedIds: [],
      dueIds: [],
      releasedIds: [],
      revivedIds: ids.slice(1, 3),
      earliestPointInTime: { before: '2026-01-04T12:10:00.000Z', after: '2026-01-02T12:10:00.000Z' },
      lostPeriods: [],
    });
  });

  it('of a first policy has no changes, and no point in time without a change log', async () => {
    await test.backUp();
    expect(await previewRetention(test.owner, (cluster) => setPolicy({}, cluster))).toMatchObject({
      changes: [],
      earliestPointInTime: { before: null, after: null },
    });
  });

  const ids = (count: number): string[] => Array.from({ length: count }, (_, index) => `s${index + 1}`);
  const [before, after] = [at(1), at(2)].map((time) => time.toISOString()) as [string, string];
  const NOTHING = 'this removes no snapshot';
  const removes = (count: number): string[] => [
    `THIS REMOVES ${count} of 20 snapshots when retention runs next:`,
    ...ids(10).map((id) => `  ${id}`),
  ];

  it.each<[Partial<RetentionPreview>, string[]]>([
    [{ changes: [{ setting: 'retention', from: 'a', to: 'b' }] }, ['retention: a -> b', NOTHING]],
    [
      { earliestPointInTime: { before, after } },
      ['earliest point in time: 2026-01-01 01:00:00Z -> 2026-01-01 02:00:00Z', NOTHING],
    ],
    [
      { earliestPointInTime: { before, after: before } },
      ['earliest point in time: 2026-01-01 01:00:00Z, unchanged', NOTHING],
    ],
    [
      { earliestPointInTime: { before: null, after } },
      ['earliest point in time: none -> 2026-01-01 02:00:00Z', NOTHING],
    ],
    [
      { revivedIds: ids(1), dueIds: ids(2) },
      ['this restores 1 forgotten snapshot', NOTHING, 'the next run removes 2 expired snapshots in any case'],
    ],
    [
      { lostPeriods: [{ from: before, until: after }] },
      [
        'THIS ENDS point-in-time recovery for 1 period:',
        '  2026-01-01 01:00:00Z to 2026-01-01 02:00:00Z',
        NOTHING,
      ],
    ],
    [{ releasedIds: ids(2) }, ['THIS RELEASES 2 forgotten snapshots for deletion']],
    [{ removedIds: ids(10) }, removes(10)],
    [{ removedIds: ids(11) }, [...removes(11), '  and 1 more, up to s11']],
  ])('with %j is printed', (changes, lines) => {
    const empty = {
      changes: [],
      snapshots: 20,
      removes: 0,
      removedIds: [],
      dueIds: [],
      releasedIds: [],
      revivedIds: [],
      earliestPointInTime: { before: null, after: null },
      lostPeriods: [],
    };
    expect(formatRetentionPreview({ ...empty, ...changes })).toEqual(lines);
  });
});
