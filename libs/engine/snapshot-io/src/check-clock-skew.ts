import { type Cluster, KlosetStoreError } from '@etcd-kloset/kloset';

/**
 * The largest tolerated clock skew between this host and the store. With more skew, snapshots would sort in the wrong
 * order, so retention would keep the wrong ones.
 */
export const MAX_CLOCK_SKEW_MS = 5 * 60 * 1000;

/** The assumed resolution of a store's clock. Some stores report only whole seconds. */
const STORE_RESOLUTION_MS = 1000;
/** The host's and the store's clocks may differ by this much without indicating that either is wrong. */
const CLOCK_TOLERANCE_MS = 2 * STORE_RESOLUTION_MS;

/**
 * Returns how far the store's clock may be ahead of this host's (negative if it is behind), or 0 if they agree.
 *
 * @param sentAt the host's time before the store was asked
 * @param receivedAt the host's time after the store answered
 */
export function estimateStoreClockOffsetMs(storeTime: Date, sentAt: number, receivedAt: number): number {
  const [minStoreAheadMs, maxStoreAheadMs] = [storeTime.getTime() - receivedAt, storeTime.getTime() - sentAt];
  if (minStoreAheadMs > CLOCK_TOLERANCE_MS) return Math.ceil(maxStoreAheadMs + STORE_RESOLUTION_MS);
  return maxStoreAheadMs < -CLOCK_TOLERANCE_MS ? Math.floor(minStoreAheadMs) : 0;
}

/**
 * @returns the result of {@link estimateStoreClockOffsetMs}
 * @throws KlosetStoreError `store.clock-skew`
 */
export async function requireClockInSyncWithStore(
  storage: Cluster['store']['storage'],
  now: () => Date,
): Promise<number> {
  const sentAt = now().getTime();
  const storeTime = await storage.now();
  const hostAheadMs = now().getTime() - storeTime.getTime();
  if (Math.abs(hostAheadMs) <= MAX_CLOCK_SKEW_MS)
    return estimateStoreClockOffsetMs(storeTime, sentAt, storeTime.getTime() + hostAheadMs);
  throw new KlosetStoreError(
    'store.clock-skew',
    `this machine's clock is ${formatRoughDuration(Math.abs(hostAheadMs))} ${hostAheadMs > 0 ? 'ahead of' : 'behind'} the store's (${storeTime.toISOString()})`,
    {
      advice:
        'Synchronise the clock, for example with NTP. Snapshots are ordered by time, so retention depends on a correct clock.',
    },
  );
}

/** Formats a duration in one suitable unit, such as `90 minutes` or `400 days`. */
function formatRoughDuration(ms: number): string {
  const minutes = Math.round(ms / 60_000);
  if (minutes < 120) return `${minutes} minutes`;
  const hours = Math.round(minutes / 60);
  return hours < 48 ? `${hours} hours` : `${Math.round(hours / 24)} days`;
}
