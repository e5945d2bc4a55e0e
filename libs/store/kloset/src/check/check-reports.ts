import { DAY_MS } from '@etcd-kloset/timing';
import * as z from 'zod';
import { extentSchema } from '../change-log/lost-ends.ts';
import { markerName } from '../format/object-names.ts';
import { type Cluster, type ClusterListing } from '../cluster/cluster-folder.ts';
import { isObjectError } from '../errors.ts';
import { putReport, readMarker } from '../markers/markers.ts';
import { type CheckProblem } from './check-types.ts';

/**
 * Each check can store a report in its cluster's `reports/` folder. The newest report records which share of
 * the objects was read when, so that the next check continues from there. It also lists the earlier reports,
 * so that old ones can be deleted without being read.
 */

/** Limits the size of a report where the credentials can never delete the earlier ones. */
const MAX_LISTED = 2000;
/** The number of earlier check reports that are kept. */
const MAX_KEPT = 60;

/**
 * Limits the search for the last check report. Drill reports share the folder, and each one costs a request.
 */
const MAX_REPORTS_SEARCHED = 60;

/** A report names this many problems and only counts the rest. */
const MAX_NAMED = 100;

const count = z.number().int().nonnegative();

const amount = z.object({ objects: count, bytes: count });

const time = z.string().refine((text) => !Number.isNaN(Date.parse(text)));

const schema = z.object({
  type: z.literal('check'),
  time,
  sound: z.boolean(),
  /** The total number of problems. `found` lists the first of them. */
  problems: count,
  found: z.array(z.object({ object: z.string(), problem: z.string(), snapshots: count })),
  /** How many snapshots need a damaged object. Release 0.4 did not record it. */
  affectedSnapshots: count.optional(),
  snapshots: count,
  /** Snapshots with a known permanent loss. They do not count as problems. */
  incomplete: count,
  /** The objects that were read, and those that were skipped because they are in cold storage. */
  read: amount,
  frozen: amount,
  /** Whether every row was compared. */
  rows: z.boolean(),
  /** For each base snapshot, how the change log after it compared with etcd's hashes. Only a check with the owner key can tell. */
  changeLog: z
    .array(
      z.object({
        snapshot: z.string(),
        status: z.string(),
        verifiedUpTo: count.optional(),
        reason: z.string().optional(),
      }),
    )
    .readonly()
    .optional(),
  /** The extent of the change log, when a check last found both its ends complete. */
  extents: z.array(extentSchema).readonly().optional(),
  /** The id of the newest snapshot. It is repeated while that snapshot is lost. */
  newestSnapshot: z.string().optional(),
  /** Absent if no check has read any chunks or tables yet. */
  share: z
    .object({
      next: count,
      runs: z
        .array(z.object({ width: count, time }))
        .min(1)
        .readonly(),
    })
    .optional(),
  /** Ids of reports of earlier checks, the newest first. */
  earlier: z.array(z.string()),
});

/** The stored result of one cluster's check. */
export type CheckReport = Readonly<z.infer<typeof schema>> & {
  readonly id: string;
  /**
   * Every chunk and table that existed at this time has been read since. Undefined before the first full
   * round.
   */
  readonly allReadSince: string | undefined;
};

/** The result of a cluster's check, before it is stored. */
export interface CheckedCluster extends Pick<
  CheckReport,
  'snapshots' | 'incomplete' | 'read' | 'frozen' | 'rows' | 'changeLog' | 'extents' | 'newestSnapshot'
> {
  readonly problems: readonly CheckProblem[];
  /** Undefined if the check was not asked to read any data. */
  readonly share: ReadProgress | undefined;
}

/**
 * Reads the newest check report.
 *
 * @param reportIds the ids of all reports of the cluster
 * @returns undefined if there is no valid one
 */
export async function readLastCheckReport(
  cluster: Cluster,
  reportIds: readonly string[],
): Promise<CheckReport | undefined> {
  for (const id of [...reportIds].sort().reverse().slice(0, MAX_REPORTS_SEARCHED)) {
    const storedReport = await readCheckReport(cluster, id);
    if (storedReport !== undefined) return storedReport;
  }
  return undefined;
}

/** @returns undefined if the report is missing, invalid, or not a check report */
export async function readCheckReport(cluster: Cluster, id: string): Promise<CheckReport | undefined> {
  try {
    const parseResult = schema.safeParse(await readMarker(cluster, 'report', id));
    if (!parseResult.success) return undefined;
    const { share: readProgress } = parseResult.data;
    return { ...parseResult.data, id, allReadSince: readProgress && findLastFullReadStart(readProgress) };
  } catch (error) {
    if (!isObjectError(error)) throw error;
    return undefined;
  }
}

/** Writes the report of a finished check and deletes the oldest reports. */
export async function putCheckReport(
  cluster: Cluster,
  { problems, ...clusterResult }: CheckedCluster,
  previousReport: CheckReport | undefined,
  { markers }: Pick<ClusterListing, 'markers'>,
  now: Date,
): Promise<string> {
  const existingReportIds = new Set(markers.report);
  const earlierReportIds =
    previousReport === undefined
      ? []
      : [previousReport.id, ...previousReport.earlier.filter((id) => existingReportIds.has(id))];
  try {
    while (earlierReportIds.length > MAX_KEPT) {
      await cluster.store.storage.delete(markerName(cluster.id, 'report', earlierReportIds.at(-1)!));
      earlierReportIds.pop();
    }
  } catch (error) {
    // A report that cannot be deleted yet stays on the list, so that a later check tries again.
    if (!isObjectError(error)) throw error;
  }
  const reportFields: Omit<CheckReport, 'id' | 'time' | 'allReadSince'> = {
    type: 'check',
    sound: problems.length === 0,
    problems: problems.length,
    affectedSnapshots: new Set(problems.flatMap(({ neededBy }) => neededBy)).size,
    found: problems
      .slice(0, MAX_NAMED)
      .map(({ object, problem, neededBy }) => ({ object, problem, snapshots: neededBy.length })),
    ...clusterResult,
    share: clusterResult.share ?? previousReport?.share,
    changeLog: clusterResult.changeLog ?? previousReport?.changeLog,
    extents: clusterResult.extents ?? previousReport?.extents,
    earlier: earlierReportIds.slice(0, MAX_LISTED),
  };
  return putReport(cluster, reportFields, now);
}

/**
 * A partial check reads a rotating share of the objects. Digests are evenly distributed, so their first 32
 * bits serve as positions on a ring. Each check starts where the previous one stopped, and covers an arc
 * proportional to the time since then. Missed days are thus made up for, and new objects are read as often as
 * old ones. Each cluster has its own ring.
 */

const RING = 2 ** 32;

/** An arc of the ring: `width` positions starting at `from`, wrapping around at the end. */
export interface Share {
  readonly from: number;
  readonly width: number;
}

export const FULL_SHARE: Share = { from: 0, width: RING };

export const EMPTY_SHARE: Share = { from: 0, width: 0 };

/** The progress of partial checks around a cluster's ring. */
export interface ReadProgress {
  /** The position on the ring of digests at which the next check starts to read. */
  readonly next: number;
  /** The recent checks, newest first. The digest range of each one ends where that of the next newer check begins. */
  readonly runs: readonly { readonly width: number; readonly time: string }[];
}

export function isDigestInReadRange({ from, width }: Share, digest: string): boolean {
  const digestPosition = Number.parseInt(digest.slice(0, 8), 16);
  return (digestPosition - from + RING) % RING < width;
}

/**
 * Chooses the share to read now, so that everything is read within `allWithinMs` if checks keep their current
 * interval.
 *
 * @param previousProgress the recorded progress. If undefined, the share is derived from the date, assuming one check a
 * day
 */
export function computeDigestRangeToRead(
  allWithinMs: number,
  now: Date,
  previousProgress: ReadProgress | undefined,
): Share {
  const lastRun = previousProgress?.runs[0];
  const elapsedMs = lastRun === undefined ? DAY_MS : now.getTime() - Date.parse(lastRun.time);
  // If the last report's time is in the future or invalid, assume one day.
  const checkIntervalMs = elapsedMs >= 0 ? elapsedMs : DAY_MS;
  const width = computeDigestRangeWidth(checkIntervalMs, allWithinMs);
  if (width === RING) return FULL_SHARE;
  if (previousProgress !== undefined) return { from: previousProgress.next, width };
  const daysSinceUnixEpoch = Math.floor(now.getTime() / DAY_MS);
  return { from: (daysSinceUnixEpoch * width) % RING, width };
}

/**
 * Returns the width of the digest range that one check reads. Reading all objects, plus one more check interval, must
 * fit into `allWithinMs`.
 */
function computeDigestRangeWidth(checkIntervalMs: number, allWithinMs: number): number {
  if (checkIntervalMs * 2 >= allWithinMs) return RING;
  return Math.ceil((RING * checkIntervalMs) / (allWithinMs - checkIntervalMs));
}

/** Adds the share that was just read to the progress. */
export function addDigestRangeToReadProgress(
  digestRange: Share,
  now: Date,
  previousProgress: ReadProgress | undefined,
): ReadProgress {
  const currentCheckRun = { width: digestRange.width, time: now.toISOString() };
  if (digestRange.width === RING) return { next: previousProgress?.next ?? 0, runs: [currentCheckRun] };
  const nextDigestPosition = (digestRange.from + digestRange.width) % RING;
  const continuesLastRun = previousProgress?.next === digestRange.from;
  const retainedCheckRuns = [currentCheckRun];
  let coveredWidth = currentCheckRun.width;
  for (const earlierRun of continuesLastRun ? previousProgress.runs : []) {
    if (coveredWidth >= RING) break;
    retainedCheckRuns.push(earlierRun);
    coveredWidth += earlierRun.width;
  }
  return { next: nextDigestPosition, runs: retainedCheckRuns };
}

/** Returns the time since which checks have read the whole digest range, or undefined if they have not covered it yet. */
export function findLastFullReadStart({ runs }: ReadProgress): string | undefined {
  const coveredWidth = runs.reduce((sum, run) => sum + run.width, 0);
  return coveredWidth < RING ? undefined : runs.at(-1)?.time;
}
