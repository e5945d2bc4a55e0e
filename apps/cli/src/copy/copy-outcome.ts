import { toErrorDocument } from '../output/failure.ts';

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
