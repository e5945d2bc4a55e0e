/*
 * Decides which snapshots are forgotten or pinned. Object Lock forbids deleting a marker, so a later decision about the
 * same snapshot is a journal entry.
 */
import * as z from 'zod';
import { type Cluster, type ClusterListing } from '../cluster/cluster-folder.ts';
import {
  compareEntries,
  isAtLeastAsStrong,
  type JournalEntries,
  type JournalEntry,
  type JournalEntryType,
  type JournalObject,
  listJournal,
  readJournalEntries,
} from '../journal/journal.ts';
import { type KeyRole } from '../keys/key-ring.ts';
import { type Marker, readValidMarkers } from './markers.ts';
import { parseIdTime } from '../format/object-names.ts';
import { tolerateDeniedJournal } from '../journal/prune-fence.ts';

const decisionSchema = z.object({
  action: z.enum(['forget', 'unforget', 'pin', 'unpin']),
  snapshots: z.array(z.string()),
  /** Whether a user asked for a `forget` or `unforget`, or the rules did. Release 0.4 did not record it. */
  cause: z.enum(['operator', 'retention']).optional(),
  /** When a pin expires. Default: never. */
  until: z.string().optional(),
  /** The `time` of each `pinned` marker that this entry overrides. Any other marker is a pin by an older release. */
  supersedes: z.array(z.string()).optional(),
  /** The ids of the pin entries that the writer knew, so that a copy ends no pin of its target. Default: all. */
  ends: z.array(z.string()).optional(),
});

export type Decision = z.infer<typeof decisionSchema>;

export const DECISION_ENTRY: JournalEntryType<Decision> = { name: 'decision', schema: decisionSchema };
/** Pinning has a type of its own, because a copy of the store takes the pins, but must not forget anything. */
export const PIN_ENTRY: JournalEntryType<Decision> = {
  name: 'pin',
  schema: decisionSchema.refine(isAboutPin),
};

export interface Pin {
  /** Infinity if the pin never expires. */
  readonly untilMs: number;
  readonly signer: KeyRole;
}

export interface SnapshotDecisions {
  /** The snapshots that listings and `latest` omit. A pinned snapshot is never among them. */
  readonly forgottenIds: ReadonlySet<string>;
  /** The forgotten snapshots that no unreadable entry may have pinned. Empty without `isForRemoval`. */
  readonly releasedIds: ReadonlySet<string>;
  /** The snapshots that would be forgotten if they had no pin. */
  readonly keptByPinIds: ReadonlySet<string>;
  /** The unexpired pins of each pinned snapshot. */
  readonly pins: ReadonlyMap<string, readonly Pin[]>;
  /** The valid `forgotten` markers, including those that an entry has reversed. */
  readonly forgottenMarkers: ReadonlyMap<string, Marker>;
  /** The entries about each snapshot, oldest first. */
  readonly entriesBySnapshot: ReadonlyMap<string, readonly JournalEntry<Decision>[]>;
  /** The unreadable entries that keep a forgotten snapshot from being released, because they may have protected it. */
  readonly doubts: JournalEntries<Decision>['rejected'];
}

export interface ReadDecisionsOptions {
  /** The whole journal, if the caller has listed it. With `isForRemoval`, it must include the hidden entries. */
  readonly journal?: readonly JournalObject[] | undefined;
  /** Set this if the result can lead to a deletion or to the expiry of a lock. */
  readonly isForRemoval?: boolean | undefined;
  readonly onInvalidForgottenMarker?: ((name: string, error: Error) => void) | undefined;
}

/** Reads the decisions about the listed snapshots. @throws StorageError */
export async function readSnapshotDecisions(
  cluster: Cluster,
  { snapshots, markers, arrivals }: Pick<ClusterListing, 'snapshots' | 'markers' | 'arrivals'>,
  { journal, isForRemoval = false, onInvalidForgottenMarker }: ReadDecisionsOptions = {},
): Promise<SnapshotDecisions> {
  const listedIds = new Set(snapshots);
  const isListed = (id: string): boolean => listedIds.has(id);
  const [forgottenMarkers, pinMarkers] = await Promise.all([
    readValidMarkers(cluster, 'forgotten', markers.forgotten.filter(isListed), onInvalidForgottenMarker),
    readValidMarkers(cluster, 'pinned', markers.pinned.filter(isListed)),
  ]);
  // Forgetting and pinning both write a marker, so a reader needs the journal only if a marker exists.
  const needsJournal = isForRemoval || forgottenMarkers.size > 0 || markers.pinned.some(isListed);
  const { entriesBySnapshot, rejected } = await readDecisionEntries(
    cluster,
    journal ??
      (needsJournal
        ? await tolerateDeniedJournal(cluster, listJournal(cluster, { includeHidden: isForRemoval }))
        : []),
  );

  // One wrong clock must not end a pin.
  const nowMs = Math.min(Date.now(), isForRemoval ? +(await cluster.store.storage.now()) : Infinity);
  const forgottenIds = new Set<string>();
  const releasedIds = new Set<string>();
  const keptByPinIds = new Set<string>();
  const pins = new Map<string, readonly Pin[]>();
  const doubts = new Set<(typeof rejected)[number]>();
  for (const id of snapshots) {
    const entries = entriesBySnapshot.get(id) ?? [];
    const unexpiredPins = findUnexpiredPins(entries, pinMarkers.get(id), nowMs);
    if (unexpiredPins.length > 0) pins.set(id, unexpiredPins);
    if (!forgottenMarkers.has(id) || isForgettingUndone(entries)) continue;
    (pins.has(id) ? keptByPinIds : forgottenIds).add(id);
    if (pins.has(id) || !isForRemoval) continue;
    const confirmation = entries.findLast(
      ({ signer, body }) => signer === 'owner' && body.action === 'forget',
    );
    // An overwritten record has a later arrival, so the time in its id counts too.
    const doubt = rejected.find(
      (entry) =>
        +entry.storedAt >= Math.min(+parseIdTime(id), +arrivals.get(id)!) &&
        (confirmation === undefined || entry.storedAt >= confirmation.storedAt),
    );
    if (doubt === undefined) releasedIds.add(id);
    else doubts.add(doubt);
  }
  return {
    forgottenIds,
    releasedIds,
    keptByPinIds,
    pins,
    forgottenMarkers,
    entriesBySnapshot,
    doubts: [...doubts],
  };
}

/** Reads the entries that a maintenance key or the owner has signed. @throws StorageError */
export async function readDecisionEntries(
  cluster: Cluster,
  journal: readonly JournalObject[],
): Promise<Pick<SnapshotDecisions, 'entriesBySnapshot'> & Pick<JournalEntries<Decision>, 'rejected'>> {
  const results = await Promise.all(
    [DECISION_ENTRY, PIN_ENTRY].map((type) => readJournalEntries(cluster, type, journal)),
  );
  const entries = results.flatMap((each) => each.entries).sort(compareEntries);
  const rejected = results.flatMap((each) => each.rejected);
  const entriesBySnapshot = new Map<string, JournalEntry<Decision>[]>();
  for (const entry of entries.filter(({ signer }) => signer !== 'writer'))
    for (const id of entry.body.snapshots)
      entriesBySnapshot.set(id, [...(entriesBySnapshot.get(id) ?? []), entry]);
  return { entriesBySnapshot, rejected: rejected.filter(({ error }) => error.code !== 'key.ended') };
}

/** An undo returns a snapshot to the retention rules, so a maintenance key may forget it again, even after the owner's undo. */
export function isForgettingUndone(entries: readonly JournalEntry<Decision>[]): boolean {
  return entries.findLast(({ body }) => !isAboutPin(body))?.body.action === 'unforget';
}

export function isAboutPin({ action }: Decision): boolean {
  return action === 'pin' || action === 'unpin';
}

/** Each entry ends the earlier pins that its writer knew, except those of a stronger key. */
export function findUnexpiredPins(
  entries: readonly JournalEntry<Decision>[],
  marker: Marker | undefined,
  nowMs = Date.now(),
): Pin[] {
  let pinEntries: JournalEntry<Decision>[] = [];
  for (const entry of entries.filter(({ body }) => isAboutPin(body))) {
    pinEntries = pinEntries.filter(
      ({ id, signer }) => !isAtLeastAsStrong(entry.signer, signer) || entry.body.ends?.includes(id) === false,
    );
    if (entry.body.action === 'pin') pinEntries.push(entry);
  }
  const pins = pinEntries.map(({ signer, body }): Pin => ({ signer, untilMs: parsePinExpiry(body.until) }));
  if (
    marker !== undefined &&
    marker['undo'] !== true &&
    !entries.some(({ body }) => body.supersedes?.includes(marker.time))
  )
    pins.push({ signer: 'keeper', untilMs: parsePinExpiry(marker['until']) });
  return pins.filter(({ untilMs }) => untilMs > nowMs);
}

export function parsePinExpiry(until: unknown): number {
  return typeof until === 'string' ? Date.parse(until) : Infinity;
}
