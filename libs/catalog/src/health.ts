/*
 * Decides whether a cluster is healthy. The CLI, the API, the metrics, the console and the controller all show this verdict.
 *
 * Invariant: healthy needs evidence. Anything that cannot be confirmed, such as the contents of an unavailable store, is a problem.
 */
import { SKEW_MS, type SnapshotSummary } from '@etcd-kloset/kloset';
import { formatDuration } from '@etcd-kloset/timing';

export const HEALTH_PROBLEMS = [
  'store.unavailable',
  'name.ambiguous',
  'backup.missing',
  'backup.predates-cluster',
  'backup.in-the-future',
  'backup.too-old',
  'backup.incomplete',
  'backup.revoked-key',
  'etcd.corrupt',
  'etcd.alarm',
  'change-log.unusable',
  'change-log.mismatch',
  'change-log.lagging',
  'drill.failed',
  'drill.overdue',
] as const;

/** Conditions that need attention, although the cluster can still be restored within its RPO. */
export const HEALTH_WARNINGS = [
  'backup.failed',
  'backup.due',
  'backup.unverified',
  'schedule.paused',
] as const;

export interface HealthProblem<Code = (typeof HEALTH_PROBLEMS)[number]> {
  readonly code: Code;
  readonly message: string;
  readonly advice: string;
}

export interface Health {
  /** `unscheduled`: there is no problem, but no RPO says how old the backups may become. */
  readonly status: 'healthy' | 'unhealthy' | 'unscheduled';
  /** One sentence: the first problem, or the age of the last verified backup. */
  readonly summary: string;
  /** The most serious one first. */
  readonly problems: readonly HealthProblem[];
  readonly warnings: readonly HealthProblem<(typeof HEALTH_WARNINGS)[number]>[];
}

type Snapshot = Pick<SnapshotSummary, 'id' | 'time' | 'proof' | 'insteadOf'> & {
  readonly alarms?: readonly string[] | undefined;
};

/** What is known about the backups of a cluster. */
export interface HealthEvidence {
  /** Why the store cannot be read. */
  readonly storeError?: string | undefined;
  /** Why the last backup failed, if no snapshot was stored since. */
  readonly lastFailure?: { readonly message: string; readonly advice?: string | undefined } | undefined;
  /** Whether the next verified snapshot is late, so that the RPO is at risk. */
  readonly isDue?: boolean | undefined;
  /** The snapshot that `latest` means. */
  readonly latest: Snapshot | undefined;
  /** The newest verified snapshot that can be restored. */
  readonly verified: Snapshot | undefined;
  /** Ids of newer verified snapshots that have lost objects. */
  readonly incomplete: readonly string[];
  /** Ids of snapshots that were written with a revoked key. */
  readonly revoked: readonly string[];
  readonly changeLog?:
    | {
        readonly time?: Date | undefined;
        readonly unusable?: string | undefined;
        readonly mismatch?: string | undefined;
      }
    | undefined;
  readonly drill?:
    { readonly time: string; readonly passed: boolean; readonly message?: string | undefined } | undefined;
}

/** What the operator expects of a cluster. */
export interface HealthPolicy {
  /** The recovery point objective: the greatest allowed age of the newest verified snapshot. */
  readonly rpoMs?: number | undefined;
  /** How far the change log may be behind. It is set only if continuous backup is expected. */
  readonly maxLagMs?: number | undefined;
  readonly maxDrillAgeMs?: number | undefined;
  /** The id of the newest snapshot that the name had when this cluster was registered. It may belong to a deleted cluster. */
  readonly inheritedSnapshot?: string | undefined;
  readonly isPaused?: boolean | undefined;
}

export function assessHealth(evidence: HealthEvidence, policy: HealthPolicy, now: Date): Health {
  const problems =
    evidence.storeError === undefined
      ? [
          ...findSnapshotProblems(evidence, policy, now),
          ...findChangeLogProblems(evidence, policy, now),
          ...findDrillProblems(evidence, policy, now),
        ]
      : [
          createProblem(
            'store.unavailable',
            `The store is unavailable: ${evidence.storeError}`,
            'Make the store reachable. Until then nothing can be backed up or restored.',
          ),
        ];
  const warnings = [...findWarnings(evidence, policy)];
  if (problems[0] !== undefined)
    return { status: 'unhealthy', summary: problems[0].message, problems, warnings };
  const last = `The last verified backup is ${formatAge(evidence.verified!.time, now)} old.`;
  return policy.rpoMs === undefined
    ? { status: 'unscheduled', summary: `${last} No schedule or RPO is set.`, problems, warnings }
    : { status: 'healthy', summary: last, problems, warnings };
}

/** Problems that make a restore fail or return wrong data, and that no other metric shows. */
const UNRESTORABLE: ReadonlySet<HealthProblem['code']> = new Set([
  'name.ambiguous',
  'backup.incomplete',
  'change-log.unusable',
  'change-log.mismatch',
]);

export function isRestorable({ problems }: Pick<Health, 'problems'>): boolean {
  return !problems.some(({ code }) => UNRESTORABLE.has(code));
}

/** Compares the newest verified snapshot with the RPO. */
export function assessRpo(
  verified: Pick<Snapshot, 'time'> | undefined,
  rpoMs: number | undefined,
  now: Date,
): 'ok' | 'too-old' | 'missing' | 'in-the-future' {
  if (verified === undefined) return 'missing';
  const ageMs = now.getTime() - Date.parse(verified.time);
  return ageMs < -SKEW_MS ? 'in-the-future' : ageMs > (rpoMs ?? Infinity) ? 'too-old' : 'ok';
}

/** Compares the last drill with the greatest allowed age. */
export function assessDrill(
  drill: HealthEvidence['drill'],
  maxAgeMs: number | undefined,
  now: Date,
): 'ok' | 'too-old' | 'missing' | 'failed' {
  if (drill === undefined) return 'missing';
  return !drill.passed ? 'failed' : assessRpo(drill, maxAgeMs, now) === 'ok' ? 'ok' : 'too-old';
}

function* findSnapshotProblems(
  { latest, verified, incomplete, revoked }: HealthEvidence,
  { rpoMs, inheritedSnapshot }: HealthPolicy,
  now: Date,
): Generator<HealthProblem> {
  if (latest?.insteadOf !== undefined) {
    yield createProblem(
      'name.ambiguous',
      `Two different clusters may be using this name: snapshot ${latest.id} shares no data with snapshot ${latest.insteadOf}.`,
      'If the cluster was rebuilt, confirm that with `etcd-kloset backup --new-cluster`. Otherwise give the other cluster a name of its own.',
    );
  }
  const rpo = assessRpo(verified, rpoMs, now);
  if (verified === undefined) {
    const why =
      latest === undefined
        ? 'There is no backup.'
        : latest.proof === 'proven'
          ? 'No verified backup can be restored.'
          : `There is no verified backup: the newest snapshot, ${latest.id}, is unverified.`;
    yield createProblem('backup.missing', why, 'Take a backup while a quorum of the members is reachable.');
  } else if (inheritedSnapshot !== undefined && verified.id <= inheritedSnapshot) {
    yield createProblem(
      'backup.predates-cluster',
      `The newest verified backup, ${verified.id}, was taken before this cluster was registered, and may belong to another cluster of the same name.`,
      'Take a backup.',
    );
  } else if (rpo === 'in-the-future') {
    yield createProblem(
      'backup.in-the-future',
      `The newest verified backup, ${verified.id}, is dated in the future.`,
      'Correct the clock of the host that takes the backups.',
    );
  } else if (rpo === 'too-old') {
    yield createProblem(
      'backup.too-old',
      `The newest verified backup, ${verified.id}, is ${formatAge(verified.time, now)} old, and the RPO is ${formatDuration(rpoMs!)}.`,
      'Take a backup, and find out why the scheduled ones stopped.',
    );
  }
  if (incomplete.length > 0)
    yield createProblem(
      'backup.incomplete',
      `${formatSnapshotList(incomplete)} cannot be restored, because objects are missing or truncated.`,
      'Run `etcd-kloset check`, and take a new backup.',
    );
  if (revoked.length > 0) yield describeRevokedKey(revoked);
  if (latest?.proof === 'mismatch')
    yield createProblem(
      'etcd.corrupt',
      `The etcd members held different data when snapshot ${latest.id} was taken.`,
      'Replace the corrupt member.',
    );
  if (latest?.alarms !== undefined && latest.alarms.length > 0)
    yield createProblem(
      'etcd.alarm',
      `etcd had raised ${latest.alarms.join(' and ')} when snapshot ${latest.id} was taken.`,
      'Fix the cause, run `etcdctl alarm disarm`, and take a new backup.',
    );
}

/** @param snapshots the ids of those that were written with a revoked key */
export function describeRevokedKey(snapshots: readonly string[]): HealthProblem {
  return createProblem(
    'backup.revoked-key',
    `A revoked key is still in use. ${formatSnapshotList(snapshots)} cannot be trusted.`,
    'Give a new key to the host that takes these backups. If no host should have the old key, it was stolen.',
  );
}

function* findWarnings(
  { lastFailure, isDue, latest, verified }: HealthEvidence,
  { isPaused }: HealthPolicy,
): Generator<Health['warnings'][number]> {
  if (lastFailure !== undefined)
    yield createProblem(
      'backup.failed',
      `The last backup failed: ${lastFailure.message}`,
      lastFailure.advice ?? 'Retry the backup.',
    );
  else if (isDue === true)
    yield createProblem(
      'backup.due',
      'The next verified backup is late, so the RPO is at risk.',
      'Take a backup.',
    );
  if (latest?.proof === 'unproven' && verified !== undefined)
    yield createProblem(
      'backup.unverified',
      `The newest snapshot, ${latest.id}, is unverified.`,
      'Take a backup while a quorum of the members is reachable.',
    );
  if (isPaused === true)
    yield createProblem('schedule.paused', 'The backup schedule is paused.', 'Resume the schedule.');
}

function* findChangeLogProblems(
  { changeLog }: HealthEvidence,
  { maxLagMs }: HealthPolicy,
  now: Date,
): Generator<HealthProblem> {
  if (changeLog?.unusable !== undefined)
    yield createProblem(
      'change-log.unusable',
      `Recent changes cannot be restored: ${changeLog.unusable}.`,
      'Take a full backup, and run `etcd-kloset check`.',
    );
  if (changeLog?.mismatch !== undefined)
    yield createProblem(
      'change-log.mismatch',
      `Verification failed: ${changeLog.mismatch}.`,
      'Take a full backup. Its verification shows whether an etcd member is corrupt.',
    );
  if (
    maxLagMs === undefined ||
    (changeLog?.time !== undefined && now.getTime() - changeLog.time.getTime() <= maxLagMs)
  )
    return;
  yield createProblem(
    'change-log.lagging',
    changeLog?.time === undefined
      ? 'Continuous backup has stored nothing.'
      : `Continuous backup is ${formatAge(changeLog.time.toISOString(), now)} behind, and at most ${formatDuration(maxLagMs)} is allowed.`,
    'Check that the follower is running and can reach both etcd and the store.',
  );
}

function* findDrillProblems(
  { drill }: HealthEvidence,
  { maxDrillAgeMs }: HealthPolicy,
  now: Date,
): Generator<HealthProblem> {
  const state = assessDrill(drill, maxDrillAgeMs, now);
  if (state === 'failed')
    yield createProblem(
      'drill.failed',
      `The last drill (test restore) failed: ${drill!.message ?? 'no reason was recorded'}`,
      'Fix the cause, and run the drill again.',
    );
  else if (state !== 'ok' && maxDrillAgeMs !== undefined) {
    const message =
      drill === undefined
        ? 'No drill (test restore) has been run.'
        : `The last drill (test restore) is older than ${formatDuration(maxDrillAgeMs)}.`;
    yield createProblem('drill.overdue', message, 'Run `etcd-kloset drill`.');
  }
}

function createProblem<const Code>(code: Code, message: string, advice: string): HealthProblem<Code> {
  return { code, message, advice };
}

function formatSnapshotList([first, ...others]: readonly string[]): string {
  return `Snapshot ${first!}${others.length === 0 ? '' : ` and ${others.length} more`}`;
}

function formatAge(time: string, now: Date): string {
  return formatDuration(Math.max(0, now.getTime() - Date.parse(time)));
}
