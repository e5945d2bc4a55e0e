/* What operators and scheduled maintenance do under a stored policy. Each records what it is promised in `World.promises`. */
import {
  DEFAULT_MAX_KEEP_FOR_MS,
  type ProtectionPolicy,
  recordAccess,
  recordPolicy,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { applyForgetPlan, pinSnapshot, planForget, prune } from '@etcd-kloset/retention';
import { type OperatorEventOf } from './operator-events.ts';
import { drawPolicy } from './random-policy.ts';
import { Random } from './runtime/random.ts';
import { scheduler } from './runtime/scheduler.ts';
import { type SimulatedStore, type World } from './world.ts';

export async function setPolicy(
  { stores, promises }: World,
  policy: ProtectionPolicy,
  isDelegated = false,
): Promise<void> {
  await recordPolicy(stores.primary.cluster(), policy, { isDelegated });
  promises.policies.push({
    sinceMs: scheduler.now,
    rules: policy.retention!,
    windowMs: policy.recoveryWindowMs,
    maxKeepForMs: policy.maxKeepForMs ?? DEFAULT_MAX_KEEP_FOR_MS,
  });
}

/** The event also seeds the other settings, so that the recorded seeds keep their events. */
export function toPolicy(event: OperatorEventOf<'policy set'>): ProtectionPolicy {
  const { last, daily, windowSeconds, intervalSeconds } = event;
  const drawn = drawPolicy(new Random(JSON.stringify(event)));
  return {
    ...drawn,
    retention: { ...drawn.retention, last, daily },
    recoveryWindowMs: windowSeconds * 1000,
    snapshotIntervalMs: intervalSeconds * 1000,
  };
}

export function noteRequestedBackup({ promises }: World, { id, time, keepForMs }: SnapshotSummary): void {
  promises.requests.set(id, { timeMs: Date.parse(time), keepForMs: keepForMs! });
}

export async function pin({ stores, promises }: World, id: string, forMs: number): Promise<void> {
  const until = new Date(Date.now() + forMs);
  // The pin replaces an earlier one even if the command fails afterwards.
  promises.pinnedUntilMs.delete(id);
  await pinSnapshot(stores.primary.cluster(), id, { until });
  promises.pinnedUntilMs.set(id, +until);
}

export async function maintain({ minReplayLimitBytes }: World, target: SimulatedStore): Promise<void> {
  await applyForgetPlan(await planForget(target.cluster(target.keys.keeper), { minReplayLimitBytes }));
  await prune(target.store, target.keys.keeper);
}

/** Writes the entry with which `restore` and `recover` record what they have restored. @returns whether that has worked */
export async function recordRestore(
  { stores }: World,
  snapshot: string,
  revision?: number,
): Promise<boolean> {
  const record = { action: 'recover', detail: 'recover', snapshot, revision } as const;
  return (await recordAccess(stores.primary.cluster(), record, { warn: () => undefined })) !== undefined;
}

/** Gives every object a new timestamp, as `aws s3 sync` into a new bucket does. */
export async function moveStore({ stores: { primary } }: World): Promise<void> {
  for (const version of [...primary.storage.history.values()].flat())
    Object.assign(version, { modified: new Date(scheduler.now) });
  await primary.openKeys();
}
