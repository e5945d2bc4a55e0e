import { type KeyRing, type Store } from '@etcd-kloset/kloset';
import { resolveRestorePoint as resolveInCatalog, type TargetTime } from '@etcd-kloset/catalog';
import { describeRevisionAtTime } from '@etcd-kloset/restore-plan';
import { type Report } from '../output/report.ts';
import { UsageError } from '../usage-error.ts';

interface RestorePointOptions {
  readonly cluster: string | undefined;
  readonly revision: number | undefined;
  readonly time: TargetTime | undefined;
  readonly isStartOfRange?: boolean | undefined;
}

/**
 * A snapshot and a revision that can be restored from it. Without a revision, the snapshot's newest revision is used.
 */
interface ResolvedRestorePoint {
  readonly reference: string;
  readonly revision: number | undefined;
}

interface Context {
  readonly report: Pick<Report, 'note' | 'warn'>;
  readonly signal: AbortSignal;
}

/** @throws UsageError */
export function rejectRevisionWithTime({ revision, time }: Omit<RestorePointOptions, 'cluster'>): void {
  if (revision !== undefined && time !== undefined)
    throw new UsageError('--time and --revision exclude each other.', 'Give one of them.');
}

/**
 * Resolves `latest` and `--time` to a base snapshot and a revision.
 *
 * @throws UsageError; SnapshotOperationError `moment.*`
 */
export async function resolveRestorePoint(
  { store, ring }: { readonly store: Store; readonly ring: KeyRing },
  reference: string,
  { cluster: clusterName, revision, time, isStartOfRange }: RestorePointOptions,
  { report, signal }: Context,
): Promise<ResolvedRestorePoint> {
  rejectRevisionWithTime({ revision, time });
  const isLatest = reference === 'latest';
  if (time === undefined && !isLatest) return { reference, revision };
  const restorePoint = await resolveInCatalog(
    { store, ring },
    { reference, cluster: clusterName, revision, time, isStartOfRange },
    signal,
  );
  restorePoint.warnings.forEach(report.warn);
  describeRevisionAtTime(time, restorePoint.at, isLatest).forEach(report.note);
  return { reference: restorePoint.snapshot, revision: restorePoint.revision };
}
