/* Defines which deletions are routine: those that well-known systems make all the time, and those that a policy names. */
import { matchesGlob } from 'node:path';
import { getKeyFolder, MAX_FOLDER_DEPTH } from './key-groups.ts';
import { type SegmentActivity } from './segment-schema.ts';

/** In both lists, `*` matches any characters except a slash. */
export interface RoutineDeletions {
  /** Namespaces whose deletion, and that of their objects, is routine. */
  readonly ignoreNamespaces?: readonly string[] | undefined;
  /** Folders outside Kubernetes in which deletions are routine. */
  readonly ignorePrefixes?: readonly string[] | undefined;
}

/** The kind under which the keys of an ended lease are counted. */
export const LEASED_KEYS = 'leased keys';

/** Kubernetes deletes objects of these kinds all the time, and recreates those that it needs. */
const ROUTINE_KINDS: ReadonlySet<string> = new Set([
  ...['events', 'leases', 'leasecandidates', 'masterleases', 'peerserverleases', LEASED_KEYS],
  ...['pods', 'jobs', 'replicasets', 'controllerrevisions', 'endpoints', 'endpointslices', 'ipaddresses'],
  ...[
    'certificatesigningrequests',
    'volumeattachments',
    'cilium.io/ciliumendpoints',
    'cilium.io/ciliumidentities',
  ],
]);

export function isRoutinelyDeletedKind(kind: string): boolean {
  return ROUTINE_KINDS.has(kind);
}

/** Whether the groups of an entry are folders, and not Kubernetes namespaces. */
export function hasFolders({ kind }: Pick<SegmentActivity, 'kind'>): boolean {
  return kind === '' || kind === LEASED_KEYS;
}

/** Vault's tokens and leases, and the segments of Milvus. Both systems remove them in batches, at any age. */
const GARBAGE_COLLECTED_FOLDER = /(?:^|\/)(?:sys\/(?:token|expire)|meta\/(?:datacoord-meta|segment-index))\//;

export function isGarbageCollectedFolder(folder: string): boolean {
  return GARBAGE_COLLECTED_FOLDER.test(folder);
}

/** Completes a sentence about a pattern that `isPrefixPattern` rejects. */
export const PREFIX_PATTERN_RULE = `must be a folder of at most ${MAX_FOLDER_DEPTH} levels that ends in a slash, such as /ci/ or /jobs/run-*/`;

/** Whether a pattern can match the folders that the change log records. */
export function isPrefixPattern(pattern: string): boolean {
  const example = pattern.replaceAll('*', 'x');
  return example !== '' && getKeyFolder(example) === example;
}

export function isIgnoredNamespace(name: string, patterns: readonly string[] = []): boolean {
  return patterns.some((pattern) => matchesGlob(name, pattern));
}

export function isIgnoredFolder(folder: string, patterns: readonly string[] = []): boolean {
  return patterns.some((pattern) =>
    new RegExp(`^${pattern.replace(/[^\w*]/g, '\\$&').replace(/\*+/g, '[^/]*')}`).test(folder),
  );
}

/** Returns a function that removes the namespaces and folders of a policy from an entry. */
export function createRoutineFilter({
  ignoreNamespaces = [],
  ignorePrefixes = [],
}: RoutineDeletions): (entry: SegmentActivity) => SegmentActivity {
  const isCounted = (name: string): boolean => !isIgnoredNamespace(name, ignoreNamespaces);
  return (entry) =>
    hasFolders(entry)
      ? {
          ...entry,
          groups: entry.groups?.filter(({ name }) => !isIgnoredFolder(name, ignorePrefixes)),
        }
      : {
          ...entry,
          deleted: (entry.namespaces ?? []).reduce(
            (rest, [name, count]) => rest - (isCounted(name) ? 0 : count),
            entry.deleted,
          ),
          namespaces: entry.namespaces?.filter(([name]) => isCounted(name)),
          terminating: entry.terminating?.filter(isCounted),
          groups: entry.groups?.filter(({ name }) => isCounted(name)),
        };
}
