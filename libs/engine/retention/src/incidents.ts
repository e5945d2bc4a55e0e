/*
 * Finds the incidents that hold a cluster's earlier restore points. It has no side effects.
 *
 * Invariants:
 * - Only a key that may weaken the policy releases what an incident holds, and a writer key never does.
 * - Any key can silence an ordinary incident. A violation stays open until it is released.
 */
import {
  buildNewClusterIncidentId,
  type Confirmation,
  findKeyLosses,
  isRolledBackTo,
  type KeyLoss,
  type KeyRole,
  parseIdTime,
  type RoutineDeletions,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { type Decisions, type History, isDatedAfter } from './history.ts';
import { type Incident, type Suspicion } from './incident.ts';
import { buildKeyLossId, isKeyLossConfirmed } from './same-incident.ts';
import { buildViolation, findViolations, selectSnapshotsOfNewCluster } from './violations.ts';

/** Returns the incidents that have not been released, oldest first. */
export function findIncidents(history: History, decisions: Decisions, routine: RoutineDeletions): Incident[] {
  const { stored, confirmations } = decisions;
  const ownerSince =
    stored.signer === 'owner'
      ? stored.history.find(({ signer, body }) => signer === 'owner' && body.owner !== undefined)?.time
      : undefined;
  const needsOwner = (time: Date): boolean => ownerSince !== undefined && time > ownerSince;
  const summaries = history.snapshots.flatMap(({ summary, state, hasRetiredKey }) =>
    state === 'listed' && hasRetiredKey !== true ? (summary ?? []) : [],
  );
  const suspicions = [
    ...findClusterChanges(history, summaries),
    ...findKeyLosses(summaries, routine).flatMap((loss) => describeKeyLoss(loss, summaries)),
    ...findWrongDates(history, needsOwner),
    ...findViolations(history, decisions, needsOwner),
  ];
  return suspicions
    .flatMap(({ isConfirmedBy, ...suspicion }): Incident[] => {
      const { id, kind, time, isViolation } = suspicion;
      const isConfirmed = (signed: readonly Confirmation[]): boolean => {
        const ids = signed.flatMap(({ incidents }) => incidents);
        const isInSnapshots = !isViolation || kind === 'wrong-time';
        // These two end when their cause does.
        if (kind === 'unreadable' || id.startsWith('forgotten/')) return false;
        return (
          ids.includes(id) ||
          isConfirmedBy?.(ids) === true ||
          signed.some(
            ({ until, onlySnapshots }) =>
              until !== undefined && time <= until && (onlySnapshots !== true || isInSnapshots),
          )
        );
      };
      if (isConfirmed(confirmations.filter(({ signer }) => mayRelease(signer, needsOwner(time))))) return [];
      return [
        {
          ...suspicion,
          needsOwner: needsOwner(time),
          isSilenced: !isViolation && isConfirmed(confirmations),
        },
      ];
    })
    .sort((a, b) => +a.time - +b.time);
}

function mayRelease(role: KeyRole, needsOwner: boolean): boolean {
  return role === 'owner' || (role === 'keeper' && !needsOwner);
}

/** `close` ends the incident and releases what it holds. `silence` ends only its alarms. */
export type ConfirmationEffect = 'close' | 'silence' | 'none';

export function getConfirmationEffect(
  role: KeyRole,
  { isViolation, isSilenced, needsOwner }: Incident,
): ConfirmationEffect {
  if (mayRelease(role, needsOwner || isViolation)) return 'close';
  return isViolation || isSilenced ? 'none' : 'silence';
}

/** A data loss ends without a confirmation once the cluster has its data again. */
function findClusterChanges(
  { snapshots, latestId }: History,
  listed: readonly SnapshotSummary[],
): Suspicion[] {
  const describe = (lastId: string, first: SnapshotSummary, added: readonly string[]): Suspicion => ({
    id: buildNewClusterIncidentId(lastId),
    kind: 'new-cluster',
    time: new Date(Math.max(+parseIdTime(lastId), +parseIdTime(first.id))),
    message: `${first.id} does not continue the cluster of ${lastId}`,
    snapshots: added,
    evidenceIds: [lastId, first.id],
    isViolation: false,
  });
  const findFirstAfter = (lastId: string): SnapshotSummary | undefined =>
    listed.find(({ lastUnambiguousId }) => lastUnambiguousId === lastId);
  const changes = snapshots.flatMap(({ summary, state }) =>
    summary?.newClusterAfter === undefined || state === 'released'
      ? []
      : {
          ...describe(
            summary.newClusterAfter,
            findFirstAfter(summary.newClusterAfter) ?? summary,
            selectSnapshotsOfNewCluster(listed, summary),
          ),
          evidenceIds: [summary.newClusterAfter, summary.id],
        },
  );
  const lastId = listed.find(({ id }) => id === latestId)?.lastUnambiguousId;
  return lastId === undefined ? changes : [...changes, describe(lastId, findFirstAfter(lastId)!, [])];
}

function describeKeyLoss(loss: KeyLoss, summaries: readonly SnapshotSummary[]): Suspicion[] {
  const { before, after, keysBefore, keysAfter, isDeletion } = loss;
  const { restoredFrom, newClusterAfter, lastUnambiguousId } = summaries.find(({ id }) => id === after.id)!;
  const isClusterChange = (newClusterAfter ?? lastUnambiguousId ?? before.lastUnambiguousId) !== undefined;
  // Restores by other tools, and by releases up to 0.5, show only in the number of keys.
  const isRecovered =
    isRolledBackTo(summaries, after.etcd.timeline, before.revision) ||
    summaries.some(
      ({ id, etcd, keys, lastUnambiguousId }) =>
        id > after.id &&
        lastUnambiguousId === undefined &&
        (etcd.timeline ?? 0) > (after.etcd.timeline ?? Infinity) &&
        keys !== undefined &&
        before.keys !== undefined &&
        2 * keys.durable >= before.keys.durable,
    );
  if (isClusterChange || isRecovered || (!isDeletion && restoredFrom !== undefined)) return [];
  const earlier = before.id === after.id ? 'the restored cluster' : `${before.id}, the one before it,`;
  return [
    {
      id: buildKeyLossId(loss),
      kind: 'key-loss',
      time: parseIdTime(after.id),
      message: `${after.id} has ${keysAfter} keys; ${earlier} had ${keysBefore}`,
      snapshots: [],
      evidenceIds: [before.id, after.id],
      isViolation: false,
      isConfirmedBy: (ids) => isKeyLossConfirmed(loss, ids),
    },
  ];
}

/** A backup refuses to run with a clock that differs from the store's, so such a snapshot was not stored by one. */
function findWrongDates({ snapshots }: History, needsOwner: (time: Date) => boolean): Suspicion[] {
  return snapshots
    .filter((each) => each.state !== 'released' && isDatedAfter(each, each.arrived))
    .map(({ id, arrived }) => {
      const violation = buildViolation(
        `wrong-time/${id}`,
        'wrong-time',
        { signer: 'writer', time: arrived },
        `stored ${id}, which is dated in the future`,
        [id],
      );
      return needsOwner(arrived)
        ? violation
        : {
            ...violation,
            isViolation: false,
            message: `${id} is dated in the future: it was stored at ${arrived.toISOString()}`,
          };
    });
}
