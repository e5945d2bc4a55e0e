/* Estimates what an installation's requests cost on S3. `npm run bench -- ageing` measures these amounts. */
import { DEFAULT_SETUP_POLICY } from '@etcd-kloset/kloset';

/** In dollars a month: everything except the standby hosts and the segments. */
const FIXED_DOLLARS = 1.4;
const DOLLARS_PER_STANDBY_HOST = 0.29;
/** One segment a minute is uploaded, read by the monitors, merged, checked and deleted. */
const DOLLARS_PER_SEGMENT_A_MINUTE = 0.3;

export function describeMonthlyCost(
  hostCount: number,
  intervalMs: number = DEFAULT_SETUP_POLICY.followIntervalMs,
): string {
  const dollars =
    FIXED_DOLLARS +
    (hostCount - 1) * DOLLARS_PER_STANDBY_HOST +
    (60_000 / intervalMs) * DOLLARS_PER_SEGMENT_A_MINUTE;
  return `about $${dollars.toFixed(1)}0 a month for requests at AWS's S3 prices, plus storage and a few GB of downloads`;
}
