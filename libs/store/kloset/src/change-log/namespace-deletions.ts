/* Finds deleted namespaces in the activity counts of segments. */
import { type SegmentActivity } from './segment-schema.ts';

/** The deletion of one namespace, from its first minute to its last one. */
export interface NamespaceDeletion {
  readonly name: string;
  readonly firstMinute: number;
  lastMinute: number;
}

/**
 * The deletion of a namespace counts as stuck if no object in it is deleted for this long. Later deletions do not
 * extend its period.
 */
const MAX_PAUSE_MINUTES = 5;

/** Whether an entry shows that a namespace is being deleted, or has been. */
export function hasNamespaceDeletion({
  kind,
  namespaces: namespaceDeletionCounts,
  terminating: terminatingNamespaces,
}: SegmentActivity): boolean {
  return kind === 'namespaces' && (namespaceDeletionCounts ?? terminatingNamespaces) !== undefined;
}

/**
 * Kubernetes marks a namespace as terminating, deletes its objects, and removes the namespace last, which a finalizer can delay for
 * ever. A deletion therefore begins when the namespace is marked as terminating. If encryption at rest hides that, it
 * begins with the first deleted object.
 *
 * @returns oldest first
 */
export function findNamespaceDeletions(
  byMinute: ReadonlyMap<number, readonly SegmentActivity[]>,
): NamespaceDeletion[] {
  const namespaceDeletions: NamespaceDeletion[] = [];
  const openDeletionsByNamespace = new Map<string, NamespaceDeletion>();
  const listNamespacesWithDeletions = (activityEntries: readonly SegmentActivity[] = []): string[] =>
    activityEntries.flatMap(({ namespaces: namespaceDeletionCounts = [] }) =>
      namespaceDeletionCounts.map(([name]) => name),
    );
  const recordDeletionStart = (name: string, first: number): void => {
    if (openDeletionsByNamespace.has(name)) return;
    namespaceDeletions.push({ name, firstMinute: first, lastMinute: first });
    openDeletionsByNamespace.set(name, namespaceDeletions.at(-1)!);
  };
  for (const [minute, activityEntries] of [...byMinute].sort(([a], [b]) => a - b)) {
    for (const name of activityEntries.flatMap(
      ({ terminating: terminatingNamespaces = [] }) => terminatingNamespaces,
    ))
      recordDeletionStart(name, minute);
    const removedNamespaces = listNamespacesWithDeletions(
      activityEntries.filter(({ kind }) => kind === 'namespaces'),
    );
    for (const name of removedNamespaces) {
      let firstMinute = minute;
      while (
        minute - firstMinute < MAX_PAUSE_MINUTES &&
        listNamespacesWithDeletions(byMinute.get(firstMinute - 1)).includes(name)
      )
        firstMinute--;
      recordDeletionStart(name, firstMinute);
    }
    for (const name of listNamespacesWithDeletions(activityEntries)) {
      const deletion = openDeletionsByNamespace.get(name);
      if (deletion !== undefined && minute - deletion.lastMinute <= MAX_PAUSE_MINUTES)
        deletion.lastMinute = minute;
    }
    for (const name of removedNamespaces) openDeletionsByNamespace.delete(name);
  }
  return namespaceDeletions.sort((a, b) => a.firstMinute - b.firstMinute);
}
