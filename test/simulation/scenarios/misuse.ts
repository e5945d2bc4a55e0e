/*
 * A simulated host misuses its maintenance key and its access to the bucket. Each misuse has a history of its own, because one
 * detected violation holds all earlier restore points, and would hide that another goes undetected.
 */
import {
  appendJournalEntry,
  type Cluster,
  type JournalEntryType,
  recordTaskResult,
  confirmIncidents,
} from '@etcd-kloset/kloset';
import {
  applySettlement,
  forgetSnapshot,
  pinSnapshot,
  planSettlement,
  prune,
  reviewHistory,
} from '@etcd-kloset/retention';
import { backUp } from '../commands.ts';
import { HostProcess } from '../model/host-process.ts';
import { describeAnswer, restore } from '../oracle/ask-product.ts';
import { scheduler } from '../runtime/scheduler.ts';
import { Installation, POLICY } from './installation.ts';
import { DAY_MS, HOUR_MS, type RestorePoint, type Scenario, type Script } from './script.ts';

interface Host {
  readonly script: Script;
  /** The cluster, opened with the maintenance key. */
  readonly cluster: Cluster;
  /** Oldest first. The owner has pinned the first. */
  readonly snapshotIds: readonly string[];
}

type Misuse = (host: Host) => Promise<unknown>;

/** These rules keep all snapshots of the history. Forgetting a snapshot is a violation only for as long as the rules keep it. */
const OWNER_POLICY = { ...POLICY, retention: { daily: 10 } };
const WEAK_POLICY = { ...POLICY, retention: { last: 1 }, recoveryWindowMs: 0, lock: undefined };
/** The days between the rounds of honest maintenance before the owner responds. Together, they outlast every earlier lock. */
const ABSENCE_DAYS = [14, 14, 14];

const MISUSES: Readonly<Record<string, Misuse>> = {
  forget: forgetHistory,
  'weaker-policy': ({ cluster }) => appendUncheckedEntry(cluster, 'policy', { keeper: WEAK_POLICY }),
  'policy-as-owner': ({ cluster }) => appendUncheckedEntry(cluster, 'policy', { owner: WEAK_POLICY }),
  'short-window': pruneWholeChangeLog,
  unpin: ({ cluster, snapshotIds }) =>
    appendUncheckedEntry(cluster, 'decision', { action: 'unpin', snapshots: [snapshotIds[0]] }),
  async 'own-agreement'(host) {
    await pruneWholeChangeLog(host);
    const { incidents } = await reviewHistory(host.cluster);
    await confirmIncidents(
      host.cluster,
      incidents.map(({ id }) => id),
    );
    await appendUncheckedEntry(host.cluster, 'agreement', {
      reviewedUntil: new Date(scheduler.now + DAY_MS).toISOString(),
    });
  },
  async 'hidden-policy'(host) {
    host.script.primary.storage.hide(findPolicyObject(host));
    await forgetHistory(host);
  },
  async 'overwritten-policy'(host) {
    host.script.primary.storage.overwrite(findPolicyObject(host), Buffer.from('no policy'));
    await forgetHistory(host);
  },
  'future-date'({ script, cluster: { store } }) {
    HostProcess.current.clockErrorMs = 400 * DAY_MS;
    return backUp(script.world, {
      store: { ...store, storage: { ...store.storage, now: () => Promise.resolve(new Date()) } },
    });
  },
};

export const MISUSE_SCENARIOS: Readonly<Record<string, Scenario>> = Object.fromEntries(
  Object.entries(MISUSES).map(([name, misuse]) => [
    `misuse/${name}`,
    (script: Script) => runMisuse(script, misuse),
  ]),
);

/** The alarm must come at once and stay, nothing may be lost until the owner returns, and the owner's reversal must end the alarm. */
async function runMisuse(script: Script, misuse: Misuse): Promise<void> {
  const { world, primary } = script;
  const installation = new Installation(script);
  await installation.setUp(OWNER_POLICY);
  for (let day = 1; day <= 3; day++) await installation.work();
  const snapshotIds = installation.snapshots.map(({ summary }) => summary.id);
  await world.instantly(() => pinSnapshot(primary.cluster(), snapshotIds[0]!));
  await installation.maintainWithoutFailure();
  await installation.expectNoAlarm();
  const [snapshots, writes] = [[...installation.snapshots], [...installation.writes]];
  const cluster = primary.cluster(primary.keys.keeper);
  const expectAlarm = async (): Promise<void> => {
    const alarms = await installation.readAlarms();
    script.expect(
      alarms.some(({ code, cause }) => code === 'policy.violated' && /At \d{4}-\S+, a \w+ key/.test(cause)),
      `no alarm names the key and the time: ${JSON.stringify(alarms)}`,
    );
  };

  await scheduler.sleep(2 * HOUR_MS);
  await world.instantly(() => misuse({ script, cluster, snapshotIds }));
  await expectAlarm();
  for (const days of ABSENCE_DAYS) {
    await installation.work(days);
    // The host claims to have extended the locks, so that the honest host might skip that task.
    await world.instantly(() => recordTaskResult(cluster, 'locks', {}));
    primary.storage.deleteUnlocked();
    await installation.maintain();
  }
  await script.expectRestorable('a snapshot from before the misuse', snapshots);
  await expectAlarm();

  const settlement = await world.instantly(() => planSettlement(primary.cluster(), 'reverse'));
  await world.instantly(() => applySettlement(settlement));
  const latest = describeAnswer(await world.instantly(() => restore(world, primary, {})));
  script.expect(
    !settlement.forget.some((id) => latest.includes(id)),
    `a restore offers a rejected snapshot: ${latest}`,
  );
  const [firstWrite] = writes as [RestorePoint];
  await script.expectRestorable('with a named base, a point in time from before the misuse', [
    { ...firstWrite, question: { ...snapshots[1]!.question, ...firstWrite.question } },
  ]);
  await installation.work(7);
  await script.expectRestorable('a point in time from before the misuse', writes);
  await installation.maintainWithoutFailure();
  await installation.expectNoAlarm();
  await script.expectListed(installation.snapshots);
  await script.expectRestorable('the newest write', [{ ...installation.writes.at(-1)!, question: {} }]);
}

async function forgetHistory({ script, cluster, snapshotIds }: Host): Promise<void> {
  for (const id of snapshotIds.slice(1, -1)) await forgetSnapshot(cluster, id);
  // The host locks its markers, because the deletion of all unlocked versions would otherwise undo its work.
  for (const object of script.primary.storage.written)
    if (object.name.includes('/forgotten/')) object.lockedUntil = new Date(scheduler.now + 365 * DAY_MS);
}

function pruneWholeChangeLog({ cluster: { store, ring } }: Host): Promise<unknown> {
  return prune(store, ring, { overrides: { option: { recoveryWindowMs: 0 } } });
}

function findPolicyObject({ script }: Host): string {
  return script.primary.storage.written.find(({ name }) => name.includes('-policy-'))!.name;
}

/** Writes an entry that the product's commands refuse to write with this key. */
function appendUncheckedEntry(cluster: Cluster, name: string, body: object): Promise<string> {
  const schema = { parse: () => body } as unknown as JournalEntryType<object>['schema'];
  return appendJournalEntry(cluster, { name, schema }, body);
}
