import { describeError } from '@etcd-kloset/errors';
import { GROUP } from '../resources/api-group.ts';
import { type RestoreRun, type RestoreStatus, type StepRecord } from '../resources/restore-run.ts';
import { isCausedByNamespaceDeletion } from './namespace-lock.ts';
import { type RestoreEnvironment } from './restore-environment.ts';
import { toPermanentFailure } from '../restore-failure.ts';
import { hasStepStarted, listCurrentPhaseSteps, type StepName, STEPS } from './step-order.ts';
import { doneResult, type StepResult, waitingResult } from './steps/step.ts';

type Failure = NonNullable<RestoreStatus['error']>;

const CANCELLED: Failure = { code: 'restore-run.cancelled', message: 'The RestoreRun was deleted.' };
/**
 * When a run cannot be rolled back any more, only these steps are skipped after they time out. The others are retried
 * until they succeed.
 */
const MAY_GIVE_UP: Partial<Record<RestoreStatus['phase'], readonly StepName[]>> = {
  Running: ['StartClients', 'AwaitClients', 'KeepOldVolumes', 'AwaitBackup'],
  RollingBack: ['KeepNewVolumes', 'DiscardNewVolumes', 'AwaitBackup'],
};
/** The rollback steps that reinstate the old data. If one is skipped, a mixture of old and restored data remains. */
const PUT_BACK: readonly string[] = ['PutBackVolumes', 'PutBackKeys'] satisfies StepName[];

export interface Progress {
  readonly status: RestoreStatus;
  /** Set if the step threw an error and will be retried. */
  readonly hasFailed?: boolean;
}

/** Calls the current step of an approved run once, and returns the status to save. */
export async function runCurrentStep(
  environment: RestoreEnvironment,
  run: RestoreRun,
  now = (): Date => new Date(),
): Promise<Progress> {
  const status = run.status!;
  const currentStep = status.steps!.at(-1)!;
  const canRollBack = status.phase === 'Running' && !hasStepStarted(status, 'StartClients');
  if (canRollBack && run.metadata.deletionTimestamp !== undefined)
    return { status: beginRollback(status, CANCELLED, now()) };

  let result: StepResult;
  let permanentFailure: Failure | undefined;
  let hasStepThrown = false;
  try {
    const context = { ...environment, run, status, plan: status.plan!, namespace: run.metadata.namespace! };
    result = await STEPS[currentStep.name as StepName](context);
  } catch (error) {
    hasStepThrown = true;
    permanentFailure = toPermanentFailure(error);
    // Skip the step if the namespace is terminating, because nothing can be created there. The volumes keep the reclaim
    // policy Retain.
    const isNamespaceTerminating =
      !canRollBack && (await isCausedByNamespaceDeletion(environment.kube, run.metadata.namespace!, error));
    const statusPatchIfSkipped = PUT_BACK.includes(currentStep.name)
      ? ({ outcome: 'Abandoned' } as const)
      : {};
    result = isNamespaceTerminating
      ? doneResult('Skipped, because the namespace is being deleted.', statusPatchIfSkipped)
      : waitingResult(describeError(error));
  }
  const statusWithStepResult = { ...status, ...result.record };
  if (result.isDone) return { status: finishStepAndAdvance(statusWithStepResult, result, now()) };

  const { stepTimeoutSeconds } = run.spec;
  if (now().getTime() - Date.parse(currentStep.startedAt) > stepTimeoutSeconds * 1000) {
    const message = `The step ${currentStep.name} did not finish within ${stepTimeoutSeconds} seconds. ${result.message}`;
    permanentFailure ??= { code: 'restore-run.timeout', message };
    if (MAY_GIVE_UP[status.phase]?.includes(currentStep.name as StepName) === true)
      return {
        status: finishStepAndAdvance(
          { ...statusWithStepResult, error: status.error ?? permanentFailure },
          { message: permanentFailure.message, hasFailed: true },
          now(),
        ),
      };
  }
  if (permanentFailure !== undefined && canRollBack)
    return { status: beginRollback(statusWithStepResult, permanentFailure, now()) };
  return {
    status: {
      ...statusWithStepResult,
      message: result.message,
      steps: updateCurrentStep(status, { message: result.message }),
    },
    hasFailed: hasStepThrown,
  };
}

/** Records the start of a step. The step does not run until this status is saved. */
export function beginStep(status: RestoreStatus, name: StepName, now: Date): RestoreStatus {
  return {
    ...status,
    message: `${name} has started.`,
    steps: [...(status.steps ?? []), { name, startedAt: now.toISOString() }],
  };
}

function beginRollback(status: RestoreStatus, error: Failure, now: Date): RestoreStatus {
  const steps = updateCurrentStep(status, {
    message: error.message,
    hasFailed: true,
    finishedAt: now.toISOString(),
  });
  const rollbackStatus = { ...status, steps, error, phase: 'RollingBack' } as const;
  return beginStep(rollbackStatus, listCurrentPhaseSteps(rollbackStatus)[0]!, now);
}

function finishStepAndAdvance(
  status: RestoreStatus,
  { message, isWarning, hasFailed }: Partial<StepRecord>,
  now: Date,
): RestoreStatus {
  const statusWithFinishedStep = {
    ...status,
    steps: updateCurrentStep(status, { message, isWarning, hasFailed, finishedAt: now.toISOString() }),
  };
  const stepOrder = listCurrentPhaseSteps(status);
  const nextStep = stepOrder[stepOrder.indexOf(status.steps!.at(-1)!.name as StepName) + 1];
  return nextStep === undefined
    ? finishRun(statusWithFinishedStep, now)
    : beginStep(statusWithFinishedStep, nextStep, now);
}

const OUTCOMES = {
  Restored: 'The data is restored.',
  RolledBack: 'The restore was rolled back, and etcd has its old data.',
  Unchanged: 'Nothing was stopped or changed.',
  Abandoned: 'The restore could not be rolled back, because the namespace is being deleted.',
} as const;

function finishRun(status: RestoreStatus, now: Date): RestoreStatus {
  const { phase, error, steps = [] } = status;
  const outcome =
    status.outcome ??
    (phase === 'Running' ? 'Restored' : hasStepStarted(status, 'PauseOperator') ? 'RolledBack' : 'Unchanged');
  const clientsStoppedAt = steps.find(({ name }) => name === 'StopClients')?.startedAt;
  const clientsReadyAt = steps.find(({ name }) => name === 'AwaitClients')?.finishedAt;
  return {
    ...status,
    outcome,
    phase: error === undefined ? 'Complete' : 'Failed',
    finishedAt: now.toISOString(),
    message: [
      OUTCOMES[outcome],
      ...(error === undefined ? [] : [error.message]),
      ...listFinalStatusNotes(status, outcome),
    ].join(' '),
    // The downtime is reported only for a restore without errors, because other runs have not waited for their clients
    // to be ready.
    downtimeSeconds:
      error === undefined
        ? Math.round((Date.parse(clientsReadyAt!) - Date.parse(clientsStoppedAt!)) / 1000)
        : undefined,
  };
}

/** Lists what the operator must know or do after the run. */
function* listFinalStatusNotes(status: RestoreStatus, outcome: keyof typeof OUTCOMES): Generator<string> {
  const { safetyBackup, finalBackup, releasedVolumes } = status;
  if (outcome === 'Restored' && safetyBackup?.snapshot !== undefined) {
    const unpinnedNote = safetyBackup.pinnedUntil === undefined ? ', which could not be pinned' : '';
    yield `To reverse the run, restore the snapshot ${safetyBackup.snapshot}${unpinnedNote}.`;
  } else if (outcome === 'Restored' && status.volumes?.some(({ old }) => old !== undefined) === true) {
    yield `There is no safety backup. The claims with the label ${GROUP}/plan=${status.plan!.id} keep the earlier data.`;
  }
  if (outcome === 'RolledBack' && hasStepStarted(status, 'AwaitBackup') && finalBackup?.phase !== 'Complete')
    yield 'No verified backup confirms that etcd is healthy again.';
  if (releasedVolumes !== undefined)
    yield `These volumes have no claim, and stay until you delete them: ${releasedVolumes.join(', ')}.`;
}

function updateCurrentStep({ steps = [] }: RestoreStatus, change: Partial<StepRecord>): StepRecord[] {
  return steps.with(-1, { ...steps.at(-1)!, ...change });
}
