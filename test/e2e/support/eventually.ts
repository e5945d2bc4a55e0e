import { pollUntil, withTimeout } from '@etcd-kloset/timing';

const LOOK_EACH_MS = 300;

/**
 * Polls until a condition holds, and rejects after `withinMs`. Choose a timeout far above the normal
 * duration.
 *
 * @param missing returns undefined if the condition holds, else a description for the timeout error
 */
export async function eventually(
  what: string,
  withinMs: number,
  missing: () => Promise<string | undefined> | string | undefined,
): Promise<void> {
  let description: string | undefined;
  await pollUntil(async () => (description = await missing()) === undefined, {
    intervalMs: LOOK_EACH_MS,
    timeoutMs: withinMs,
    onTimeout: () => {
      throw new Error(`${what}: not within ${withinMs / 1000} s. ${description}`);
    },
  });
}

export async function withDeadline<Result>(what: string, ms: number, work: Promise<Result>): Promise<Result> {
  return withTimeout(work, ms, () => new Error(`${what}: not within ${ms / 1000} s`));
}
