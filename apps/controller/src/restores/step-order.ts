/*
 * The order of a restore's steps.
 *
 * Invariants:
 * - Clients start only on the old data or on verified restored data, never on a mixture.
 * - `StartClients` is the point of no return. A failure before it is rolled back. After it, clients may have written to the
 *   restored data, so the remaining steps continue.
 * - Backups pause from `PauseBackups` until `RequestBackup`, so that no backup has data that may still be rolled back.
 * - A step is recorded in the status before it changes anything, so the record shows what a rollback must undo.
 */
import { isDeepStrictEqual } from 'node:util';
import { isRestoreActive, type RestoreRun, type RestoreStatus } from '../resources/restore-run.ts';
import { inspectDestination } from './plan/plan-restore.ts';
import { RestoreFailure } from '../restore-failure.ts';
import {
  awaitPostRestoreBackup,
  awaitBackupPauseAndCancelJobs,
  pinSafetyBackup,
  determineUsersToRestore,
  requestPostRestoreBackup,
  takeSafetyBackup,
} from './steps/backup-steps.ts';
import { restartEtcd } from './steps/restart-etcd.ts';
import { removeJobsAndTicketSecrets } from './steps/run-job.ts';
import { doneResult, type Step } from './steps/step.ts';
import { runTenantPreflightJob, rollBackTenantKeys, writeRestoredTenantKeys } from './steps/tenant-steps.ts';
import {
  checkNewVolumePlacement,
  discardNewVolumes,
  restoreIntoNewVolumes,
  recordReleasedVolumes,
  createKeepUnusedVolumesStep,
  rollBackVolumeSwap,
  retainVolumesAndRemoveJobs,
  swapVolumes,
  verifyCluster,
} from './steps/volume-steps.ts';
import {
  awaitClientsReady,
  pauseOperator,
  resumeOperator,
  startClients,
  startEtcd,
  stopClients,
  stopEtcd,
} from './steps/workload-steps.ts';

/** Checks that the destination has not changed, because filling the new volumes can take a long time. */
const requireDestinationUnchanged: Step = async (context) => {
  const { destination } = await inspectDestination(context, context.run);
  if (isDeepStrictEqual(JSON.parse(JSON.stringify(destination)), context.plan.destination))
    return doneResult('The destination still matches the plan.');
  throw new RestoreFailure(
    'restore-run.changed',
    'The destination has changed since the plan was approved. Create a new RestoreRun.',
  );
};

export const STEPS = {
  ReadUsers: determineUsersToRestore,
  FillVolumes: restoreIntoNewVolumes,
  CheckZones: checkNewVolumePlacement,
  RetainVolumes: retainVolumesAndRemoveJobs,
  CheckKeys: runTenantPreflightJob,
  ConfirmPlan: requireDestinationUnchanged,
  PauseBackups: awaitBackupPauseAndCancelJobs,
  PauseOperator: pauseOperator,
  StopClients: stopClients,
  StopEtcd: stopEtcd,
  SwapVolumes: swapVolumes,
  StartEtcd: startEtcd,
  VerifyCluster: verifyCluster,
  BackUp: takeSafetyBackup,
  WriteKeys: writeRestoredTenantKeys,
  StartClients: startClients,
  ResumeOperator: resumeOperator,
  RequestBackup: requestPostRestoreBackup,
  AwaitClients: awaitClientsReady,
  RemoveJobs: removeJobsAndTicketSecrets,
  KeepOldVolumes: createKeepUnusedVolumesStep('old'),
  FindReleasedVolumes: recordReleasedVolumes,
  PinBackup: pinSafetyBackup,
  AwaitBackup: awaitPostRestoreBackup,
  // Only a rollback has these steps.
  CancelJobs: removeJobsAndTicketSecrets,
  PutBackVolumes: rollBackVolumeSwap,
  PutBackKeys: rollBackTenantKeys,
  RestartEtcd: restartEtcd,
  KeepNewVolumes: createKeepUnusedVolumesStep('restored'),
  DiscardNewVolumes: discardNewVolumes,
} as const satisfies Record<string, Step>;
export type StepName = keyof typeof STEPS;

const STOP: readonly StepName[] = ['PauseOperator', 'StopClients', 'BackUp'];
const START: readonly StepName[] = [
  'StartClients',
  'ResumeOperator',
  'RequestBackup',
  'AwaitClients',
  'RemoveJobs',
];
const VOLUME_STEPS: readonly StepName[] = [
  'ReadUsers',
  'FillVolumes',
  'CheckZones',
  'RetainVolumes',
  'ConfirmPlan',
  'PauseBackups',
  ...STOP,
  'StopEtcd',
  'SwapVolumes',
  'StartEtcd',
  'VerifyCluster',
  ...START,
  'KeepOldVolumes',
  'FindReleasedVolumes',
  'PinBackup',
  'AwaitBackup',
];
/** The steps of a tenant restore. They do not pause the backups of the shared etcd, because its other tenants keep running. */
const TENANT_STEPS: readonly StepName[] = [
  'CheckKeys',
  'ConfirmPlan',
  ...STOP,
  'WriteKeys',
  ...START,
  'PinBackup',
  'AwaitBackup',
];

/** Lists the clusters whose backups this run pauses now. */
export function listPausedClusters(run: RestoreRun): readonly string[] {
  const isRunPausingBackups =
    isRestoreActive(run) &&
    hasStepStarted(run.status!, 'PauseBackups') &&
    !hasStepStarted(run.status!, 'RequestBackup');
  return (isRunPausingBackups ? run.status!.plan!.destination.clusters : undefined) ?? [];
}

export function hasStepStarted({ steps = [] }: RestoreStatus, step: StepName): boolean {
  return steps.some(({ name }) => name === step);
}

/** Lists the steps of the current phase. A rollback undoes only the steps that have started. */
export function listCurrentPhaseSteps(status: RestoreStatus): readonly StepName[] {
  if (status.phase !== 'RollingBack')
    return status.plan!.destination.volumes === undefined ? TENANT_STEPS : VOLUME_STEPS;
  // An abandoned run leaves the tenant stopped and paused. The tenant may be in another namespace, where it would
  // otherwise start on a mixture of old and restored keys.
  if (status.outcome === 'Abandoned' && hasStepStarted(status, 'WriteKeys'))
    return ['CancelJobs', 'PutBackKeys'];
  const includeIfStarted = (started: StepName, undo: StepName): StepName[] =>
    hasStepStarted(status, started) ? [undo] : [];
  const includeIfEtcdStoppedOrWritten = (step: StepName): StepName[] => [
    ...includeIfStarted('StopEtcd', step),
    ...includeIfStarted('WriteKeys', step),
  ];
  return [
    'CancelJobs',
    ...includeIfStarted('SwapVolumes', 'PutBackVolumes'),
    ...includeIfStarted('WriteKeys', 'PutBackKeys'),
    ...includeIfStarted('StopEtcd', 'RestartEtcd'),
    ...includeIfStarted('StopClients', 'StartClients'),
    ...includeIfStarted('PauseOperator', 'ResumeOperator'),
    ...includeIfEtcdStoppedOrWritten('RequestBackup'),
    ...includeIfStarted('WriteKeys', 'RemoveJobs'),
    ...includeIfStarted(
      'FillVolumes',
      hasStepStarted(status, 'SwapVolumes') ? 'KeepNewVolumes' : 'DiscardNewVolumes',
    ),
    ...includeIfStarted('SwapVolumes', 'FindReleasedVolumes'),
    ...includeIfEtcdStoppedOrWritten('AwaitBackup'),
  ];
}
