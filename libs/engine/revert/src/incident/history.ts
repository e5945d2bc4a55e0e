/* Reads the versions of the keys that changed in a period. */
import { chooseBaseSnapshot } from '@etcd-kloset/catalog';
import {
  decryptAndDecodeValue,
  type KeyEntry,
  type KeyView,
  listEntriesWithPrefix,
} from '@etcd-kloset/inspect';
import { planReplay } from '@etcd-kloset/kloset';
import {
  isNoisyResource,
  type JsonObject,
  type ObjectKey,
  parseObjectKey,
  type ValueDecryptor,
} from '@etcd-kloset/kubernetes';
import { isRoutineKind } from './classify-change.ts';
import { MAX_PAUSE_MS, type Period } from './period.ts';

interface Source {
  readonly view: KeyView;
  readonly decryptor: ValueDecryptor;
}

export interface Version {
  readonly revision: number;
  /** Absent for a deletion. */
  readonly value?: { readonly entry: KeyEntry; readonly source: Source } | undefined;
}

export interface KeyHistory {
  readonly key: string;
  readonly place: ObjectKey;
  /** Oldest first. They begin before the period if the key existed then. */
  readonly versions: readonly Version[];
}

export interface History {
  readonly period: Period;
  /** The state at the end of the period. */
  readonly last: Source;
  /** False if only the states at both ends of the period are known. */
  readonly hasEveryWrite: boolean;
  readonly keys: readonly KeyHistory[];
}

/** Lends a view of a snapshot at a revision to `work`. */
type WithSource = <Result>(
  snapshot: string,
  revision: number,
  work: (source: Source) => Promise<Result>,
) => Promise<Result>;

/** The API server keeps these keys for itself. */
const INTERNAL_RESOURCES = new Set(['ranges', 'rangeallocations', 'ipaddresses']);

/** Replays the change log if it covers the period, and otherwise compares the states at its ends. */
export async function withHistory<Result>(
  period: Period,
  withSource: WithSource,
  work: (history: History) => Promise<Result>,
): Promise<Result> {
  const { from, to, ranges } = period;
  const { snapshots, timeline } = ranges.find((range) => range.from <= from && from <= range.to)!;
  const firstBase = chooseBaseSnapshot(ranges, from)!;
  // A snapshot from before the period also has the versions from before an object was marked for deletion.
  const basesWithStart = snapshots.filter((each) => each.compactRevision <= from && from <= each.revision);
  const replayBase = [snapshots.findLast(({ revision }) => revision < from), ...basesWithStart].find(
    (base) => base !== undefined && planReplay(base, to, timeline.segments).reachedRevision >= to,
  );
  return withSource((replayBase ?? chooseBaseSnapshot(ranges, to)!).id, to, async (last) => {
    const findPlace = (key: string): ObjectKey | undefined => {
      const place = parseObjectKey(key, last.view.kubernetesPrefixes);
      const isObject =
        place?.name !== undefined && !isNoisyResource(place) && !INTERNAL_RESOURCES.has(place.resource);
      return isObject ? place : undefined;
    };
    const toHistory = (
      hasEveryWrite: boolean,
      versionsByKey: Iterable<readonly [string, Version[]]>,
    ): History => ({
      period,
      last,
      hasEveryWrite,
      keys: [...versionsByKey].flatMap(([key, versions]) => {
        const place = findPlace(key);
        return place === undefined ? [] : { key, place, versions };
      }),
    });
    if (replayBase === undefined)
      return withSource(firstBase.id, from, async (first) =>
        work(toHistory(false, await compareStates(first, last))),
      );
    const versionLists = await last.view.listVersionsOfChangedKeys!(
      from,
      (key) => findPlace(key) !== undefined,
    );
    const versionsByKey = versionLists.map((entries): [string, Version[]] => [
      entries[0]!.latin1Key,
      entries.map((entry) => ({
        revision: entry.modRevision,
        value: entry.isDeleted ? undefined : { entry, source: last },
      })),
    ]);
    return work(endAlertAtLastDeletion(toHistory(true, versionsByKey)));
  });
}

/** An alert does not count Jobs, pods and objects that stay terminating, which the same command may have deleted last. */
const ALERT_MARGIN_MS = 3000;

/** An alert knows its minutes, but its last revision only roughly, so the end of its incident is taken from the writes. */
export function endAlertAtLastDeletion(history: History): History {
  const { period, keys } = history;
  const { deletions, findWriteTime, endOfBackup } = period;
  if (deletions === undefined) return history;
  const findLastRevision = (ofKeys: readonly KeyHistory[], matches: (version: Version) => boolean): number =>
    ofKeys.reduce((last, { versions }) => Math.max(last, versions.findLast(matches)?.revision ?? 0), 0);
  const lastDeletion = findLastRevision(
    keys.filter(
      ({ place }) =>
        !isRoutineKind(place) &&
        (place.namespace === undefined || deletions.includesNamespace(place.namespace)),
    ),
    ({ value }) => value === undefined,
  );
  if (lastDeletion <= period.from) return history;
  const endMs = +findWriteTime(lastDeletion) + ALERT_MARGIN_MS;
  const to = findLastRevision(
    keys,
    ({ revision }) => revision > period.from && +findWriteTime(revision) <= endMs,
  );
  const mayContinue = endOfBackup !== undefined && +endOfBackup - +findWriteTime(to) <= MAX_PAUSE_MS;
  return {
    ...history,
    period: { ...period, to, endOfBackup: mayContinue ? endOfBackup : undefined },
    keys: keys
      .map((key) => ({ ...key, versions: key.versions.filter(({ revision }) => revision <= to) }))
      .filter(({ versions }) => versions.some(({ revision }) => revision > period.from)),
  };
}

async function compareStates(first: Source, last: Source): Promise<Map<string, Version[]>> {
  const versionsByKey = new Map<string, Version[]>();
  for (const entry of await listEntriesWithPrefix(first.view, undefined))
    versionsByKey.set(entry.latin1Key, [
      { revision: entry.modRevision, value: { entry, source: first } },
      { revision: last.view.revision },
    ]);
  for await (const entries of last.view.entries()) {
    for (const entry of entries) {
      const earlier = versionsByKey.get(entry.latin1Key)?.[0];
      const version = { revision: entry.modRevision, value: { entry, source: last } };
      const wasRecreated = earlier !== undefined && entry.createRevision > first.view.revision;
      if (entry.modRevision <= first.view.revision) versionsByKey.delete(entry.latin1Key);
      else
        versionsByKey.set(entry.latin1Key, [
          ...(earlier === undefined ? [] : [earlier]),
          ...(wasRecreated ? [{ revision: entry.createRevision }] : []),
          version,
        ]);
    }
  }
  return versionsByKey;
}

/** An object, or why its value cannot be read. */
export type StoredObject =
  | { readonly object: JsonObject; readonly unknownFields: readonly string[]; readonly problem?: undefined }
  | { readonly object?: undefined; readonly problem: string };

/** Reads and decodes the versions that have a value. */
export async function readVersions(
  versions: readonly (Version | undefined)[],
): Promise<Map<Version | undefined, StoredObject>> {
  const objects = new Map<Version | undefined, StoredObject>();
  const withValues = versions.filter((version) => version?.value !== undefined) as Required<Version>[];
  for (const [{ view, decryptor }, group] of Map.groupBy(withValues, ({ value }) => value.source)) {
    const entries = group.map(({ value }) => value.entry);
    await view.readValues(entries, (at, value) => {
      const content = decryptAndDecodeValue(entries[at]!.key, value, decryptor);
      const problem = content.is === 'bytes' ? content.what : undefined;
      objects.set(
        group[at],
        content.is === 'object' ? content.object : { problem: problem ?? 'It is not a Kubernetes object.' },
      );
    });
  }
  return objects;
}

/** The decoded objects of one batch take several times as much memory. */
const BATCH_BYTES = 16 * 1024 * 1024;

/** Divides keys into batches whose versions fit in memory together. */
export function* iterateBatches<Item>(
  items: readonly Item[],
  listVersions: (item: Item) => readonly (Version | undefined)[],
): Generator<Item[]> {
  let [batch, bytes]: [Item[], number] = [[], 0];
  for (const item of items) {
    batch.push(item);
    for (const version of listVersions(item)) bytes += version?.value?.entry.valueSize ?? 0;
    if (bytes < BATCH_BYTES) continue;
    yield batch;
    [batch, bytes] = [[], 0];
  }
  yield batch;
}
