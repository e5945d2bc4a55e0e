import { pollUntil } from '@etcd-kloset/timing';

/** Polls until the condition holds. The test's own timeout ends the wait. */
export async function waitUntil(condition: () => Promise<boolean>): Promise<void> {
  await pollUntil(condition, { intervalMs: 500 });
}
