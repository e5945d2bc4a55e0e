import { findForgottenSnapshots, type RedisHandle } from '@etcd-kloset/jobs/internal';
import {
  type Candidate,
  chooseSnapshotsToKeep,
  rankCompleteSnapshot,
  type RetentionRules,
  timeOfId,
} from '@etcd-kloset/kloset';
import { type Configuration, selectRetentionRules } from '@etcd-kloset/platform';
import { type ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { type StoreIndexService } from '../store-index/store-index.service.ts';
import { type ClusterSnapshots } from '../store-index/store-state.ts';
import { type Replication, type SourceSnapshot } from './replication-targets.ts';

/** Whether the target's retention policy would keep a snapshot. If not, copying it would be wasted work. */
export type IsWorthCopying = (
  replication: Replication,
  snapshot: Pick<SourceSnapshot, 'folder' | 'snapshot'>,
) => boolean;

interface Chosen {
  readonly inTarget: readonly string[] | undefined;
  readonly rules: RetentionRules;
  readonly kept: ReadonlySet<string>;
}

export function createWorthCopyingCheck(
  config: Pick<Configuration, 'stores'>,
  clusterAccess: Pick<ClusterAccessService, 'listLastKnown'>,
  storeIndex: Pick<StoreIndexService, 'get'>,
): IsWorthCopying {
  // The array of ids keeps its identity until a snapshot is added or removed, so it works as a cache key.
  const chosen = new WeakMap<readonly string[], Map<string, Chosen>>();
  return ({ from, to }, { folder, snapshot }) => {
    const held = storeIndex.get(from)?.contents.get(folder);
    if (held === undefined) return true;
    const rules = selectRetentionRules(
      config,
      to,
      clusterAccess.listLastKnown().find(({ name }) => name === held.cluster),
    );
    if (rules === undefined) return true;
    const target = storeIndex.get(to)?.contents.get(folder);
    const before = chosen.get(held.ids)?.get(to);
    if (before !== undefined && before.inTarget === target?.ids && before.rules === rules) {
      return before.kept.has(snapshot);
    }
    const kept = chooseRetainedIds(held, target, rules);
    const ofTargets = chosen.get(held.ids) ?? new Map<string, Chosen>();
    chosen.set(held.ids, ofTargets.set(to, { inTarget: target?.ids, rules, kept }));
    return kept.has(snapshot);
  };
}

/** The snapshots that the target's retention policy would keep if the target had all of them. */
function chooseRetainedIds(
  source: ClusterSnapshots,
  target: ClusterSnapshots | undefined,
  rules: RetentionRules,
): ReadonlySet<string> {
  const ids = [...new Set([...source.ids, ...(target?.ids ?? [])])].sort();
  const candidates = ids.map((id): Candidate => {
    const time = timeOfId(id);
    // The index has no proof for older snapshots, so they are assumed to be verified.
    const { proof = 'proven', insteadOf } = source.newest.get(id) ?? target?.newest.get(id) ?? {};
    return { id, time, arrived: time, worth: rankCompleteSnapshot({ proof, insteadOf }) };
  });
  const always = [ids.at(-1), source.latest?.id, source.lastProven?.id].filter((id) => id !== undefined);
  return new Set([...chooseSnapshotsToKeep(candidates, rules).keys(), ...always]);
}

/** Drops the snapshots that the target's retention has already removed. */
export async function withoutForgotten(
  redis: RedisHandle,
  to: string,
  snapshots: readonly SourceSnapshot[],
): Promise<SourceSnapshot[]> {
  const left: SourceSnapshot[] = [];
  for (const [folder, its] of Map.groupBy(snapshots, (each) => each.folder)) {
    const ids = its.map(({ snapshot }) => snapshot);
    const forgotten = await findForgottenSnapshots(redis, to, folder, ids);
    left.push(...its.filter(({ snapshot }) => !forgotten.has(snapshot)));
  }
  return left.sort((a, b) => (a.snapshot < b.snapshot ? 1 : -1));
}
