import { type Cluster, clusterByName, listClusterObjects } from '../cluster/cluster-folder.ts';
import { journalPrefix, newTimestampedId, snapshotRecordName } from '../format/object-names.ts';
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { appendJournalEntry, listJournal } from '../journal/journal.ts';
import { rotateKeys } from '../key-management/key-rotation.ts';
import {
  createCredentialRing,
  issueMaintenanceCredential,
  issueWriterCredential,
} from '../keys/credential.ts';
import { createOwnerRing, type MasterBundle } from '../keys/master-bundle.ts';
import { extendLocks } from '../locks/object-locks.ts';
import { putMarkerUnlessValidExists } from '../markers/markers.ts';
import { DECISION_ENTRY } from '../markers/snapshot-decisions.ts';
import { prune, type PruneOptions } from '../prune/prune.ts';
import {
  acceptSnapshotAnomalies,
  applyForgetPlan,
  type ForgetOptions,
  planForget,
} from '../retention/forget.ts';
import { forgetSnapshot, pinSnapshot, unforget } from '../retention/pin-or-forget-one.ts';
import { createMemoryStorage, newStore, putRecord } from '../testing/index.ts';
import { AGREEMENT_ENTRY, recordPolicyOverride } from './overrides.ts';
import { previewPolicy } from '../retention/preview-policy.ts';
import { DEFAULT_SETUP_POLICY, type ProtectionPolicy } from './protection-policy.ts';
import { POLICY_ENTRY, readPolicy } from './read-policy.ts';
import { recordPolicy } from './record-policy.ts';
import { reviewHistory } from '../retention/review-history.ts';
import { applySettlement, planSettlement } from '../retention/settle-violations.ts';

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;
const LOCK_DAYS = 2;
const POLICY: ProtectionPolicy = { ...DEFAULT_SETUP_POLICY, retention: { last: 4, daily: 3 } };

const clock = { now: new Date() };
let storage: ReturnType<typeof createMemoryStorage>;
let bundle: MasterBundle;
let owner: Cluster;
let host: Cluster;
let writer: Cluster;
let parent: string | undefined;

beforeEach(async () => {
  clock.now = new Date('2026-01-01T00:00:00Z');
  storage = createMemoryStorage({ clock, lockDays: LOCK_DAYS });
  const created = await newStore(storage);
  bundle = created.bundle;
  owner = clusterByName(created.store, created.ring, 'prod');
  host = { ...owner, ring: createCredentialRing(issueMaintenanceCredential(bundle)) };
  writer = { ...owner, ring: createCredentialRing(issueWriterCredential(bundle)) };
  parent = undefined;
});

function wait(ms: number): void {
  clock.now = new Date(+clock.now + ms);
}

async function backUp(
  count: number,
  everyMs = HOUR,
  changes: Partial<SnapshotSummary> = {},
  skewMs = 0,
): Promise<string[]> {
  const ids = [];
  while (ids.length < count) {
    wait(everyMs);
    const time = new Date(+clock.now + skewMs);
    const id = newTimestampedId(time);
    await putRecord(writer, { id, cluster: 'prod', time: time.toISOString(), parent, ...changes });
    ids.push((parent = id));
  }
  return ids;
}

const forget = async (cluster: Cluster, options: ForgetOptions = {}) =>
  applyForgetPlan(await planForget(cluster, options), clock.now);
const pruneOnHost = async (options: PruneOptions = {}) =>
  (await prune(host.store, host.ring, { now: () => clock.now, ...options })).clusters[0]!;
const listViolations = async () => (await reviewHistory(writer)).violations.map(({ kind }) => kind);
const listVisible = async () => (await planForget(writer, {})).decisions.map(({ snapshot }) => snapshot.id);

async function settle(verdict: 'agree' | 'reverse'): Promise<void> {
  wait(HOUR);
  await applySettlement(await planSettlement(owner, verdict));
  expect(await listViolations()).toEqual([]);
}

describe('the stored policy', () => {
  it('is quoted as it was signed when a change is refused', async () => {
    await recordPolicy(owner, POLICY);
    const { refused } = await recordPolicy(host, { ...POLICY, retention: { hourly: 1 } });
    expect(refused).toEqual([
      { setting: 'retention', from: '--keep-last 4 --keep-daily 3', to: '--keep-hourly 1' },
    ]);
  });

  it('is recorded once, and a weaker key can strengthen it without taking it over', async () => {
    for (const cluster of [owner, owner, host, writer]) await recordPolicy(cluster, POLICY);
    expect(await listJournal(owner)).toHaveLength(1);
    await recordPolicy(host, { ...POLICY, recoveryWindowMs: 30 * DAY });
    expect(await readPolicy(writer)).toMatchObject({
      signer: 'owner',
      policy: { recoveryWindowMs: 30 * DAY },
    });
    const { refused } = await recordPolicy(host, { ...POLICY, recoveryWindowMs: DAY });
    expect(refused).toEqual([{ setting: 'recovery window', from: '7d', to: '1d' }]);
    expect(await readPolicy(writer)).toMatchObject({ policy: POLICY, refused: [] });
  });

  it("ignores and reports a host's weaker entry, also if the owner's entry is hidden", async () => {
    await recordPolicy(owner, POLICY);
    storage.hide(journalPrefix(owner.id) + (await listJournal(owner))[0]!.id);
    wait(MINUTE);
    await appendJournalEntry(host, POLICY_ENTRY, { owner: { ...POLICY, retention: { last: 1 } } });
    expect((await readPolicy(writer)).policy).toMatchObject(POLICY);
    expect(await listViolations()).toEqual(['weakened']);
    await settle('reverse');
  });

  it('lets nothing expire if a writer key signed it', async () => {
    await recordPolicy(writer, { ...POLICY, retention: { last: 1 }, recoveryWindowMs: 0 });
    await backUp(3);
    expect(await forget(owner)).toEqual([]);
    expect((await readPolicy(owner)).policy?.recoveryWindowMs).toBe(7 * DAY);
  });

  it('lets nothing expire while one of its entries is unreadable', async () => {
    await recordPolicy(host, POLICY);
    await backUp(8);
    await storage.put(
      `${journalPrefix(owner.id)}20260101t010000000z-policy-${'0'.repeat(32)}`,
      Buffer.from('damaged'),
    );
    expect(await forget(host)).toEqual([]);
    expect(await listViolations()).toEqual(['unreadable']);
    await settle('agree');
    expect(await forget(host)).toHaveLength(3);
  });

  it("of a replication target outlasts the source's later entries, but cannot undercut the owner", async () => {
    await recordPolicy(host, { ...POLICY, retention: { daily: 365 } }, { isReplica: true });
    await appendJournalEntry(owner, POLICY_ENTRY, { owner: POLICY });
    expect((await readPolicy(host)).policy?.retention).toMatchObject({ last: 4, daily: 365 });
  });

  it('is carried into a new key epoch with its signer', async () => {
    await recordPolicy(host, POLICY);
    wait(MINUTE);
    const ring = createOwnerRing(await rotateKeys(owner.store, bundle));
    const stored = await readPolicy({ ...owner, ring });
    expect(stored).toMatchObject({ signer: 'keeper', policy: POLICY });
    expect(stored.history.at(-1)!.epoch).toBe(ring.epoch);
  });

  it('has a preview with the changes and the number of removed snapshots', async () => {
    const long = { ...POLICY, retention: { daily: 365 } };
    await recordPolicy(owner, long);
    await backUp(10, DAY);
    expect(await previewPolicy(owner, long, POLICY)).toMatchObject({
      changes: [{ setting: 'retention' }],
      snapshots: 10,
      removes: 6,
    });
  });
});

describe("under the owner's policy", () => {
  let ids: string[];
  beforeEach(async () => {
    await recordPolicy(owner, POLICY);
    ids = await backUp(4);
    wait(MINUTE);
  });

  it("a host's forgetting neither ends a lock nor deletes, until the owner agrees", async () => {
    await forget(host, { rules: { last: 1 } });
    expect((await reviewHistory(writer)).violations[0]!.message).toMatch(
      /^At 2026-01-01T04:01.*a maintenance key of epoch 1, used as .* forgot 3 snapshots/,
    );
    await appendJournalEntry(host, AGREEMENT_ENTRY, { reviewedUntil: '2030-01-01T00:00:00.000Z' });
    await expect(planSettlement(host, 'agree')).rejects.toMatchObject({ code: 'key.needs-owner' });
    wait(20 * DAY);
    expect(await pruneOnHost()).toMatchObject({ removed: [], stopped: { code: 'prune.not-deleted' } });
    await extendLocks(host.store, { ring: host.ring, days: LOCK_DAYS, now: () => clock.now });
    expect(+(await storage.lock!.getLock(snapshotRecordName(host.id, ids[0]!)))!.until!).toBeGreaterThan(
      +clock.now,
    );
    await settle('agree');
    wait(20 * DAY);
    expect((await pruneOnHost()).removed).toEqual(ids.slice(0, 3));
  });

  it('a backdated marker without a journal entry is found and reversed', async () => {
    await putMarkerUnlessValidExists(host, 'forgotten', ids[1]!, {}, new Date(0));
    expect(await listViolations()).toEqual(['forgotten']);
    await settle('reverse');
    expect(await listVisible()).toEqual(ids);
  });

  it("the owner's own forgetting is no violation, and an undo withdraws it", async () => {
    const later = await backUp(4);
    await forget(host);
    await forgetSnapshot(owner, later[1]!);
    expect(await listViolations()).toEqual([]);
    await unforget(owner, later[1]!);
    await forgetSnapshot(host, later[1]!);
    expect(await listViolations()).toEqual(['forgotten']);
  });

  it.each([
    ['flood', () => backUp(30, 1000)],
    ['wrong-time', () => backUp(5, HOUR, {}, 400 * DAY)],
    [
      'new-cluster',
      () =>
        recordPolicyOverride(writer, 'new-cluster', new Date(+clock.now + DAY)).then(() => backUp(5, DAY)),
    ],
  ])('a %s displaces nothing, although the host accepts it', async (kind, addSnapshots) => {
    await addSnapshots();
    await acceptSnapshotAnomalies(host, (await planForget(host, {})).current!, clock.now);
    await appendJournalEntry(host, AGREEMENT_ENTRY, { reviewedUntil: '2030-01-01T00:00:00.000Z' });
    expect(await listViolations()).toEqual([kind]);
    expect(await forget(host)).toEqual([]);
    for (const id of ids) await forgetSnapshot(host, id);
    wait(20 * DAY);
    expect((await pruneOnHost()).removed).toEqual([]);
    await settle('reverse');
    expect(await listVisible()).toEqual(ids);
  });

  it.each([
    ['a small burst', () => backUp(10, 1000)],
    ['backdated snapshots', () => backUp(5, HOUR, {}, -70 * MINUTE)],
  ])('%s cannot use up the rules', async (_, addSnapshots) => {
    await addSnapshots();
    await acceptSnapshotAnomalies(host, (await planForget(host, {})).current!, clock.now);
    expect(await forget(host)).not.toEqual([]);
    expect(await listVisible()).toEqual(expect.arrayContaining(ids.slice(0, 3)));
  });

  it('the reversal of a new cluster whose backup failed forgets no other snapshot', async () => {
    await recordPolicyOverride(writer, 'new-cluster', clock.now);
    await backUp(2);
    expect((await planSettlement(owner, 'reverse')).forget).toEqual([]);
  });

  it("the owner's acceptance settles a loss and a flood, but no other violation", async () => {
    await backUp(1, HOUR, { rows: { total: 1000, new: 0 } });
    await recordPolicyOverride(host, 'recovery-window');
    await backUp(30, 1000, { rows: { total: 3, new: 0 } });
    await acceptSnapshotAnomalies(owner, (await planForget(owner, {})).current!, clock.now);
    expect(await listViolations()).toEqual(['recovery-window']);
  });

  it('a host cannot accept a loss of most keys, shorten the recovery window or unpin', async () => {
    await backUp(1, HOUR, { rows: { total: 1000, new: 0 } });
    await backUp(1, HOUR, { rows: { total: 3, new: 0 } });
    await acceptSnapshotAnomalies(host, (await planForget(host, {})).current!, clock.now);
    await pinSnapshot(owner, ids[0]!);
    await appendJournalEntry(host, DECISION_ENTRY, { action: 'unpin', snapshots: [ids[0]!] });
    await pruneOnHost({ keepChangeLogMs: 0 });
    expect(await listViolations()).toEqual(['accepted-loss', 'unpinned', 'recovery-window']);
    await settle('agree');
  });

  it('a quarter of honest maintenance, with manual backups and changes of schedule and rules, raises no alarm', async () => {
    const retention = { last: 2, hourly: 4, daily: 3, weekly: 2, monthly: 2 };
    const phases = [
      { runs: 6, perRun: 4, snapshotIntervalMs: 12 * HOUR, retention },
      { runs: 1, perRun: 30, snapshotIntervalMs: MINUTE, retention },
      { runs: 6, perRun: 4, snapshotIntervalMs: DAY, retention: { ...retention, hourly: 9 } },
      { runs: 9, perRun: 3, snapshotIntervalMs: 2 * DAY, retention },
    ];
    for (const { runs, perRun, ...changes } of phases) {
      wait(MINUTE);
      await recordPolicy(owner, { ...POLICY, ...changes });
      expect(await listViolations()).toEqual([]);
      for (let run = 0; run < runs; run++) {
        await backUp(perRun, changes.snapshotIntervalMs);
        if (run % 3 === 1) await backUp(1, MINUTE, { proof: 'unproven' });
        const plan = await planForget(host, {});
        expect([plan.anomaly, plan.review.violations]).toEqual([undefined, []]);
        await applyForgetPlan(plan, clock.now);
        expect((await pruneOnHost()).stopped).toBeUndefined();
      }
    }
    expect((await listClusterObjects(owner)).snapshots.length).toBeLessThan(12);
  });
});

it('a repaired record does not turn earlier retention into a violation', async () => {
  await recordPolicy(owner, POLICY);
  const ids = await backUp(8);
  expect(await forget(host)).not.toEqual([]);
  wait(2 * HOUR);
  const name = snapshotRecordName(owner.id, ids.at(-2)!);
  await storage.versions!.putOver!(name, await storage.get(name));
  expect(await listViolations()).toEqual([]);
});
