import { toErrorDocument } from '../output/failure.ts';
import { formatBytes, formatCountWithNoun } from '../output/format.ts';
import { formatTable } from '../output/table.ts';

/** The result for one snapshot. `missing` means that it would be copied without `--dry-run`. */
export interface SnapshotOutcome {
  readonly snapshot: string;
  /** The cluster's folder. The cluster's name is known only with a key. */
  readonly cluster: string;
  readonly clusterName: string | undefined;
  readonly state: 'copied' | 'present' | 'missing' | 'failed';
  readonly error?: unknown;
}

export interface CopyOutcome {
  /** `same` if objects were copied as they are, `different` if they were re-encrypted. */
  readonly keys: 'same' | 'different';
  readonly snapshots: readonly SnapshotOutcome[];
  /** How many change-log objects were copied, or would be. */
  readonly followed: number;
  /**
   * How many change-log objects were left out, because they were written with a key that has since been rotated, so the
   * destination would ignore them.
   */
  readonly followedIgnored?: number | undefined;
  /** Whether a corrupt object or an error kept a part of the change log from being copied. */
  readonly changeLogIncomplete: boolean;
  /** How many objects were copied, or would be. Undefined when re-encrypting. */
  readonly objects: number | undefined;
  readonly bytes: number | undefined;
  /** The key files that were copied, and those that exist only in the destination. */
  readonly keyFiles: { readonly carried: readonly string[]; readonly onlyThere: readonly string[] };
}

export const NO_KEY_FILES: CopyOutcome['keyFiles'] = { carried: [], onlyThere: [] };

export function toOutcomeDocument(
  {
    keys: sameOrDifferentKeys,
    snapshots,
    followed: changeLogObjectCount,
    followedIgnored: ignoredChangeLogCount = 0,
    changeLogIncomplete,
    objects: objectCount,
    bytes,
    keyFiles,
  }: CopyOutcome,
  copyRequest: { readonly from: string; readonly to: string; readonly dryRun: boolean },
) {
  return {
    ...copyRequest,
    keys: sameOrDifferentKeys,
    snapshots: snapshots.map(({ snapshot, cluster, clusterName, state, error }) => ({
      snapshot,
      cluster,
      clusterName: clusterName ?? null,
      state,
      error: error === undefined ? null : toErrorDocument(error),
    })),
    followed: changeLogObjectCount,
    followedIgnored: ignoredChangeLogCount,
    changeLogIncomplete,
    objects: objectCount ?? null,
    bytes: bytes ?? null,
    keyFiles,
  };
}

export function isCopyComplete({
  snapshots,
  followedIgnored = 0,
  changeLogIncomplete,
}: CopyOutcome): boolean {
  return snapshots.every(({ state }) => state !== 'failed') && followedIgnored === 0 && !changeLogIncomplete;
}

export function formatCopyResult(outcome: CopyOutcome, to: string): string {
  const {
    snapshots,
    followed: changeLogObjectCount,
    changeLogIncomplete,
    objects: objectCount,
    bytes,
    keys: keyMode,
  } = outcome;
  const filterByState = (requiredState: SnapshotOutcome['state']) =>
    snapshots.filter(({ state }) => state === requiredState);
  const sizeSuffix =
    objectCount === undefined || bytes === undefined
      ? ''
      : `: ${formatCountWithNoun(objectCount, 'object')}, ${formatBytes(bytes)}`;
  const sizeOrReencryptionSuffix = keyMode === 'same' ? sizeSuffix : ', re-encrypted';
  const [snapshotsToCopy, presentCount, copiedCount, failedCount] = [
    filterByState('missing'),
    filterByState('present').length,
    filterByState('copied').length,
    filterByState('failed').length,
  ];
  return [
    ...(snapshotsToCopy.length > 0
      ? [
          formatSnapshotTable(snapshotsToCopy),
          `would copy ${formatCountWithNoun(snapshotsToCopy.length, 'snapshot')} to ${to}${sizeSuffix}`,
        ]
      : []),
    ...(copiedCount > 0
      ? [`copied ${formatCountWithNoun(copiedCount, 'snapshot')} to ${to}${sizeOrReencryptionSuffix}`]
      : []),
    ...(changeLogObjectCount > 0
      ? [`change log: ${formatCountWithNoun(changeLogObjectCount, 'new object')}`]
      : []),
    ...(presentCount > 0
      ? [`${formatCountWithNoun(presentCount, 'snapshot')} already in the destination`]
      : []),
    ...(snapshots.length === 0 ? ['no snapshot matches: nothing was copied'] : []),
    ...(failedCount > 0
      ? [`${formatCountWithNoun(failedCount, 'snapshot')} could NOT be copied: see above`]
      : []),
    ...(changeLogIncomplete
      ? ['part of the change log could NOT be copied: see above, and run `etcd-kloset check` on the source']
      : []),
  ].join('\n');
}

function formatSnapshotTable(snapshots: CopyOutcome['snapshots']): string {
  return formatTable(
    [{ title: 'SNAPSHOT' }, { title: 'CLUSTER' }],
    snapshots.map(({ snapshot, cluster, clusterName }) => [snapshot, clusterName ?? cluster]),
  );
}
