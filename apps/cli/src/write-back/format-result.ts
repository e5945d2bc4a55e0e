import { type SnapshotSummary } from '@etcd-kloset/kloset';
import {
  toTextOrBase64Field,
  type ClusterView,
  type KeyPair,
  formatKey,
  type KeyView,
  formatLeaseId,
  getLeaseTtl,
  type WriteBackPlan,
  type WriteOutcome,
} from '@etcd-kloset/inspect';
import { formatBytes, formatCount, formatTime, formatCountWithNoun } from '../output/format.ts';
import { formatFields, formatTable } from '../output/table.ts';

/** The most keys that are listed. `--json` has all of them. */
const MAX_LINES = 50;
/** If the plan has more than `MAX_LINES` keys, this many keys are listed for each kind of change. */
const FIRST_LINES = 10;

export interface WriteBackContext {
  readonly snapshotView: KeyView;
  readonly liveView: ClusterView;
  readonly summary: SnapshotSummary;
  readonly plan: WriteBackPlan;
  /** Lease TTLs by id. Undefined if keys are restored without their leases. */
  readonly leases: ReadonlyMap<bigint, number> | undefined;
  /** The writes that are Kubernetes objects. */
  readonly kubernetesObjectWrites: readonly KeyPair[];
  readonly endpoints: readonly string[];
}

export type Outcomes = ReadonlyMap<KeyPair, WriteOutcome>;

interface WriteBackResult {
  readonly outcomes: Outcomes;
  readonly backup: SnapshotSummary;
  readonly undoCommand: string;
}

type Change = 'make' | 'overwrite' | 'delete';

function classifyChange({ backupEntry, liveEntry }: KeyPair): Change {
  if (backupEntry === undefined) return 'delete';
  return liveEntry === undefined ? 'make' : 'overwrite';
}

/** Formats the plan that the user is asked to confirm. */
export function formatPreview(writeBackContext: WriteBackContext): string {
  const { snapshotView, liveView, summary, plan, kubernetesObjectWrites, endpoints } = writeBackContext;
  const {
    writes,
    left: skippedPairs,
    skippedLeased,
    same: unchangedCount,
    changed: pairsChangedByOthers,
  } = plan;
  // Destructive changes are listed first.
  const writesByChange = (['delete', 'overwrite', 'make'] as const).map(
    (change) => [change, writes.filter((pair) => classifyChange(pair) === change)] as const,
  );
  const [deletedCount, overwrittenCount, createdCount] = writesByChange.map(([, pairs]) =>
    formatCount(pairs.length),
  );
  const writtenAndSkippedCount =
    writes.length + pairsChangedByOthers.length + skippedPairs.length + skippedLeased.length;
  return [
    formatFields([
      [
        'from',
        `${snapshotView.title} of ${summary.cluster}, ${formatTime(summary.time)}, ${snapshotView.revision > summary.revision ? 'with the change log up to ' : ''}revision ${formatCount(snapshotView.revision)}`,
      ],
      [
        'into',
        `the cluster ${liveView.clusterId} at ${endpoints.join(', ')}, revision ${formatCount(liveView.revision)}`,
      ],
    ]),
    ...(writtenAndSkippedCount === 0
      ? []
      : [
          formatTable(
            [
              { title: 'ACTION' },
              { title: 'KEY' },
              { title: 'SIZE IN SNAPSHOT', right: true },
              { title: 'LEASE IN SNAPSHOT' },
            ],
            [
              ...writesByChange,
              ['skip', skippedLeased] as const,
              ['skip', [...pairsChangedByOthers, ...skippedPairs]] as const,
            ].flatMap(([action, pairs]) =>
              formatKeyRows(
                action === 'make' ? 'create' : action,
                pairs,
                writtenAndSkippedCount > MAX_LINES ? FIRST_LINES : MAX_LINES,
              ),
            ),
          ),
        ]),
    ...(writtenAndSkippedCount > MAX_LINES ? ['--dry-run --json lists all of them'] : []),
    `${createdCount} to create, ${overwrittenCount} to overwrite, ${deletedCount} to delete; ${formatCountWithNoun(unchangedCount, 'key')} unchanged`,
    ...formatTotalSize(writes),
    ...formatChangedByOthers(pairsChangedByOthers),
    ...formatSkippedKeyCounts(skippedPairs),
    ...formatSkippedLeased(skippedLeased),
    ...listLeaseNotes(writeBackContext),
    ...(kubernetesObjectWrites.length === 0
      ? []
      : [
          `${formatCountWithNoun(kubernetesObjectWrites.length, 'Kubernetes object')} will bypass the API server. ${STOP_API_SERVER_ADVICE}`,
        ]),
  ].join('\n');
}

function formatTotalSize(writes: readonly KeyPair[]): string[] {
  const bytes = writes.reduce((sum, { backupEntry }) => sum + (backupEntry?.valueSize ?? 0), 0);
  return bytes === 0 ? [] : [`${formatBytes(bytes)} of values to write`];
}

function formatChangedByOthers(changed: readonly KeyPair[]): string[] {
  if (changed.length === 0) return [];
  return [
    `${formatCountWithNoun(changed.length, 'key')} changed by another client since this write-back began: without --resume, they are written too`,
  ];
}

/**
 * Why the API server must be stopped: controllers would act on a half-restored state, such as objects whose
 * owner is still missing. The API server keeps allocated addresses and ports in memory. And a watch that
 * breaks in the middle of a transaction resumes after that revision, so it misses the remaining objects.
 */
export const STOP_API_SERVER_ADVICE =
  'Stop that API server and its controllers first, and start them again afterwards';

function formatKeyRows(action: string, pairs: readonly KeyPair[], maxRows: number): string[][] {
  const rows = pairs
    .slice(0, maxRows)
    .map((pair) => [
      action,
      formatKey(pair.latin1Key),
      pair.backupEntry === undefined ? '-' : formatBytes(pair.backupEntry.valueSize),
      formatLeaseId(pair.backupEntry?.lease ?? 0n) ?? '-',
    ]);
  const omittedCount = pairs.length - rows.length;
  return omittedCount === 0
    ? rows
    : [...rows, [action, `… and ${formatCountWithNoun(omittedCount, 'more key')}`, '', '']];
}

function formatSkippedKeyCounts(skippedPairs: readonly KeyPair[]): string[] {
  const keysNotInSnapshotCount = skippedPairs.filter(({ backupEntry }) => backupEntry === undefined).length;
  const differingValueCount = skippedPairs.length - keysNotInSnapshotCount;
  return [
    ...(differingValueCount === 0
      ? []
      : [
          `${formatCountWithNoun(differingValueCount, 'key')} with a different value or lease than in the snapshot: --overwrite writes them`,
        ]),
    ...(keysNotInSnapshotCount === 0
      ? []
      : [
          `${formatCountWithNoun(keysNotInSnapshotCount, 'key')} not in the snapshot: --delete-extra deletes them`,
        ]),
  ];
}

function formatSkippedLeased(skippedPairs: readonly KeyPair[]): string[] {
  if (skippedPairs.length === 0) return [];
  return [
    `${formatCountWithNoun(skippedPairs.length, 'key')} with a lease skipped: a restored lock or service registration may belong to a client that no longer runs. Use --with-leases to restore the leases too, or --make-permanent to write keys that never expire`,
  ];
}

function listLeaseNotes({ plan: { writes }, leases }: WriteBackContext): string[] {
  const leasedWrites = writes.filter(({ backupEntry }) => (backupEntry?.lease ?? 0n) !== 0n);
  if (leasedWrites.length === 0) return [];
  if (leases === undefined) {
    return [
      `${formatCountWithNoun(leasedWrites.length, 'key')} had a lease and will be written without one: etcd never deletes such a key`,
    ];
  }
  const ttls = leasedWrites.map(({ backupEntry }) => getLeaseTtl(backupEntry!.lease, leases));
  const [minTtl, maxTtl] = [ttls.reduce((a, b) => Math.min(a, b)), ttls.reduce((a, b) => Math.max(a, b))];
  const ttlRangeText = minTtl === maxTtl ? `${minTtl}` : `${minTtl} to ${maxTtl}`;
  return [
    `${formatCountWithNoun(leasedWrites.length, 'key')} had a lease, which will be restored. If the lease has expired, it is recreated for ${ttlRangeText} seconds; unless a client renews it, etcd then deletes the key`,
  ];
}

/** Formats the result of a completed write-back. */
export function formatOutcome(
  { liveView, plan, kubernetesObjectWrites }: WriteBackContext,
  { outcomes, backup: preWriteBackup, undoCommand }: WriteBackResult,
): string {
  const filterByOutcome = (requiredOutcome: WriteOutcome): KeyPair[] =>
    [...outcomes].filter(([, outcome]) => outcome === requiredOutcome).map(([pair]) => pair);
  const [writtenPairs, tooLargePairs] = [filterByOutcome('written'), filterByOutcome('too large')];
  const pairsChangedByOthers = [...plan.changed, ...filterByOutcome('changed')];
  const formatChangeCount = (change: Change): string =>
    formatCount(writtenPairs.filter((pair) => classifyChange(pair) === change).length);
  return [
    `${formatCountWithNoun(writtenPairs.length, 'key')} written into the cluster ${liveView.clusterId}: ${formatChangeCount('make')} created, ${formatChangeCount('overwrite')} overwritten, ${formatChangeCount('delete')} deleted`,
    ...formatSkippedLeased(plan.skippedLeased),
    ...formatKeyListWithAdvice(
      pairsChangedByOthers,
      'skipped, changed by another client in the meantime',
      'Run the command again to see the current state.',
    ),
    ...formatKeyListWithAdvice(
      tooLargePairs,
      'skipped, too large for the members',
      'Start the members with a higher --max-request-bytes, then run the command again.',
    ),
    ...(kubernetesObjectWrites.length === 0
      ? []
      : [
          'Start the API server and the controllers for these objects again, and restart any that kept running.',
        ]),
    `Snapshot ${preWriteBackup.id} has the state before this write-back. To undo:`,
    `  ${undoCommand}`,
  ].join('\n');
}

function formatKeyListWithAdvice(pairs: readonly KeyPair[], reason: string, advice: string): string[] {
  if (pairs.length === 0) return [];
  const keyLines = pairs.slice(0, MAX_LINES).map(({ latin1Key }) => `  ${formatKey(latin1Key)}`);
  const omittedCount = pairs.length - keyLines.length;
  return [
    `${formatCountWithNoun(pairs.length, 'key')} ${reason}:`,
    ...keyLines,
    ...(omittedCount === 0 ? [] : [`  and ${formatCount(omittedCount)} more`]),
    advice,
  ];
}

/**
 * Formats the progress of an interrupted or failed write-back, with the commands to resume and to undo it.
 */
export function formatInterruption(
  writes: readonly KeyPair[],
  outcomes: Outcomes,
  { goOn: commandToResume, undo: undoCommand }: { readonly goOn: string; readonly undo: string },
): string {
  const allOutcomes = [...outcomes.values()];
  const writtenCount = allOutcomes.filter((outcome) => outcome === 'written').length;
  const unknownOutcomeCount = allOutcomes.filter((outcome) => outcome === 'not known').length;
  const unknownSuffix =
    unknownOutcomeCount === 0
      ? ''
      : `; the outcome for ${formatCountWithNoun(unknownOutcomeCount, 'key')} is unknown`;
  const undoHint = writtenCount + unknownOutcomeCount === 0 ? [] : [`To undo:\n  ${undoCommand}`];
  return [
    `${formatCount(writtenCount)} of ${formatCountWithNoun(writes.length, 'key')} were written${unknownSuffix}. To resume:\n  ${commandToResume}`,
    ...undoHint,
  ].join('\n');
}

/** Returns the `--json` result. Fields may be added but never removed. */
export function buildJsonResult(
  { snapshotView, liveView, summary, plan }: WriteBackContext,
  result?: WriteBackResult,
) {
  return {
    snapshot: summary.id,
    cluster: summary.cluster,
    revision: snapshotView.revision,
    clusterId: liveView.clusterId,
    writes: plan.writes.map((pair) => ({
      ...toTextOrBase64Field('key', pair.latin1Key),
      change: classifyChange(pair),
      outcome: result?.outcomes.get(pair) ?? null,
    })),
    left: plan.left.map(({ latin1Key, backupEntry: entryInSnapshot }) => ({
      ...toTextOrBase64Field('key', latin1Key),
      wasThere: entryInSnapshot !== undefined,
    })),
    skippedLeased: plan.skippedLeased.map(({ latin1Key }) => toTextOrBase64Field('key', latin1Key)),
    same: plan.same,
    changed: plan.changed.map(({ latin1Key }) => toTextOrBase64Field('key', latin1Key)),
    backup: result?.backup.id ?? null,
    undo: result?.undoCommand ?? null,
  };
}
