import { type ApiProblem } from '@etcd-kloset/client';
import { isPermanentApiError } from './api/kloset-api.ts';
import { formatWithAdvice, KubeApiError } from './errors.ts';
import { TargetProblem } from './target-problem.ts';

type RestoreRunErrorCode =
  /** The controller's rules do not allow this restore. */
  | 'restore-run.not-allowed'
  /** The destination is missing, or cannot be restored safely. */
  | 'restore-run.unsupported'
  /** The run needs a choice of which etcd users to keep, or cannot follow the given choice. */
  | 'restore-run.authentication'
  /** The API servers lack a key with which the backup's Secrets are encrypted. */
  | 'restore-run.unreadable-secrets'
  /** The RestoreRun was deleted before it had finished. */
  | 'restore-run.cancelled'
  /** A step did not finish in time. */
  | 'restore-run.timeout'
  /** The destination or one of its volumes changed after the plan was approved. */
  | 'restore-run.changed'
  /** There is no verified backup of the current data to roll back to. */
  | 'restore-run.no-backup'
  /** A Job of the run failed. */
  | 'restore-run.job-failed'
  /** The new volumes are not where the members can run. */
  | 'restore-run.wrong-zone';

/** Ends a RestoreRun, because trying again would not help. The message says what to do. */
export class RestoreFailure extends Error {
  override readonly name = 'RestoreFailure';
  readonly code: RestoreRunErrorCode;

  constructor(code: RestoreRunErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}

export function notAllowedFailure(message: string): RestoreFailure {
  return new RestoreFailure('restore-run.not-allowed', message);
}

/** The destination is missing, or cannot be restored safely. */
export function unsupportedFailure(message: string): RestoreFailure {
  return new RestoreFailure('restore-run.unsupported', message);
}

/** HTTP statuses below 500 that indicate a temporary error: a renewed key, a conflict with another writer, and a rate limit. */
const TEMPORARY_STATUSES = [401, 408, 409, 429];

/** Returns the code and message for the RestoreRun's `status.error` if retrying cannot help, and undefined if it may. */
export function toPermanentFailure(
  error: unknown,
): { readonly code: string; readonly message: string } | undefined {
  if (error instanceof RestoreFailure) return { code: error.code, message: error.message };
  if (error instanceof TargetProblem)
    return {
      code: error.reason === 'NotAllowed' ? 'restore-run.not-allowed' : 'restore-run.unsupported',
      message: error.message,
    };
  if (isPermanentApiError(error)) return { code: error.code, message: formatApiRefusal(error) };
  if (error instanceof KubeApiError && error.status < 500 && !TEMPORARY_STATUSES.includes(error.status))
    return { code: error.code, message: error.message };
  return undefined;
}

/** A run cannot be changed, so a refusal of its restore point gives the fields for a new one. */
function formatApiRefusal(error: ApiProblem): string {
  const offeredPoint = error.problem?.restorePoint;
  if (offeredPoint === undefined) return formatWithAdvice(error);
  const fields = Object.entries(offeredPoint).map(([name, value]) => `from.${name}: ${value}`);
  return `${formatWithAdvice(error)} For that, create a new run with ${fields.join(' and ')}.`;
}
