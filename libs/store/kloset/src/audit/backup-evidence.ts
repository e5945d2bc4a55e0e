/*
 * Keeps the facts that the audit report needs about snapshots and test restores, so that they outlast the objects.
 * See "Audit trail" in docs/reference/store-format.md.
 */
import * as z from 'zod';
import { isExtraBaseSnapshot } from '../change-log/replay-limit.ts';
import { type Cluster, type ClusterListing, readSummaryAndEpoch } from '../cluster/cluster-folder.ts';
import { isBackdatedId, parseIdTime } from '../format/object-names.ts';
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import {
  appendJournalEntry,
  JOURNAL_TOLERANCE_MS,
  type JournalEntryType,
  type JournalObject,
  listJournal,
  readJournalEntries,
} from '../journal/journal.ts';
import { readValidMarkers } from '../markers/markers.ts';
import { readSnapshotHistory, type SnapshotHistory } from '../snapshots/snapshot-history.ts';
import { isVerifiedOrWaived } from '../snapshots/judge-backup.ts';

const snapshotSchema = z.object({
  id: z.string(),
  time: z.iso.datetime(),
  /** A parent of which there is no evidence shows that snapshots were removed without a trace. */
  parent: z.string().optional(),
  countsTowardsRpo: z.boolean(),
  /** The names of those who asked the services for the backup. */
  requesters: z.array(z.string()).optional(),
});

const testRestoreSchema = z.object({
  id: z.string(),
  time: z.iso.datetime(),
  method: z.string().default('drill'),
  snapshot: z.string(),
  passed: z.boolean(),
  afterDataLoss: z.boolean().optional(),
  code: z.string().optional(),
  recoveryMs: z.number().optional(),
});

const evidenceSchema = z.object({
  /** When the prune began, by the store's clock. The next entry continues from here. */
  listedAt: z.iso.datetime(),
  snapshots: z.array(snapshotSchema),
  testRestores: z.array(testRestoreSchema),
});

export const EVIDENCE_ENTRY: JournalEntryType<z.infer<typeof evidenceSchema>> = {
  name: 'evidence',
  schema: evidenceSchema,
};

export type SnapshotFact = z.infer<typeof snapshotSchema>;
type TestRestoreFact = z.infer<typeof testRestoreSchema>;

/** No cluster can verify an imported file, so it counts towards the RPO if it was intact and could be decoded. */
export function isIntactDecodedImport({ id, source, encoding, proof }: SnapshotSummary): boolean {
  return source === 'file' && proof === 'unproven' && encoding === 'rows' && !isBackdatedId(id);
}

/**
 * Appends an entry if a forgotten snapshot is in none yet. The entry also covers the snapshots that are still kept, so
 * the next one is needed only when retention reaches a newer snapshot.
 *
 * @throws StorageError
 */
export async function preserveBackupEvidence(
  cluster: Cluster,
  { arrivals, markers }: Pick<ClusterListing, 'arrivals' | 'markers'>,
  history: SnapshotHistory,
  listedAt: Date,
): Promise<void> {
  const forgottenIds = [...history.decisions.forgottenIds].filter((id) => history.summaries.has(id));
  if (forgottenIds.length === 0) return;
  const newest = (await listJournal(cluster)).filter(({ type }) => type === EVIDENCE_ENTRY.name).slice(-1);
  const [previous] = (await readSignedEvidence(cluster, newest)).bodies;
  const sinceMs = previous === undefined ? 0 : Date.parse(previous.listedAt) - JOURNAL_TOLERANCE_MS;
  const preservedIds = new Set(previous?.snapshots.map(({ id }) => id));
  const snapshots = listSnapshotFacts(history, arrivals).filter(({ id }) => +arrivals.get(id)! >= sinceMs);
  if (forgottenIds.every((id) => +arrivals.get(id)! < sinceMs || preservedIds.has(id))) return;
  const testRestores = await readTestRestores(
    cluster,
    markers.report.filter((id) => +parseIdTime(id) >= sinceMs),
  );
  await appendJournalEntry(cluster, EVIDENCE_ENTRY, {
    listedAt: listedAt.toISOString(),
    snapshots,
    testRestores,
  });
}

interface BackupEvidence {
  /** Oldest first, like `testRestores`. Both may begin before the requested time. */
  readonly snapshots: readonly SnapshotFact[];
  readonly testRestores: readonly TestRestoreFact[];
  readonly unreadableCount: number;
}

/** Reads the facts since the last backup before `since`, from the journal and from the remaining objects. @throws StorageError */
export async function readBackupEvidence(
  cluster: Cluster,
  listing: ClusterListing,
  journal: readonly JournalObject[],
  since: Date,
): Promise<BackupEvidence> {
  const reads = [
    await readSignedEvidence(
      cluster,
      journal.filter(({ time }) => time >= since),
    ),
  ];
  const isEarlierBackup = (each: SnapshotFact): boolean =>
    each.countsTowardsRpo && Date.parse(each.time) <= +since;
  for (const object of journal
    .filter(({ type, time }) => type === EVIDENCE_ENTRY.name && time < since)
    .reverse()) {
    reads.push(await readSignedEvidence(cluster, [object]));
    if (reads.at(-1)!.bodies.some(({ snapshots }) => snapshots.some(isEarlierBackup))) break;
  }
  const bodies = reads.flatMap((each) => each.bodies);
  const snapshots = bodies.flatMap((body) => body.snapshots);
  const testRestores = bodies.flatMap((body) => body.testRestores);
  const preservedIds = new Set([...snapshots, ...testRestores].map(({ id }) => id));
  const history = await readSnapshotHistory(
    cluster,
    {
      arrivals: listing.arrivals,
      snapshots: listing.snapshots.filter((id) => !preservedIds.has(id)),
      // Forgotten snapshots are evidence too, so retention's markers need not be read.
      markers: { ...listing.markers, forgotten: [], pinned: [], accepted: [] },
    },
    (id) => readSummaryAndEpoch(cluster, id),
  );
  const unreadable = history.unreadable.map((id) => ({
    id,
    time: parseIdTime(id).toISOString(),
    countsTowardsRpo: false,
  }));
  const reportIds = listing.markers.report.filter((id) => !preservedIds.has(id) && parseIdTime(id) >= since);
  return {
    snapshots: sortUnique([...snapshots, ...listSnapshotFacts(history, listing.arrivals), ...unreadable]),
    testRestores: sortUnique([...testRestores, ...(await readTestRestores(cluster, reportIds))]),
    unreadableCount: reads.reduce((sum, each) => sum + each.unreadableCount, unreadable.length),
  };
}

/** Only prune writes evidence, so an entry without a maintenance signature counts as unreadable. */
async function readSignedEvidence(cluster: Cluster, objects: readonly JournalObject[]) {
  const { entries, rejected } = await readJournalEntries(cluster, EVIDENCE_ENTRY, objects);
  const bodies = entries.flatMap(({ signer, body }) => (signer === 'writer' ? [] : body));
  return { bodies, unreadableCount: rejected.length + entries.length - bodies.length };
}

function listSnapshotFacts(
  { summaries, incomplete, retiredKeyIds }: SnapshotHistory,
  arrivals: ClusterListing['arrivals'],
): SnapshotFact[] {
  return Array.from(summaries, ([id, summary]) => ({
    id,
    // A host whose clock is ahead must not cover a later period.
    time: new Date(Math.min(Date.parse(summary.time), +arrivals.get(id)!)).toISOString(),
    parent: summary.parent,
    ...(summary.request !== undefined &&
      summary.request.requesters.length > 0 && { requesters: summary.request.requesters }),
    countsTowardsRpo:
      (isVerifiedOrWaived(summary) || isIntactDecodedImport(summary)) &&
      !incomplete.has(id) &&
      !isBackdatedId(id) &&
      summary.lastUnambiguousId === undefined &&
      !isExtraBaseSnapshot(summary) &&
      !retiredKeyIds.has(id),
  }));
}

async function readTestRestores(cluster: Cluster, reportIds: readonly string[]): Promise<TestRestoreFact[]> {
  return [...(await readValidMarkers(cluster, 'report', reportIds))].flatMap(([id, report]) =>
    report['type'] === 'drill' ? (testRestoreSchema.safeParse({ ...report, id }).data ?? []) : [],
  );
}

function sortUnique<Fact extends SnapshotFact | TestRestoreFact>(facts: readonly Fact[]): Fact[] {
  return [...new Map(facts.map((fact) => [fact.id, fact])).values()].sort(
    (a, b) => Date.parse(a.time) - Date.parse(b.time),
  );
}
