import {
  appendJournalEntry,
  clusterByName,
  confirmIncidents,
  DEFAULT_POLICY,
  type ProtectionPolicy,
  recordForgetting,
  recordPolicy,
  unpinSnapshot,
} from '@etcd-kloset/kloset';
import { createMemoryStorage, DECISION_ENTRY, newStore, putRecord } from '@etcd-kloset/kloset/testing';
import { recordOverride } from './overrides.ts';
import { findUncopiedPins, forgetSnapshot, pinSnapshot, requireForgettable } from './pin-or-forget-one.ts';
import { readClusterState } from './read-history.ts';
import { reviewHistory } from './review.ts';
import { applySettlement, planSettlement } from './settle-violations.ts';
import { census, ETCD } from './spec-support/build-history.ts';
import { FollowedCluster } from './spec-support/followed-cluster.ts';

let test: FollowedCluster;
beforeEach(async () => {
  test = await FollowedCluster.create();
});

const containing = (text: string): string => expect.stringContaining(text) as string;
const listStates = async (): Promise<string[]> =>
  (await readClusterState(test.host)).history.snapshots.map(({ state }) => state);
const listIncidents = async (): Promise<string[]> =>
  (await reviewHistory(test.host)).incidents.map(({ kind }) => kind);

async function backUpUnder(
  policy: Partial<ProtectionPolicy>,
  count: number,
  signer = test.owner,
): Promise<string[]> {
  await recordPolicy(signer, { ...DEFAULT_POLICY, recoveryWindowMs: 0, ...policy });
  test.wait(100);
  return test.work(count, 1);
}

describe('forgetting one snapshot', () => {
  it('is refused for the newest, the newest verified and a pinned one', async () => {
    const [pinned, verified] = await test.work(2);
    const newest = await test.backUp({ proof: 'unproven' });
    await pinSnapshot(test.host, pinned!);
    for (const [id, reason, advice] of [
      [pinned!, 'is pinned', 'pin --undo'],
      [verified!, 'is the newest verified snapshot of its cluster', 'another verified backup'],
      [newest, 'is the newest snapshot of its cluster', 'another verified backup'],
    ] as const)
      for (const forget of [forgetSnapshot, requireForgettable])
        await expect(forget(test.host, id)).rejects.toMatchObject({
          code: 'snapshot.stays',
          message: `${id} ${reason} and cannot be forgotten`,
          advice: containing(advice),
          context: { snapshot: id },
        });
  });

  it.each([
    ['owner', 'host', 1, true],
    ['owner', 'host', 0, false],
    ['owner', 'owner', 1, false],
    ['host', 'host', 1, false],
  ] as const)(
    'under the policy of the %s, by the %s, with index %i, is a violation: %s',
    async (signer, key, index, isViolation) => {
      const ids = await backUpUnder({ retention: { last: 2 } }, 3, test[signer]);
      expect(await requireForgettable(test[key], ids[index]!)).toEqual({
        isViolation,
        overrulesPolicy: index === 1,
      });
      await forgetSnapshot(test[key], ids[index]!, test.clock.now);
      const { incidents } = await reviewHistory(test.host);
      expect(incidents).toMatchObject(
        isViolation ? [{ id: containing('violation/'), snapshots: [ids[index]] }] : [],
      );
      expect((await listStates())[index]).toBe(signer === key ? 'released' : 'expired');
    },
  );

  it('releases it without a policy, and leaves the other hidden snapshots as they are', async () => {
    const ids = await test.work(3);
    await recordForgetting(test.host, [ids[0]!], 'retention', test.clock.now);
    await forgetSnapshot(test.host, ids[1]!);
    expect(await listStates()).toEqual(['expired', 'released', 'listed']);
  });

  it('that the rules keep leaves the other listed ones to the next run of retention', async () => {
    const ids = await backUpUnder({ retention: { last: 2 } }, 4);
    await forgetSnapshot(test.owner, ids[2]!, test.clock.now);
    expect(await listStates()).toEqual(['listed', 'listed', 'released', 'listed']);
  });

  it('that the rules keep releases the expired ones too, which would take its place', async () => {
    const ids = await backUpUnder({ retention: { last: 2 } }, 4);
    await test.forget();
    await forgetSnapshot(test.owner, ids[2]!, test.clock.now);
    expect([await listStates(), await listIncidents()]).toEqual([
      ['released', 'released', 'released', 'listed'],
      [],
    ]);
  });
});

it("a copy takes the source's last expiry of each pin, unless the target has decided about that snapshot", async () => {
  const ids = await test.work(7);
  const { store, ring } = await newStore(createMemoryStorage());
  const target = clusterByName(store, ring, 'prod');
  for (const id of ids.slice(1)) await putRecord(target, { id, cluster: 'prod' });
  expect(await findUncopiedPins(test.host, target)).toEqual([]);
  const [early, late] = [1, 2].map((days) => new Date(Date.now() + days * 86_400_000));
  await pinSnapshot(test.owner, ids[2]!, { until: early });
  await pinSnapshot(test.host, ids[2]!, { until: late });
  for (const index of [0, 1, 3, 4, 5]) await pinSnapshot(test.host, ids[index]!);
  for (const index of [3, 4]) await pinSnapshot(target, ids[index]!);
  await recordForgetting(target, [ids[4]!, ids[5]!], 'operator', new Date());
  await unpinSnapshot(target, ids[4]!);
  expect(await findUncopiedPins(test.host, target)).toEqual([
    { id: ids[1] },
    { id: ids[2], until: late },
    { id: ids[5] },
  ]);
});

it('an unreadable policy entry cannot be given up without the others', async () => {
  await backUpUnder({ retention: { last: 2 } }, 1);
  await backUpUnder({ retention: { last: 3 } }, 1);
  for (const [name, object] of test.storage.objects)
    if (name.includes('-policy-')) object.bytes = Buffer.of(0);
  const [first, second] = (await reviewHistory(test.owner)).incidents;
  await expect(planSettlement(test.owner, 'agree', [first!.id])).rejects.toMatchObject({
    code: 'retention.inseparable-incidents',
    message: containing(`would also close ${second!.id}`),
    advice: containing('Name these incidents too'),
  });
});

describe("the owner's settlement", () => {
  let ids: string[];
  /** A host has forgotten the snapshot 1, unpinned 0, and stored 4 for a new cluster and 5 in the future. Most keys were lost at 3. */
  beforeEach(async () => {
    ids = await backUpUnder({ retention: { last: 9 } }, 2);
    ids.push(...(await test.work(1, 1, census(100))), ...(await test.work(1, 1, census(1))));
    await pinSnapshot(test.owner, ids[0]!);
    await appendJournalEntry(test.host, DECISION_ENTRY, { action: 'unpin', snapshots: [ids[0]!] });
    await forgetSnapshot(test.host, ids[1]!, test.clock.now);
    await recordOverride(test.host, { kind: 'forgotten', snapshots: [ids[2]!, 'gone'] });
    ids.push(...(await test.work(1, 1, { newClusterAfter: ids[3], etcd: { ...ETCD, clusterId: 'c2' } })));
    test.wait(24);
    const future = await test.backUp();
    test.wait(-24);
    const record = [...test.storage.objects.values()].find(({ name }) => name.endsWith(future))!;
    test.storage.lose(record.name);
    test.storage.overwrite(record.name, record.bytes);
    ids.push(future);
  });

  it('needs the owner key', async () => {
    await expect(planSettlement(test.host, 'agree')).rejects.toMatchObject({
      code: 'key.needs-owner',
      message: containing('only the owner'),
      advice: containing('--key-file'),
    });
  });

  it('that agrees releases and unpins as the host did, and closes everything', async () => {
    const settlement = await planSettlement(test.owner, 'agree');
    expect(settlement).toMatchObject({ forget: [ids[1]], unforget: [], unpin: [ids[0]], signsPolicy: false });
    await applySettlement(settlement);
    const { decisions } = await readClusterState(test.host);
    expect([
      await listIncidents(),
      (await listStates())[1],
      decisions.pins.size,
      decisions.confirmations[0]!.rejected,
    ]).toEqual([[], 'released', 0, undefined]);
  });

  it('that reverses restores what the host forgot, rejects what it added, and leaves the loss open', async () => {
    const settlement = await planSettlement(test.owner, 'reverse');
    expect(settlement).toMatchObject({ forget: [ids[4], ids[5]], unforget: [ids[1]], unpin: [] });
    await applySettlement(settlement);
    const { decisions } = await readClusterState(test.host);
    expect([await listIncidents(), decisions.pins.size, decisions.confirmations[0]!.rejected]).toEqual([
      ['key-loss'],
      1,
      [ids[4], ids[5]],
    ]);
    expect(await listStates()).toEqual(['listed', 'listed', 'listed', 'listed', 'released', 'released']);
  });

  it('covers only the named incidents that are still open', async () => {
    const { incidents } = await reviewHistory(test.host);
    const [unpinned, wrongTime] = ['unpinned', 'wrong-time'].map(
      (kind) => incidents.find((each) => each.kind === kind)!.id,
    );
    await confirmIncidents(test.owner, [wrongTime!]);
    expect(await planSettlement(test.owner, 'agree', [unpinned!, wrongTime!])).toMatchObject({
      incidents: [{ id: unpinned }],
      forget: [],
      unpin: [ids[0]],
    });
  });
});
