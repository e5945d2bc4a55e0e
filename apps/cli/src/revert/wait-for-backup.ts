import { findFollowerLiveness, readRestorePoints, type RestorePointCatalog } from '@etcd-kloset/catalog';
import { type Cluster } from '@etcd-kloset/kloset';
import { MINUTE_MS, pollUntil } from '@etcd-kloset/timing';

const POLL_MS = 2000;
/** Continuous backup stores the writes once a minute by default. */
const DEFAULT_TIMEOUT_MS = 5 * MINUTE_MS;

function findNewestRange({ ranges }: RestorePointCatalog): RestorePointCatalog['ranges'][number] | undefined {
  return ranges.findLast(({ isCurrentTimeline }) => isCurrentTimeline);
}

export function hasRevision(catalog: RestorePointCatalog, revision: number): boolean {
  return (findNewestRange(catalog)?.to ?? 0) >= revision;
}

/** Whether the backup lacks a revision that a running follower is going to store. */
export function expectsRevision(catalog: RestorePointCatalog, revision: number): boolean {
  const { nextRecordBy } = findFollowerLiveness(findNewestRange(catalog)?.timeline.segments ?? []) ?? {};
  return !hasRevision(catalog, revision) && nextRecordBy !== undefined && nextRecordBy > new Date();
}

/** Returns the catalog when it has the revision, when the follower has stopped, or after the timeout. */
export async function waitForBackup(
  cluster: Cluster,
  revision: number,
  {
    timeoutMs = DEFAULT_TIMEOUT_MS,
    signal,
  }: { readonly timeoutMs?: number | undefined; readonly signal: AbortSignal },
): Promise<RestorePointCatalog> {
  await pollUntil(
    async () => !expectsRevision(await readRestorePoints(cluster, signal, revision), revision),
    {
      intervalMs: POLL_MS,
      timeoutMs,
      onTimeout: () => undefined,
      signal,
    },
  );
  return readRestorePoints(cluster, signal);
}
