import { type CloudEvent } from '@etcd-kloset/client';
import { type Cluster } from '../api/clusters.ts';
import { describeEvent, findEventLink, isErrorOrWarningTone } from '../events/describe-event.ts';
import { buildSnapshotPath } from '../snapshot/restore-point.ts';
import { formatKeepReasons } from '../snapshot/retention-text.ts';
import { formatDuration } from '../ui/format.ts';
import { PROOFS, AFTER_DATA_LOSS } from '../ui/proof-status.tsx';
import { type Tone } from '../ui/status.tsx';
import { type Job } from '../jobs/pipeline-queries.ts';
import { type Snapshot, type Decision } from './cluster-queries.ts';

/** One row in the history of a cluster. */
export interface HistoryEntry {
  readonly id: string;
  readonly time: string;
  readonly tone: Tone;
  readonly title: string;
  readonly text?: string | undefined;
  /** The route of the page with the details. */
  readonly link?: string | undefined;
  /** How many identical entries in a row this one stands for, if there are several. */
  readonly count?: number;
  readonly snapshot?: Snapshot;
  /** What retention does with the snapshot. */
  readonly decision?: Decision | undefined;
  /** A failed or cancelled backup, which can be retried. */
  readonly job?: Job;
}

interface HistorySources {
  readonly snapshots: readonly Snapshot[];
  readonly decisions: readonly Decision[];
  readonly failed: readonly Job[];
  readonly events: readonly CloudEvent[];
  /** The last drill, whose event may have expired. */
  readonly drill?: Cluster['status']['drill'];
}

export const HISTORY_FILTERS = { all: 'All', snapshots: 'Snapshots', problems: 'Problems' } as const;
export type HistoryFilter = keyof typeof HISTORY_FILTERS;

/** Merges the sources into one list, newest first. */
export function buildHistory({
  snapshots,
  decisions,
  failed: failedJobs,
  events,
  drill: lastDrill,
}: HistorySources): HistoryEntry[] {
  const retentionDecisionBySnapshotId = new Map(decisions.map((decision) => [decision.id, decision]));
  // Deduplicate by id, because the API lists a snapshot twice if it is in two stores that do not replicate to each other.
  const snapshotsById = new Map(snapshots.toReversed().map((snapshot) => [snapshot.id, snapshot]));
  const hasDrillEvent = events.some(
    ({ type, data }) =>
      (type === 'drill.passed' || type === 'drill.failed') &&
      data.snapshot === lastDrill?.snapshot &&
      data.revision === undefined,
  );
  const entries = [
    ...(lastDrill === undefined || hasDrillEvent ? [] : [toDrillEntry(lastDrill)]),
    ...[...snapshotsById.values()].map((snapshot) =>
      toSnapshotEntry(snapshot, retentionDecisionBySnapshotId.get(snapshot.id)),
    ),
    ...failedJobs.map(toFailedJobEntry),
    ...events.flatMap((event) => toEventEntry(event) ?? []),
  ];
  return collapseRepeats(entries.sort((a, b) => Date.parse(b.time) - Date.parse(a.time)));
}

export function matchesFilter({ snapshot, tone }: HistoryEntry, filter: HistoryFilter): boolean {
  if (filter === 'snapshots') return snapshot !== undefined;
  return filter === 'all' || isErrorOrWarningTone(tone);
}

function toSnapshotEntry(snapshot: Snapshot, decision: Decision | undefined): HistoryEntry {
  const { id, time, proof, proofReason, warnings, alarms } = snapshot;
  const title = proof === 'proven' ? 'Backed up' : PROOFS[proof].title;
  return {
    id,
    time,
    snapshot,
    decision,
    link: buildSnapshotPath(snapshot),
    tone: alarms === undefined ? PROOFS[proof].tone : 'error',
    title: alarms === undefined ? title : `${title}, with alarm ${alarms.join(' and ')}`,
    text: proofReason ?? warnings[0],
    ...(snapshot.insteadOf !== undefined && { ...AFTER_DATA_LOSS, text: undefined }),
  };
}

function toFailedJobEntry(job: Job): HistoryEntry {
  const { id, state, error, finishedAt, requestedAt } = job;
  const entry = { id, job, time: finishedAt ?? requestedAt, link: `/jobs/${id}` };
  if (state === 'cancelled') return { ...entry, tone: 'none', title: 'Backup cancelled' };
  return { ...entry, tone: 'error', title: 'Backup failed', text: error?.message };
}

function toDrillEntry({
  at,
  passed,
  recoverySeconds,
  error,
}: NonNullable<HistorySources['drill']>): HistoryEntry {
  return {
    id: `drill ${at}`,
    time: at,
    tone: passed ? 'good' : 'error',
    title: passed ? 'Drill passed' : 'Drill failed',
    text: error?.message ?? `restored in ${formatDuration(recoverySeconds ?? 0)}`,
  };
}

/** Skips the events about snapshots, backup jobs and problems, which the page already shows. */
function toEventEntry(event: CloudEvent): HistoryEntry | undefined {
  if (/^(backup|problem)\./.test(event.type) || event.type === 'snapshot.found') return undefined;
  const { tone, title, details } = describeEvent(event);
  return { id: event.id, time: event.time, tone, title, text: details, link: findEventLink(event) };
}

/** Replaces a run of identical events, such as those of an unreachable cluster, with the newest one and a count. */
function collapseRepeats(entries: readonly HistoryEntry[]): HistoryEntry[] {
  const collapsedEntries: HistoryEntry[] = [];
  for (const entry of entries) {
    const lastEntry = collapsedEntries.at(-1);
    const isRepeat =
      lastEntry !== undefined &&
      lastEntry.snapshot === undefined &&
      lastEntry.job === undefined &&
      lastEntry.title === entry.title &&
      lastEntry.text === entry.text;
    if (isRepeat)
      collapsedEntries[collapsedEntries.length - 1] = { ...lastEntry, count: (lastEntry.count ?? 1) + 1 };
    else collapsedEntries.push(entry);
  }
  return collapsedEntries;
}

/** Returns the rules that keep a snapshot, `expired`, or an empty text if there is no decision. */
export function describeRetentionDecision(decision: Decision | undefined): string {
  if (decision === undefined) return '';
  return decision.keep ? formatKeepReasons(decision.reasons) : 'expired';
}
