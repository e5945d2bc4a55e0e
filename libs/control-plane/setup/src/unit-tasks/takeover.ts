/*
 * Decides when a standby host takes over from the active one.
 *
 * The change log shows that the active host works, because each segment records when the next one is due. Two hosts that
 * work at once are safe, so no decision depends on exact clocks.
 */
import { findFollowerLiveness } from '@etcd-kloset/catalog';
import { type Cluster, readLastSegmentHeader, readNewestSegments } from '@etcd-kloset/kloset';
import { HOUR_MS, MINUTE_MS } from '@etcd-kloset/timing';
import { type HostFacts } from './probe-host.ts';
import { findInstalledHost, type Roster } from './roster.ts';

/** The time for a follower that has started or restarted to store its first segment. */
const FOLLOWER_STARTUP_MS = 90_000;
/** Any running follower stores a segment in this time. A later deadline comes from a wrong clock. */
const SEGMENT_WINDOW_MS = 8 * MINUTE_MS;
/** A fault that all hosts have, such as a broken channel, moves the work to each of them only once in this time. */
const FAILURE_MEMORY_MS = HOUR_MS;

export interface StandbyEvidence {
  readonly facts: HostFacts;
  /** When the next segment is due, or 0 if there is no recent one. */
  readonly segmentDueMs: number;
  /** The members that answered this host in its previous round, and do not now. */
  readonly lostMemberIds: readonly string[];
  /** When this host last lost the work to another, and whether it had the fault `failing` then. */
  readonly replacement?: { readonly atMs: number; readonly wasFailing: boolean } | undefined;
  readonly nowMs: number;
}

/** Until when the active host counts as working without further evidence. */
export function findDeadline({ host, atMs = 0 }: Roster, segmentDueMs: number, nowMs: number): number {
  if (host === undefined) return 0;
  // A time far in the future comes from a wrong clock, and must not keep every host waiting.
  return Math.max(atMs > nowMs + FOLLOWER_STARTUP_MS ? 0 : atMs + FOLLOWER_STARTUP_MS, segmentDueMs);
}

/** @returns why this host takes over, or undefined if it stays on standby */
export function findTakeoverReason(
  roster: Roster,
  { facts, segmentDueMs, lostMemberIds, replacement, nowMs }: StandbyEvidence,
): string | undefined {
  const { host, fault } = roster;
  if (facts.members === undefined) return undefined;
  if (host === undefined) return 'no host was active';
  if (nowMs >= findDeadline(roster, segmentDueMs, nowMs)) return `the next segment of ${host} is overdue`;
  if (facts.obstacle !== undefined) return undefined;
  const memberId = findInstalledHost(roster, host)?.memberId;
  if (lostMemberIds.some((id) => id === memberId)) return `the etcd member of ${host} has stopped answering`;
  if (fault === 'blocked') return `${host} cannot take a backup`;
  const wasJustReplaced = replacement !== undefined && nowMs - replacement.atMs < FAILURE_MEMORY_MS;
  if (fault === 'failing' && !(wasJustReplaced && replacement.wasFailing))
    return `the follower or the notifications of ${host} have failed`;
  return facts.isApiServerOnly && memberId !== undefined && !wasJustReplaced
    ? `the snapshots of ${host} lack the keys of Kubernetes`
    : undefined;
}

/** @returns 0 if there is no recent segment. While a follower is alive, this takes one listing. @throws StorageError */
export async function readSegmentDueTime(cluster: Cluster): Promise<number> {
  const since = new Date(Date.now() - SEGMENT_WINDOW_MS);
  const isAhead = (timeMs: number): boolean => Date.now() < timeMs && timeMs < Date.now() + SEGMENT_WINDOW_MS;
  const { nextRecordBy = 0 } = (await readLastSegmentHeader(cluster, since)) ?? {};
  if (isAhead(nextRecordBy)) return nextRecordBy;
  const liveness = findFollowerLiveness(await readNewestSegments(cluster, since, undefined));
  // A follower that was stopped records no due time. It is usually being restarted, so allow it the startup time.
  const dueMs = liveness?.nextRecordBy?.getTime() ?? +(liveness?.upToDateAt ?? 0) + FOLLOWER_STARTUP_MS;
  return isAhead(dueMs) ? dueMs : 0;
}
