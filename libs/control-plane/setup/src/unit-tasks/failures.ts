import { isKlosetError } from '@etcd-kloset/errors';
import { type TaskFailure, toTaskFailure } from '@etcd-kloset/tasks';
import { type UnitContext } from './unit-context.ts';

/**
 * Runs a task, and logs its failure.
 *
 * @param task throws an error, or returns a failure that it has found
 * @returns the failure, with the name of this host
 */
export async function catchFailure(
  context: UnitContext,
  label: string,
  task: () => Promise<TaskFailure | undefined>,
): Promise<TaskFailure | undefined> {
  const failure = await task().catch(toTaskFailure);
  context.signal.throwIfAborted();
  return failure && reportFailure(context, label, failure);
}

/** Logs a failure. @returns it with the name of this host */
export function reportFailure(
  { settings: { name }, report }: UnitContext,
  label: string,
  { code, message, advice }: TaskFailure,
): TaskFailure {
  report.warn(`the ${label} has failed: ${message} ${advice ?? ''}`.trim());
  return { code, message: `on ${name}, ${message}`, advice: advice ?? `Read the journal of ${name}.` };
}

/** If the store cannot say what is due, the task runs anyway. It retries for longer, and reports the cause. */
export function ignoreLookupError({ signal }: UnitContext): (error: unknown) => undefined {
  return (error) => {
    if (isKlosetError(error) && !signal.aborted) return undefined;
    throw error;
  };
}
