import { resolveRestorePoint, type RestorePoint } from '@etcd-kloset/catalog';
import {
  type DrillOptions,
  type DrillResult,
  drillSnapshot,
  isDrillFailure,
  recordTestRestore,
} from '@etcd-kloset/drill';
import { isKlosetError, type KlosetError } from '@etcd-kloset/errors';
import {
  type Cluster,
  findLatestEligibleSnapshot,
  listClusterObjects,
  readClusterName,
  readSummary,
} from '@etcd-kloset/kloset';

/**
 * Test-restores `latest`, the newest stored write. If a recovery would refuse `latest`, the drill fails.
 *
 * @returns undefined if the cluster has no snapshot
 * @throws what `drillSnapshot` throws
 */
export async function drillLatest(
  cluster: Cluster,
  options: Omit<DrillOptions, 'revision'>,
): Promise<DrillResult | undefined> {
  const { signal, note, warn = () => undefined } = options;
  const lastSnapshot = await findLatestEligibleSnapshot(cluster, await listClusterObjects(cluster, signal));
  if (lastSnapshot === undefined) return undefined;
  let point: RestorePoint;
  try {
    const name = (await readClusterName(cluster)) ?? (await readSummary(cluster, lastSnapshot.id)).cluster;
    point = await resolveRestorePoint(cluster, { reference: 'latest', cluster: name }, signal);
    note?.(`drill of ${point.snapshot} of ${name}`);
  } catch (error) {
    if (!isRefusal(error)) throw error;
    const result = { snapshot: lastSnapshot.id, passed: false };
    const report =
      options.record === false
        ? undefined
        : await recordTestRestore(cluster, { ...result, code: error.code, message: error.message }, warn);
    return { ...result, failure: error, stages: {}, etcd: options.tools.etcd.version, warnings: [], report };
  }
  point.warnings.forEach((warning) => warn(warning));
  return drillSnapshot(cluster, point.snapshot, { ...options, revision: point.revision });
}

function isRefusal(error: unknown): error is KlosetError {
  return isKlosetError(error) && (/^(moment|snapshot)\./.test(error.code) || isDrillFailure(error));
}
