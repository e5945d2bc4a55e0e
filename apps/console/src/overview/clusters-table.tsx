import { type Cluster } from '../api/clusters.ts';
import { summarizeLabels } from '../ui/cluster-labels.ts';
import { ClusterLink } from '../ui/cluster-link.tsx';
import { formatCount, formatDuration } from '../ui/format.ts';
import { escapeInvisibleCharacters } from '../ui/printable.ts';
import { RelativeTime } from '../ui/relative-time.tsx';
import { TONE_COLORS, Status } from '../ui/status.tsx';
import { HealthStatus, HealthFindings, BackupAge, LastDrill } from './cluster-health.tsx';

interface ClustersTableProps {
  /** Each group has the value of the label that the clusters are grouped by. */
  readonly groups: readonly (readonly [string, readonly Cluster[]])[];
}

export function ClustersTable({ groups }: ClustersTableProps) {
  return (
    <table className="rows clusters">
      <thead>
        <tr>
          <th>Cluster</th>
          <th>Status</th>
          <th>Last verified backup</th>
          <th>Snapshots, last 24 h</th>
          <th>Last drill</th>
          <th>Next backup</th>
        </tr>
      </thead>
      {groups.map(([group, clusters]) => (
        <tbody key={group}>
          {groups.length > 1 && (
            <tr>
              <th colSpan={6} scope="rowgroup">
                {group === '' ? 'Other clusters' : escapeInvisibleCharacters(group)}{' '}
                <span className="dim">{formatCount(clusters.length)}</span>
              </th>
            </tr>
          )}
          {clusters.map((cluster) => (
            <ClusterRows key={cluster.name} cluster={cluster} />
          ))}
        </tbody>
      ))}
    </table>
  );
}

function ClusterRows({ cluster }: { readonly cluster: Cluster }) {
  const { name, status } = cluster;
  const { health, followed, running, nextRun, massDeletion } = status;
  const hasFindings = health.problems.length + health.warnings.length > 0 || massDeletion !== undefined;
  return (
    <>
      <tr className={hasFindings ? 'has-details' : undefined}>
        <td className="long">
          <strong>
            <ClusterLink name={name} />
          </strong>
          <div className="dim small">{summarizeLabels(cluster)}</div>
        </td>
        <td>
          <HealthStatus cluster={cluster} />
        </td>
        <td>
          <BackupAge cluster={cluster} />
          {followed !== undefined && (
            <div className="dim small">Continuous: {formatDuration(followed.behindSeconds)} behind</div>
          )}
        </td>
        <td>
          <RecentBackups hours={status.recentHours} />
        </td>
        <td>
          <LastDrill cluster={cluster} />
        </td>
        <td className="dim">
          {running !== undefined ? (
            <Status tone="busy">{running.state === 'running' ? 'running' : 'queued'}</Status>
          ) : cluster.schedule?.paused === true ? (
            'paused'
          ) : nextRun === undefined ? (
            'not scheduled'
          ) : (
            <RelativeTime time={nextRun} />
          )}
        </td>
      </tr>
      {hasFindings && (
        <tr>
          <td colSpan={6} className="details">
            <HealthFindings cluster={cluster} />
          </td>
        </tr>
      )}
    </>
  );
}

const HOUR_COLORS = {
  proven: TONE_COLORS.good,
  stored: TONE_COLORS.busy,
  unproven: TONE_COLORS.warning,
  mismatch: TONE_COLORS.error,
  failed: TONE_COLORS.error,
  none: 'var(--mantine-color-default-border)',
};

/** One bar per hour, oldest first. A path per colour keeps the page small with hundreds of clusters. */
function RecentBackups({ hours = [] }: { readonly hours: Cluster['status']['recentHours'] }) {
  const successful = hours.filter((hour) => hour === 'proven' || hour === 'stored').length;
  const label = `${successful} of the last ${hours.length} hours have a stored snapshot`;
  if (hours.length === 0) return <span className="dim">unknown</span>;
  return (
    <svg className="recent-backups" viewBox={`0 0 ${6 * hours.length} 16`} role="img">
      <title>{label}</title>
      {[...new Set(hours)].map((kind) => (
        <path
          key={kind}
          fill={HOUR_COLORS[kind]}
          d={hours
            .map((hour, at) => (hour === kind ? `M${6 * at} 16v-${kind === 'none' ? 6 : 16}h4V16z` : ''))
            .join('')}
        />
      ))}
    </svg>
  );
}
