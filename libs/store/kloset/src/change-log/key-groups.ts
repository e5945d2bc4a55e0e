/*
 * Records how the keys of a namespace or a folder came and went. The record is part of a segment's header, so its size
 * is limited, and it holds checksums instead of key names.
 */
import { type SegmentActivity, type StoredKeyGroup } from './segment-schema.ts';

/** By how much a revision changed the number of live keys. */
export type CountChange = readonly [revision: number, change: number];
type SampledKey = readonly [revision: number, checksum: number];

export interface KeyGroup {
  /** A namespace, or a folder for keys outside Kubernetes. It is empty if the keys have neither. */
  readonly name: string;
  readonly changes: CountChange[];
  /** How many creations, and as many deletions, cancelled each other when changes were added up. */
  readonly cancelled?: number | undefined;
  /** The part of `changes` that deleted leased keys together with others. `deleted` omits these keys. */
  readonly leased: CountChange[];
  /** The keys with the lowest checksums. Every follower picks the same ones, for a deletion and for its restore. */
  readonly created: SampledKey[];
  readonly deleted: SampledKey[];
}

const SAMPLE_SIZE = 32;
export const MAX_FOLDER_DEPTH = 3;
const MAX_GROUPS = 64;
const MAX_CHANGES = 512;
const PAIR_BYTES = 8;
/** Only characters that need no escaping in a command are recorded. */
const FOLDER = new RegExp(`^/?(?:[\\w.:@=+~-]{1,64}/){0,${MAX_FOLDER_DEPTH}}`);

/** Returns the first levels of a key's folder, such as `/apisix/routes/`. It never includes the key's last part. */
export function getKeyFolder(key: string): string {
  return FOLDER.exec(key)![0];
}

/** The ancestors of a folder from the empty prefix on, and the folder itself. */
export function listFolderPath(folder: string): string[] {
  return ['', ...Array.from(folder.matchAll(/\//g), ({ index }) => folder.slice(0, index + 1))];
}

/**
 * Replaces folders with an ancestor until few enough are left. The ancestors with the most subfolders are used first.
 *
 * @returns the replacement of each name
 */
export function mergeFolders(names: readonly string[], limit: number): Map<string, string> {
  const paths = names.map(listFolderPath);
  const subfolders = new Map<string, Set<string>>();
  for (const path of paths)
    for (const [depth, folder] of path.slice(0, -1).entries())
      subfolders.set(folder, (subfolders.get(folder) ?? new Set<string>()).add(path[depth + 1]!));
  const sizes = [...new Set(Array.from(subfolders.values(), ({ size }) => size))].sort((a, b) => b - a);
  let replacements = names;
  for (const size of sizes) {
    if (new Set(replacements).size <= limit) break;
    replacements = paths.map(
      (path) => path.find((folder) => (subfolders.get(folder)?.size ?? 0) >= size) ?? path.at(-1)!,
    );
  }
  return new Map(names.map((name, index) => [name, replacements[index]!]));
}

/** Combines the groups of one activity entry by name, and reduces them to the size that a header allows. */
export function encodeKeyGroups(groups: readonly KeyGroup[]): StoredKeyGroup[] | undefined {
  if (groups.length === 0) return undefined;
  const names = [...new Set(groups.map(({ name }) => name))];
  // Namespaces have no parents, so the first ones keep their names.
  const replacements = mergeFolders(
    names.some((name) => name.endsWith('/')) ? names : names.slice(0, MAX_GROUPS),
    MAX_GROUPS,
  );
  const groupsByName = Map.groupBy(groups, ({ name }) => replacements.get(name) ?? '');
  return Array.from(groupsByName, ([name, parts]) => {
    const changes = parts.flatMap((part) => part.changes).sort(([a], [b]) => a - b);
    const created = sampleKeys(parts.flatMap((part) => part.created));
    const deleted = sampleKeys(parts.flatMap((part) => part.deleted));
    const leased = parts.flatMap((part) => part.leased).sort(([a], [b]) => a - b);
    const base = changes[0]![0];
    const sums = sumChanges(changes, MAX_CHANGES / groupsByName.size);
    const cancelled = parts.reduce(
      (sum, part) => sum + (part.cancelled ?? 0),
      countCreations(changes) - countCreations(sums),
    );
    return {
      name,
      base,
      changes: encodePairs(sums, base),
      cancelled: cancelled || undefined,
      leased: encodePairs(sumChanges(leased, MAX_CHANGES / groupsByName.size), base) || undefined,
      created: encodePairs(created, base),
      deleted: encodePairs(deleted, base),
    };
  });
}

export function decodeKeyGroups({ groups = [] }: Pick<SegmentActivity, 'groups'>): KeyGroup[] {
  return groups.map(({ name, base, changes, cancelled, leased = '', created, deleted }) => ({
    name,
    cancelled,
    changes: decodePairs(changes, base),
    leased: decodePairs(leased, base),
    created: decodePairs(created, base),
    deleted: decodePairs(deleted, base),
  }));
}

function countCreations(changes: readonly CountChange[]): number {
  return changes.reduce((sum, [, change]) => sum + Math.max(0, change), 0);
}

/** Adds up the changes of each revision. If too many remain, it adds up runs of one direction, and then neighbours. */
function sumChanges(changes: readonly CountChange[], limit: number): CountChange[] {
  const sumBy = (list: readonly CountChange[], getKey: (change: CountChange, index: number) => number) =>
    Array.from(Map.groupBy(list, getKey).values(), (parts): CountChange => {
      const total = parts.reduce((sum, [, change]) => sum + change, 0);
      return [parts.find(([, change]) => change * total >= 0)![0], total];
    });
  const byRevision = sumBy(changes, ([revision]) => revision);
  if (byRevision.length <= limit) return byRevision;
  const maxRunLength = Math.ceil((2 * byRevision.length) / limit);
  let run = 0;
  const runs = sumBy(byRevision, ([, change], index) =>
    index % maxRunLength !== 0 && change * byRevision[index - 1]![1] > 0 ? run : ++run,
  );
  return sumBy(runs, (_, index) => Math.floor(index / Math.ceil(runs.length / limit)));
}

/** Keeps the last revision of each sampled key. */
function sampleKeys(keys: SampledKey[]): SampledKey[] {
  return keys
    .sort((a, b) => a[1] - b[1] || b[0] - a[0])
    .filter(([, checksum], index) => checksum !== keys[index - 1]?.[1])
    .slice(0, SAMPLE_SIZE);
}

function encodePairs(pairs: readonly (readonly [number, number])[], base: number): string {
  const bytes = Buffer.alloc(pairs.length * PAIR_BYTES);
  for (const [index, [revision, value]] of pairs.entries()) {
    bytes.writeInt32LE((revision - base) | 0, index * PAIR_BYTES);
    bytes.writeInt32LE(value, index * PAIR_BYTES + 4);
  }
  return bytes.toString('base64');
}

function decodePairs(text: string, base: number): [number, number][] {
  const bytes = Buffer.from(text, 'base64');
  return Array.from({ length: Math.floor(bytes.length / PAIR_BYTES) }, (_, index) => [
    base + bytes.readInt32LE(index * PAIR_BYTES),
    bytes.readInt32LE(index * PAIR_BYTES + 4),
  ]);
}

/** The last recorded revision that deleted a key. Releases up to 0.3 did not record it. */
export function findLastDeletion(entries: readonly SegmentActivity[]): number | undefined {
  if (entries.some(({ deleted, groups }) => deleted > 0 && groups === undefined)) return undefined;
  const last = entries
    .flatMap(decodeKeyGroups)
    .flatMap(({ changes, deleted }) => [...changes.filter(([, change]) => change < 0), ...deleted])
    .reduce((latest, [revision]) => Math.max(latest, revision), 0);
  return last || undefined;
}

/** The fewest live keys that any deletion left in the cluster. Releases up to 0.3 did not record it. */
export function findFewestKeysLeft(entries: readonly SegmentActivity[]): number | undefined {
  const fewest = entries.reduce((least, { keysLeft = Infinity }) => Math.min(least, keysLeft), Infinity);
  return fewest === Infinity ? undefined : fewest;
}
