import {
  type Amount,
  type AskedThaw,
  formatRetrievalTime,
  type ThawEstimate,
  type ThawPlan,
} from '@etcd-kloset/restore';
import { formatBytes, formatCount, formatTime, formatCountWithNoun } from '../output/format.ts';
import { formatFields, formatTable } from '../output/table.ts';

/** A retrieval plan in `--json` output. Times are in milliseconds, and sizes in bytes. */
interface ThawDocument {
  readonly ready: boolean;
  readonly hot: { readonly objects: number; readonly bytes: number };
  readonly frozen: { readonly objects: number; readonly bytes: number };
  readonly thawing: { readonly objects: number; readonly bytes: number };
  readonly thawed: { readonly objects: number; readonly bytes: number; readonly until: string | null };
  readonly absent: readonly string[];
  readonly days: number;
  /** The cost and time of the outstanding retrieval, for each tier. */
  readonly tiers: readonly {
    readonly tier: ThawEstimate['tier'];
    readonly possible: boolean;
    readonly requests: number;
    readonly bytes: number;
    readonly usualMs: { readonly least: number; readonly most: number } | null;
    readonly cost: ThawEstimate['cost'] | null;
  }[];
  /** The retrieval that this run requested, or null. */
  readonly asked: AskedThaw | null;
  /** The command to run next. */
  readonly next: string | null;
}

export interface PlannedThaw {
  readonly plan: ThawPlan;
  readonly ready: boolean;
  readonly estimates: readonly ThawEstimate[];
  readonly requestedRetrieval: AskedThaw | undefined;
  readonly nextCommand: string | undefined;
}

export function toThawDocument({
  plan,
  ready: areAllChunksReadable,
  estimates,
  requestedRetrieval,
  nextCommand,
}: PlannedThaw): ThawDocument {
  const { hot, frozen, thawing, thawed, absent: missingChunks } = plan;
  return {
    ready: areAllChunksReadable,
    hot,
    frozen,
    thawing,
    thawed: { objects: thawed.objects, bytes: thawed.bytes, until: thawed.until?.toISOString() ?? null },
    absent: missingChunks,
    days: estimates[0]!.days,
    tiers: estimates.map(
      ({
        tier,
        refusedBy: unsupportedStorageClasses,
        requests: requestCount,
        bytes,
        usual: usualDuration,
        cost,
      }) => ({
        tier,
        possible: unsupportedStorageClasses.length === 0,
        requests: requestCount,
        bytes,
        usualMs:
          usualDuration === undefined ? null : { least: usualDuration.leastMs, most: usualDuration.mostMs },
        cost: cost ?? null,
      }),
    ),
    asked: requestedRetrieval ?? null,
    next: nextCommand ?? null,
  };
}

/** Formats a retrieval plan: the state of the chunks, the available tiers, and the command to run next. */
export function formatThawPlan({
  plan,
  ready: areAllChunksReadable,
  estimates,
  requestedRetrieval,
  nextCommand,
}: PlannedThaw): string {
  const { hot, frozen, thawing, thawed, absent: missingChunks } = plan;
  const hasChunksToRequest = estimates.some(({ requests: requestCount }) => requestCount > 0);
  return [
    `needs ${formatCountWithNoun(sumChunksAndBytes(plan).objects, 'chunk')}, ${formatBytes(sumChunksAndBytes(plan).bytes)}, in ${plan.url}`,
    formatFields([
      ['readable', formatChunkCountAndSize(hot)],
      [
        'thawed',
        formatChunkCountAndSize(thawed) && `${formatChunkCountAndSize(thawed)}${formatExpiry(thawed.until)}`,
      ],
      ['thawing', formatChunkCountAndSize(thawing)],
      [
        'frozen',
        formatChunkCountAndSize(frozen) &&
          `${formatChunkCountAndSize(frozen)} (${formatStorageClasses(plan)})`,
      ],
      [
        'missing',
        missingChunks.length === 0 ? undefined : formatCountWithNoun(missingChunks.length, 'chunk'),
      ],
    ]),
    ...(hasChunksToRequest && requestedRetrieval === undefined
      ? ['', formatRetrievalTierTable(estimates), ...formatPriceSource(estimates)]
      : []),
    '',
    ...(requestedRetrieval === undefined ? [] : [formatRequestedRetrieval(requestedRetrieval)]),
    ...(nextCommand === undefined
      ? [areAllChunksReadable ? 'All chunks are readable.' : '']
      : [
          requestedRetrieval === undefined ? 'No retrieval was requested. Continue with:' : 'Continue with:',
          `  ${nextCommand}`,
        ]),
  ]
    .filter((line, at, lines) => line !== '' || lines[at - 1] !== '')
    .join('\n')
    .trimEnd();
}

function sumChunksAndBytes({ hot, frozen, thawing, thawed }: ThawPlan): Amount {
  const totalsPerState = [hot, frozen, thawing, thawed];
  return {
    objects: totalsPerState.reduce((sum, { objects }) => sum + objects, 0),
    bytes: totalsPerState.reduce((sum, { bytes }) => sum + bytes, 0),
  };
}

function formatChunkCountAndSize({ objects, bytes }: Amount): string | undefined {
  return objects === 0 ? undefined : `${formatCountWithNoun(objects, 'chunk')}, ${formatBytes(bytes)}`;
}

function formatExpiry(until: Date | undefined): string {
  return until === undefined ? '' : `; the first copy expires at ${formatTime(until.toISOString())}`;
}

function formatStorageClasses({ cold: coldChunks }: ThawPlan): string {
  const frozenCountByStorageClass = new Map<string, number>();
  for (const { state, storageClass = 'an unnamed class' } of coldChunks) {
    if (state === 'frozen')
      frozenCountByStorageClass.set(storageClass, (frozenCountByStorageClass.get(storageClass) ?? 0) + 1);
  }
  return [...frozenCountByStorageClass].map(([name, count]) => `${formatCount(count)} in ${name}`).join(', ');
}

function formatRetrievalTierTable(estimates: readonly ThawEstimate[]): string {
  return formatTable(
    [
      { title: '  --thaw' },
      { title: 'requests', right: true },
      { title: 'retrieves', right: true },
      { title: 'usually ready' },
      { title: 'estimated cost' },
    ],
    estimates.map((estimate) => {
      const {
        tier,
        refusedBy: unsupportedStorageClasses,
        requests: requestCount,
        bytes,
        usual: usualDuration,
        cost,
      } = estimate;
      return unsupportedStorageClasses.length > 0
        ? [`  ${tier}`, '-', '-', `not for ${unsupportedStorageClasses.join(', ')}`, '-']
        : [
            `  ${tier}`,
            formatCount(requestCount),
            formatBytes(bytes),
            formatRetrievalTime(usualDuration),
            cost === undefined ? 'unknown' : formatCost(cost.total, cost.currency),
          ];
    }),
  );
}

/** Rounds up to a cent, so that the estimate is never below the list price. */
function formatCost(amount: number, currency: string): string {
  return amount === 0 ? 'free' : `${currency} ${(Math.ceil(amount * 100) / 100).toFixed(2)}`;
}

function formatPriceSource(estimates: readonly ThawEstimate[]): string[] {
  const cost = estimates.find((estimate) => estimate.cost !== undefined)?.cost;
  if (cost === undefined) return ['No prices are known for this storage: see --thaw-prices.'];
  const { source, asOf } = cost.prices;
  return [
    `Prices: ${source}, as of ${asOf}, for copies kept ${formatCountWithNoun(estimates[0]!.days, 'day')}, excluding traffic, taxes and discounts.`,
    'Other regions have other prices: see --thaw-prices.',
  ];
}

function formatRequestedRetrieval({
  asked: requestedCount,
  underWay: inProgressCount,
  readable: extendedCount,
}: NonNullable<PlannedThaw['requestedRetrieval']>): string {
  return (
    `Requested retrieval of ${formatCountWithNoun(requestedCount, 'chunk')}` +
    (inProgressCount > 0 ? `; ${formatCount(inProgressCount)} already in progress` : '') +
    (extendedCount > 0 ? `; ${formatCount(extendedCount)} retrieved copies were extended` : '') +
    '.'
  );
}
