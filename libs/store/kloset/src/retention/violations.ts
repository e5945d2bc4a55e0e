/* Recognizes the indirect ways in which a key other than the owner's could remove history. It has no side effects. */
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { type JournalEntry } from '../journal/journal.ts';
import { type KeyRole } from '../keys/key-ring.ts';
import { isDatedInFuture } from './anomalies.ts';
import { findKeyLosses } from './key-losses.ts';
import { hasConfirmedTime, type ListedRecord } from './protected-snapshots.ts';
import { findShortestIntervalSince, type StoredPolicy } from '../policy/read-policy.ts';

export interface PolicyViolation {
  readonly kind:
    | 'forgotten'
    | 'unpinned'
    | 'flood'
    | 'wrong-time'
    | 'new-cluster'
    | 'accepted-loss'
    | 'recovery-window'
    | 'weakened'
    | 'unreadable';
  readonly time: Date;
  /** A sentence that names the key and the time. */
  readonly message: string;
  /** The snapshots that the key has forgotten, unpinned or added. */
  readonly snapshots: readonly string[];
}

export type Author = Pick<JournalEntry<unknown>, 'signer' | 'time'> &
  Partial<Pick<JournalEntry<unknown>, 'epoch' | 'actor'>>;

export const KEY_NAMES: Readonly<Record<KeyRole, string>> = {
  owner: 'the owner key',
  keeper: 'a maintenance key',
  writer: 'a writer key',
};

export const VIOLATION_ADVICE =
  'With the owner key, run `etcd-kloset policy reverse` to undo it, or `etcd-kloset policy agree` if it was intended.';

const MAX_ACTOR_LENGTH = 100;

/** @param action completes a sentence whose subject is the key */
export function buildViolation(
  kind: PolicyViolation['kind'],
  { signer, epoch, actor, time }: Author,
  action: string,
  snapshots: readonly string[] = [],
): PolicyViolation {
  const key = KEY_NAMES[signer] + (epoch === undefined ? '' : ` of epoch ${epoch}`);
  const user = actor === undefined ? '' : `, used as ${JSON.stringify(actor.slice(0, MAX_ACTOR_LENGTH))},`;
  return { kind, time, message: `At ${time.toISOString()}, ${key}${user} ${action}.`, snapshots };
}

const FLOOD_WINDOW_MS = 3_600_000;
/** The tolerated number of snapshots in that window, beyond twice the scheduled number. */
const MAX_UNSCHEDULED = 20;

/** @param records the records that the owner has not reviewed, oldest first */
export function findFloodsAndWrongDates(
  records: readonly ListedRecord[],
  stored: StoredPolicy,
): PolicyViolation[] {
  const timely = records.filter((each) => hasConfirmedTime(each) && !isDatedInFuture(each));
  const flood = new Set<ListedRecord>();
  let windowStart = 0;
  let nextUnmarked = 0;
  for (const [index, { time }] of timely.entries()) {
    while (+time - +timely[windowStart]!.time > FLOOD_WINDOW_MS) windowStart++;
    const intervalMs = findShortestIntervalSince(stored, timely[windowStart]!.time);
    if (
      intervalMs === undefined ||
      index - windowStart < MAX_UNSCHEDULED + (2 * FLOOD_WINDOW_MS) / intervalMs
    )
      continue;
    // The first snapshot of the window may be the scheduled one.
    for (const record of timely.slice(Math.max(windowStart + 1, nextUnmarked), index + 1)) flood.add(record);
    nextUnmarked = index + 1;
  }
  const report = (
    kind: PolicyViolation['kind'],
    found: readonly ListedRecord[],
    what: string,
  ): PolicyViolation[] =>
    found.slice(0, 1).map(({ arrived }) =>
      buildViolation(
        kind,
        { signer: 'writer', time: arrived },
        `began to store ${what} (${found.length} so far)`,
        found.map(({ id }) => id),
      ),
    );
  return [
    ...report('flood', [...flood], 'far more snapshots than the policy schedules'),
    ...report('wrong-time', records.filter(isDatedInFuture), 'snapshots that are dated in the future'),
  ];
}

/** @param later the snapshots that did not arrive before the declaration. They lack the declared one if its backup failed */
export function selectSnapshotsOfNewCluster(
  later: readonly SnapshotSummary[],
  snapshotTime: string | undefined,
): string[] {
  const declared = later.find(({ time }) => time === snapshotTime);
  if (declared === undefined) return [];
  return later
    .filter(({ id, lastUnambiguousId }) => id >= declared.id && lastUnambiguousId === undefined)
    .filter(
      ({ etcd }) => etcd.clusterId === declared.etcd.clusterId && etcd.timeline === declared.etcd.timeline,
    )
    .map(({ id }) => id);
}

/** Returns the first snapshot that lost most keys of its parent, and that the owner has not reviewed. */
export function findUnreviewedLoss(
  oldestFirst: readonly SnapshotSummary[],
  unreviewed: readonly ListedRecord[],
  { layers }: StoredPolicy,
): string | undefined {
  return findKeyLosses(oldestFirst, layers.owner?.massDeletion).find(
    ({ before, after }) =>
      after.parent === before.id && unreviewed.some((each) => each.id === after.id && hasConfirmedTime(each)),
  )?.after.id;
}
