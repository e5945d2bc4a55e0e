/* Finds deleted namespaces in the activity counts of segments. */
import { matchesGlob } from 'node:path';
import { type SegmentActivity } from './segment-schema.ts';

/** The deletion of one namespace, from its first minute to its last one. */
export interface NamespaceDeletion {
  readonly name: string;
  readonly first: number;
  last: number;
}

/** A namespace that loses no object for this long is stuck, and its later end is not part of the same period. */
const MAX_PAUSE_MINUTES = 5;

export function isIgnoredNamespace(name: string, patterns: readonly string[] = []): boolean {
  return patterns.some((pattern) => matchesGlob(name, pattern));
}

/** Whether an entry shows that a namespace is being deleted, or has been. */
export function hasNamespaceDeletion({ kind, namespaces, terminating }: SegmentActivity): boolean {
  return kind === 'namespaces' && (namespaces ?? terminating) !== undefined;
}

/**
 * Kubernetes marks a namespace as terminating, deletes its objects, and removes the namespace last, which a finalizer can delay for
 * ever. A deletion therefore begins with the marker. If encryption at rest hides that, it begins with the first deleted object.
 *
 * @returns oldest first
 */
export function findNamespaceDeletions(
  byMinute: ReadonlyMap<number, readonly SegmentActivity[]>,
): NamespaceDeletion[] {
  const namespaceDeletions: NamespaceDeletion[] = [];
  const unfinished = new Map<string, NamespaceDeletion>();
  const listNames = (entries: readonly SegmentActivity[] = []): string[] =>
    entries.flatMap(({ namespaces = [] }) => namespaces.map(([name]) => name));
  const begin = (name: string, first: number): void => {
    if (unfinished.has(name)) return;
    namespaceDeletions.push({ name, first, last: first });
    unfinished.set(name, namespaceDeletions.at(-1)!);
  };
  for (const [minute, entries] of [...byMinute].sort(([a], [b]) => a - b)) {
    for (const name of entries.flatMap(({ terminating = [] }) => terminating)) begin(name, minute);
    const removed = listNames(entries.filter(({ kind }) => kind === 'namespaces'));
    for (const name of removed) {
      let first = minute;
      while (minute - first < MAX_PAUSE_MINUTES && listNames(byMinute.get(first - 1)).includes(name)) first--;
      begin(name, first);
    }
    for (const name of listNames(entries)) {
      const deletion = unfinished.get(name);
      if (deletion !== undefined && minute - deletion.last <= MAX_PAUSE_MINUTES) deletion.last = minute;
    }
    for (const name of removed) unfinished.delete(name);
  }
  return namespaceDeletions.sort((a, b) => a.first - b.first);
}
