import { describeError, isKlosetError } from '@etcd-kloset/errors';

/**
 * Runs `work` for all items at once and waits for all of them, even if one fails. Throws the first failure, and reports
 * the others unless the command was interrupted.
 */
export async function runOnAll<Item, Result>(
  { report, signal }: { readonly report: { warn(sentence: string): void }; readonly signal: AbortSignal },
  items: readonly Item[],
  work: (item: Item, index: number) => Promise<Result>,
): Promise<Result[]> {
  const outcomes = await Promise.allSettled(items.map(work));
  const errors = outcomes.flatMap((outcome): unknown[] =>
    outcome.status === 'rejected' ? [outcome.reason] : [],
  );
  if (errors.length === 0)
    return outcomes.map((outcome) => (outcome as PromiseFulfilledResult<Result>).value);
  signal.throwIfAborted();
  for (const error of errors.slice(1))
    report.warn(isKlosetError(error) ? error.message : describeError(error));
  throw errors[0];
}
