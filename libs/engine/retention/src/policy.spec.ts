import {
  AGREEMENT_ENTRY,
  appendJournalEntry,
  type Cluster,
  clusterByName,
  createCredentialRing,
  createOwnerRing,
  DEFAULT_SETUP_POLICY,
  issueMaintenanceCredential,
  issueWriterCredential,
  journalPrefix,
  listClusterObjects,
  listJournal,
  type MasterBundle,
  newTimestampedId,
  type ProtectionPolicy,
  putMarkerUnlessValidExists,
  readPolicy,
  recordPolicy,
  rotateKeys,
  snapshotRecordName,
  type SnapshotSummary,
  confirmIncidents,
  listSnapshots,
  applyPolicyLock,
} from '@etcd-kloset/kloset';
import { DECISION_ENTRY, newStore, POLICY_ENTRY, putRecord } from '@etcd-kloset/kloset/testing';
import { forgetSnapshot, unforget, pinSnapshot } from './pin-or-forget-one.ts';
import { extendLocks } from './locks.ts';
import { previewRetention } from './preview.ts';
import { applySettlement, planSettlement } from './settle-violations.ts';
import { reviewHistory } from './review.ts';
import { prune, type RetentionPruneOptions } from './prune.ts';
import { type ForgetOptions, applyForgetPlan, planForget } from './forget.ts';
import { createMemoryStorage } from '@etcd-kloset/kloset/testing';
import { recordOverride } from './overrides.ts';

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
const pruneOnHost = async (options: RetentionPruneOptions = {}) =>
  (await prune(host.store, host.ring, { now: () => clock.now, ...options })).clusters[0]!;
const listViolations = async () =>
  (await reviewHistory(writer)).incidents.flatMap(({ kind, isViolation }) => (isViolation ? kind : []));
const listHolds = async () =>
  (await reviewHistory(writer)).incidents.map(({ kind, isSilenced }) => [kind, isSilenced]);
/** Confirms every incident, as an intruder would. */
const confirmAll = async (cluster: Cluster) =>
  confirmIncidents(
    cluster,
    (await reviewHistory(cluster)).incidents.map(({ id }) => id),
  );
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
    expect(refused).toEqual([{ setting: 'recovery window', from: '7 days', to: '1 day' }]);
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
    expect(await previewRetention(owner, (simulated) => recordPolicy(simulated, POLICY))).toMatchObject({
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
    await forget(host, { overrides: { option: { retention: { last: 1 } } } });
    expect((await reviewHistory(writer)).incidents[0]!.message).toMatch(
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
    ['wrong-time', () => backUp(5, HOUR, {}, 400 * DAY)],
    [
      'new-cluster',
      () =>
        recordOverride(writer, {
          kind: 'new-cluster',
          snapshotTime: new Date(+clock.now + DAY).toISOString(),
        }).then(() => backUp(5, DAY)),
    ],
  ])('a %s displaces nothing, although the host accepts it', async (kind, addSnapshots) => {
    await addSnapshots();
    await confirmAll(host);
    await appendJournalEntry(host, AGREEMENT_ENTRY, { reviewedUntil: '2030-01-01T00:00:00.000Z' });
    expect(new Set(await listViolations())).toEqual(new Set([kind]));
    await forget(host);
    expect(await listVisible()).toEqual(expect.arrayContaining(ids));
    for (const id of ids) await forgetSnapshot(host, id);
    wait(20 * DAY);
    expect((await pruneOnHost()).removed.filter((id) => ids.includes(id))).toEqual([]);
    await settle('reverse');
    expect(await listVisible()).toEqual(ids);
  });

  it.each([
    ['a flood', () => backUp(300, 1000)],
    ['backdated snapshots', () => backUp(5, 1000, {}, -70 * MINUTE)],
  ])('%s cannot use up the rules', async (_, addSnapshots) => {
    await addSnapshots();
    await confirmAll(host);
    expect(await forget(host)).not.toEqual([]);
    expect(await listVisible()).toEqual(expect.arrayContaining(ids.slice(0, 3)));
  });

  it('the reversal of a new cluster whose backup failed forgets no other snapshot', async () => {
    await recordOverride(writer, { kind: 'new-cluster', snapshotTime: clock.now.toISOString() });
    await backUp(2);
    expect((await planSettlement(owner, 'reverse')).forget).toEqual([]);
  });

  it("the owner's confirmation settles a loss, but no violation", async () => {
    await backUp(1, HOUR, { rows: { total: 1000, new: 0 } });
    await recordOverride(host, { kind: 'recovery-window' });
    await backUp(30, 1000, { rows: { total: 3, new: 0 } });
    const loss = (await reviewHistory(owner)).incidents.find(({ isViolation }) => !isViolation)!;
    await confirmIncidents(owner, [loss.id]);
    expect(await listHolds()).toEqual([['recovery-window', false]]);
  });

  it('a host can only silence a loss of most keys, and cannot shorten the recovery window or unpin', async () => {
    await backUp(1, HOUR, { rows: { total: 1000, new: 0 } });
    await backUp(1, HOUR, { rows: { total: 3, new: 0 } });
    await confirmAll(host);
    await pinSnapshot(owner, ids[0]!);
    await appendJournalEntry(host, DECISION_ENTRY, { action: 'unpin', snapshots: [ids[0]!] });
    await pruneOnHost({ overrides: { option: { recoveryWindowMs: 0 } } });
    expect(await listHolds()).toEqual([
      ['key-loss', true],
      ['unpinned', false],
      ['recovery-window', false],
    ]);
    await settle('agree');
    expect(await listHolds()).toEqual([]);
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
        expect(plan.incidents).toEqual([]);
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

describe('a weaker policy', () => {
  const LONG = { ...POLICY, retention: { daily: 30 } };
  let ids: string[];

  beforeEach(async () => {
    await recordPolicy(owner, LONG);
    ids = await backUp(10, DAY);
    wait(10 * DAY);
    await recordPolicy(owner, { ...POLICY, retention: { daily: 3 } });
    wait(MINUTE);
    expect(await forget(host)).toEqual(ids.slice(0, 7));
  });

  it('deletes nothing for 48 hours', async () => {
    wait(47 * HOUR);
    expect(await pruneOnHost()).toMatchObject({ removed: [], stopped: undefined });
    wait(HOUR);
    expect((await pruneOnHost()).removed).toEqual(ids.slice(0, 7));
  });

  it('is corrected without an alarm, and its snapshots are listed again', async () => {
    wait(HOUR);
    expect((await previewRetention(owner, (simulated) => recordPolicy(simulated, LONG))).revivedIds).toEqual(
      ids.slice(0, 7),
    );
    await recordPolicy(owner, LONG);
    expect(await listViolations()).toEqual([]);
    await forget(host);
    expect((await listSnapshots([writer])).snapshots.map(({ summary }) => summary.id)).toEqual(ids);
  });
});

it('a lost policy entry stops all deletion, until the owner records the policy again', async () => {
  await recordPolicy(owner, { ...POLICY, retention: { last: 1 } });
  wait(MINUTE);
  await recordPolicy(owner, POLICY);
  await backUp(4);
  wait(10 * DAY);
  await storage.delete(journalPrefix(owner.id) + (await listJournal(owner)).at(-1)!.id);
  expect([await listViolations(), await forget(host)]).toEqual([['unreadable'], []]);
  await recordPolicy(owner, POLICY);
  expect(await listViolations()).toEqual([]);
});

it("a policy that was recorded while the store's clock was ahead does not override later ones", async () => {
  wait(365 * DAY);
  await recordPolicy(owner, { ...POLICY, retention: { daily: 3 } });
  wait(-365 * DAY);
  for (const daily of [365, 30]) {
    await recordPolicy(owner, { ...POLICY, retention: { daily } });
    expect((await readPolicy(writer)).policy?.retention).toEqual({ daily });
    wait(HOUR);
  }
});

it('the loss of most keys needs no second confirmation if the owner has confirmed its mass deletion', async () => {
  await recordPolicy(owner, POLICY);
  const withKeys = (live: number, revision: number): Partial<SnapshotSummary> => ({
    revision,
    keys: { live, durable: live, folders: [['/', live]], namespaces: [], oldest: [], uids: [], hashKey: '' },
  });
  await backUp(1, HOUR, withKeys(100, 10));
  await confirmIncidents(owner, [`deletion/${clock.now.toISOString().slice(0, 16)}/10/0#80`]);
  await backUp(1, HOUR, withKeys(20, 20));
  expect(await listHolds()).toEqual([]);
  await backUp(1, HOUR, withKeys(2, 30));
  expect(await listHolds()).toEqual([['key-loss', false]]);
});

it("new objects get the policy's lock period if the address asks for a longer one", async () => {
  await recordPolicy(owner, { ...POLICY, lock: { mode: 'compliance', days: 1 } });
  const warnings: string[] = [];
  await applyPolicyLock(writer, (sentence) => warnings.push(sentence));
  expect(storage.lock!.requestedTerms).toEqual({ mode: 'compliance', days: 1 });
  expect(warnings).toEqual([expect.stringContaining("a lock of 2 days, but the policy's 1 day")]);
});
