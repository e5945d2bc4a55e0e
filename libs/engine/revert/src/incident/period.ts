/* Turns an alert, a time or a revision range into revisions of one timeline. */
import { createWriteTimeLookup, type RestorePointCatalog, type RestorePoints } from '@etcd-kloset/catalog';
import { formatTime } from '@etcd-kloset/errors';
import {
  buildMassDeletionId,
  type Cluster,
  findMassDeletions,
  isIgnoredNamespace,
  MASS_DELETION_HISTORY_MS,
  type MassDeletion,
  type MassDeletionPolicy,
  readUidsDeletedByReverts,
} from '@etcd-kloset/kloset';
import { SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '@etcd-kloset/timing';
import { RevertError } from '../revert-error.ts';

/** The revisions greater than `from`, up to and including `to`. */
export interface Period {
  readonly from: number;
  readonly to: number;
  readonly ranges: readonly RestorePoints[];
  /** The revision had been written by this time. */
  readonly findWriteTime: (revision: number) => Date;
  /** Whether the follower saw the write happen. Otherwise it may be much older than its time. */
  readonly isTimeExact: (revision: number) => boolean;
  /** The last revision that was certainly written by a time. */
  readonly findRevisionAt: (time: Date) => number;
  /** The time of the first write, or of the state before it if the time of that write is unknown. */
  readonly start: Date;
  /** The period may have writes from long before the requested time, because the times of its writes are unknown. */
  readonly startsEarly?: boolean | undefined;
  /** Set for an alert, whose incident has only the deletions of the period. Cluster-wide objects always belong to it. */
  readonly deletions?:
    | {
        /** The id of the deletion as far as it is stored, which can be more than its alert has counted. It is absent if plain keys were deleted too. */
        readonly id?: string | undefined;
        /** They cover the deleted keys outside Kubernetes. They are unknown if the change log lacks the deletion. */
        readonly prefixes?: readonly string[] | undefined;
        readonly includesNamespace: (name: string) => boolean;
        readonly uidsDeletedByReverts: ReadonlySet<string>;
        /** The number of deletions that raises an alert. */
        readonly minKeys: number;
        readonly hasLostAllNodes?: boolean | undefined;
        readonly isMostKeys?: boolean | undefined;
      }
    | undefined;
  /** The time of the newest stored write, if it follows the period so closely that the incident may have continued. */
  readonly endOfBackup: Date | undefined;
  /** The period was requested up to a time that the backup does not reach. */
  readonly endsWithBackup?: boolean | undefined;
  readonly warnings: readonly string[];
}

/** The longest pause between two writes of one action. */
export const MAX_PAUSE_MS = 30_000;

/** Whether writes after the end of the backup would belong to the incident. A range of revisions states its end. */
export function mayOutlastBackup({ deletions, endOfBackup, endsWithBackup }: Period): boolean {
  return deletions === undefined ? endsWithBackup === true : endOfBackup !== undefined;
}

/** Without `since`, the period is the last hour that the backup has. */
type PeriodRequest =
  | { readonly from: number; readonly to: number }
  | { readonly since?: Date | undefined; readonly until?: Date | undefined };

/** An alert that the stored policy does not explain is assumed to last for the window in which deletions are counted. */
const ALERT_WINDOW_MS = 5 * MINUTE_MS;

/** @throws RevertError `revert.not-stored` */
export function resolvePeriod(catalog: RestorePointCatalog, request: PeriodRequest): Period {
  const timeline = openTimeline(catalog);
  if ('from' in request) return timeline.toPeriod(request.from, request.to);
  const until = request.until ?? timeline.findWriteTime(timeline.last);
  const since = request.since ?? new Date(+until - HOUR_MS);
  const [from, to] = [timeline.findRevisionAt(since), timeline.findRevisionAt(until)];
  // Where the times of the writes are unknown, the period must extend to the next known time to include the incident.
  const isEndInexact = to < timeline.last && !timeline.isTimeExact(to + 1);
  const isBeforeBackup = request.since !== undefined && timeline.findWriteTime(from) > since;
  const period = timeline.toPeriod(
    from,
    isEndInexact ? timeline.findRevisionAt(timeline.findWriteTime(to + 1)) : to,
  );
  const startsEarly = request.since !== undefined && period.to > from && +since - +period.start > MINUTE_MS;
  return {
    ...period,
    startsEarly,
    endsWithBackup: request.until === undefined || request.until > timeline.findWriteTime(timeline.last),
    warnings: [
      ...(startsEarly
        ? [
            `the times of the writes around ${formatTime(since.toISOString())} are unknown, so the period begins at ${formatTime(period.start.toISOString())}`,
          ]
        : []),
      ...(isEndInexact
        ? [
            `the times of the writes around ${formatTime(until.toISOString())} are unknown, so the period ends at ${formatTime(timeline.findWriteTime(to + 1).toISOString())}`,
          ]
        : []),
      ...(isBeforeBackup
        ? [
            `the backup does not reach back to ${formatTime(since.toISOString())}, so the period begins at revision ${from}`,
          ]
        : []),
    ],
  };
}

/**
 * @param id as an alert prints it, such as `deletion/2026-12-31T06:56/52/1#4`
 * @throws RevertError `revert.not-stored`
 */
export async function resolveDeletionIncident(
  cluster: Cluster,
  catalog: RestorePointCatalog,
  id: string,
  policy: MassDeletionPolicy,
): Promise<Period> {
  const [, minute, revision] = id.split('/');
  const [sinceMs, from] = [Date.parse(`${minute!}Z`), Number(revision)];
  const findDeletion = ({ timeline: { segments } }: RestorePoints): MassDeletion | undefined =>
    findMassDeletions(
      segments.filter(
        ({ receivedMs }) => receivedMs >= sinceMs - MASS_DELETION_HISTORY_MS && receivedMs < sinceMs + DAY_MS,
      ),
      catalog.intactSnapshots,
      policy,
    ).find(({ revisionBefore }) => revisionBefore === from);
  // A deletion stays open after a data loss or a restore, which begins another timeline.
  const range = catalog.ranges.findLast(
    (each) => each.from <= from && from <= each.to && findDeletion(each) !== undefined,
  );
  const deletion = range && findDeletion(range);
  const timeline = openTimeline(catalog, range?.timeline);
  const to = timeline.findRevisionAt(new Date(+(deletion?.until ?? sinceMs + ALERT_WINDOW_MS) - 1));
  // Revisions that were received late are dated by their segment, which may be after the end of the deletion.
  const period = timeline.toPeriod(from, Math.max(to, deletion?.lastRevision ?? 0));
  if (period.to <= from || +timeline.findWriteTime(period.to) < sinceMs)
    throw new RevertError('revert.not-stored', `the backup of this cluster has no mass deletion ${id}`, {
      advice:
        'Check --cluster and --store. Without an argument, `etcd-kloset revert` lists the recent changes.',
    });
  const includesNamespace = (name: string): boolean => !isIgnoredNamespace(name, policy.ignoreNamespaces);
  const uidsDeletedByReverts = await readUidsDeletedByReverts(cluster, period.start);
  const storedId = deletion && deletion.prefixes === undefined ? buildMassDeletionId(deletion) : undefined;
  const causes = {
    minKeys: policy.minKeys,
    hasLostAllNodes: deletion?.emptiedKinds?.includes('nodes'),
    isMostKeys: deletion?.isMostKeys,
  };
  const warnings =
    deletion === undefined
      ? [
          `by the stored policy, the change log has no mass deletion ${id}. Check the id, because the plan covers the five minutes from its time`,
        ]
      : [];
  return {
    ...period,
    warnings,
    deletions: {
      id: storedId,
      prefixes: deletion && (deletion.prefixes ?? []),
      includesNamespace,
      uidsDeletedByReverts,
      ...causes,
    },
  };
}

/** @param chosen by default, the current timeline */
function openTimeline(catalog: RestorePointCatalog, chosen?: RestorePoints['timeline']) {
  const ranges = catalog.ranges.filter((range) =>
    chosen === undefined ? range.isCurrentTimeline : range.timeline === chosen,
  );
  if (ranges.length === 0)
    throw new SnapshotOperationError('moment.none', 'the cluster has no restorable snapshot');
  const { timeline, from: first } = ranges[0]!;
  const last = ranges.at(-1)!.to;
  const lookUp = createWriteTimeLookup(timeline);
  const findWriteTime = (revision: number): Date => lookUp(revision)!.time;
  const isTimeExact = (revision: number): boolean => lookUp(revision)!.isExact;
  /** The first snapshot is the oldest state with a known time. */
  const findRevisionAt = (time: Date): number => {
    let [low, high] = [first, last];
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      if (findWriteTime(middle) <= time) low = middle;
      else high = middle - 1;
    }
    return Math.max(low, ranges[0]!.snapshots[0]!.revision);
  };
  const clock = { findWriteTime, isTimeExact, findRevisionAt };
  return {
    last,
    segments: timeline.segments,
    ...clock,
    toPeriod(from: number, to: number): Period {
      const missing = [from, to].find(
        (revision) => !ranges.some((each) => each.from <= revision && revision <= each.to),
      );
      if (missing === undefined) {
        const end = findWriteTime(last);
        const mayContinue = ranges[0]!.isCurrentTimeline && +end - +findWriteTime(to) <= MAX_PAUSE_MS;
        const endOfBackup = mayContinue ? end : undefined;
        const start = findWriteTime(lookUp(from + 1)?.isExact === true ? from + 1 : from);
        return { from, to, ranges, ...clock, start, endOfBackup, warnings: [] };
      }
      throw new RevertError('revert.not-stored', `the backup does not have revision ${missing}`, {
        advice:
          missing > last
            ? `It ends at revision ${last}. Wait for continuous backup, or run \`etcd-kloset backup\`.`
            : '`etcd-kloset restore-points` lists the revisions that it has.',
      });
    },
  };
}
