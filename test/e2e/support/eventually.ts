import { setTimeout as sleep } from 'node:timers/promises';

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
  const limit = Date.now() + withinMs;
  for (;;) {
    const still = await missing();
    if (still === undefined) return;
    if (Date.now() > limit) throw new Error(`${what}: not within ${withinMs / 1000} s. ${still}`);
    await sleep(LOOK_EACH_MS);
  }
}

export async function withDeadline<Result>(what: string, ms: number, work: Promise<Result>): Promise<Result> {
  const timer = new AbortController();
  const late = sleep(ms, undefined, { signal: timer.signal }).then(() => {
    throw new Error(`${what}: not within ${ms / 1000} s`);
  });
  late.catch(() => undefined);
  try {
    return await Promise.race([work, late]);
  } finally {
    timer.abort();
  }
}
