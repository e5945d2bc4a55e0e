/*
 * Compares a cluster's history with the policy that the owner signed. Retention, prune, lock extension and monitoring
 * all use this one review.
 *
 * Invariants:
 * - A snapshot that the owner's policy keeps is released only by a decision that the owner signed.
 * - While a violation is open or the policy is in doubt, nothing else is released either, so the evidence stays.
 */
import { formatCountWithNoun } from '@etcd-kloset/errors';
import { mapConcurrently } from '@etcd-kloset/timing';
import { type Cluster, type ClusterListing, listClusterObjects } from '../cluster/cluster-folder.ts';
import { ignoreObjectError } from '../errors.ts';
import { isBackdatedId, markerName, parseIdTime, snapshotRecordName } from '../format/object-names.ts';
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { type JournalObject, readJournalEntries } from '../journal/journal.ts';
import { readValidMarkers } from '../markers/markers.ts';
import {
  isAboutPin,
  isForgettingUndone,
  parsePinExpiry,
  readDecisionEntries,
  type SnapshotDecisions,
} from '../markers/snapshot-decisions.ts';
import { isDatedInFuture } from './anomalies.ts';
import { withSummaryCache } from '../snapshots/summary-cache.ts';
import { formatPolicyChanges } from '../policy/compare-policies.ts';
import { AGREEMENT_ENTRY, OVERRIDE_ENTRY } from '../policy/overrides.ts';
import { chooseProtectedSnapshots, type ListedRecord, hasConfirmedTime } from './protected-snapshots.ts';
import {
  foldLayers,
  listJournalForPolicy,
  readPolicy,
  resolveLayers,
  type StoredPolicy,
} from '../policy/read-policy.ts';
import {
  type Author,
  buildViolation,
  findFloodsAndWrongDates,
  findUnreviewedLoss,
  type PolicyViolation,
  selectSnapshotsOfNewCluster,
} from './violations.ts';
import { canBeBaseSnapshot, findLastSupersedingId, findRequiredBaseSnapshots } from './base-snapshots.ts';

export interface HistoryReview {
  readonly stored: StoredPolicy;
  readonly violations: readonly PolicyViolation[];
  /** Whether a violation or an unreadable policy keeps all snapshots and the whole change log from expiring. */
  readonly isSuspended: boolean;
  /** The snapshots that the owner's retention rules keep. */
  readonly protectedIds: ReadonlySet<string>;
  /** The snapshots that were forgotten in accordance with the owner's policy. */
  readonly expiredIds: readonly string[];
  /** When the last reviewed record was stored. */
  readonly lastArrivalMs: number;
  /** Whether prune may delete a snapshot once it is forgotten, and its locks may expire. */
  readonly isReleased: (snapshot: string) => boolean;
}

type Listing = Pick<ClusterListing, 'snapshots' | 'arrivals' | 'markers'>;

interface Evidence extends Pick<SnapshotDecisions, 'entriesBySnapshot'> {
  readonly cluster: Cluster;
  readonly listing: Listing;
  readonly journal: readonly JournalObject[];
  readonly stored: StoredPolicy;
  readonly records: readonly ListedRecord[];
  readonly readSummary: (id: string) => Promise<SnapshotSummary | undefined>;
}

const READ_CONCURRENCY = 16;
const DAY_MS = 86_400_000;

interface ReviewOptions {
  readonly listing?: Listing | undefined;
  /** The whole journal. With `isForRemoval`, it must include the hidden entries. */
  readonly journal?: readonly JournalObject[] | undefined;
  /** Set this if `isReleased` can lead to a deletion or to the expiry of a lock. */
  readonly isForRemoval?: boolean;
  /** Reviews the history as if the owner had forgotten these snapshots. */
  readonly withoutIds?: readonly string[];
}

/** @throws StorageError */
export async function reviewHistory(cluster: Cluster, options: ReviewOptions = {}): Promise<HistoryReview> {
  const journal = options.journal ?? (await listJournalForPolicy(cluster));
  const stored = await readPolicy(cluster, journal);
  const isInDoubt = stored.rejected.length > 0;
  const unreadable = stored.rejected
    // While two key epochs overlap, a key of the old one cannot read the newest policy.
    .filter(({ error }) => error.code !== 'key.epoch' || cluster.ring.role === 'owner')
    .map(({ id, storedAt }): PolicyViolation => ({
      kind: 'unreadable',
      time: storedAt,
      message: `The policy entry ${id}, stored at ${storedAt.toISOString()}, is damaged or forged.`,
      snapshots: [],
    }));
  const ownerPolicy = stored.layers.owner;
  if (ownerPolicy === undefined) {
    return {
      stored,
      violations: unreadable,
      isSuspended: isInDoubt,
      protectedIds: new Set(),
      expiredIds: [],
      lastArrivalMs: 0,
      isReleased: () => !isInDoubt,
    };
  }
  const listing = options.listing ?? (await listClusterObjects(cluster));
  const { entriesBySnapshot } = await readDecisionEntries(cluster, journal);
  const agreedIds = new Set([...selectForgottenByOwner(entriesBySnapshot), ...(options.withoutIds ?? [])]);
  const listedRecords = listing.snapshots
    .filter((id) => !isBackdatedId(id) && !agreedIds.has(id))
    .map((id) => ({ id, time: parseIdTime(id), arrived: listing.arrivals.get(id)! }));
  const records = await withFirstArrivals(cluster, listedRecords);
  return withSummaryCache(cluster, listing, async (read) => {
    const summaries = new Map<string, SnapshotSummary | undefined>();
    const readSummary: Evidence['readSummary'] = async (id) => {
      if (!summaries.has(id)) summaries.set(id, (await ignoreObjectError(read(id)))?.summary);
      return summaries.get(id);
    };
    const evidence = { cluster, listing, journal, stored, entriesBySnapshot, records, readSummary };
    const protectedIds = await chooseProtectedSnapshots(
      ownerPolicy,
      withoutFutureDates(records),
      readSummary,
    );
    const forgottenIds = listing.markers.forgotten.filter(
      (id) =>
        listing.arrivals.has(id) &&
        !agreedIds.has(id) &&
        !isForgettingUndone(entriesBySnapshot.get(id) ?? []),
    );
    const unprotectedIds = forgottenIds.filter((id) => !protectedIds.has(id));
    const bases = await findForgottenBases(evidence, unprotectedIds, options.isForRemoval === true);
    for (const id of bases.ids) protectedIds.add(id);
    const violations = [
      ...unreadable,
      ...bases.violations,
      ...(await findForgetting(
        evidence,
        forgottenIds.filter((id) => protectedIds.has(id)),
      )),
      ...(await findIndirectViolations(evidence)),
    ].sort((a, b) => +a.time - +b.time);
    const isSuspended = isInDoubt || violations.length > 0;
    // A record behind a delete marker is not listed, so it could not be reviewed.
    const isReleased = (id: string): boolean =>
      agreedIds.has(id) || (!isSuspended && !protectedIds.has(id) && listing.arrivals.has(id));
    return {
      stored,
      violations,
      isSuspended,
      protectedIds,
      expiredIds: forgottenIds.filter((id) => !protectedIds.has(id)),
      lastArrivalMs: records.reduce((last, { arrived }) => Math.max(last, +arrived), 0),
      isReleased,
    };
  });
}

/**
 * A repair, or an intruder, can store a record again. It would then look backdated, and an expired snapshot would take its
 * place among the protected ones, so the time of its oldest version counts.
 */
async function withFirstArrivals(cluster: Cluster, records: ListedRecord[]): Promise<ListedRecord[]> {
  if (records.every(hasConfirmedTime)) return records;
  const prefix = snapshotRecordName(cluster.id, '');
  const pendingHistories = cluster.store.storage.versions?.history?.(prefix, {
    filter: ({ versions }) => versions.length > 1,
  });
  const histories = (pendingHistories && (await ignoreObjectError(pendingHistories))) ?? [];
  const firstArrivals = new Map(histories.map(({ name, versions }) => [name, versions.at(-1)!.modified]));
  return records.map((each) => ({ ...each, arrived: firstArrivals.get(prefix + each.id) ?? each.arrived }));
}

function withoutFutureDates(records: readonly ListedRecord[]): ListedRecord[] {
  return records.filter((each) => !isDatedInFuture(each));
}

function selectForgottenByOwner(entriesBySnapshot: Evidence['entriesBySnapshot']): Set<string> {
  const ids = new Set<string>();
  for (const [id, entries] of entriesBySnapshot)
    for (const { signer, body } of entries) {
      if (body.action === 'unforget') ids.delete(id);
      else if (body.action === 'forget' && signer === 'owner') ids.add(id);
    }
  return ids;
}

/** Reports the protected snapshots that are forgotten, unless the policy of that time allowed it. */
async function findForgetting(evidence: Evidence, suspectIds: readonly string[]): Promise<PolicyViolation[]> {
  const { stored, entriesBySnapshot, records, readSummary } = evidence;

  const suspects = await mapConcurrently(suspectIds, READ_CONCURRENCY, async (id) => {
    const marker = await readMarkerAuthor(evidence, 'forgotten', id);
    if (marker === undefined) return [];
    const entry = entriesBySnapshot.get(id)?.findLast(({ body }) => body.action === 'forget');
    // A writer can backdate an entry or a marker, but not the storage's timestamp.
    const time = new Date(Math.max(+marker.time, +(entry?.storedAt ?? 0)));
    return [{ ...marker, ...entry, time, id }];
  });
  const findOwnerPolicyAt = ({ time }: Author) =>
    resolveLayers(foldLayers(stored.history.filter((entry) => entry.time <= time))).layers.owner;
  const violations: PolicyViolation[] = [];
  for (const [policy, forgotten] of Map.groupBy(suspects.flat(), findOwnerPolicyAt)) {
    if (policy === undefined) continue;
    const keptThen = await chooseProtectedSnapshots(policy, withoutFutureDates(records), readSummary);
    const found = forgotten.filter(({ id }) => keptThen.has(id)).sort((a, b) => +a.time - +b.time);
    if (found.length === 0) continue;
    const action = `forgot ${formatCountWithNoun(found.length, 'snapshot')} that the policy keeps`;
    violations.push(buildViolation('forgotten', found[0]!, action, found.map(({ id }) => id).sort()));
  }
  return violations;
}

/**
 * Finds the forgotten snapshots without which a part of the recovery window could not be restored. Later damage can make
 * an expired snapshot necessary again, so only an explicit decision to forget one is a violation.
 */
async function findForgottenBases(
  evidence: Evidence,
  forgottenIds: readonly string[],
  isForRemoval: boolean,
): Promise<{ ids: string[]; violations: PolicyViolation[] }> {
  const { cluster, stored, records, entriesBySnapshot } = evidence;
  const { recoveryWindowMs, lock } = stored.layers.owner!;
  const forgotten = new Set(forgottenIds);
  const windowStartMs = +(withoutFutureDates(records).at(-1)?.time ?? 0) - recoveryWindowMs;
  const findDecision = (id: string) =>
    entriesBySnapshot.get(id)?.findLast(({ body }) => body.action === 'forget');
  // Reading the change log takes many requests. A lock that outlasts the window keeps its base snapshots anyway.
  const isAtRisk = isForRemoval && (lock?.days ?? 0) * DAY_MS < recoveryWindowMs + 2 * DAY_MS;
  const candidateIds = forgottenIds.filter((id) => isAtRisk || findDecision(id) !== undefined);
  if (candidateIds.length === 0) return { ids: [], violations: [] };
  const keptBeforeWindow = records.filter(({ id, time }) => +time <= windowStartMs && !forgotten.has(id));
  const firstBaseId =
    (await findLastSupersedingId(
      keptBeforeWindow.map(({ id }) => id),
      evidence.readSummary,
    )) ?? '';
  if (candidateIds.every((id) => id < firstBaseId)) return { ids: [], violations: [] };
  const summaries = await readSummaries(
    evidence,
    records.filter(({ id }) => id >= firstBaseId),
  );
  const ids = [
    ...(await findRequiredBaseSnapshots(
      cluster,
      await listClusterObjects(cluster),
      summaries.filter((summary) => canBeBaseSnapshot({ summary, retentionRank: 1 })),
      (id) => !forgotten.has(id),
      { isOnlyForCoverage: true },
    )),
  ];
  const violations = ids.flatMap((id) => {
    const decision = findDecision(id);
    return decision
      ? buildViolation('forgotten', decision, `forgot ${id}, which the recovery window needs`, [id])
      : [];
  });
  return { ids, violations };
}

/** @returns undefined unless the marker is valid */
async function readMarkerAuthor(
  { cluster }: Evidence,
  kind: 'forgotten' | 'accepted',
  id: string,
): Promise<Author | undefined> {
  const marker = (await readValidMarkers(cluster, kind, [id])).get(id);
  const info = marker && (await cluster.store.storage.stat(markerName(cluster.id, kind, id)));
  return marker && info && { signer: 'keeper', epoch: marker.epoch, time: info.modified };
}

async function findIndirectViolations(evidence: Evidence): Promise<PolicyViolation[]> {
  const { cluster, journal, stored, records } = evidence;
  const agreements = (await readJournalEntries(cluster, AGREEMENT_ENTRY, journal)).entries;
  const findReviewEndMs = (entries: typeof agreements): number =>
    Math.max(
      +stored.history.find(({ signer, body }) => signer === 'owner' && body.owner !== undefined)!.time,
      ...entries.filter(({ signer }) => signer === 'owner').map(({ body }) => Date.parse(body.reviewedUntil)),
    );
  const reviewedUntilMs = findReviewEndMs(agreements.filter(({ body }) => body.onlySnapshots !== true));
  const acceptedUntilMs = findReviewEndMs(agreements);
  const isUnreviewed = ({ time }: { readonly time: Date }): boolean => +time > reviewedUntilMs;
  const unreviewed = records.filter(({ arrived }) => +arrived > acceptedUntilMs);
  return [
    ...stored.refused
      .filter(isUnreviewed)
      .map((entry) =>
        buildViolation(
          'weakened',
          entry,
          `tried to change the policy: ${formatPolicyChanges(entry.changes)}`,
        ),
      ),
    ...findUnpinning(evidence).filter(isUnreviewed),
    ...findFloodsAndWrongDates(unreviewed, stored),
    ...(await findOverrides(evidence, journal.filter(isUnreviewed))),
    ...(await findAcceptedLoss(evidence, unreviewed)),
  ];
}

function findUnpinning({ entriesBySnapshot }: Evidence): PolicyViolation[] {
  return [...entriesBySnapshot].flatMap(([id, entries]) => {
    const pin = entries.findLast(({ signer, body }) => signer === 'owner' && isAboutPin(body));
    const unpin = entries.findLast(
      ({ body }) => body.action === 'unpin' && body.ends?.includes(pin?.id ?? '') !== false,
    );
    return pin?.body.action === 'pin' &&
      unpin !== undefined &&
      unpin.id > pin.id &&
      +unpin.time < parsePinExpiry(pin.body.until)
      ? [buildViolation('unpinned', unpin, `tried to remove the owner's pin of ${id}`, [id])]
      : [];
  });
}

async function findOverrides(
  evidence: Evidence,
  unreviewed: readonly JournalObject[],
): Promise<PolicyViolation[]> {
  const { entries } = await readJournalEntries(evidence.cluster, OVERRIDE_ENTRY, unreviewed);
  return mapConcurrently(entries, 1, async (entry) => {
    if (entry.body.kind === 'recovery-window')
      return buildViolation(
        'recovery-window',
        entry,
        'tried to prune the change log within the recovery window',
      );
    const later = await readSummaries(
      evidence,
      evidence.records.filter(({ arrived }) => arrived >= entry.storedAt),
    );
    return buildViolation(
      'new-cluster',
      entry,
      'declared that the name now belongs to a new cluster',
      selectSnapshotsOfNewCluster(later, entry.body.snapshotTime),
    );
  });
}

/** A loss of most keys stops retention. Once that is accepted, the emptied snapshots displace those with the data. */
async function findAcceptedLoss(
  evidence: Evidence,
  unreviewed: readonly ListedRecord[],
): Promise<PolicyViolation[]> {
  const {
    listing: { markers },
    records,
    stored,
  } = evidence;
  const forgottenIds = new Set(markers.forgotten);
  const summaries = await readSummaries(
    evidence,
    records.filter(({ id }) => !forgottenIds.has(id)),
  );
  const lossId = findUnreviewedLoss(summaries, unreviewed, stored);
  if (lossId === undefined) return [];
  for (const id of markers.accepted.filter((each) => each >= lossId)) {
    const author = await readMarkerAuthor(evidence, 'accepted', id);
    if (author !== undefined)
      return [buildViolation('accepted-loss', author, `accepted that ${lossId} has lost most keys`)];
  }
  return [];
}

async function readSummaries(
  { readSummary }: Evidence,
  records: readonly ListedRecord[],
): Promise<SnapshotSummary[]> {
  return (await mapConcurrently(records, READ_CONCURRENCY, ({ id }) => readSummary(id))).filter(
    (each) => each !== undefined,
  );
}
