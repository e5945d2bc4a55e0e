import { type KeyRing, type Store } from '@etcd-kloset/kloset';
import {
  findNewestWriteAfterSnapshot,
  listSnapshotWarnings,
  type NewestWrite,
  resolveRestorePoint as resolveInCatalog,
  type TargetTime,
} from '@etcd-kloset/catalog';
import { type OpenedSnapshot } from '@etcd-kloset/pipeline';
import { formatCount, formatTime } from '../output/format.ts';
import { type Report } from '../output/report.ts';
import { UsageError } from '../usage-error.ts';

interface RestorePointOptions {
  readonly cluster: string | undefined;
  readonly revision: number | undefined;
  readonly time: TargetTime | undefined;
}

/**
 * A snapshot and a revision that can be restored from it. Without a revision, the snapshot's last one is
 * meant.
 */
interface ResolvedRestorePoint {
  readonly reference: string;
  readonly revision: number | undefined;
  /** They have been printed already. */
  readonly warnings: readonly string[];
}

interface Context {
  readonly report: Pick<Report, 'note' | 'warn'>;
  readonly signal: AbortSignal;
}

/**
 * Resolves `--time` to a revision, and `latest` to the snapshot from which that revision can be restored.
 *
 * @throws UsageError; PipelineError `moment.*`
 */
export async function resolveRestorePoint(
  { store, ring }: { readonly store: Store; readonly ring: KeyRing },
  reference: string,
  { cluster: clusterName, revision, time }: RestorePointOptions,
  { report, signal }: Context,
): Promise<ResolvedRestorePoint> {
  if (revision !== undefined && time !== undefined)
    throw new UsageError('--time and --revision exclude each other.', 'Give one of them.');
  const isLatest = reference === 'latest';
  if (time === undefined && (revision === undefined || !isLatest))
    return { reference, revision, warnings: [] };
  const found = await resolveInCatalog(
    { store, ring },
    { reference, cluster: clusterName, revision, time },
    signal,
  );
  found.warnings.forEach(report.warn);
  if (found.at !== undefined && time !== undefined) {
    const { revision: last, written, next } = found.at;
    const state = `revision ${formatCount(last)}, written ${formatTime(written.toISOString())}`;
    const until =
      next === undefined ? '' : `; the next write was stored by ${formatTime(next.toISOString())}`;
    report.note(
      time === 'now'
        ? `the newest stored write is ${state}`
        : `at ${formatTime(time.toISOString())} the cluster was at ${state}${until}`,
    );
  }
  return { reference: found.snapshot, revision: found.revision, warnings: found.warnings };
}

/** Warns if the change log holds writes that are newer than the snapshot, because restoring only the snapshot loses them. */
export async function warnAboutNewerChanges(
  snapshot: OpenedSnapshot,
  { report, signal }: Context,
  isLatest = false,
): Promise<NewestWrite | undefined> {
  (await listSnapshotWarnings({ ...snapshot, isLatest })).forEach(report.warn);
  const newer = await findNewestWriteAfterSnapshot(snapshot, signal);
  if (newer !== undefined) {
    report.warn(
      `the change log has newer changes than this snapshot, up to revision ${formatCount(newer.revision)} at ${formatTime(newer.time.toISOString())}: add --time now to include them`,
    );
  }
  return newer;
}
