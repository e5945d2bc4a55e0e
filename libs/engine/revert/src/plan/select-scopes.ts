/* Finds the objects that were written in some scopes, and those of the same action that the period does not reach. */
import { getStringAtPath, type JsonObject, type ObjectKey, toManifest } from '@etcd-kloset/kubernetes';
import { mapConcurrently } from '@etcd-kloset/timing';
import { buildPath, type KubeApi, listObjects, REQUESTS_AT_ONCE } from '../cluster/kube-api.ts';
import { groupWrites } from '../incident/bursts.ts';
import { isRoutineKind } from '../incident/classify-change.ts';
import { type History, type KeyHistory, listAllKeys, readVersions } from '../incident/history.ts';
import { type IncidentChanges } from '../incident/object-changes.ts';
import {
  assignScopes,
  type ObservedWrite,
  observeWrite,
  readWrites,
  type ScopedWrite,
} from '../incident/scoped-writes.ts';
import { describeWrite } from '../incident/writes.ts';
import { getMetadata } from '../objects/object-fields.ts';
import { hasStatus } from '../revert-error.ts';

interface ScopeSelection {
  readonly keys: ReadonlySet<string>;
  /** The objects that the last action in a scope wrote after the end of the period. */
  readonly beyondPeriod: IncidentChanges['unreadable'];
}

/** The backup may have ended in the middle of an action. Only the live cluster has the rest of it then. */
export async function selectScopes(
  history: History,
  api: KubeApi,
  scopes: readonly string[],
): Promise<ScopeSelection> {
  const { period, extent } = history;
  const stored = await readWrites(history);
  const isInPeriod = ({ revision }: ObservedWrite): boolean =>
    revision > period.from && revision <= period.to;
  const isSelected = (write: ScopedWrite): boolean => isInPeriod(write) && scopes.includes(write.scope);
  const selected = assignScopes(stored, history).filter(isSelected);
  const namespaces = new Set(selected.map(({ place }) => place.namespace));
  const unstored = period.endOfBackup === undefined ? [] : await readUnstoredWrites(history, api, selected);
  // An object that cannot be read does not show its application.
  const doubtful = stored.filter(
    (write) => isInPeriod(write) && write.kind === '' && namespaces.has(write.place.namespace),
  );
  const keys = new Set([...selected, ...doubtful].map(({ key }) => key));
  const beyondPeriod = groupWrites(assignScopes([...stored, ...unstored], history))
    .filter((burst) => burst.some(isSelected))
    .flatMap((burst) => burst.filter(({ key, revision }) => revision > period.to && !keys.has(key)));
  return {
    keys,
    beyondPeriod: Array.from(
      new Map(beyondPeriod.map((write) => [write.key, write])).values(),
      ({ key, place, type, revision }) => ({
        key,
        place,
        problem: `It was ${type} right after revision ${period.to}, and may be part of the same action. ${revision > extent.to ? 'When the backup has that write, list' : 'List'} the changes again.`,
      }),
    ),
  };
}

/** Compares the live objects with the end of the history, for the kinds that the affected namespaces have. */
async function readUnstoredWrites(
  history: History,
  api: KubeApi,
  selected: readonly ScopedWrite[],
): Promise<ObservedWrite[]> {
  const { extent } = history;
  const formatArea = ({ prefix, namespace, resource }: ObjectKey): string =>
    `${prefix}${namespace ?? `/${resource}`}`;
  const areas = new Set(selected.map(({ place }) => formatArea(place)));
  const keys = await listAllKeys(history, (place) => areas.has(formatArea(place)) && !isRoutineKind(place));
  const collections = Map.groupBy(keys, ({ key, place }) => key.slice(0, -place.name!.length));
  const compareCollection = async ([folder, ofFolder]: [string, KeyHistory[]]): Promise<ObservedWrite[]> => {
    const { place, versions } = ofFolder[0]!;
    const [example] = (await readVersions([versions.findLast(({ value }) => value !== undefined)])).values();
    if (example?.object === undefined) return [];
    const { apiVersion, kind } = toManifest(example.object).manifest as { apiVersion: string; kind: string };
    const items = await listObjects(api, buildPath(apiVersion, { ...place, name: undefined })).catch(
      (error: unknown) => {
        if (hasStatus(error, 403, 404)) return undefined;
        throw error;
      },
    );
    if (items === undefined) return [];
    const live = new Map<string, JsonObject>(
      items.map((item) => [getMetadata(item, 'name'), { ...item, apiVersion, kind }]),
    );
    const stored = new Map(ofFolder.map((each) => [each.place.name!, each.versions.at(-1)!]));
    const getRevision = (name: string): number => Number(getMetadata(live.get(name), 'resourceVersion'));
    const names = [...new Set([...stored.keys(), ...live.keys()])].filter((name) =>
      live.has(name) ? getRevision(name) > extent.to : stored.get(name)!.value !== undefined,
    );
    const objects = await readVersions(names.map((name) => stored.get(name)));
    return names.flatMap((name) => {
      const [previous, next] = [objects.get(stored.get(name)), live.get(name)];
      const subject = { key: folder + name, place: { ...place, name } };
      const write = describeWrite(subject.place, previous, next && { object: next, unknownFields: [] });
      const isComparable =
        previous === undefined || getStringAtPath(previous.object, 'apiVersion') === apiVersion;
      return write === undefined || !isComparable
        ? []
        : observeWrite(subject, write, getRevision(name) || extent.to + 1, previous?.object, next);
    });
  };
  return (await mapConcurrently(collections, REQUESTS_AT_ONCE, compareCollection))
    .flat()
    .sort((a, b) => a.revision - b.revision);
}
