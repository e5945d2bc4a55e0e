import { haveDifferentBackupTargets, TARGET_UID } from '@etcd-kloset/platform';
import { type ClusterProbe, type ClusterView } from '../api/kloset-api.ts';
import { formatWithAdvice } from '../errors.ts';
import { type NewCondition, buildProgressCondition, withTransitionTimes } from '../resources/conditions.ts';
import { type BackupTarget, type SnapshotStatus, type TargetStatus } from '../resources/backup-target.ts';
import { type Problem } from '../target-problem.ts';

export interface Findings {
  readonly cluster: string;
  /** The cluster as the API returns it, or undefined if it is not registered. */
  readonly view: ClusterView | undefined;
  /** The result of the last connection check. */
  readonly probe: ClusterProbe | undefined;
  readonly problem: Problem | undefined;
  /** The names of optional attached Secrets that do not exist. */
  readonly missing: readonly string[];
  readonly firstBackup: TargetStatus['firstBackup'];
}

/** Builds the status of a BackupTarget. */
export function buildTargetStatus(target: BackupTarget, findings: Findings, now = new Date()): TargetStatus {
  const { cluster, view: registeredCluster, firstBackup } = findings;
  const readyCondition = buildReadyCondition(target, findings);
  const conditions = withTransitionTimes(
    target,
    target.status?.conditions,
    [
      readyCondition,
      buildProtectedCondition(target, registeredCluster),
      ...buildProgressConditions(readyCondition),
    ],
    now,
  );
  const sharedFields = {
    observedGeneration: target.metadata.generation,
    cluster,
    ...(firstBackup && { firstBackup }),
  };
  if (registeredCluster === undefined) return { ...sharedFields, conditions };
  const {
    newest: newestSnapshot,
    newestProven: newestVerified,
    objective: rpoStatus,
    nextRun: nextScheduledBackupTime,
    drill,
    followed: changeLogStatus,
  } = registeredCluster.status;
  return {
    ...sharedFields,
    objective: rpoStatus,
    ...(newestSnapshot === undefined ? {} : { newest: toSnapshotStatus(newestSnapshot) }),
    ...(newestVerified === undefined ? {} : { newestProven: toSnapshotStatus(newestVerified) }),
    ...(nextScheduledBackupTime === undefined ? {} : { nextRun: nextScheduledBackupTime }),
    // The time of the last stored change is left out, because it would cause a status update every minute.
    ...(changeLogStatus === undefined ? {} : { followed: changeLogStatus.late ? 'Late' : 'UpToDate' }),
    ...(drill === undefined
      ? {}
      : {
          drill: { snapshot: drill.snapshot, time: drill.at, result: drill.passed ? 'Passed' : 'Failed' },
        }),
    conditions,
  };
}

/**
 * Builds the status for an API outage. The conditions become Unknown, so that stale values do not look
 * current.
 */
export function buildUnknownStatus(target: BackupTarget, message: string, now = new Date()): TargetStatus {
  const unknownCondition = { status: 'Unknown', reason: 'ApiFailed', message } as const;
  return {
    ...target.status,
    observedGeneration: target.metadata.generation,
    conditions: withTransitionTimes(
      target,
      target.status?.conditions,
      [
        { type: 'Ready', ...unknownCondition },
        { type: 'Protected', ...unknownCondition },
        buildProgressCondition('Reconciling', unknownCondition),
      ],
      now,
    ),
  };
}

/**
 * These reasons require a change to the resource or the configuration. The other reasons can resolve without
 * one.
 */
const STALLED_REASONS: readonly string[] = ['NotAllowed', 'Invalid', 'NameTaken', 'NoRoom'];

function buildProgressConditions(readyCondition: NewCondition): NewCondition[] {
  if (readyCondition.status === 'True') return [];
  return [
    buildProgressCondition(
      STALLED_REASONS.includes(readyCondition.reason) ? 'Stalled' : 'Reconciling',
      readyCondition,
    ),
  ];
}

type LastSnapshot = NonNullable<ClusterView['status']['newest']>;

function toSnapshotStatus({ id, time, revision, proof }: LastSnapshot): SnapshotStatus {
  return { snapshot: id, time, revision, proof };
}

/**
 * Builds the `Ready` condition: whether the cluster is registered as the spec declares, and etcd is
 * reachable.
 */
function buildReadyCondition(
  { metadata, spec, status }: BackupTarget,
  { view: registeredCluster, probe, problem, missing: missingSecretNames }: Findings,
): NewCondition {
  const type = 'Ready';
  if (problem !== undefined) {
    const previousDefinitionNote =
      registeredCluster === undefined ? '' : ' The previously registered definition remains in effect.';
    return {
      type,
      status: 'False',
      reason: problem.reason,
      message: problem.message + previousDefinitionNote,
    };
  }
  if (spec.suspend === true)
    return {
      type,
      status: 'True',
      reason: 'Suspended',
      message: 'The cluster is registered, and its backups are suspended.',
    };
  if (probe === undefined) {
    const previousCondition = status?.conditions?.find((each) => each.type === type);
    // Keep `Ready` true until the first probe finishes, so that a controller restart does not make the
    // condition flap.
    if (previousCondition?.status === 'True' && previousCondition.observedGeneration === metadata.generation)
      return previousCondition;
    return { type, status: 'Unknown', reason: 'Asked', message: 'Checking the connection to etcd.' };
  }
  const { diagnosis } = probe;
  if (probe.reachable && diagnosis?.severity === 'error')
    return { type, status: 'False', reason: 'PermissionDenied', message: formatWithAdvice(diagnosis) };
  if (probe.reachable) {
    const warning = diagnosis === undefined ? '' : ` ${formatWithAdvice(diagnosis)}`;
    const missingSecretsNote =
      missingSecretNames.length === 0
        ? ''
        : ` These optional Secrets do not exist and are not backed up: ${missingSecretNames.join(', ')}.`;
    const message = `The cluster is registered, and etcd is reachable.${warning}${missingSecretsNote}`;
    return { type, status: 'True', reason: 'Reached', message };
  }
  return {
    type,
    status: 'False',
    reason: probe.error?.code === 'etcd.endpoint-not-allowed' ? 'NotAllowed' : 'Unreachable',
    message: formatWithAdvice(probe.error ?? { message: 'No etcd member is reachable.' }),
  };
}

type HealthProblem = ClusterView['status']['health']['problems'][number];
type ProblemCode = HealthProblem['code'];

/** The reasons of the condition `Protected` that are not the problem's code in camel case. */
const PROBLEM_REASONS: Readonly<Partial<Record<ProblemCode, string>>> = {
  'name.ambiguous': 'AmbiguousName',
  'backup.missing': 'NoProvenBackup',
  'backup.predates-cluster': 'NoProvenBackup',
  'backup.too-old': 'ObjectiveMissed',
  'backup.revoked-key': 'RevokedKeyInUse',
};

/** Adds how the remedies that need a person are carried out in Kubernetes. */
function describeProblem(problem: HealthProblem): string {
  const { code, incident } = problem;
  return [
    formatWithAdvice(problem),
    ...(code === 'etcd.data-lost' ? ['To restore, create a RestoreRun.'] : []),
    ...(incident === undefined || code === 'retention.held'
      ? []
      : [`Only if it was intended, create a BackupRun with confirm: ["${incident}"].`]),
  ].join(' ');
}

/** Translates the cluster's open problems into the condition `Protected`. */
function buildProtectedCondition(
  { metadata }: BackupTarget,
  registeredCluster: ClusterView | undefined,
): NewCondition {
  const type = 'Protected';
  if (registeredCluster === undefined)
    return { type, status: 'False', reason: 'NotRegistered', message: 'The cluster is not backed up.' };
  // Until this resource is registered, the problems are those of an earlier resource of the same name.
  if (haveDifferentBackupTargets(registeredCluster.labels, { [TARGET_UID]: metadata.uid! }))
    return {
      type,
      status: 'False',
      reason: 'NoProvenBackup',
      message:
        'This BackupTarget is not registered yet. The existing backups belong to an earlier resource of the same name.',
    };
  const { health, newest: newestSnapshot, newestProven: newestVerified } = registeredCluster.status;
  const warningsText = health.warnings.map((warning) => ` ${describeProblem(warning)}`).join('');
  const [firstHealthProblem] = health.problems;
  if (firstHealthProblem !== undefined) {
    const reason =
      PROBLEM_REASONS[firstHealthProblem.code] ??
      firstHealthProblem.code.replaceAll(/(?:^|[.-])(.)/g, (_, letter: string) => letter.toUpperCase());
    return { type, status: 'False', reason, message: describeProblem(firstHealthProblem) + warningsText };
  }
  const message = health.summary + warningsText;
  const awaitsFollower =
    newestVerified !== undefined &&
    registeredCluster.followSeconds !== undefined &&
    registeredCluster.status.followed === undefined;
  if (health.status === 'starting')
    return { type, status: 'False', reason: awaitsFollower ? 'Starting' : 'NoProvenBackup', message };
  if (health.status === 'unknown' || (newestSnapshot ?? newestVerified) === undefined)
    return { type, status: 'Unknown', reason: 'EvidenceMissing', message };
  // The API's summary is not used for a healthy cluster, because it contains the backup's age, which would change the
  // resource in every round.
  const backupDescription =
    newestVerified === undefined
      ? `${newestSnapshot!.time} was ${registeredCluster.proof === 'none' ? 'taken with proof: none' : 'imported'}`
      : `${newestVerified.time} is verified`;
  return {
    type,
    status: 'True',
    reason: 'Proven',
    message: `The backup of ${backupDescription}.${warningsText}`,
  };
}
