import { PendingSegment, detectWatchGaps } from '@etcd-kloset/change-log';
import { connectEtcd } from '@etcd-kloset/etcd';
import { type Cluster, findEndCheckpoint, putSegment, type SnapshotSummary } from '@etcd-kloset/kloset';
import { MINUTE_MS } from '@etcd-kloset/timing';
import { writeChangesAndCompact } from './demo-etcd.ts';
import { type SimulatedKubernetes } from './simulated-kubernetes.ts';

interface Simulation {
  readonly endpoint: string;
  readonly kubernetes: SimulatedKubernetes;
  /** The snapshot that the change log continues. The cluster must still be at its revision. */
  readonly baseSnapshot: SnapshotSummary;
  /** All times are in milliseconds since 1970. */
  readonly endTimeMs: number;
  readonly deletion: { readonly namespace: string; readonly at: number };
  /** Opens the cluster in a store whose clock shows the given time. */
  readonly openClusterAtSimulatedTime: (time: number) => Promise<Cluster>;
}

const SEGMENT_MINUTES = 20;

/** Writes to etcd for each simulated minute, and stores the real revisions as a follower would have done at that time. */
export async function simulateChangeLog({
  endpoint,
  kubernetes,
  baseSnapshot,
  endTimeMs,
  deletion: namespaceDeletion,
  openClusterAtSimulatedTime: openCluster,
}: Simulation): Promise<void> {
  const batchTimesMs: number[] = [];
  for (let time = Date.parse(baseSnapshot.time) + MINUTE_MS / 2; time < endTimeMs; time += MINUTE_MS)
    batchTimesMs.push(time);
  if (batchTimesMs.length === 0) return;
  const batches = batchTimesMs.map((time) => {
    // A rollout deletes an old Helm release, which the alert would report together with the namespace.
    const isNearDeletion = time >= namespaceDeletion.at - MINUTE_MS;
    kubernetes.advanceTo(new Date(time), isNearDeletion ? 0 : 0.15);
    if (time >= namespaceDeletion.at) kubernetes.deleteNamespace(namespaceDeletion.namespace);
    return kubernetes.takeChanges();
  });
  const revisionAfterEachBatch = await writeChangesAndCompact(endpoint, batches);
  const client = await connectEtcd({ endpoints: [endpoint] });
  try {
    const baseSnapshotPosition = {
      etcdCluster: baseSnapshot.etcd.clusterId!,
      revision: baseSnapshot.revision,
    };
    let segment = new PendingSegment(
      baseSnapshotPosition,
      Promise.resolve(baseSnapshot.etcd.timeline),
      findEndCheckpoint(baseSnapshot),
    );
    const startRevision = BigInt(baseSnapshot.revision + 1);
    for await (const watchedRevision of detectWatchGaps(
      client.watch({ from: startRevision }),
      startRevision,
    )) {
      if (watchedRevision.rows.length === 0) continue;
      const revision = Number(watchedRevision.revision);
      const minuteIndex = revisionAfterEachBatch.findIndex((last) => last >= revision);
      segment.addRevision(watchedRevision, { atMs: batchTimesMs[minuteIndex]!, isLate: false });
      const isLastRevision = revision === revisionAfterEachBatch.at(-1);
      if (
        !isLastRevision &&
        (revision !== revisionAfterEachBatch[minuteIndex] || (minuteIndex + 1) % SEGMENT_MINUTES !== 0)
      )
        continue;
      await putSegment(
        await openCluster(batchTimesMs[minuteIndex]!),
        await segment.buildHeader(),
        segment.rows,
        segment.receivedAt,
      );
      if (isLastRevision) return;
      segment = segment.createNextSegment();
    }
  } finally {
    client.close();
  }
}
