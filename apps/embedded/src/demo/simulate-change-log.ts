import { PendingSegment, convertWatchEventsToRows } from '@etcd-kloset/change-log';
import { connectEtcd } from '@etcd-kloset/etcd';
import { type Cluster, findEndCheckpoint, putSegment, type SnapshotSummary } from '@etcd-kloset/kloset';
import { writeChangesAndCompact } from './demo-etcd.ts';
import { type SimulatedKubernetes } from './simulated-kubernetes.ts';

interface Simulation {
  readonly endpoint: string;
  readonly kubernetes: SimulatedKubernetes;
  /** The snapshot that the change log continues. The cluster must still be at its revision. */
  readonly base: SnapshotSummary;
  /** All times are in milliseconds since 1970. */
  readonly until: number;
  readonly deletion: { readonly namespace: string; readonly at: number };
  /** Opens the cluster in a store whose clock shows the given time. */
  readonly openCluster: (time: number) => Promise<Cluster>;
}

const MINUTE_MS = 60_000;
const SEGMENT_MINUTES = 20;

/** Writes to etcd for each simulated minute, and stores the real revisions as a follower would have done at that time. */
export async function simulateChangeLog({
  endpoint,
  kubernetes,
  base,
  until,
  deletion,
  openCluster,
}: Simulation): Promise<void> {
  const times: number[] = [];
  for (let time = Date.parse(base.time) + MINUTE_MS / 2; time < until; time += MINUTE_MS) times.push(time);
  if (times.length === 0) return;
  const batches = times.map((time) => {
    kubernetes.advanceTo(new Date(time), 0.15);
    if (time >= deletion.at) kubernetes.deleteNamespace(deletion.namespace);
    return kubernetes.takeChanges();
  });
  const revisions = await writeChangesAndCompact(endpoint, batches);
  const client = await connectEtcd({ endpoints: [endpoint] });
  try {
    const position = { etcdCluster: base.etcd.clusterId!, revision: base.revision };
    let segment = new PendingSegment(position, Promise.resolve(base.etcd.timeline), findEndCheckpoint(base));
    const startRevision = BigInt(base.revision + 1);
    for await (const watchedRevision of convertWatchEventsToRows(
      client.watch({ from: startRevision }),
      startRevision,
    )) {
      if (watchedRevision.rows.length === 0) continue;
      const revision = Number(watchedRevision.revision);
      const minute = revisions.findIndex((last) => last >= revision);
      segment.add(watchedRevision, { atMs: times[minute]!, isLate: false });
      const isLast = revision === revisions.at(-1);
      if (!isLast && (revision !== revisions[minute] || (minute + 1) % SEGMENT_MINUTES !== 0)) continue;
      await putSegment(
        await openCluster(times[minute]!),
        await segment.buildHeader(),
        segment.rows,
        segment.receivedAt,
      );
      if (isLast) return;
      segment = segment.createNextSegment();
    }
  } finally {
    client.close();
  }
}
