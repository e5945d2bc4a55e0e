/*
 * The order of a restore's steps.
 *
 * Invariants:
 * - Clients start only on the old data or on verified restored data, never on a mixture.
 * - `StartClients` is the point of no return. A failure before it is rolled back. After it, clients may have written to the
 *   restored data, so the remaining steps continue.
 * - A step is recorded in the status before it changes anything, so the record shows what a rollback must undo.
 */
import { isDeepStrictEqual } from 'node:util';
import { ApiProblem } from '@etcd-kloset/client';
import { type RestoreStatus } from '../resources/restore-run.ts';
import { formatClusterName, parseClusterName } from '../targets/cluster-declaration.ts';
import { inspectDestination } from './plan/plan-restore.ts';
import { RestoreFailure } from '../restore-failure.ts';
import { removeJobs } from './steps/run-job.ts';
import { done, type Step } from './steps/step.ts';
import { backUpSharedEtcd, checkKeys, putBackKeys, writeKeys } from './steps/tenant-steps.ts';
import {
  discardNewVolumes,
  fillVolumes,
  keepUnusedVolumes,
  putBackVolumes,
  retainVolumes,
  swapVolumes,
  verifyCluster,
} from './steps/volume-steps.ts';
import {
  pauseOperator,
  resumeOperator,
  startClients,
  startEtcd,
  stopClients,
  stopEtcd,
} from './steps/workload-steps.ts';

/** Filling volumes can take a long time, during which the destination may have changed. */
const confirmPlan: Step = async (context) => {
  const { destination } = await inspectDestination(context, context.run);
  if (isDeepStrictEqual(JSON.parse(JSON.stringify(destination)), context.plan.destination))
    return done('The destination still matches the plan.');
  throw new RestoreFailure(
    'restore-run.changed',
    'The destination has changed since the plan was approved. Create a new RestoreRun.',
  );
};

/** Starts a backup of the restored data, without waiting for it. The BackupTarget reports its result. */
const requestBackup: Step = async ({ api, management, namespace, run: { metadata, spec } }) => {
  const name = spec.into.target ?? parseClusterName(spec.from.cluster, management)!.name;
  try {
    const { job } = await api.backUp(
      formatClusterName(management, { namespace, name }),
      `${metadata.uid!}-restored`,
    );
    return done(`Requested the backup job ${job.id}.`);
  } catch (error) {
    const isUnregistered = error instanceof ApiProblem && error.code === 'cluster.unknown';
    return done(
      isUnregistered
        ? 'No BackupTarget backs this etcd up. Create one.'
        : 'The API did not accept a backup. Create a BackupRun.',
    );
  }
};

export const STEPS = {
  FillVolumes: fillVolumes,
  RetainVolumes: retainVolumes,
  CheckKeys: checkKeys,
  ConfirmPlan: confirmPlan,
  PauseOperator: pauseOperator,
  StopClients: stopClients,
  StopEtcd: stopEtcd,
  SwapVolumes: swapVolumes,
  StartEtcd: startEtcd,
  VerifyCluster: verifyCluster,
  BackUp: backUpSharedEtcd,
  WriteKeys: writeKeys,
  StartClients: startClients,
  ResumeOperator: resumeOperator,
  RemoveJobs: removeJobs,
  KeepOldVolumes: keepUnusedVolumes('old'),
  RequestBackup: requestBackup,
  // Only a rollback has these steps.
  CancelJobs: removeJobs,
  PutBackVolumes: putBackVolumes,
  PutBackKeys: putBackKeys,
  RestartEtcd: startEtcd,
  KeepNewVolumes: keepUnusedVolumes('restored'),
  DiscardNewVolumes: discardNewVolumes,
} as const satisfies Record<string, Step>;
export type StepName = keyof typeof STEPS;

const STOP: readonly StepName[] = ['ConfirmPlan', 'PauseOperator', 'StopClients'];
const START: readonly StepName[] = ['StartClients', 'ResumeOperator', 'RemoveJobs'];
const VOLUME_STEPS: readonly StepName[] = [
  ...(['FillVolumes', 'RetainVolumes', ...STOP] as const),
  ...(['StopEtcd', 'SwapVolumes', 'StartEtcd', 'VerifyCluster'] as const),
  ...([...START, 'KeepOldVolumes', 'RequestBackup'] as const),
];
const TENANT_STEPS: readonly StepName[] = [
  'CheckKeys',
  ...STOP,
  'BackUp',
  'WriteKeys',
  ...START,
  'RequestBackup',
];

export function hasStarted({ steps = [] }: RestoreStatus, step: StepName): boolean {
  return steps.some(({ name }) => name === step);
}

/** Lists the steps of the current phase. A rollback undoes only the steps that have started. */
export function listSteps(status: RestoreStatus): readonly StepName[] {
  if (status.phase !== 'RollingBack')
    return status.plan!.destination.volumes === undefined ? TENANT_STEPS : VOLUME_STEPS;
  // The tenant may be in another namespace, where it would start on a mixture. It stays stopped and paused.
  if (status.outcome === 'Abandoned' && hasStarted(status, 'WriteKeys')) return ['CancelJobs', 'PutBackKeys'];
  const after = (started: StepName, undo: StepName): StepName[] =>
    hasStarted(status, started) ? [undo] : [];
  return [
    'CancelJobs',
    ...after('SwapVolumes', 'PutBackVolumes'),
    ...after('WriteKeys', 'PutBackKeys'),
    ...after('StopEtcd', 'RestartEtcd'),
    ...after('StopClients', 'StartClients'),
    ...after('PauseOperator', 'ResumeOperator'),
    ...after('WriteKeys', 'RemoveJobs'),
    ...after('FillVolumes', hasStarted(status, 'SwapVolumes') ? 'KeepNewVolumes' : 'DiscardNewVolumes'),
  ];
}
