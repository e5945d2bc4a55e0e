/* The inputs of `decideNeeded`. */
import {
  type Confirmation,
  type JournalEntry,
  type SnapshotDecisions,
  type SnapshotSummary,
  type StoredPolicy,
  type Timeline,
  parseIdTime,
  isBackdatedId,
  type RetentionValues,
} from '@etcd-kloset/kloset';
import { type Override } from './overrides.ts';

export interface HistorySnapshot {
  readonly id: string;
  /** When the snapshot was taken, according to its writer. */
  readonly time: Date;
  /** When its record was first written to this store. */
  readonly arrived: Date;
  /** Undefined if the record is unreadable or was not read. The snapshot then counts as a verified, scheduled one. */
  readonly summary: SnapshotSummary | undefined;
  /**
   * An `expired` snapshot is hidden, but comes back if it is needed. A `released` one was forgotten on purpose, with a key
   * that may weaken the policy.
   */
  readonly state: 'listed' | 'expired' | 'released';
  /** A repair has recorded a permanent loss, or the snapshot was imported from a corrupt file. */
  readonly isIncomplete?: boolean;
  readonly isUnreadable?: boolean;
  readonly hasRetiredKey?: boolean;
}

export interface History {
  /** Oldest first. */
  readonly snapshots: readonly HistorySnapshot[];
  /** The snapshot that `latest` means. */
  readonly latestId?: string | undefined;
  /** Undefined if the change log was not read. Every listed snapshot then counts as a base snapshot. */
  readonly timelines?: readonly Timeline[] | undefined;
  /** The time of the newest object of the change log, even if that is unreadable. */
  readonly changeLogEndMs?: number | undefined;
  /** The snapshots and segments that are known not to be restorable. */
  readonly damagedIds: ReadonlySet<string>;
  /** When each mass deletion in the change log began. */
  readonly massDeletionTimes: readonly Date[];
  /** Set for a retired cluster. See `readExpiryStart`. */
  readonly expiryStartsAt?: Date | undefined;
}

export interface Decisions extends Pick<
  SnapshotDecisions,
  'pins' | 'entriesBySnapshot' | 'forgottenMarkers'
> {
  readonly stored: StoredPolicy;
  /** When each `forgotten` marker was written to this store. */
  readonly forgottenAt: ReadonlyMap<string, Date>;
  readonly confirmations: readonly Confirmation[];
  readonly overrides: readonly JournalEntry<Override>[];
  /** The snapshots that a replication target has yet to receive. */
  readonly awaitedIds: ReadonlySet<string>;
}

/** Without `retention`, all listed snapshots are kept. */
export interface RetentionPolicy extends RetentionValues {
  /** The rules apply only to the snapshots with these labels, and all others are kept. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
}

/** Returns when the backups of a retired cluster expire, apart from those that a pin, a request or a hold keeps. */
export function findExpiryTime(
  { expiryStartsAt }: Pick<History, 'expiryStartsAt'>,
  { keepRetiredForMs }: Pick<RetentionPolicy, 'keepRetiredForMs'>,
): Date | undefined {
  return expiryStartsAt === undefined || keepRetiredForMs === undefined
    ? undefined
    : new Date(+expiryStartsAt + keepRetiredForMs);
}

export function hasLabels({ summary }: HistorySnapshot, labels: RetentionPolicy['labels'] = {}): boolean {
  return Object.entries(labels).every(([key, value]) => summary?.labels[key] === value);
}

/** The tolerated skew between a writer's clock and the store's clock. */
const MAX_SKEW_MS = 10 * 60_000;

export function isDatedAfter({ time }: HistorySnapshot, storeTime: Date): boolean {
  return +time - +storeTime > MAX_SKEW_MS;
}

/** Builds a history for a caller that knows only ids, or only some summaries. Each snapshot counts as having arrived on time. */
export function toHistoryOfIds(
  ids: readonly string[],
  findSummary?: (id: string) => HistorySnapshot['summary'],
): History {
  const snapshots = [...new Set(ids)].sort().map((id): HistorySnapshot => ({
    id,
    time: parseIdTime(id),
    arrived: parseIdTime(id),
    summary: findSummary?.(id),
    state: 'listed',
    isIncomplete: isBackdatedId(id),
  }));
  return { snapshots, damagedIds: new Set(), massDeletionTimes: [] };
}
