import { type Cluster } from '../api/clusters.ts';
import { formatDuration } from '../ui/format.ts';
import { RelativeTime } from '../ui/relative-time.tsx';
import { Status } from '../ui/status.tsx';
import { STATES } from './cluster-filters.ts';

interface ClusterProps {
  readonly cluster: Cluster;
}

export function HealthStatus({ cluster }: ClusterProps) {
  const { tone, title } = STATES[cluster.status.health.status];
  return <Status tone={tone}>{title}</Status>;
}

/** Shows the age of the cluster's backup with its RPO, such as `3 h ago (RPO 4 h)`. */
export function BackupAge({ cluster: { status } }: ClusterProps) {
  const { newestProven: newestVerifiedSnapshot, snapshots: snapshotCount, rpoSeconds } = status;
  return (
    <>
      {newestVerifiedSnapshot !== undefined ? (
        <RelativeTime time={newestVerifiedSnapshot.time} />
      ) : snapshotCount === undefined ? (
        'unknown'
      ) : (
        'none'
      )}{' '}
      {rpoSeconds !== undefined && <span className="dim nowrap">(RPO {formatDuration(rpoSeconds)})</span>}
    </>
  );
}

export function LastDrill({
  cluster: {
    status: { drill },
  },
}: ClusterProps) {
  if (drill === undefined) return <span className="dim">never</span>;
  return (
    <>
      <Status tone={drill.passed ? 'good' : 'error'}>{drill.passed ? 'passed' : 'failed'}</Status>{' '}
      <span className="dim">
        <RelativeTime time={drill.at} />
      </span>
    </>
  );
}
