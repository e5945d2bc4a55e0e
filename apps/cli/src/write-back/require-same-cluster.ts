import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { type ClusterView, type KeyEntry, type KeyView } from '@etcd-kloset/inspect';
import { CliError } from '../cli-error.ts';
import { type Report } from '../output/report.ts';

interface Compared {
  readonly snapshotView: KeyView;
  readonly liveView: ClusterView;
  readonly summary: SnapshotSummary;
  readonly endpoints: readonly string[];
}

interface ClusterCheckInvocation {
  readonly options: { readonly targetCluster: string | undefined };
  readonly report: Pick<Report, 'note' | 'warnLoudly' | 'warn'>;
}

/**
 * Prevents writing one cluster's keys into another by mistake.
 *
 * The etcd cluster id alone is unreliable, because it is derived from the peer URLs and the token: a restored
 * cluster has a new id, and clusters with default settings share one. The keys are therefore compared too: a
 * key that has existed since the snapshot still has the same create revision.
 *
 * @throws CliError `write-back.other-cluster`
 */
export async function requireSameCluster(
  { snapshotView, liveView, summary, endpoints }: Compared,
  { options, report }: ClusterCheckInvocation,
): Promise<void> {
  const { id, cluster, etcd } = summary;
  const clusterDescription = `the cluster at ${endpoints.join(', ')} (id ${liveView.clusterId})`;
  const hasSameId = etcd.clusterId === liveView.clusterId;
  const createRevisionVerdict = await compareCreateRevisions(snapshotView, liveView);
  if (options.targetCluster !== undefined && options.targetCluster !== cluster) {
    if (hasSameId && createRevisionVerdict === 'same') {
      report.warnLoudly([
        `${clusterDescription} is the source of snapshot ${id}: it is ${cluster}, not ${options.targetCluster}`,
      ]);
    }
    return;
  }
  if (hasSameId) {
    if (createRevisionVerdict === 'other') {
      report.warn(
        `${clusterDescription} has recreated its keys since snapshot ${id}, or is a different cluster: check --endpoints`,
      );
    }
    return;
  }
  if (createRevisionVerdict === 'same') {
    report.note(
      `${clusterDescription} has a different id than snapshot ${id} but the same keys, so it has been restored since`,
    );
    return;
  }
  if (options.targetCluster !== undefined) return;
  throw new CliError(
    'write-back.other-cluster',
    `${clusterDescription} does not appear to be the source of snapshot ${id} of ${cluster}: that cluster's id was ${etcd.clusterId ?? 'unknown'}, and the keys do not match`,
    {
      advice: `Check --endpoints. If this is the right cluster, add --target-cluster NAME with its name in the store (${cluster} if it was rebuilt).`,
      context: { snapshot: id, clusterId: liveView.clusterId },
    },
  );
}

/**
 * Checks whether most shared keys have the same create revision, sampling the first block of keys. Undefined
 * if the samples share no key.
 */
async function compareCreateRevisions(
  snapshotView: KeyView,
  liveView: KeyView,
): Promise<'same' | 'other' | undefined> {
  const snapshotCreateRevisionByKey = new Map(
    (await readFirstEntryBatch(snapshotView)).map((entry) => [entry.latin1Key, entry.createRevision]),
  );
  const commonEntries = (await readFirstEntryBatch(liveView)).filter(({ latin1Key }) =>
    snapshotCreateRevisionByKey.has(latin1Key),
  );
  if (commonEntries.length === 0) return undefined;
  const sameCreateRevisionEntries = commonEntries.filter(
    ({ latin1Key, createRevision }) => snapshotCreateRevisionByKey.get(latin1Key) === createRevision,
  );
  return sameCreateRevisionEntries.length * 2 > commonEntries.length ? 'same' : 'other';
}

async function readFirstEntryBatch(view: KeyView): Promise<readonly KeyEntry[]> {
  for await (const entryBatch of view.entries()) return entryBatch;
  return [];
}
