import { setTimeout as sleep } from 'node:timers/promises';

/**
 * Polls until `probe` returns something other than false or undefined. Only the test timeout limits the wait.
 */
export async function pollUntil<Result>(
  probe: () => Promise<Result | false | undefined> | Result | false | undefined,
): Promise<Result> {
  for (;;) {
    const result = await probe();
    if (result !== false && result !== undefined) return result;
    await sleep(10);
  }
}
