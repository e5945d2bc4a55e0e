/*
 * Decides which objects an incident has lost. `revert` plans from the same changes, so the list of changes, the console
 * and its manifests name the objects that it restores.
 */
import { type ObjectKey } from '@etcd-kloset/kubernetes';
import { formatContainerId, getNamespace, listContainerIds } from '../objects/object-fields.ts';
import { type Entry, getEntrySpan, listDeletions } from './entries.ts';
import { type History, listAllKeys, type Version } from './history.ts';
import { type IncidentChanges, readObjectChanges, type Selection } from './object-changes.ts';

export interface LostObject {
  readonly key: string;
  readonly place: ObjectKey;
  /** The version that is restored. */
  readonly version: Version;
  readonly caveat?: string | undefined;
}

/** The objects that cannot be read count too. A claim that a workload only needs is not lost. */
export function listLostObjects({ changes, unreadable }: IncidentChanges): LostObject[] {
  return [
    ...changes.filter(({ type, isOnlyNeeded }) => type === 'deleted' && isOnlyNeeded !== true),
    ...unreadable.map(({ key, place, deletedVersion }) => ({ key, place, version: deletedVersion })),
  ].filter((object): object is typeof object & LostObject => object.version !== undefined);
}

/** Reads the changes of a whole incident, without the selectors of a user. */
export function readIncidentChanges(
  history: History,
  incident: Partial<Pick<Selection, 'prefixes' | 'keysInScope' | 'startsByKey'>>,
): Promise<IncidentChanges> {
  const prefixes = history.last.view.kubernetesPrefixes;
  return readObjectChanges(history, {
    prefixes,
    namespaces: [],
    kinds: [],
    names: [],
    labels: [],
    authors: [],
    ...incident,
  });
}

/** Reads the objects that the command of each entry restores. The unchanged keys are scanned only once for all entries. */
export async function readLossesOfEntries(
  history: History,
  entries: readonly Entry[],
): Promise<Map<Entry, LostObject[]>> {
  const losses = new Map<Entry, LostObject[]>();
  if (entries.length === 0) return losses;
  const places = entries.flatMap(listDeletions).map(({ place }) => place);
  const namespaces = new Set(places.flatMap((place) => [place.namespace, getNamespace(place)]));
  const containerIds = new Set(places.map(formatContainerId));
  const relatedKeys = await listAllKeys(
    history,
    (place) => namespaces.has(place.namespace) || listContainerIds(place).some((id) => containerIds.has(id)),
  );
  for (const entry of entries) {
    const period = { ...history.period, ...getEntrySpan(entry), deletions: undefined };
    const keysInScope = new Set(entry.map(({ key }) => key));
    losses.set(
      entry,
      listLostObjects(await readIncidentChanges({ ...history, period, relatedKeys }, { keysInScope })),
    );
  }
  return losses;
}
