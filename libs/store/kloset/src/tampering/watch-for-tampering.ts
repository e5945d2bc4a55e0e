/*
 * Looks for tampering at a cost that does not grow with the store. A locked store has tens of thousands of versions, so
 * only `check` lists them all. A monitor lists both ends of the history, and the objects that it has a reason to doubt.
 */
import { type HistoryOptions, isHidden, type ObjectHistory } from '@etcd-kloset/storage';
import { HOUR_MS } from '@etcd-kloset/timing';
import * as z from 'zod';
import { readRecordWithoutDecrypting, type Cluster } from '../cluster/cluster-folder.ts';
import { ignoreObjectError } from '../errors.ts';
import { BEFORE_ORDINARY_IDS } from '../format/change-log-names.ts';
import {
  chunkName,
  tableName,
  changeLogPrefix,
  clusterPrefix,
  formatIdTime,
  parseObjectName,
  snapshotRecordName,
} from '../format/object-names.ts';
import {
  isPostdated,
  listJournal,
  appendJournalEntry,
  type JournalEntryType,
  type JournalObject,
  readJournalEntries,
} from '../journal/journal.ts';
import { confirmAny, listHistories, type TamperedObject } from './tampered-objects.ts';

type ClusterFolder = Pick<Cluster, 'store' | 'id'>;

/** A finding is examined again for this long. A monitor renews it after half of that time. */
const FINDING_LIFETIME_MS = 24 * HOUR_MS;
/** Monitors record only a few findings a day. This many are examined, and more are a finding themselves. */
const MAX_FINDINGS = 100;
/** How many of the objects that the caller doubts are examined. */
const MAX_EXAMINED = 5;
/** A larger object is not downloaded only to confirm that it was restored. */
const MAX_COMPARED_BYTES = 64 * 1024;

const TAMPERING_ENTRY: JournalEntryType<{ object: string }> = {
  name: 'tampering',
  schema: z.object({ object: z.string() }),
};

/** Each sample costs one request. */
const SAMPLES = {
  oldestSnapshots: (id) => ({ prefix: clusterPrefix(id), after: snapshotRecordName(id, ''), limit: 15 }),
  // The tables follow the newest snapshots in a listing.
  newestSnapshots: (id, now) => ({
    prefix: clusterPrefix(id),
    after: snapshotRecordName(id, formatIdTime(new Date(+now - 8 * HOUR_MS))),
    limit: 50,
  }),
  oldestSegments: (id) => ({
    prefix: changeLogPrefix(id),
    after: changeLogPrefix(id) + BEFORE_ORDINARY_IDS,
    limit: 10,
  }),
  newestSegments: (id, now) => ({
    prefix: changeLogPrefix(id),
    after: changeLogPrefix(id) + formatIdTime(new Date(+now - HOUR_MS)),
    limit: 100,
  }),
  // This prefix covers `keys/` and `kloset.json`.
  rootFiles: () => ({ prefix: 'k', limit: 50 }),
} satisfies Record<string, (cluster: string, now: Date) => HistoryOptions & { prefix: string }>;

type Sample = keyof typeof SAMPLES;

/** A monitor notices changes to the newest objects by itself. Between its complete readings, it takes only these samples. */
const PERIODIC_SAMPLES: readonly Sample[] = ['oldestSnapshots', 'oldestSegments'];
/** With a round every minute, a monitor notices a changed sample within five minutes. */
const SAMPLE_PERIOD_MS = 230_000;

/** Takes the periodic samples if they have become due since the previous round. @throws StorageError */
export function sampleForTampering(
  cluster: ClusterFolder,
  previousRound: Date,
  now: Date,
): Promise<TamperedObject | undefined> {
  const isDue = Math.floor(+now / SAMPLE_PERIOD_MS) !== Math.floor(+previousRound / SAMPLE_PERIOD_MS);
  return searchSamples(cluster, now, isDue ? PERIODIC_SAMPLES : []);
}

/** @returns one tampered object of the samples @throws StorageError */
async function searchSamples(
  { store: { storage, created }, id }: ClusterFolder,
  now: Date,
  samples: readonly Sample[],
): Promise<TamperedObject | undefined> {
  const listings = await Promise.all(
    samples.map((sample) => {
      const { prefix, ...options } = SAMPLES[sample](id, now);
      return listHistories(storage, prefix, options);
    }),
  );
  const isFromEarlierStore = ({ deletions: [deletedAt] }: ObjectHistory): boolean =>
    deletedAt !== undefined && deletedAt < new Date(created);
  return confirmAny(
    storage,
    listings.flat().filter((history) => !isFromEarlierStore(history) && !looksRestored(history)),
  );
}

/** Where versions have no comparable tags, a restored chunk would otherwise be downloaded in every round. */
function looksRestored(history: ObjectHistory): boolean {
  const { versions, deletions } = history;
  const size = versions[0]?.size ?? 0;
  return (
    !isHidden(history) &&
    versions.length + deletions.length > 2 &&
    size > MAX_COMPARED_BYTES &&
    size === versions.at(-1)!.size
  );
}

/**
 * Finds a tampered object among the recorded findings, the doubted objects and the samples. No key can close a finding:
 * it ends when the object has been restored.
 *
 * @param journal a listing of at least the last day
 * @param doubtedNames objects that were missing or unreadable
 * @throws StorageError
 */
export async function findTampering(
  cluster: Cluster,
  journal: readonly JournalObject[],
  doubtedNames: readonly string[],
  now: Date,
): Promise<TamperedObject | undefined> {
  const { storage } = cluster.store;
  const recordedNames = await readFindings(cluster, journal, +now - FINDING_LIFETIME_MS);
  for (const name of new Set([...recordedNames, ...doubtedNames.slice(0, MAX_EXAMINED)])) {
    const tampered = await confirmAny(storage, await listHistories(storage, name, { limit: 10 }));
    if (tampered !== undefined) return tampered;
  }
  return searchSamples(cluster, now, Object.keys(SAMPLES) as Sample[]);
}

/** Tells the other monitors of a finding, and keeps it open after the samples have moved on. @throws StorageError */
export async function recordTampering(
  cluster: Cluster,
  object: string | undefined,
  now: Date,
): Promise<void> {
  if (object === undefined) return;
  const journal = await listJournal(cluster);
  if ((await readFindings(cluster, journal, +now - FINDING_LIFETIME_MS / 2)).includes(object)) return;
  // Read-only credentials must still report the finding.
  await ignoreObjectError(appendJournalEntry(cluster, TAMPERING_ENTRY, { object }));
}

/** Whether the journal has too many findings to examine. Any key can add them, and they may hide a real one. */
export function areFindingsFlooded(journal: readonly JournalObject[], now: Date): boolean {
  return listFindingEntries(journal, +now - FINDING_LIFETIME_MS).length > MAX_FINDINGS;
}

function listFindingEntries(journal: readonly JournalObject[], sinceMs: number): JournalObject[] {
  return journal.filter(
    (object) => object.type === TAMPERING_ENTRY.name && +object.time >= sinceMs && !isPostdated(object),
  );
}

async function readFindings(
  cluster: Cluster,
  journal: readonly JournalObject[],
  sinceMs: number,
): Promise<string[]> {
  const recent = listFindingEntries(journal, sinceMs).slice(-MAX_FINDINGS);
  const { entries } = await readJournalEntries(cluster, TAMPERING_ENTRY, recent);
  return entries.map(({ body }) => body.object).filter((name) => parseObjectName(name).kind !== 'unknown');
}

/** Names the chunks and tables of a snapshot that are newer than its record, although a backup writes the record last. */
export async function listObjectsNewerThanRecord(cluster: Cluster, snapshot: string): Promise<string[]> {
  const getModifiedMs = (name: string): number => +(cluster.store.memo?.mirror.find(name)?.modified ?? NaN);
  const recordModifiedMs = getModifiedMs(snapshotRecordName(cluster.id, snapshot));
  const record = await ignoreObjectError(readRecordWithoutDecrypting(cluster, snapshot));
  return (record?.neededObjects ?? [])
    .map(({ kind, digest }) => (kind === 'chunk' ? chunkName : tableName)(cluster.id, digest))
    .filter((name) => getModifiedMs(name) > recordModifiedMs);
}
