import { formatCount } from '@etcd-kloset/errors';
import { findFrozenClass, type ThawTier, type ThawParameters } from '@etcd-kloset/storage';
import { SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { HOUR_MS, MINUTE_MS } from '@etcd-kloset/timing';
import {
  countChunksAndBytes,
  type ColdChunk,
  staysThawedThroughRestore,
  type ThawPlan,
} from './thaw-plan.ts';

/** The requests, time and cost of making all chunks of a plan readable with one retrieval tier. */
export interface ThawEstimate extends ThawParameters {
  /**
   * The storage classes in the plan that do not support this tier. If there are any, the tier cannot be used.
   */
  readonly refusedBy: readonly string[];
  /** One request per frozen chunk, and one per thawed copy whose expiry must be extended. */
  readonly requests: number;
  /** The total size of the frozen chunks, which will be retrieved. */
  readonly bytes: number;
  /** The time until the last chunk is readable. Undefined if nothing is frozen or the time is unknown. */
  readonly usual: UsualTime | undefined;
  readonly cost: ThawCost | undefined;
}

/** Costs in the currency of the price list. They exclude traffic out of the provider's network. */
interface ThawCost {
  readonly currency: string;
  readonly requests: number;
  readonly retrieval: number;
  /** The cost of storing the thawed copies for the requested number of days. */
  readonly copies: number;
  /** The cost of reading chunks in classes that need no thawing but charge for reads. */
  readonly reading: number;
  readonly total: number;
  readonly prices: Pick<PriceList, 'source' | 'asOf'>;
}

/** @param prices undefined if unknown; the estimate then has quantities but no cost */
export function estimateThaw(
  plan: ThawPlan,
  parameters: ThawParameters,
  prices: PriceList | undefined,
  now = new Date(),
): ThawEstimate {
  const frozenChunks = plan.cold.filter(({ state }) => state === 'frozen');
  const { bytes: totalFrozenBytes } = countChunksAndBytes(frozenChunks);
  const retrievalTimes = frozenChunks.map(({ storageClass }) =>
    getTypicalRetrievalTime(storageClass, parameters.tier, totalFrozenBytes),
  );
  const classesWithoutTier = new Set(
    frozenChunks.flatMap(({ storageClass }, i) => (retrievalTimes[i] === 'none' ? [storageClass!] : [])),
  );
  const knownTimes = retrievalTimes.filter((time) => time !== undefined && time !== 'none');
  const slowestRetrievalTimeRange =
    knownTimes.length === retrievalTimes.length ? findSlowestTime(knownTimes) : undefined;
  const requestedChunks = listChunksToRequest(plan, parameters.tier, now);
  return {
    ...parameters,
    refusedBy: [...classesWithoutTier].sort(),
    requests: requestedChunks.length,
    bytes: totalFrozenBytes,
    usual: slowestRetrievalTimeRange,
    cost:
      classesWithoutTier.size > 0 || prices === undefined
        ? undefined
        : computeCost(plan, requestedChunks, parameters, prices),
  };
}

/** Selects the frozen chunks, and the thawed ones that would expire before the restore can finish. */
export function listChunksToRequest(plan: ThawPlan, tier: ThawTier, now = new Date()): ColdChunk[] {
  const maxRetrievalMsPerChunk = plan.cold.map(({ state, storageClass }) => {
    const time = state === 'thawed' ? undefined : getTypicalRetrievalTime(storageClass, tier);
    return time === undefined || time === 'none' ? 0 : time.mostMs;
  });
  const longestRetrievalMs = maxRetrievalMsPerChunk.reduce(
    (longestWait, wait) => Math.max(longestWait, wait),
    0,
  );
  return plan.cold.filter(
    (chunk) =>
      chunk.state === 'frozen' ||
      (chunk.state === 'thawed' && !staysThawedThroughRestore(chunk, now, longestRetrievalMs)),
  );
}

/**
 * Selects the retrievals in progress that a faster tier may speed up. Their current tier is unknown, but the
 * server rejects a request that is no faster, free of charge.
 */
export function listRetrievalsToSpeedUp(
  { cold: coldChunks }: Pick<ThawPlan, 'cold'>,
  tier: ThawTier,
): ColdChunk[] {
  if (tier === 'bulk') return [];
  return coldChunks.filter(
    ({ state, storageClass }) =>
      state === 'thawing' && getTypicalRetrievalTime(storageClass, tier) !== 'none',
  );
}

/**
 * Selects the chunks to request again while waiting. These are the frozen chunks and, only once all are
 * thawed, the copies that expire too soon. Extending the copies at every poll would be charged each time, and a
 * one-day copy would still expire before a two-day retrieval finishes.
 */
export function listChunksToRequestAgain(coldChunks: readonly ColdChunk[], now = new Date()): ColdChunk[] {
  return coldChunks.every(({ state }) => state === 'thawed')
    ? coldChunks.filter((chunk) => !staysThawedThroughRestore(chunk, now, 0))
    : coldChunks.filter(({ state }) => state === 'frozen');
}

const GB = 2 ** 30;

const DAYS_OF_MONTH = 30;

/** @returns undefined if the list lacks a required price, because a partial sum would mislead */
function computeCost(
  plan: ThawPlan,
  requestedChunks: readonly ColdChunk[],
  { tier, days }: ThawParameters,
  priceList: PriceList,
): ThawCost | undefined {
  let requestCost = 0;
  let retrievalCost = 0;
  for (const { storageClass, size, state } of requestedChunks) {
    const price = priceList.thaw[storageClass ?? '']?.[tier];
    if (price === undefined) return undefined;
    requestCost += price.per1000Requests / 1000;
    // Extending a thawed copy does not retrieve it again.
    if (state === 'frozen') retrievalCost += (price.perGb * size) / GB;
  }
  let hotChunkReadCost = 0;
  for (const [storageClass, { bytes }] of plan.hotClasses) {
    hotChunkReadCost += ((priceList.read[storageClass] ?? 0) * bytes) / GB;
  }
  const thawedCopyStorageCost =
    ((countChunksAndBytes(requestedChunks).bytes / GB) * priceList.copyGbMonth * days) / DAYS_OF_MONTH;
  const { currency, source, asOf } = priceList;
  const total = requestCost + retrievalCost + thawedCopyStorageCost + hotChunkReadCost;
  return {
    currency,
    requests: requestCost,
    retrieval: retrievalCost,
    copies: thawedCopyStorageCost,
    reading: hotChunkReadCost,
    total,
    prices: { source, asOf },
  };
}

/** The range of typical durations. */
export interface UsualTime {
  readonly leastMs: number;
  readonly mostMs: number;
}

/**
 * The retrieval times that AWS documents for objects below 250 MB, which chunks always are, and Azure for
 * blobs below 10 GB. They are not guaranteed, and expedited requests may be rejected without provisioned
 * capacity. With `bytesPerHour`, larger retrievals take longer.
 *
 * @see https://docs.aws.amazon.com/AmazonS3/latest/userguide/restoring-objects-retrieval-options.html
 * @see https://learn.microsoft.com/azure/storage/blobs/archive-rehydrate-overview
 */
const USUAL_TIMES: Readonly<
  Record<string, Readonly<Partial<Record<ThawTier, UsualTime & { readonly bytesPerHour?: number }>>>>
> = {
  GLACIER: {
    expedited: { leastMs: MINUTE_MS, mostMs: 5 * MINUTE_MS },
    standard: { leastMs: 3 * HOUR_MS, mostMs: 5 * HOUR_MS },
    bulk: { leastMs: 5 * HOUR_MS, mostMs: 12 * HOUR_MS },
  },
  DEEP_ARCHIVE: {
    standard: { leastMs: 0, mostMs: 12 * HOUR_MS },
    bulk: { leastMs: 0, mostMs: 48 * HOUR_MS },
  },
  // Azure's archive tier.
  Archive: {
    // The rate limit applies to the whole storage account.
    expedited: { leastMs: 0, mostMs: HOUR_MS, bytesPerHour: 10 * 2 ** 30 },
    standard: { leastMs: 0, mostMs: 15 * HOUR_MS },
  },
};

export const THAW_TIERS = ['expedited', 'standard', 'bulk'] as const satisfies readonly ThawTier[];

/**
 * @param bytes the total size of everything that is thawed together
 * @returns `none` if the class does not support the tier, or undefined if the class is unknown
 */
function getTypicalRetrievalTime(
  storageClass: string | undefined,
  tier: ThawTier,
  bytes = 0,
): UsualTime | 'none' | undefined {
  if (storageClass === undefined || !Object.hasOwn(USUAL_TIMES, storageClass)) return undefined;
  const typicalDurationRange = USUAL_TIMES[storageClass]![tier];
  if (typicalDurationRange === undefined) return 'none';
  const { leastMs, mostMs, bytesPerHour = Infinity } = typicalDurationRange;
  return { leastMs, mostMs: Math.max(mostMs, Math.ceil(bytes / bytesPerHour) * HOUR_MS) };
}

export function formatRetrievalTime(usualTime: UsualTime | undefined): string {
  if (usualTime === undefined) return 'unknown';
  const { leastMs, mostMs } = usualTime;
  const isUnderOneHour = mostMs < HOUR_MS;
  const toMinutesOrHours = (ms: number): string =>
    formatCount(Math.round(ms / (isUnderOneHour ? MINUTE_MS : HOUR_MS)));
  const unit = isUnderOneHour ? 'minutes' : 'hours';
  return leastMs === 0
    ? `within ${toMinutesOrHours(mostMs)} ${unit}`
    : `in ${toMinutesOrHours(leastMs)} to ${toMinutesOrHours(mostMs)} ${unit}`;
}

/** Says how long a standard retrieval from an address usually takes. Undefined if its chunks are readable at once. */
export function describeRetrievalWait(address: string): string | undefined {
  const usualTime = getTypicalRetrievalTime(findFrozenClass(address), 'standard');
  return typeof usualTime === 'object' ? formatRetrievalTime(usualTime) : undefined;
}

/** Returns the duration of retrievals that run in parallel, which is that of the slowest. */
function findSlowestTime(times: readonly UsualTime[]): UsualTime | undefined {
  if (times.length === 0) return undefined;
  return {
    leastMs: Math.max(...times.map(({ leastMs }) => leastMs)),
    mostMs: Math.max(...times.map(({ mostMs }) => mostMs)),
  };
}

/** Retrieval prices in one currency. A GB is 2^30 bytes, as on the provider's bill. */
export interface PriceList {
  readonly currency: string;
  /** The origin of the prices, which is shown with the estimate. */
  readonly source: string;
  /** The date of the prices, such as `2026-05`. */
  readonly asOf: string;
  /** The price of storing a thawed copy, per GB and month. */
  readonly copyGbMonth: number;
  /** Retrieval prices by storage class and tier. */
  readonly thaw: Readonly<Record<string, Readonly<Partial<Record<ThawTier, ThawPrice>>>>>;
  /** The price per GB read, for storage classes that need no thawing. */
  readonly read: Readonly<Record<string, number>>;
}

interface ThawPrice {
  readonly per1000Requests: number;
  readonly perGb: number;
}

/** Prices differ by region, so an estimate always names its source. */
export const AWS_LIST: PriceList = {
  currency: 'USD',
  source: 'AWS list prices for us-east-1',
  asOf: '2026-05',
  copyGbMonth: 0.023,
  thaw: {
    GLACIER: {
      expedited: { per1000Requests: 10, perGb: 0.03 },
      standard: { per1000Requests: 0.05, perGb: 0.01 },
      bulk: { per1000Requests: 0, perGb: 0 },
    },
    DEEP_ARCHIVE: {
      standard: { per1000Requests: 0.1, perGb: 0.02 },
      bulk: { per1000Requests: 0.025, perGb: 0.0025 },
    },
  },
  read: { STANDARD_IA: 0.01, ONEZONE_IA: 0.01, GLACIER_IR: 0.03 },
};

/**
 * Returns the AWS prices for an AWS bucket. Other servers get none, because a wrong price is worse than no
 * price.
 */
export function getDefaultPriceList(url: string): PriceList | undefined {
  if (!URL.canParse(url)) return undefined;
  const { protocol, searchParams } = new URL(url);
  return protocol === 's3:' && !searchParams.has('endpoint') ? AWS_LIST : undefined;
}

/**
 * Parses a user's own price list, which is a {@link PriceList} in JSON.
 *
 * @throws SnapshotOperationError `thaw.bad-prices`
 */
export function parsePriceList(text: string, file: string): PriceList {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (cause) {
    throw badPriceListError(file, 'it is not valid JSON', cause);
  }
  if (!isRecord(value)) throw badPriceListError(file, 'it is not a JSON object');
  const {
    currency,
    source,
    asOf,
    copyGbMonth: thawedCopyPricePerGbMonth,
    thaw: thawPricesByClassAndTier,
    read: readPricePerGbByClass,
  } = value;
  if (!isShortNonEmptyString(currency) || !isShortNonEmptyString(source) || !isShortNonEmptyString(asOf)) {
    throw badPriceListError(file, 'currency, source and asOf must be strings');
  }
  if (!isPrice(thawedCopyPricePerGbMonth)) throw badPriceListError(file, 'copyGbMonth must be a price');
  if (!isRecord(thawPricesByClassAndTier) || !Object.values(thawPricesByClassAndTier).every(isTierPrices)) {
    throw badPriceListError(file, 'thaw must give per1000Requests and perGb for each class and tier');
  }
  if (
    readPricePerGbByClass !== undefined &&
    !(isRecord(readPricePerGbByClass) && Object.values(readPricePerGbByClass).every(isPrice))
  ) {
    throw badPriceListError(file, 'read must give prices by class');
  }
  return {
    currency,
    source,
    asOf,
    copyGbMonth: thawedCopyPricePerGbMonth,
    thaw: thawPricesByClassAndTier as PriceList['thaw'],
    read: (readPricePerGbByClass ?? {}) as PriceList['read'],
  };
}

function isTierPrices(value: unknown): boolean {
  return (
    isRecord(value) &&
    Object.entries(value).every(
      ([tier, price]) =>
        ['expedited', 'standard', 'bulk'].includes(tier) &&
        isRecord(price) &&
        isPrice(price['per1000Requests']) &&
        isPrice(price['perGb']),
    )
  );
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function isShortNonEmptyString(value: unknown): value is string {
  return typeof value === 'string' && value !== '' && value.length <= 200;
}

function isPrice(value: unknown): value is number {
  return typeof value === 'number' && Number.isFinite(value) && value >= 0;
}

function badPriceListError(file: string, reason: string, cause?: unknown): SnapshotOperationError {
  return new SnapshotOperationError('thaw.bad-prices', `The price list ${file} cannot be used: ${reason}.`, {
    advice: 'See docs/stores/cold.md for its format.',
    cause,
  });
}
