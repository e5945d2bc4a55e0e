/*
 * Separates lost keys from churn outside Kubernetes, where keys have no kinds. A deletion that only undoes the recent
 * growth of its folder is churn, like that of tokens, locks and queues.
 */
import {
  type CountChange,
  decodeKeyGroups,
  type KeyGroup,
  listFolderPath,
  mergeFolders,
} from './key-groups.ts';
import { hasFolders, isGarbageCollectedFolder } from './routine-deletions.ts';
import { type SegmentActivity } from './segment-schema.ts';
import { SteadyTurnover } from './steady-turnover.ts';

/** For how long a folder's growth is recent. It covers a cleanup that runs every hour. */
export const GROWTH_MINUTES = 120;
const MAX_PREFIXES = 5;
/** A request that deletes this many times more keys than those before it is a separate event. */
const BULK_FACTOR = 10;

/** The deletions in one folder and minute that went beyond its recent growth. */
export interface FolderLoss {
  readonly folder: string;
  readonly firstRevision: number;
  count: number;
}

/** The keys that folders have recently gained and not yet lost again. */
class RecentGrowth {
  readonly #gainsByFolder = new Map<string, { readonly minute: number; count: number }[]>();
  readonly #descendants = new Map<string, Set<string>>();

  add(folder: string, minute: number, count: number): void {
    if (!this.#gainsByFolder.has(folder))
      for (const ancestor of listAncestors(folder))
        this.#descendants.set(ancestor, (this.#descendants.get(ancestor) ?? new Set<string>()).add(folder));
    const gains = this.#gainsByFolder.get(folder) ?? [];
    if (gains.at(-1)?.minute === minute) gains.at(-1)!.count += count;
    else gains.push({ minute, count });
    this.#gainsByFolder.set(folder, gains);
  }

  /** @returns how many of the deletions the growth does not explain */
  subtract(folder: string, count: number): number {
    let rest = this.#subtractInFolder(folder, count);
    if (rest === 0) return 0;
    // A busy segment records a parent instead of its many folders.
    for (const ancestor of listAncestors(folder)) rest = this.#subtractInFolder(ancestor, rest);
    for (const descendant of this.#descendants.get(folder) ?? []) {
      if (rest === 0) break;
      rest = this.#subtractInFolder(descendant, rest);
    }
    return rest;
  }

  forget(folder: string): void {
    this.#gainsByFolder.delete(folder);
    for (const ancestor of listAncestors(folder)) this.#descendants.get(ancestor)?.delete(folder);
  }

  forgetBefore(minute: number): void {
    for (const [folder, gains] of this.#gainsByFolder) {
      while (gains.length > 0 && gains[0]!.minute < minute) gains.shift();
      if (gains.length === 0) this.forget(folder);
    }
  }

  #subtractInFolder(folder: string, count: number): number {
    const gains = this.#gainsByFolder.get(folder) ?? [];
    let rest = count;
    while (gains.length > 0 && gains.at(-1)!.count <= rest) rest -= gains.pop()!.count;
    if (gains.length === 0) return rest;
    gains.at(-1)!.count -= rest;
    return 0;
  }
}

/** The root is left out, because its folders are unrelated. */
function listAncestors(folder: string): string[] {
  return listFolderPath(folder).filter((each) => each.length > 1 && each !== folder);
}

export function countLosses(losses: readonly FolderLoss[]): number {
  return losses.reduce((sum, { count }) => sum + count, 0);
}

/**
 * @param byMinute the entries of one timeline, oldest first
 * @param minKeys if this many keys are lost in a minute, their restore is not growth, so that a second loss counts too
 */
export function findFolderLosses(
  byMinute: ReadonlyMap<number, readonly SegmentActivity[]>,
  minKeys: number,
): Map<number, FolderLoss[]> {
  const growth = new RecentGrowth();
  const turnover = new SteadyTurnover();
  const lostAtByChecksum = new Map<number, number>();
  const lossesByMinute = new Map<number, FolderLoss[]>();
  for (const [minute, entries] of byMinute) {
    growth.forgetBefore(minute - GROWTH_MINUTES);
    const groups = entries
      .filter(hasFolders)
      .flatMap((entry) =>
        decodeKeyGroups(entry).map((group) => ({ ...group, isLeaseEnd: entry.kind !== '' })),
      );
    const steps = groups
      .flatMap((group) => group.changes.map(([revision, change]) => ({ group, revision, change })))
      .sort((a, b) => a.revision - b.revision);
    const losses = new Map<string, FolderLoss>();
    for (const { group, revision, change } of steps) {
      if (change > 0) growth.add(group.name, minute, change);
      const count = change < 0 ? growth.subtract(group.name, -change) : 0;
      if (count === 0 || group.isLeaseEnd) continue;
      const loss = losses.get(group.name) ?? { folder: group.name, firstRevision: revision, count: 0 };
      loss.count += count;
      losses.set(group.name, loss);
    }
    turnover.record(minute, groups);
    for (const folder of losses.keys()) if (turnover.explainsDeletions(minute, folder)) losses.delete(folder);
    lossesByMinute.set(minute, [...losses.values()]);
    const isLargeLoss = countLosses([...losses.values()]) >= minKeys;
    for (const { name, created, deleted } of groups) {
      if (isLargeLoss && losses.has(name))
        for (const [revision, checksum] of deleted) lostAtByChecksum.set(checksum, revision);
      for (const [revision, checksum] of created) {
        if (revision < (lostAtByChecksum.get(checksum) ?? Infinity)) continue;
        lostAtByChecksum.delete(checksum);
        growth.forget(name);
      }
    }
  }
  return lossesByMinute;
}

export function listFolderGroups(entries: readonly SegmentActivity[]): KeyGroup[] {
  return entries.filter(({ kind }) => kind === '').flatMap(decodeKeyGroups);
}

function listChanges(groups: readonly KeyGroup[]): CountChange[] {
  return groups.flatMap(({ changes }) => changes).sort((a, b) => a[0] - b[0] || b[1] - a[1]);
}

/** The largest fall in the number of keys of some groups, whatever their age, and the revision with which it began. */
export function findLargestFall(groups: readonly KeyGroup[]): { count: number; firstRevision: number } {
  let largest = { count: 0, firstRevision: Infinity };
  let current = largest;
  for (const [revision, change] of listChanges(groups)) {
    current = {
      count: Math.max(0, current.count - change),
      firstRevision: current.count === 0 ? revision : current.firstRevision,
    };
    if (current.count > largest.count) largest = current;
  }
  return largest;
}

function countDeletions(changes: readonly CountChange[]): number {
  return changes.reduce((sum, [, change]) => sum - Math.min(0, change), 0);
}

/**
 * Returns the revision with which a mass deletion began. If one request removed nearly all keys, a few earlier deletions
 * in the same folders are not part of it, because a restore from before them would lose the writes in between.
 */
function skipEarlierDeletions(groups: readonly KeyGroup[], firstRevision: number, minKeys: number): number {
  const deletions = listChanges(groups).filter(
    ([revision, change]) => revision >= firstRevision && change < 0,
  );
  const listFolders = (from: number, to: number): string[] =>
    groups
      .filter(({ changes }) =>
        changes.some(([revision, change]) => change < 0 && revision >= from && revision <= to),
      )
      .map(({ name }) => name);
  const lostKeys = findLargestFall(groups).count;
  let [earlierKeys, earlierRevisions] = [0, 0];
  for (const [revision, changes] of Map.groupBy(deletions, ([each]) => each)) {
    const count = countDeletions(changes);
    const followsOtherWrites = revision - firstRevision > earlierRevisions;
    // A smaller part of the loss may be the sum of many single deletions, which a busy segment has added up.
    if (followsOtherWrites && 2 * count > lostKeys && count >= BULK_FACTOR * earlierKeys) {
      const folders = new Set(listFolders(revision, revision));
      if (listFolders(firstRevision, revision).every((name) => folders.has(name))) return revision;
    }
    earlierKeys += count;
    earlierRevisions++;
    if (earlierKeys >= minKeys) break;
  }
  return firstRevision;
}

/** What a mass deletion removed outside Kubernetes. Once it is detected, the recently created keys belong to it too. */
export function summarizeFolderLosses(
  entries: readonly SegmentActivity[],
  allLosses: readonly FolderLoss[],
  isMostKeys: boolean,
  minKeys: number,
): { count: number; deletedAgain: number; firstRevision: number; prefixes: string[] } {
  const losses = allLosses.filter(({ folder }) => isMostKeys || !isGarbageCollectedFolder(folder));
  const lossFolders = new Set(losses.map(({ folder }) => folder));
  const lossRevisions = new Set(losses.map(({ firstRevision }) => firstRevision));
  const affected = [...Map.groupBy(listFolderGroups(entries), ({ name }) => name)].filter(
    ([folder, groups]) =>
      isMostKeys ||
      lossFolders.has(folder) ||
      listChanges(groups).some(([revision]) => lossRevisions.has(revision)),
  );
  const affectedGroups = affected.flatMap(([, groups]) => groups);
  const firstLoss = losses.reduce(
    (first, loss) => Math.min(first, loss.firstRevision),
    findLargestFall(affectedGroups).firstRevision,
  );
  const firstRevision = skipEarlierDeletions(affectedGroups, firstLoss, minKeys);
  const shrunk = affected
    .map(([folder, groups]) => {
      let [missing, count] = [0, 0];
      for (const [revision, change] of listChanges(groups))
        if (revision >= firstRevision) count = Math.max(count, (missing -= change));
      return { folder, firstRevision, count };
    })
    .filter(({ count }) => count > 0)
    .sort((a, b) => b.count - a.count);
  const folders = shrunk.map(({ folder }) => folder);
  const merged = [...new Set(mergeFolders(folders, MAX_PREFIXES).values())];
  const prefixes = merged.filter(
    (prefix) => !merged.some((other) => other !== prefix && prefix.startsWith(other)),
  );
  const count = countLosses(shrunk);
  const deletedAgain =
    countDeletions(listChanges(affectedGroups).filter(([revision]) => revision >= firstRevision)) - count;
  return { count, deletedAgain, firstRevision, prefixes };
}
