/* Reads the versions of the keys that changed in a period. */
import { chooseBaseSnapshot } from '@etcd-kloset/catalog';
import {
  decryptAndDecodeValue,
  type KeyEntry,
  type KeyView,
  listEntriesWithPrefix,
} from '@etcd-kloset/inspect';
import {
  isNoisyResource,
  type JsonObject,
  type ObjectKey,
  parseObjectKey,
  type ValueDecryptor,
} from '@etcd-kloset/kubernetes';
import { MINUTE_MS } from '@etcd-kloset/timing';
import { isRoutineKind } from './classify-change.ts';
import { MAX_PAUSE_MS, type Period } from './period.ts';
import { planSpans, type RevisionSpan } from './spans.ts';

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
  /** The writes are read for a little longer than the period, to show where the actions at its ends begin and end. */
  readonly extent: RevisionSpan;
  /** The state at the end of the extent. */
  readonly last: Source;
  /** The parts of the period of which only the states at both ends are known. */
  readonly gaps: readonly RevisionSpan[];
  readonly keys: readonly KeyHistory[];
  /** A result of `listAllKeys` that has every key which its later calls need. */
  readonly relatedKeys?: readonly KeyHistory[] | undefined;
}

/** Lends a view of a snapshot at a revision to `work`. */
export type WithSource = <Result>(
  snapshot: string,
  revision: number,
  work: (source: Source) => Promise<Result>,
) => Promise<Result>;

/** The API server keeps these keys for itself. */
const INTERNAL_RESOURCES = new Set(['ranges', 'rangeallocations', 'ipaddresses']);

/** @returns undefined for a key that no revert reads or writes */
function findPlace(key: string, { kubernetesPrefixes }: KeyView): ObjectKey | undefined {
  const place = parseObjectKey(key, kubernetesPrefixes);
  const isObject =
    place?.name !== undefined && !isNoisyResource(place) && !INTERNAL_RESOURCES.has(place.resource);
  return isObject ? place : undefined;
}

const LEAD_MS = MINUTE_MS;

/**
 * Reads the period's writes from the change log. Where the log has a gap, it derives them by comparing the states before
 * and after that gap.
 */
export async function withHistory<Result>(
  period: Period,
  withSource: WithSource,
  work: (history: History) => Promise<Result>,
): Promise<Result> {
  const { ranges, findWriteTime, findRevisionAt } = period;
  const limit = findRevisionAt(new Date(+findWriteTime(period.to) + MAX_PAUSE_MS));
  const spans = planSpans(ranges, period, Math.max(period.to, limit));
  const { base, hasEveryWrite } = spans[0]!;
  const lead = Math.max(base.compactRevision, findRevisionAt(new Date(+period.start - LEAD_MS)));
  const extent = { from: hasEveryWrite ? Math.min(lead, period.from) : period.from, to: spans.at(-1)!.to };
  const versionsByKey = new Map<string, Version[]>();
  const readSpans = (index: number, previous?: Source): Promise<Result> => {
    const span = spans[index]!;
    return withSource(span.base.id, span.to, async (last) => {
      const from = index === 0 ? extent.from : span.from;
      const ofSpan = span.hasEveryWrite
        ? await listVersions(last, from)
        : await compareStates(previous!, last);
      for (const [key, versions] of ofSpan) {
        const earlier = versionsByKey.get(key);
        versionsByKey.set(
          key,
          earlier?.concat(versions.filter(({ revision }) => revision > from)) ?? versions,
        );
      }
      if (index + 1 < spans.length) return readSpans(index + 1, last);
      const keys = [...versionsByKey].flatMap(([key, versions]) => {
        const place = findPlace(key, last.view);
        return place === undefined ? [] : { key, place, versions };
      });
      const gaps = spans.filter((each) => !each.hasEveryWrite).map(({ from, to }) => ({ from, to }));
      return work(endAlertAtLastDeletion({ period, extent, last, gaps, keys }));
    });
  };
  return hasEveryWrite
    ? readSpans(0)
    : withSource(chooseBaseSnapshot(ranges, period.from)!.id, period.from, (first) => readSpans(0, first));
}

async function listVersions(source: Source, afterRevision: number): Promise<[string, Version[]][]> {
  const { view } = source;
  const versionLists = await view.listVersionsOfChangedKeys!(
    afterRevision,
    (key) => findPlace(key, view) !== undefined,
  );
  return versionLists.map((entries) => [
    entries[0]!.latin1Key,
    entries.map((entry) => ({
      revision: entry.modRevision,
      value: entry.isDeleted ? undefined : { entry, source },
    })),
  ]);
}

/** Lists the objects that have not changed during the history too. It reads no values. */
export async function listAllKeys(
  { keys, last, relatedKeys }: History,
  isWanted: (place: ObjectKey) => boolean,
): Promise<KeyHistory[]> {
  const changedKeys = new Set(keys.map(({ key }) => key));
  const histories = keys.filter(({ place }) => isWanted(place));
  if (relatedKeys !== undefined)
    return histories.concat(relatedKeys.filter(({ key, place }) => !changedKeys.has(key) && isWanted(place)));
  for await (const entries of last.view.entries()) {
    for (const entry of entries) {
      const key = entry.latin1Key;
      const place = changedKeys.has(key) ? undefined : findPlace(key, last.view);
      if (place !== undefined && isWanted(place))
        histories.push({
          key,
          place,
          versions: [{ revision: entry.modRevision, value: { entry, source: last } }],
        });
    }
  }
  return histories;
}

export function findVersionAt({ versions }: KeyHistory, revision: number): Version | undefined {
  return versions.findLast((version) => version.revision <= revision);
}

/** An alert does not count Jobs, pods and objects that stay terminating, which the same command may have deleted last. */
const ALERT_MARGIN_MS = 3000;

/** An alert knows its minutes, but its last revision only roughly, so the end of its incident is taken from the writes. */
export function endAlertAtLastDeletion(history: History): History {
  const { period, keys, gaps } = history;
  const { deletions, findWriteTime, endOfBackup } = period;
  if (deletions === undefined || gaps.length > 0) return history;
  const findLastRevision = (ofKeys: readonly KeyHistory[], matches: (version: Version) => boolean): number =>
    ofKeys
      .flatMap(({ versions }) => versions)
      .reduce(
        (last, version) =>
          version.revision > last && version.revision <= period.to && matches(version)
            ? version.revision
            : last,
        0,
      );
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
  return { ...history, period: { ...period, to, endOfBackup: mayContinue ? endOfBackup : undefined } };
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
