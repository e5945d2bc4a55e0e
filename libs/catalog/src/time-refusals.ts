/* Explains why a time cannot be restored. Each refusal names the cause that the store shows, and the nearest restore point. */
import {
  isObservation,
  listSegmentObjects,
  ignoreObjectError,
  observedAtMs,
  type SnapshotSummary,
  type StoredHistory,
} from '@etcd-kloset/kloset';
import { SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { listChangeLogDamage } from './change-log-damage.ts';
import { findCurrentTimeline } from './current-timeline.ts';
import { type NamedSnapshot } from './resolve-restore-point.ts';
import { type LastKnownState } from './resolve-time.ts';
import { chooseBaseSnapshot, listIntactRanges } from './restore-ranges.ts';

interface UnresolvedTime {
  readonly named: NamedSnapshot;
  readonly time: Date;
  readonly history: StoredHistory;
  readonly damaged: ReadonlySet<string>;
  readonly last: LastKnownState | undefined;
  /** The first snapshot after the time. */
  readonly holder: SnapshotSummary | undefined;
  /** Set if all Kubernetes lease renewals in that snapshot are later than the time. */
  readonly oldestRenewal: Date | undefined;
}

export async function refuseTime(unresolved: UnresolvedTime): Promise<SnapshotOperationError> {
  const { named, time, history, holder, oldestRenewal } = unresolved;
  const { cluster, summary, isLatest } = named;
  const requested = time.toISOString();
  const context = { snapshot: (holder ?? summary).id, time: requested };
  const nearest = describeNearestRestorePoint(unresolved);
  const refusal = (
    code: SnapshotOperationError['code'],
    message: string,
    advice: string,
    more = {},
  ): SnapshotOperationError =>
    new SnapshotOperationError(code, message, {
      advice: `${nearest} ${advice}`.trim(),
      context: { ...context, ...more },
    });

  const damage = findDamageAtTime(unresolved);
  if (damage !== undefined)
    return refusal(
      'moment.ahead',
      `${requested} cannot be restored: ${damage}`,
      '`etcd-kloset check` shows how to repair the change log.',
    );
  const misdated = history.timelines
    .flatMap(({ snapshots }) => snapshots)
    .findLast((each) => observedAtMs(each) <= +time && +time < Date.parse(each.time));
  if (misdated !== undefined)
    return refusal(
      'moment.no-times',
      `${requested} cannot be restored, because the clocks disagreed: snapshot ${misdated.id} was taken at ${new Date(observedAtMs(misdated)).toISOString()} by the store's clock, but at ${misdated.time} by its host's clock`,
      `If the store's clock was right, name snapshot ${misdated.id} without a time.`,
    );
  if (oldestRenewal !== undefined) {
    const from = oldestRenewal.toISOString();
    const advice =
      nearest === ''
        ? `Run \`etcd-kloset restore-points --at ${requested}\` to see what exists for ${summary.cluster}.`
        : '';
    return refusal(
      'moment.compacted',
      `snapshot ${holder!.id} holds nothing that old: etcd had compacted everything before ${from}`,
      advice,
      { from },
    );
  }
  if (holder !== undefined) {
    const hasChangeLog =
      history.segments.length > 0 ||
      ((await ignoreObjectError(listSegmentObjects(cluster))) ?? []).length > 0;
    const cause = hasChangeLog
      ? 'The follower was not running then, or that part of the change log has expired.'
      : 'The store has no change log: continuous backup was off, or its change log has expired. Other times come only from the Lease objects of Kubernetes.';
    const message = `the change log does not cover that time, and snapshot ${holder.id} holds no write times`;
    return refusal(
      'moment.no-times',
      message,
      `${cause} Use --revision N: \`etcd-kloset get KEY --all-versions\` lists the revisions of a key.`,
    );
  }
  const advice =
    'If the cluster still runs, `etcd-kloset backup` stores every revision that etcd has not compacted yet.';
  if (!isLatest)
    return refusal(
      'moment.ahead',
      `snapshot ${summary.id} was taken before that time, at ${summary.time}, and the change log does not cover the time`,
      advice,
    );
  const hasLaterChanges = history.segments.some((each) => isObservation(each) && each.receivedMs > +time);
  return hasLaterChanges
    ? refusal(
        'moment.ahead',
        `${requested} cannot be restored: later changes are stored, but no snapshot leads to them`,
        advice,
      )
    : refusal('moment.none', `no snapshot or change was stored since ${requested}`, advice);
}

function findDamageAtTime({ history, last, damaged }: UnresolvedTime): string | undefined {
  if (last === undefined) return undefined;
  const { timeline, state } = last;
  const reached = findLastRestorableRevision(last, damaged)?.revision ?? 0;
  return listChangeLogDamage(
    history,
    timeline,
    timeline === findCurrentTimeline(history.timelines),
    damaged,
  ).find(({ after }) => reached <= after && after <= state.revision)?.message;
}

function findLastRestorableRevision({ timeline, state }: LastKnownState, damaged: ReadonlySet<string>) {
  const range = listIntactRanges(timeline, damaged).findLast(({ from }) => from <= state.revision);
  const revision = Math.min(state.revision, range?.to ?? 0);
  const base = range && chooseBaseSnapshot([range], revision);
  return base && { base, revision };
}

/** Names the last state that is known to be from before the time. */
function describeNearestRestorePoint({ last, damaged }: UnresolvedTime): string {
  const nearest = last && findLastRestorableRevision(last, damaged);
  if (nearest === undefined) return '';
  const { base, revision } = nearest;
  if (revision === Math.max(1, base.revision))
    return `The last snapshot before that time is ${base.id} of ${base.time}: name it instead, without a time.`;
  const written = revision === last!.state.revision ? `, written ${last!.state.written.toISOString()}` : '';
  return (
    `The change log ends with revision ${revision}${written}. Later writes up to the requested time may be missing. ` +
    `Snapshot ${base.id} with ${revision > base.revision ? '--time now' : `--revision ${revision}`} restores that state.`
  );
}
