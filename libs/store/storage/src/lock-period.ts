import { type LockTerms } from './storage.ts';

/**
 * The default lock uses compliance mode, because an administrator of the storage can lift a lock in governance mode,
 * but not one in compliance mode.
 */
export const DEFAULT_LOCK: LockTerms = { mode: 'compliance', days: 30 };

/**
 * New objects are locked this much longer than the address asks. Later backups reuse an object until the next daily
 * lock extension, and each of them must get the whole period.
 */
export const LOCK_MARGIN_MS = 2 * 86_400_000;

/** Returns when the lock of an object that is written at `nowMs` ends. */
export function computeFirstLockEnd({ days }: Pick<LockTerms, 'days'>, nowMs: number): Date {
  return new Date(nowMs + days * 86_400_000 + LOCK_MARGIN_MS);
}
