import { hash } from 'node:crypto';
import { MINUTE_MS } from '@etcd-kloset/timing';

/** A run that is this much before its slot still counts as being in it, because clocks differ. */
const MAX_EARLY_MS = 10 * MINUTE_MS;

/**
 * Returns when a task is due, such that the tasks of many clusters spread evenly over their interval. Each task has a fixed
 * slot in the interval, and reaches it within two runs.
 *
 * Invariant: the result is at least half an interval after the last run, and at most a whole one.
 *
 * @param slotName selects the slot
 */
export function findSpreadDueTimeMs(slotName: string, ranAtMs: number, intervalMs: number): number {
  const slotMs = hash('sha256', slotName, 'buffer').readUIntBE(0, 6) % intervalMs;
  const nextSlotMs = slotMs + Math.ceil((ranAtMs + intervalMs / 2 - slotMs) / intervalMs) * intervalMs;
  const gapMs = nextSlotMs - ranAtMs;
  const isTooFar = gapMs > intervalMs + Math.min(MAX_EARLY_MS, intervalMs / 10);
  return ranAtMs + (isTooFar ? gapMs / 2 : Math.min(gapMs, intervalMs));
}
