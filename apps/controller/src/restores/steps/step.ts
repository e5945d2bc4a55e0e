import { type RestoreStatus } from '../../resources/restore-run.ts';
import { type PlanContext } from '../job-manifest.ts';
import { type RestoreEnvironment } from '../restore-environment.ts';

export interface StepContext extends RestoreEnvironment, PlanContext {
  readonly namespace: string;
  readonly status: RestoreStatus;
}

export interface StepResult {
  readonly isDone: boolean;
  /** The step's result, or what it waits for. */
  readonly message: string;
  /** Facts that later steps need. They are saved before anything else happens. */
  readonly record?: Pick<
    RestoreStatus,
    | 'volumes'
    | 'strayVolumes'
    | 'releasedVolumes'
    | 'usersBackup'
    | 'usersFrom'
    | 'safetyBackup'
    | 'finalBackup'
    | 'outcome'
    | 'error'
  >;
  readonly isWarning?: boolean;
}

/**
 * A step compares the cluster with the state that it should reach, and makes the next change towards it. It is called until it is
 * done, and may be interrupted and repeated anywhere.
 *
 * @throws RestoreFailure if it cannot succeed
 */
export type Step = (context: StepContext) => Promise<StepResult>;

export function doneResult(message: string, statusPatch?: StepResult['record']): StepResult {
  return { isDone: true, message, record: statusPatch };
}

/** Ends a step that did not succeed with a warning, and lets the run continue. */
export function warningResult(message: string, statusPatch?: StepResult['record']): StepResult {
  return { isDone: true, isWarning: true, message, record: statusPatch };
}

/** Returns how long the current step has been running. */
export function getStepElapsedMs({ status }: StepContext): number {
  return Date.now() - Date.parse(status.steps!.at(-1)!.startedAt);
}

export function waitingResult(message: string, statusPatch?: StepResult['record']): StepResult {
  return { isDone: false, message, record: statusPatch };
}

/** Returns the first unfinished result, or a finished result with `message` if there is none. */
export function firstUnfinishedOrDone(results: readonly StepResult[], message: string): StepResult {
  return results.find(({ isDone }) => !isDone) ?? doneResult(message);
}

/** Like `Promise.all`, but it waits for every task even if one fails, so that no request outlives its step. */
export async function awaitAllBeforeRethrowing<Result>(tasks: readonly Promise<Result>[]): Promise<Result[]> {
  await Promise.allSettled(tasks);
  return Promise.all(tasks);
}
