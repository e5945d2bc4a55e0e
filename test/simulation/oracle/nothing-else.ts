/*
 * Checks the other direction of the promises: maintenance lists, locks again and stores nothing that the policy does not need.
 * It applies to a history with one scheduled snapshot per interval and no incident.
 */
import { listSnapshots, parseIdTime } from '@etcd-kloset/kloset';
import { scheduler } from '../runtime/scheduler.ts';
import { DAY_MS, HOUR_MS, type Script } from '../scenarios/script.ts';
import { type SimulatedStore } from '../world.ts';
import { type PromisedRules, type Promises, type TakenSnapshot } from './promises.ts';

/** The change log starts at a base snapshot. That is at most a day, or the longest interval, before the window. */
const MAX_BASE_AGE_MS = 2 * DAY_MS + 2 * HOUR_MS;

function listStoredSnapshots({ storage }: SimulatedStore): TakenSnapshot[] {
  return [...storage.objects.keys()]
    .flatMap((name) => /\/snapshots\/(.+)/.exec(name)?.[1] ?? [])
    .sort()
    .map((id) => ({ id, timeMs: +parseIdTime(id) }));
}

export async function listVisibleIds({ world }: Script, store: SimulatedStore): Promise<string[]> {
  const { snapshots } = await world.instantly(() => listSnapshots([store.cluster()]));
  return snapshots.map(({ summary }) => summary.id);
}

/** Returns the most generous value of each setting that applied within the last 48 hours. */
function mergeRecentPolicies({ recentPolicies }: Promises): Promises['policies'] {
  const findMost = (values: readonly (number | undefined)[]): number =>
    Math.max(...values.map((each) => each ?? 0));
  const rules: PromisedRules = {
    ...Object.fromEntries(
      (['last', 'hourly', 'daily', 'weekly', 'monthly', 'yearly'] as const).map((rule) => [
        rule,
        findMost(recentPolicies.map((each) => each.rules[rule])),
      ]),
    ),
    within: `${findMost(recentPolicies.map((each) => Number.parseInt(each.rules.within ?? '0h')))}h`,
  };
  return recentPolicies.map((each) => ({
    sinceMs: each.sinceMs,
    rules: { ...rules, timeZone: each.rules.timeZone },
    windowMs: findMost(recentPolicies.map(({ windowMs }) => windowMs)),
    maxKeepForMs: findMost(recentPolicies.map(({ maxKeepForMs }) => maxKeepForMs)),
  }));
}

/**
 * Runs a store's daily maintenance, and judges what it has listed, locked again and deleted.
 *
 * @param promises the decisions that have reached this store
 */
export async function expectOnlyNeededKept(
  script: Script,
  store: SimulatedStore,
  promises: Promises,
  maintain: () => Promise<void>,
): Promise<void> {
  const stored = listStoredSnapshots(store);
  // A copy that arrives after a newer snapshot displaces none.
  const arrivalsMs = [...store.storage.objects.values()]
    .filter(({ name }) => name.includes('/snapshots/'))
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map(({ modified }) => +modified);
  const timely = stored.filter(
    (_, index) => arrivalsMs[index]! - Math.min(...arrivalsMs.slice(index)) <= HOUR_MS,
  );
  // After a recovery, the follower may take a snapshot seconds after the scheduled one. Retention may keep both.
  const withoutRepetitions = stored.filter(
    ({ id, timeMs }, index) =>
      promises.requests.has(id) || timeMs - (stored[index - 1]?.timeMs ?? 0) > 60_000,
  );
  const locksBefore = new Map(
    [...store.storage.objects.values()].map((each) => [each, +(each.lockedUntil ?? 0)]),
  );
  const listedBefore = await listVisibleIds(script, store);
  const createFilter = (policy: Promises['policies'][number]): ((name: string) => boolean) => {
    const startMs = scheduler.now - policy.windowMs;
    // Without a newer base, the log starts at the last listed snapshot.
    const lastListedMs = +parseIdTime(
      listedBefore.findLast((id) => +parseIdTime(id) <= startMs) ?? listedBefore[0]!,
    );
    const permittedIds = new Set(
      [stored, timely, withoutRepetitions].flatMap((each) => [...promises.listPermittedIds(each, policy)]),
    );
    return (name) => {
      const id = name.split('/').at(-1)!;
      const sinceMs = name.startsWith('followed/')
        ? Math.min(lastListedMs, startMs - MAX_BASE_AGE_MS) - HOUR_MS
        : startMs - MAX_BASE_AGE_MS;
      return permittedIds.has(id) || +parseIdTime(id) >= sinceMs || +parseIdTime(id) === lastListedMs;
    };
  };
  const mayList = createFilter(promises.policies.at(-1)!);
  const recentFilters = mergeRecentPolicies(promises).map(createFilter);
  const isFirstPolicyNew = promises.policies[0]!.sinceMs > scheduler.now - 2 * DAY_MS;
  const mayKeep = (name: string): boolean => isFirstPolicyNew || recentFilters.some((filter) => filter(name));
  await maintain();

  const listedIds = await listVisibleIds(script, store);
  for (const id of listedIds)
    script.expect(mayList(id), `${store.name} lists ${id}, which the policy does not need`);
  const storedIds = new Set(listStoredSnapshots(store).map(({ id }) => id));
  const promisedIds = promises.listSnapshotIds(stored);
  for (const { id } of stored) {
    script.expect(!promisedIds.has(id) || listedIds.includes(id), `${store.name} does not list ${id}`);
    const isCorrectable = promises.recentPolicies.some(
      (policy) =>
        policy.rules.timeZone === promises.policies.at(-1)!.rules.timeZone &&
        promises.listSnapshotIds(stored, policy).has(id),
    );
    script.expect(
      storedIds.has(id) || !(isFirstPolicyNew || isCorrectable),
      `${store.name} has deleted ${id} within 48 hours of a new policy`,
    );
  }
  for (const [object, lockedUntilMs] of locksBefore) {
    const { name, modified, lockedUntil = 0 } = object;
    if (!/\/snapshots\/|^followed\/\w+\/\d[^/]+$/.test(name) || mayKeep(name)) continue;
    script.expect(+lockedUntil <= lockedUntilMs, `${store.name} has renewed the lock of ${name}`);
    // A segment stays for a window after its arrival, and while an earlier one is locked.
    const isDue = lockedUntilMs === 0 && +modified < scheduler.now - promises.windowMs - HOUR_MS;
    script.expect(!isDue || !store.storage.objects.has(name), `${store.name} still stores ${name}`);
  }
}
