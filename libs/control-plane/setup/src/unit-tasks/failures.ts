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
  { settings: { name }, report, signal }: UnitContext,
  label: string,
  task: () => Promise<TaskFailure | undefined>,
): Promise<TaskFailure | undefined> {
  const failure = await task().catch(toTaskFailure);
  signal.throwIfAborted();
  if (failure === undefined) return undefined;
  const { code, message, advice } = failure;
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
